/* The whole monthly cost of a node, and the cheapest settings that keep its read time. */
#ifndef TIERKV_API_OPS_BILL_H
#define TIERKV_API_OPS_BILL_H

#include "runtime/memory_budget.h"
#include "tiers/advice.h"

#include <jansson.h>

/* The settings that decide how much memory the process needs beside the hot tier. */
struct bill_process {
    uint64_t memory_bytes;      /* 0 if the user has set only the size of the hot tier */
    struct memory_budget parts; /* Only those that the user has set */
    uint64_t write_bytes_max, loops;
};

/* Call it before the server starts. Any thread may call the other functions. */
void bill_process_set(const struct bill_process *settings);

/* Adds the fields "memory_bytes" and "total_cost" to `split`, a split of /tiers/cost. */
void bill_total_add(json_t *split, const struct tiers_advice *advice, double history_bytes);

/* Returns the object "bill" of /tiers/cost, for the split `now` with its total. `split_of` returns
 * a new split for values of the settings hot-bytes and warm-bytes. Returns NULL if memory runs out.
 */
json_t *bill_json(const struct tiers_advice *advice, double history_bytes, const json_t *now,
                  json_t *(*split_of)(const struct tiers_advice *, double, double));

#endif
