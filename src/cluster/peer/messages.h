/* The wire format of Raft's messages. It is the format of libraft's own backend.
 *
 * A message has three parts; integers are little-endian:
 *
 *   prefix    u8 type, u8 zero, u8 version, u8 zero, u32 zero, u64 size of the head
 *   head      depends on the type: see messages.c
 *   payloads  of the entries or of the snapshot, one after the other
 *
 * Checksums take the place of some zeros: see checksums.h.
 *
 * The decoder checks everything, because the bytes come from the network. It limits the memory for
 * a message. This module does no I/O.
 */
#ifndef TIERKV_CLUSTER_PEER_MESSAGES_H
#define TIERKV_CLUSTER_PEER_MESSAGES_H

#include <raft.h>
#include <stddef.h>

#define MESSAGE_PREFIX_BYTES 16
/* The size limit of all payloads of a message. A sender adds entries up to 1 MiB, and the last
 * entry may be as large as one client's request: a body of 64 MiB, its keys, and the overhead of
 * each key. */
#define MESSAGE_PAYLOAD_BYTES_MAX (80u << 20)
/* The limit on entries in a message. Each payload has at least 8 bytes, so a message of 1 MiB stays
 * below it. */
#define MESSAGE_ENTRIES_MAX 262144u
/* The message type of a slice, a part of a large message (slices.h). It is also used as a return
 * value, so it differs from all of libraft's types and error codes. */
#define MESSAGE_SLICE 0xf0

/* ---- Encoding ---- */

/* Returns the encoded size of the message without its payloads: prefix plus head. */
size_t message_head_bytes(const struct raft_message *message);
void message_head_write(const struct raft_message *message, unsigned char *ret_bytes);
/* Return the number of the message's payloads, and the payload at `index`, which must be below that
 * number. */
size_t message_payloads(const struct raft_message *message);
struct raft_buffer message_payload(const struct raft_message *message, size_t index);

/* ---- Decoding ---- */

/* The state of decoding a stream of messages. Initialize it with zeros. */
struct message_decoder {
    unsigned char prefix[MESSAGE_PREFIX_BYTES];
    unsigned char *head;         /* The head's buffer while the head arrives; else NULL */
    struct raft_message message; /* Set once the head is decoded; its type is 0 before that */
    unsigned char *buffer;       /* Where the next bytes belong */
    size_t buffer_bytes;
    uint64_t payloads_seal;
};

/* Returns the buffer into which the next received bytes go. *ret_bytes is its size, at least 1. */
unsigned char *message_decoder_buffer(struct message_decoder *decoder, size_t *ret_bytes);
/* Decodes the `n` bytes, at least 1, that the caller has put into the buffer of
 * message_decoder_buffer. If they complete a message, it sets *ret_complete and *ret_message. The
 * caller owns the message, and must fill in its sender.
 *
 * Returns 0, RAFT_CORRUPT for a wrong checksum, RAFT_MALFORMED or RAFT_NOMEM. After an error only
 * message_decoder_close may be called. The result MESSAGE_SLICE is not an error: decoder->prefix
 * then holds a slice's prefix, and the decoder expects another prefix next.
 */
int message_decoder_filled(struct message_decoder *decoder, size_t n, bool *ret_complete,
                           struct raft_message *ret_message);
void message_decoder_close(struct message_decoder *decoder);

/* Frees what a received message owns. */
void message_free(struct raft_message *message);

#endif
