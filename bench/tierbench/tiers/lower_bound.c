/* Computes a lower bound on the cold reads in the second half of a trace. An ideal cache begins
 * that half with the best possible content, and fills the SSD to the high watermark. The higher of
 * two bounds counts:
 *
 * - Belady's algorithm, as if all values were as small as the smallest. This is the optimum if all
 *   values have one size.
 * - PFOO-L, for values of different sizes (simulate/reuses.h).
 */
#include "tierbench/tiers/lower_bound.h"

#include "tierbench/simulate/belady.h"
#include "tierbench/simulate/reuses.h"
#include "tierbench/tiers/room.h"
#include "tierbench/tiers/store_shape.h"
#include "tierbench/trace/listed.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>

struct key {
    /* ID of the key's current value in Belady's algorithm. Each write gets a new ID, so that a
     * write is never a hit, and the cache keeps values only for reads. */
    uint32_t object;
    uint32_t used_at;
    bool is_deleted;
};

/* The reads and writes of the trace's second half. Time is counted in these accesses. */
struct future {
    const struct placement_trace *trace;
    struct key *keys;
    /* The input of Belady's algorithm: first each key once, as a warm-up, then key.object of each
     * access. */
    uint32_t *objects;
    struct reuse *reuses;  /* One for each read */
    uint32_t *hot_charges; /* Memory that a value takes, indexed by its size */
    uint32_t n_uses, n_reads;
    uint64_t n_cached; /* Further reads, which the node's cache of lists answers */
    /* The most keys that are deleted at one time. Their index entries take no SSD space, which
     * leaves more for values. */
    uint64_t deleted_max;
};

static void future_read(struct future *future, struct source *source)
{
    struct source_cursor cursor;
    struct source_request request;
    uint64_t deleted = 0;

    for (uint32_t key = 0; key < source->keys; key++) {
        future->objects[key] = future->keys[key].object = key;
    }
    source_rewind(source);
    source_cursor_init(&cursor, 0);
    for (uint64_t i = 0; source_next(source, &cursor, &request); i++) {
        struct key *key = &future->keys[request.key];
        bool counts = i >= source->requests_max / 2;
        if (counts && deleted > future->deleted_max) {
            future->deleted_max = deleted;
        }
        if (request.op != 'r') {
            deleted -= key->is_deleted;
            key->is_deleted = request.op == 'd';
            deleted += key->is_deleted;
        }
        if (!counts || key->is_deleted) {
            continue;
        }
        if (listed_skips_tiers(request.listed)) {
            future->n_cached++;
            continue;
        }
        uint32_t at = (uint32_t)source->keys + future->n_uses++;
        if (request.op == 'w') {
            key->object = at;
        } else {
            future->reuses[future->n_reads++] =
                (struct reuse){.bytes = room_warm_bytes(shape_stored_bytes(
                                   future->trace, source_value_bytes(source, request.key))),
                               .time = future->n_uses - key->used_at};
        }
        key->used_at = future->n_uses;
        future->objects[at] = key->object;
    }
}

static int future_bound(struct future *future, const struct placement_case *of,
                        struct placement_figures *ret_figures)
{
    const struct source *source = &of->trace->source;
    const uint64_t keys = placement_keys(of->trace);
    /* `worth` converts memory into equivalent SSD space: it is the largest ratio of a value's size
     * on the SSD to its size in memory. */
    double least = INFINITY, sum = 0, worth = 0;
    uint64_t misses = 0;

    for (uint64_t key = 0; key < source->keys; key++) {
        uint32_t value_bytes = source_value_bytes(source, key);
        double warm = room_warm_bytes(shape_stored_bytes(of->trace, value_bytes));
        sum += warm;
        least = fmin(least, warm);
        worth = fmax(worth, warm / future->hot_charges[value_bytes]);
    }
    double bytes =
        worth * (double)of->hot_bytes +
        (double)room_for_values(of->played_warm_bytes,
                                shape_index_bytes(of->trace, keys - future->deleted_max), false);
    /* The cache gets one extra slot, because Belady's algorithm inserts every value, and a
     * placement policy need not. */
    int error = belady_misses(future->objects, source->keys + future->n_uses, source->keys,
                              (uint64_t)(bytes / least) + 1, &misses);
    if (error != 0) {
        return error;
    }
    reuses_sort(future->reuses, future->n_reads);
    uint64_t hits = reuses_hits_max(future->reuses, future->n_reads, bytes, future->n_uses);
    hits = hits < future->n_uses - misses ? hits : future->n_uses - misses;
    *ret_figures = (struct placement_figures){
        .warm_values = (uint64_t)fmin(bytes / sum * (double)source->keys, (double)keys),
        .warm_reads = hits + future->n_cached,
        .cold_reads = future->n_reads - hits};
    return 0;
}

int placement_belady(const struct placement_case *of, struct placement_figures *ret_figures)
{
    struct source *source = &of->trace->source;
    const uint64_t uses_max = source->requests_max / 2 + 1;

    if (source->keys + uses_max >= UINT32_MAX) {
        return -E2BIG;
    }
    struct future future = {.keys = calloc(source->keys, sizeof(struct key)),
                            .objects = calloc(source->keys + uses_max, sizeof(uint32_t)),
                            .reuses = calloc(uses_max, sizeof(struct reuse)),
                            .trace = of->trace,
                            .hot_charges = room_hot_charges(source)};
    int error = -ENOMEM;

    if (future.keys != NULL && future.objects != NULL && future.reuses != NULL &&
        future.hot_charges != NULL) {
        future_read(&future, source);
        error = future_bound(&future, of, ret_figures);
    }
    free(future.hot_charges);
    free(future.reuses);
    free(future.objects);
    free(future.keys);
    return error;
}
