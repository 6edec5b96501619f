/* What other formats need to know of Twitter's cache traces. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TWITTER_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TWITTER_H

#include "tierbench/trace/formats/format.h"

/* The published files have no header. Users add one, in their own words. */
bool twitter_is_header(struct text line);

#endif
