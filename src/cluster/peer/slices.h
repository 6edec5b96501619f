/* Slices: the parts of a large message, between which other messages may travel.
 *
 * A slice is a prefix (messages.h) of the type MESSAGE_SLICE with its checksum, and then as many bytes as the
 * prefix says, perhaps none. The bytes of all slices together are messages again, with checksums of their own.
 *
 * The receiver answers each slice with a receipt, on the same connection. It sends one more at the beginning,
 * if the preamble has a checksum. That one tells the caller that it may send slices. So earlier releases
 * get neither slices nor receipts. Pure, apart from memory. */
#ifndef TIERKV_CLUSTER_PEER_SLICES_H
#define TIERKV_CLUSTER_PEER_SLICES_H

#include "cluster/peer/messages.h"

#define SLICE_BYTES_MAX (1u << 20)
/* A caller has no more slices without a receipt. */
#define SLICES_OPEN_MAX 64

#define SLICE_RECEIPT       "TKVR"
#define SLICE_RECEIPT_BYTES 4

void slice_prefix_write(size_t bytes, unsigned char ret_prefix[MESSAGE_PREFIX_BYTES]);

/* Decodes the bytes of a connection. Zeros are a valid start. */
struct slices_decoder {
    struct message_decoder whole, sliced;
    size_t left_bytes; /* Of the slice that is arriving */
    size_t n_ended;    /* Slices that have arrived. The owner takes them away */
};

/* As those of message_decoder. */
unsigned char *slices_decoder_room(struct slices_decoder *decoder, size_t *ret_bytes);
int slices_decoder_filled(struct slices_decoder *decoder, size_t n, bool *ret_complete,
                          struct raft_message *ret_message);
void slices_decoder_close(struct slices_decoder *decoder);

#endif
