/* Decompresses gRPC messages with zlib, in small steps so that the size limit is enforced early. */
#include "front/grpc/inflate.h"

#include <stdlib.h>
#include <zlib.h>

#define STEP_BYTES 4096
/* Added to the window bits, this value makes zlib detect gzip or deflate from the first bytes. */
#define EITHER_FORMAT 32

enum inflate_result inflate_text(struct text *text, size_t bytes_max)
{
    z_stream zlib = {.next_in = (Bytef *)text->bytes, .avail_in = (uInt)text->n};
    struct text plain = {0};
    int status = inflateInit2(&zlib, MAX_WBITS + EITHER_FORMAT);

    while (status == Z_OK && plain.n <= bytes_max) {
        zlib.next_out = (Bytef *)text_room(&plain, STEP_BYTES);
        zlib.avail_out = STEP_BYTES;
        if (plain.failed) {
            status = Z_MEM_ERROR;
            break;
        }
        status = inflate(&zlib, Z_NO_FLUSH);
        plain.n += STEP_BYTES - zlib.avail_out;
    }
    inflateEnd(&zlib);
    free(text->bytes);
    *text = plain;
    if (plain.n > bytes_max) {
        return INFLATE_TOO_LARGE;
    }
    if (status == Z_STREAM_END && zlib.avail_in == 0) {
        return INFLATE_DONE;
    }
    return status == Z_MEM_ERROR ? INFLATE_NO_MEMORY : INFLATE_DAMAGED;
}
