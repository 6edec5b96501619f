/* Decodes a connection on which whole messages alternate with slices, the parts of large messages.
 * See slices.h. */
#include "cluster/peer/slices.h"

#include "base/bytes.h"
#include "cluster/peer/checksums.h"

#include <assert.h>

void slice_prefix_write(size_t bytes, unsigned char ret_prefix[MESSAGE_PREFIX_BYTES])
{
    assert(bytes <= SLICE_BYTES_MAX);
    bytes_little_endian_put(ret_prefix, MESSAGE_SLICE, 8);
    bytes_little_endian_put(ret_prefix + 8, bytes, 8);
    checksum_put_prefix(ret_prefix);
}

unsigned char *slices_decoder_buffer(struct slices_decoder *decoder, size_t *ret_bytes)
{
    if (decoder->left_bytes == 0) {
        return message_decoder_buffer(&decoder->whole, ret_bytes);
    }
    unsigned char *buffer = message_decoder_buffer(&decoder->sliced, ret_bytes);
    *ret_bytes = *ret_bytes < decoder->left_bytes ? *ret_bytes : decoder->left_bytes;
    return buffer;
}

static int slice_begin(struct slices_decoder *decoder)
{
    const unsigned char *prefix = decoder->whole.prefix;
    const uint64_t bytes = bytes_little_endian_get(prefix + 8, 8);
    if (bytes > SLICE_BYTES_MAX) {
        return RAFT_MALFORMED;
    }
    if (bytes_little_endian_get(prefix + 4, 4) != 0) {
        return RAFT_CORRUPT;
    }
    decoder->left_bytes = bytes;
    decoder->n_ended += bytes == 0;
    return 0;
}

int slices_decoder_filled(struct slices_decoder *decoder, size_t n, bool *ret_complete,
                          struct raft_message *ret_message)
{
    if (decoder->left_bytes == 0) {
        const int error = message_decoder_filled(&decoder->whole, n, ret_complete, ret_message);
        if (error == MESSAGE_SLICE) {
            return slice_begin(decoder);
        }
        return error;
    }
    assert(n <= decoder->left_bytes);
    decoder->left_bytes -= n;
    decoder->n_ended += decoder->left_bytes == 0;
    const int error = message_decoder_filled(&decoder->sliced, n, ret_complete, ret_message);
    return error == MESSAGE_SLICE ? RAFT_MALFORMED : error;
}

void slices_decoder_close(struct slices_decoder *decoder)
{
    message_decoder_close(&decoder->whole);
    message_decoder_close(&decoder->sliced);
}
