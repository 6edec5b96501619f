/* Counts the bytes of recently replaced versions below each prefix. So a prefix with many keys is
 * known to be busy, even if each key is seldom written.
 *
 * A prefix ends with one of the key's first slashes. Prefixes share counters by their hash, so one
 * may seem busier than it is. The functions do no I/O. Initialize the struct with zeros.
 */
#ifndef TIERKV_HISTORY_VERSIONS_PREFIXES_H
#define TIERKV_HISTORY_VERSIONS_PREFIXES_H

#include <stddef.h>
#include <stdint.h>

#define PREFIX_LEVELS   3
#define PREFIX_COUNTERS 256

struct prefixes {
    uint64_t bytes[PREFIX_LEVELS][PREFIX_COUNTERS];
    uint64_t halved_ms;
};

/* Adds `bytes` to each prefix of the key, and returns prefixes_quiet_level for `bytes_max`. First
 * halves all counters once, if the last halving is more than `half_life_ms` ago. */
unsigned prefixes_add(struct prefixes *prefixes, const void *key, size_t key_len, uint64_t bytes,
                      uint64_t now_ms, uint64_t half_life_ms, uint64_t bytes_max);
/* Returns the level of the key's shortest prefix whose counter is at most `bytes_max`, or
 * PREFIX_LEVELS if there is none. Level 0 is the prefix up to the first slash, level 1 up to the
 * second, and so on. */
unsigned prefixes_quiet_level(const struct prefixes *prefixes, const void *key, size_t key_len,
                              uint64_t bytes_max);

#endif
