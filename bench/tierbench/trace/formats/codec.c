/* Adapts libzstd, zlib and liblzma to one interface. Each reads several frames in a row, as `cat`
 * and parallel compressors write them. The memory of a stream is the window that its compressor
 * chose, at most 2 GiB. */
#include "tierbench/trace/formats/codec.h"

#include <lzma.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#define WINDOW_BITS_MAX 31

static void *zstd_open(void)
{
    ZSTD_DCtx *stream = ZSTD_createDCtx();

    if (stream != NULL) {
        /* Allow the large windows of `zstd --long`. If the library refuses, its default limit
         * stays. */
        (void)ZSTD_DCtx_setParameter(stream, ZSTD_d_windowLogMax, WINDOW_BITS_MAX);
    }
    return stream;
}

static enum codec_result zstd_step(void *stream, struct codec_buffers *buffers)
{
    ZSTD_inBuffer in = {buffers->in_at, (size_t)(buffers->in_end - buffers->in_at), 0};
    ZSTD_outBuffer out = {buffers->out_at, (size_t)(buffers->out_end - buffers->out_at), 0};
    size_t left = ZSTD_decompressStream(stream, &out, &in);

    if (ZSTD_isError(left)) {
        return ZSTD_getErrorCode(left) == ZSTD_error_memory_allocation ? CODEC_NO_MEMORY
                                                                       : CODEC_DAMAGED;
    }
    buffers->in_at += in.pos;
    buffers->out_at += out.pos;
    return left == 0 ? CODEC_COMPLETE : CODEC_INSIDE;
}

static void zstd_close(void *stream)
{
    ZSTD_freeDCtx(stream);
}

static void *gzip_open(void)
{
    z_stream *stream = calloc(1, sizeof(*stream));

    if (stream != NULL && inflateInit2(stream, MAX_WBITS + 16) != Z_OK) {
        free(stream);
        return NULL;
    }
    return stream;
}

static enum codec_result gzip_step(void *opaque, struct codec_buffers *buffers)
{
    z_stream *stream = opaque;

    if (stream->total_in == 0) {
        /* A gzip file may consist of several compressed streams. Skip zero bytes of padding after a
         * stream, as the program gzip does. */
        while (buffers->in_at < buffers->in_end && *buffers->in_at == '\0') {
            buffers->in_at++;
        }
        if (buffers->in_at == buffers->in_end) {
            return CODEC_COMPLETE;
        }
    }
    stream->next_in = (Bytef *)buffers->in_at;
    stream->avail_in = (uInt)(buffers->in_end - buffers->in_at);
    stream->next_out = (Bytef *)buffers->out_at;
    stream->avail_out = (uInt)(buffers->out_end - buffers->out_at);
    int result = inflate(stream, Z_NO_FLUSH);
    buffers->in_at = (char *)stream->next_in;
    buffers->out_at = (char *)stream->next_out;
    switch (result) {
    case Z_STREAM_END:
        return inflateReset(stream) == Z_OK ? CODEC_COMPLETE : CODEC_DAMAGED;
    case Z_OK:
    case Z_BUF_ERROR:
        return CODEC_INSIDE;
    case Z_MEM_ERROR:
        return CODEC_NO_MEMORY;
    default:
        return CODEC_DAMAGED;
    }
}

static void gzip_close(void *stream)
{
    inflateEnd(stream);
    free(stream);
}

static void *xz_open(void)
{
    lzma_stream *stream = calloc(1, sizeof(*stream));

    if (stream != NULL &&
        lzma_stream_decoder(stream, (uint64_t)1 << WINDOW_BITS_MAX, LZMA_CONCATENATED) != LZMA_OK) {
        free(stream);
        return NULL;
    }
    return stream;
}

static enum codec_result xz_step(void *opaque, struct codec_buffers *buffers)
{
    lzma_stream *stream = opaque;

    stream->next_in = (uint8_t *)buffers->in_at;
    stream->avail_in = (size_t)(buffers->in_end - buffers->in_at);
    stream->next_out = (uint8_t *)buffers->out_at;
    stream->avail_out = (size_t)(buffers->out_end - buffers->out_at);
    lzma_ret result = lzma_code(stream, buffers->in_ended ? LZMA_FINISH : LZMA_RUN);
    buffers->in_at = buffers->in_end - stream->avail_in;
    buffers->out_at = buffers->out_end - stream->avail_out;
    switch (result) {
    case LZMA_STREAM_END:
        return CODEC_COMPLETE;
    case LZMA_OK:
    case LZMA_BUF_ERROR:
        return CODEC_INSIDE;
    case LZMA_MEM_ERROR:
    case LZMA_MEMLIMIT_ERROR:
        return CODEC_NO_MEMORY;
    default:
        return CODEC_DAMAGED;
    }
}

static void xz_close(void *stream)
{
    lzma_end(stream);
    free(stream);
}

const struct codec *codec_of(const char *bytes, size_t n)
{
    static const struct codec zstd = {"zstd", zstd_open, zstd_step, zstd_close};
    static const struct codec gzip = {"gzip", gzip_open, gzip_step, gzip_close};
    static const struct codec xz = {"xz", xz_open, xz_step, xz_close};

    if (n >= 4 && memcmp(bytes, "\x28\xb5\x2f\xfd", 4) == 0) {
        return &zstd;
    }
    /* Files from pzstd begin with a skippable frame. */
    if (n >= 4 && (bytes[0] & 0xf0) == 0x50 && memcmp(bytes + 1, "\x2a\x4d\x18", 3) == 0) {
        return &zstd;
    }
    if (n >= 3 && memcmp(bytes, "\x1f\x8b\x08", 3) == 0) {
        return &gzip;
    }
    return n >= 6 && memcmp(bytes, "\xfd\x37zXZ\0", 6) == 0 ? &xz : NULL;
}
