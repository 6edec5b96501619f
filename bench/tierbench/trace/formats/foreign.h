/* Refuses files that are no traces, and says what they seem to be. Both functions look at the
 * window of a parser that has read nothing yet. They return 0, or -1 with the sentence. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FOREIGN_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FOREIGN_H

#include "tierbench/trace/formats/format.h"

#define COLUMNS_ADVICE "for a CSV, name its columns, as in --columns key=2,size=3,time=1"

/* Archives, compression without a codec, and text that another program has to convert. */
int foreign_refuse_wrapped(struct parser *parser);

/* Files whose lines would pass as plain, because a key is any word. */
int foreign_refuse_lookalike(struct parser *parser);

#endif
