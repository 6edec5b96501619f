/* Raft's messages as bytes. The format is that of libraft's own backend, because nodes of an earlier
 * release use it.
 *
 * A message has three parts; integers are little-endian:
 *
 *   prefix    u8 type, u8 zero, u8 version, u8 zero, u32 zero, u64 size of the head
 *   head      depends on the type: see messages.c
 *   payloads  of the entries or of the snapshot, one after the other
 *
 * Checksums take the place of some zeros: see seal.h.
 *
 * The decoder checks everything, because the bytes come from the network. It limits the memory for a
 * message. Pure, apart from memory. */
#ifndef TIERKV_CLUSTER_PEER_MESSAGES_H
#define TIERKV_CLUSTER_PEER_MESSAGES_H

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>

#define MESSAGE_PREFIX_BYTES 16
/* A sender adds entries up to 1 MiB, and the last entry may be as large as one client's request: a
 * body of 64 MiB, its keys, and the overhead of each key. */
#define MESSAGE_PAYLOAD_BYTES_MAX (80u << 20)
/* A payload has at least 8 bytes, so 1 MiB has fewer entries. */
#define MESSAGE_ENTRIES_MAX 262144u
/* A type that is not one of libraft: see slices.h. No RAFT_ code has this number. */
#define MESSAGE_SLICE 0xf0

/* ---- Encoding ---- */

/* The size of prefix and head. */
size_t message_head_bytes(const struct raft_message *message);
void message_head_write(const struct raft_message *message, unsigned char *ret_bytes);
/* The payloads that follow the head. `index` is less than their number. */
size_t message_payloads(const struct raft_message *message);
struct raft_buffer message_payload(const struct raft_message *message, size_t index);

/* ---- Decoding ---- */

/* A message that is arriving. Zeros are a valid start. */
struct message_decoder {
    unsigned char prefix[MESSAGE_PREFIX_BYTES];
    unsigned char *head;         /* NULL: the prefix or the payload is arriving */
    struct raft_message message; /* Complete except for the payload; type 0: not known yet */
    unsigned char *room;         /* Where the next bytes belong */
    size_t room_bytes;
    bool is_sealed; /* Checksums are required: the owner knows that, or one has come */
    uint64_t payloads_seal;
};

/* *ret_bytes is at least 1. */
unsigned char *message_decoder_room(struct message_decoder *decoder, size_t *ret_bytes);
/* To be called when the first n bytes of that room are filled; n is at least 1. *ret_complete:
 * whether a message is complete. *ret_message is then that message, without a sender, and the caller
 * owns it. 0, RAFT_CORRUPT for a wrong checksum, RAFT_MALFORMED or RAFT_NOMEM. After an error, only
 * message_decoder_close may follow. MESSAGE_SLICE is no error: `prefix` is that of a slice, and another prefix is next. */
int message_decoder_filled(struct message_decoder *decoder, size_t n, bool *ret_complete,
                           struct raft_message *ret_message);
void message_decoder_close(struct message_decoder *decoder);

/* Frees what a received message owns. */
void message_free(struct raft_message *message);

#endif
