/* Knows files that are no traces, and says what they seem to be. The functions look at the window
 * of a parser that has read nothing yet. Those that refuse return 0, or -1 with the sentence. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FOREIGN_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FOREIGN_H

#include "tierbench/trace/formats/format.h"

#define COLUMNS_ADVICE "for a CSV, name its columns, as in --columns key=2,size=3,time=1"

/* Archives, compression without a codec, and text that another program has to convert. */
int foreign_refuse_wrapped(struct parser *parser);

/* Files that are surely no plain traces, though their lines would pass: a key is any word. */
int foreign_refuse_lookalike(struct parser *parser);

/* Files that may be plain traces with unusual keys: calls parser_doubt(). Returns the same reason
 * if the file seems to be no table either, or else NULL. */
const char *foreign_doubt_lookalike(struct parser *parser);

#endif
