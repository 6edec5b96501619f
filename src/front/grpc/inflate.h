/* Decompresses messages that a client has compressed with gzip or deflate. Does no I/O. */
#ifndef TIERKV_FRONT_GRPC_INFLATE_H
#define TIERKV_FRONT_GRPC_INFLATE_H

#include "base/text.h"

enum inflate_result { INFLATE_DONE, INFLATE_TOO_LARGE, INFLATE_DAMAGED, INFLATE_NO_MEMORY };

/* Replaces the content of `text` by its decompressed form, which may have at most `bytes_max`
 * bytes. After a failure, `text` holds the part that was decompressed so far. */
enum inflate_result inflate_text(struct text *text, size_t bytes_max);

#endif
