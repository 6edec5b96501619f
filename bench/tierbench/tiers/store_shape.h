/* Makes the store of a replay resemble the store of the node that recorded the trace.
 *
 * Values have the same compression ratio as the node's. But the replay's index is usually smaller:
 * its keys are short, and it has only some of the unread keys, which the trace never requests. To
 * make up for that, the difference is subtracted from the size of the warm tier.
 */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_STORE_SHAPE_H
#define TIERKV_BENCH_TIERBENCH_TIERS_STORE_SHAPE_H

#include "tierbench/tiers/result.h"

/* Sets `unread_keys`, `stored_share` and `index_bytes` of an open trace, from the store statistics
 * that the trace records. --unread-keys and --value-bytes override these statistics. */
void shape_choose(const struct placement_options *options, struct placement_trace *trace);

/* The size of a value after compression. */
uint32_t shape_stored_bytes(const struct placement_trace *trace, uint32_t value_bytes);

/* Converts `warm_bytes`, a size of the warm tier on the node that recorded the trace, to the size
 * that leaves the same space for values in the replay. */
uint64_t shape_warm_bytes(const struct placement_trace *trace, uint64_t warm_bytes);

/* Appends a sentence about the recorded store's keys, index and compression, if the trace has these
 * figures. */
void shape_tell(const struct placement_trace *trace, json_t *sentences);

/* Returns the estimated size of the index while the replay stores `keys` keys. */
uint64_t shape_index_bytes(const struct placement_trace *trace, uint64_t keys);

#endif
