/* How much the keys below each prefix have lately offered to the shelf of quiet keys. So a neighbour with many keys is
 * known to be busy, although each of them is written seldom.
 *
 * A prefix ends with one of the key's first slashes. Prefixes share counters by their hash, so one may seem
 * busier than it is. Pure; begins as zeros. */
#ifndef TIERKV_CLUSTER_HISTORY_PREFIXES_H
#define TIERKV_CLUSTER_HISTORY_PREFIXES_H

#include <stddef.h>
#include <stdint.h>

#define PREFIX_LEVELS   3
#define PREFIX_COUNTERS 256

struct prefixes {
    uint64_t bytes[PREFIX_LEVELS][PREFIX_COUNTERS];
    uint64_t halved_ms;
};

/* All counters are halved after each `half_life_ms`. Returns prefixes_quiet_level for `bytes_max`. */
unsigned prefixes_add(struct prefixes *prefixes, const void *key, size_t key_len, uint64_t bytes,
                      uint64_t now_ms, uint64_t half_life_ms, uint64_t bytes_max);
/* The first level at which the key has a prefix with at most so many bytes. PREFIX_LEVELS: there is none. */
unsigned prefixes_quiet_level(const struct prefixes *prefixes, const void *key, size_t key_len,
                              uint64_t bytes_max);

#endif
