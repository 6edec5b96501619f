/* Makes the played store stand for the store of the node that recorded a trace.
 *
 * Its values compress as well as the node's. It has short keys, and only a few unread keys for each key
 * of the trace. The rest of the node's index is not written, but taken off the warm tier's size. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_SHAPE_H
#define TIERKV_BENCH_TIERBENCH_TIERS_SHAPE_H

#include "tierbench/tiers/result.h"

/* Sets `unread_keys`, `stored_share` and `index_bytes` of an open trace. The options win over the recording. */
void shape_choose(const struct placement_options *options, struct placement_trace *trace);

/* The size of a value after compression. */
uint32_t shape_stored_bytes(const struct placement_trace *trace, uint32_t value_bytes);

/* The size of the played warm tier that has as much room for values as `warm_bytes` in the node. */
uint64_t shape_warm_bytes(const struct placement_trace *trace, uint64_t warm_bytes);

/* Appends a sentence if the trace tells the shape of its store. */
void shape_tell(const struct placement_trace *trace, json_t *sentences);

#endif
