/* Divides scrub_bytes_per_second_max among the node's three scrubbers. Each runs on its own thread
 * and keeps to its own rate, so none can starve another. */
#ifndef TIERKV_RUNTIME_SCRUB_RATES_H
#define TIERKV_RUNTIME_SCRUB_RATES_H

#include <stdint.h>

/* In bytes a second. 0 means no limit. */
struct scrub_rates {
    uint64_t tiers, history, log;
};

/* The tiers hold the most data, and get half. No part of a limit is rounded down to 0. */
static inline struct scrub_rates scrub_rates_of(uint64_t bytes_per_second_max)
{
    if (bytes_per_second_max == 0) {
        return (struct scrub_rates){0};
    }
    const uint64_t quarter = bytes_per_second_max >= 4 ? bytes_per_second_max / 4 : 1;
    return (struct scrub_rates){.tiers = 2 * quarter, .history = quarter, .log = quarter};
}

#endif
