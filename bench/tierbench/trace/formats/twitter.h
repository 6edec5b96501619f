/* Recognises the header line of Twitter's cache traces, for the parsers of other trace formats. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TWITTER_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TWITTER_H

#include "tierbench/trace/formats/format.h"

/* Whether the line looks like a header of a Twitter trace. The match is loose: the published files
 * have no header, and users add one in their own words. */
bool twitter_is_header(struct text line);

#endif
