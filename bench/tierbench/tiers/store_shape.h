/* Makes the store of a replay resemble the store of the node that recorded the trace.
 *
 * Values compress as well as the node's. But keys are short, and only a few unread keys are stored
 * for each key of the trace. The rest of the node's index is not written; its size is subtracted
 * from the warm tier.
 */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_STORE_SHAPE_H
#define TIERKV_BENCH_TIERBENCH_TIERS_STORE_SHAPE_H

#include "tierbench/tiers/result.h"

/* Sets `unread_keys`, `stored_share` and `index_bytes` of an open trace. The options win over the recording. */
void shape_choose(const struct placement_options *options, struct placement_trace *trace);

/* The size of a value after compression. */
uint32_t shape_stored_bytes(const struct placement_trace *trace, uint32_t value_bytes);

/* Returns the warm size that gives the replay as much space for values as `warm_bytes` gives the
 * node. */
uint64_t shape_warm_bytes(const struct placement_trace *trace, uint64_t warm_bytes);

/* Appends a sentence about the recorded store's keys, index and compression, if the trace has these
 * figures. */
void shape_tell(const struct placement_trace *trace, json_t *sentences);

#endif
