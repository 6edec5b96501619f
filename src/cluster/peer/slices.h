/* Slices: the parts of a large message, between which other messages may travel.
 *
 * A slice is a prefix (messages.h) of the type MESSAGE_SLICE with its checksum, and then as many
 * bytes as the prefix says, perhaps none. Concatenated, the bytes of all slices form ordinary
 * messages, with checksums of their own.
 *
 * The receiver acknowledges each slice with a "receipt", on the same connection. It also
 * sends an initial receipt, which tells the sender that the connection is accepted. This module
 * does no I/O.
 */
#ifndef TIERKV_CLUSTER_PEER_SLICES_H
#define TIERKV_CLUSTER_PEER_SLICES_H

#include "cluster/peer/messages.h"

#define SLICE_BYTES_MAX (1u << 20)
/* The most unacknowledged slices that a sender may have. */
#define SLICES_OPEN_MAX 64

#define SLICE_RECEIPT       "TKVR"
#define SLICE_RECEIPT_BYTES 4

void slice_prefix_write(size_t bytes, unsigned char ret_prefix[MESSAGE_PREFIX_BYTES]);

/* The decoding state of one connection. Initialize it with zeros. */
struct slices_decoder {
    struct message_decoder whole, sliced;
    size_t left_bytes; /* The missing bytes of the current slice; 0 between slices */
    size_t n_ended;    /* Complete slices that need a receipt. The caller resets the count */
};

/* slices_decoder_buffer returns the buffer for the next received bytes. slices_decoder_filled decodes
 * the `n` bytes put there, like message_decoder_filled in messages.h. slices_decoder_close frees
 * the decoder's memory. */
unsigned char *slices_decoder_buffer(struct slices_decoder *decoder, size_t *ret_bytes);
int slices_decoder_filled(struct slices_decoder *decoder, size_t n, bool *ret_complete,
                          struct raft_message *ret_message);
void slices_decoder_close(struct slices_decoder *decoder);

#endif
