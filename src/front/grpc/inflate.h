/* Messages that a client has compressed by gzip or deflate. No I/O. */
#ifndef TIERKV_FRONT_GRPC_INFLATE_H
#define TIERKV_FRONT_GRPC_INFLATE_H

#include "base/text.h"

enum inflate_result { INFLATE_DONE, INFLATE_TOO_LARGE, INFLATE_DAMAGED, INFLATE_NO_MEMORY };

/* Replaces the text by what it stands for; after a failure, by a part of that. */
enum inflate_result inflate_text(struct text *text, size_t bytes_max);

#endif
