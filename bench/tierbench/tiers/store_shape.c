/* Derives the key count, index size and compression ratio of a replay from the node that recorded
 * the trace. */
#include "tierbench/tiers/store_shape.h"

#include "tierbench/base/results.h"
#include "tierbench/load/workload.h"
#include "tierbench/page/number.h"
#include "tierbench/tiers/room.h"

#include <inttypes.h>
#include <math.h>

/* A trace may cover only a part of the recording node's keys. The replay then also stores keys that
 * it never requests, but by default at most this many for each key of the trace. So the run time
 * depends on the trace, and not on the size of that node's store. */
#define UNREAD_KEYS_MAX 4

void shape_choose(const struct placement_options *options, struct placement_trace *trace)
{
    const struct trace_traits *traits = &trace->source.trace.traits;
    const struct trace_store *store = &traits->store;

    trace->unread_keys = trace->source.keys * options->n_unread_keys;
    trace->stored_share = 1;
    trace->index_bytes = shape_index_bytes(trace, placement_keys(trace));
    if (store->keys == 0) {
        return;
    }
    if (options->source.value_bytes[0] == '\0' && store->stored_bytes < store->value_bytes) {
        trace->stored_share = (double)store->stored_bytes / (double)store->value_bytes;
    }
    if (options->unread_keys[0] == '\0') {
        double keys = (double)store->keys * traits->sample_share;
        double traced_keys = (double)trace->source.keys;
        double further_bytes = fmax(traced_keys - keys, 0) * ROOM_INDEX_BYTES;
        trace->unread_keys =
            (uint64_t)fmin(fmax(keys - traced_keys, 0), UNREAD_KEYS_MAX * traced_keys);
        trace->index_bytes =
            (uint64_t)((double)store->index_bytes * traits->sample_share + further_bytes);
    }
}

uint64_t shape_index_bytes(const struct placement_trace *trace, uint64_t keys)
{
    const uint64_t unread_keys = keys < trace->unread_keys ? keys : trace->unread_keys;

    return room_index_bytes(keys - unread_keys, unread_keys);
}

uint32_t shape_stored_bytes(const struct placement_trace *trace, uint32_t value_bytes)
{
    uint32_t bytes = (uint32_t)(value_bytes * trace->stored_share);

    return bytes > WORKLOAD_VALUE_BYTES_MIN ? bytes : WORKLOAD_VALUE_BYTES_MIN;
}

uint64_t shape_warm_bytes(const struct placement_trace *trace, uint64_t warm_bytes)
{
    const uint64_t played_bytes = shape_index_bytes(trace, placement_keys(trace));

    if (trace->index_bytes == played_bytes) {
        return warm_bytes;
    }
    uint64_t room = room_for_values(warm_bytes, trace->index_bytes, true);
    uint64_t bytes = room_budget_for(room, played_bytes);
    return bytes > PLACEMENT_BYTES_MIN ? bytes : PLACEMENT_BYTES_MIN;
}

void shape_tell(const struct placement_trace *trace, json_t *sentences)
{
    const uint64_t keys = trace->source.trace.traits.store.keys;

    if (keys == 0) {
        return;
    }
    results_say(sentences,
                "%s was recorded on a store of %" PRIu64 " keys. All rows play %" PRIu64
                " keys, with an index of %s, and values that compress to %.0f %%.",
                trace->name, keys, placement_keys(trace),
                number_text((double)trace->index_bytes, NUMBER_BYTES).text,
                100 * trace->stored_share);
}
