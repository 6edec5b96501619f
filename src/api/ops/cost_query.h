/* Reads the query of GET /tiers/cost: prices, latencies and the target, which replace the defaults,
 * and a split to judge. No I/O. */
#ifndef TIERKV_API_OPS_COST_QUERY_H
#define TIERKV_API_OPS_COST_QUERY_H

#include "tiers/cost.h"

#include <stdbool.h>
#include <stddef.h>

struct cost_query {
    struct tiers_cost_input input;
    /* The split that is asked for, as values of the settings. Negative or empty: as now */
    double hot_bytes, warm_bytes;
    char policy[32];
};

/* Reads the text after the question mark into `query`. Figures that it does not name stay as they
 * are. Returns false for an unknown name or a number that is not allowed. *ret_error is then a
 * constant string that tells what is allowed. */
bool cost_query_parse(const char *text, size_t n, struct cost_query *query, const char **ret_error);

#endif
