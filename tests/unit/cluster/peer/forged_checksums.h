/* Lets arbitrary bytes pass the checksums of a message, so that they reach the decoder's other checks. */
#ifndef TIERKV_TESTS_PEER_FORGED_CHECKSUMS_H
#define TIERKV_TESTS_PEER_FORGED_CHECKSUMS_H

#include "cluster/peer/checksums.h"
#include "cluster/peer/messages.h"

/* Call it after `n` bytes were put into the decoder's room, and before message_decoder_filled. */
static inline void checksums_forge(struct message_decoder *decoder, size_t n)
{
    if (n < decoder->buffer_bytes) {
        return;
    }
    if (decoder->message.type != 0) {
        decoder->payloads_seal = checksum_of_payloads(&decoder->message);
    } else if (decoder->head != NULL) {
        checksum_put_head(decoder->prefix, decoder->head);
    } else {
        checksum_put_prefix(decoder->prefix);
    }
}

#endif
