/* Detects files that are not traces, and says what they seem to be. Call the functions before the
 * parser has consumed any input. The foreign_refuse_*() functions return 0, or -1 after setting the
 * parser's error text. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FOREIGN_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_FOREIGN_H

#include "tierbench/trace/formats/format.h"

#define COLUMNS_ADVICE "for a CSV, name its columns, as in --columns key=2,size=3,time=1"

/* Refuses archives, unsupported compression, and text that another program has to convert. */
int foreign_refuse_wrapped(struct parser *parser);

/* Refuses files that are certainly not traces, such as JSON or HTML. The fallback format, "plain"
 * (lines of KEY [SIZE [OP]]), would accept them, because any word can be a key. */
int foreign_refuse_lookalike(struct parser *parser);

/* Records a warning in the parser if the file looks like another kind of data, but could also be a
 * list of requests with unusual keys. Returns the warning if the file looks like JSON, HTML or XML,
 * or else NULL. */
const char *foreign_doubt_lookalike(struct parser *parser);

#endif
