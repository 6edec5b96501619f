/* Spends a cache's budget of bytes times time on the cheapest hits. */
#include "tierbench/simulate/reuses.h"

#include <stdlib.h>

static uint64_t cost_of(const struct reuse *reuse)
{
    return (uint64_t)reuse->bytes * reuse->time;
}

static int cost_compare(const void *a, const void *b)
{
    return (cost_of(a) > cost_of(b)) - (cost_of(a) < cost_of(b));
}

void reuses_sort(struct reuse *reuses, size_t n)
{
    qsort(reuses, n, sizeof(*reuses), cost_compare);
}

uint64_t reuses_hits_max(const struct reuse *reuses, size_t n, double bytes, uint64_t time)
{
    double left = bytes * (double)time;
    uint64_t hits = 0;

    for (size_t i = 0; i < n && (double)cost_of(&reuses[i]) <= left; i++) {
        if (reuses[i].bytes <= bytes) {
            left -= (double)cost_of(&reuses[i]);
            hits++;
        }
    }
    return hits;
}
