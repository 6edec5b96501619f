/* Turns the TTLs of a trace into explicit deletes, so that keys expire at the same requests at any
 * replay speed. */
#ifndef TIERKV_BENCH_TIERBENCH_LOAD_EXPIRY_H
#define TIERKV_BENCH_TIERBENCH_LOAD_EXPIRY_H

#include "tierbench/trace/trace.h"

/* Turns the first read of a key after the end of its TTL into a delete, by the clock of the trace.
 * Later reads find nothing until the key is written again. The trace must have key numbers
 * (TRACE_NUMBERS) and TTLs. `block` is scratch space. Temporarily allocates 8 bytes for each key.
 * Returns 0 or a negative errno. */
int expiry_apply(struct trace *trace, struct trace_block *block);

#endif
