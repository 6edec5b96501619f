/* Parses the query of GET /tiers/cost. It may override the default prices, latencies and latency
 * target, and may name tier sizes whose cost is to be predicted. No I/O. */
#ifndef TIERKV_API_OPS_COST_QUERY_H
#define TIERKV_API_OPS_COST_QUERY_H

#include "tiers/cost.h"

#include <stddef.h>

struct cost_query {
    struct tiers_cost_input input;
    /* The settings hot-bytes, warm-bytes and policy for which the client wants a prediction. A
     * negative size or an empty policy means the current setting */
    double hot_bytes, warm_bytes;
    char policy[32];
    char refusal[256]; /* Room for a message that names an unknown parameter */
};

/* Parses the text after the question mark into `query`. Fields that the text does not name stay
 * unchanged. Returns NULL, or for an unknown name or an invalid number a message that tells what is
 * allowed. It lasts as long as `query`. */
const char *cost_query_parse(const char *text, size_t n, struct cost_query *query);

#endif
