/* Counts bytes for each key prefix, in a fixed table of hashed counters (prefixes.h). A key's
 * prefix at level 0 ends with its first slash, at level 1 with its second, and so on. */
#include "history/versions/prefixes.h"

#include "history/journal/filter.h"

#include <string.h>

/* Finds the key's counter at each level, and returns the number of levels. A leading slash ends no
 * prefix. */
static unsigned counters_find(const char *key, size_t key_len, size_t ret_counters[PREFIX_LEVELS])
{
    unsigned n = 0;
    for (size_t len = 1; n < PREFIX_LEVELS && len < key_len; n++) {
        const char *slash = memchr(key + len, '/', key_len - len);
        if (slash == NULL) {
            break;
        }
        len = (size_t)(slash - key) + 1;
        ret_counters[n] = filter_hash(key, len) % PREFIX_COUNTERS;
    }
    return n;
}

static unsigned level_find(const struct prefixes *prefixes, const size_t *counters, unsigned n,
                           uint64_t bytes_max)
{
    for (unsigned level = 0; level < n; level++) {
        if (prefixes->bytes[level][counters[level]] <= bytes_max) {
            return level;
        }
    }
    return PREFIX_LEVELS;
}

unsigned prefixes_add(struct prefixes *prefixes, const void *key, size_t key_len, uint64_t bytes,
                      uint64_t now_ms, uint64_t half_life_ms, uint64_t bytes_max)
{
    size_t counters[PREFIX_LEVELS];
    if (now_ms > prefixes->halved_ms + half_life_ms) {
        prefixes->halved_ms = now_ms;
        for (size_t i = 0; i < (size_t)PREFIX_LEVELS * PREFIX_COUNTERS; i++) {
            prefixes->bytes[i / PREFIX_COUNTERS][i % PREFIX_COUNTERS] /= 2;
        }
    }
    const unsigned n = counters_find(key, key_len, counters);
    for (unsigned level = 0; level < n; level++) {
        prefixes->bytes[level][counters[level]] += bytes;
    }
    return level_find(prefixes, counters, n, bytes_max);
}

unsigned prefixes_quiet_level(const struct prefixes *prefixes, const void *key, size_t key_len,
                              uint64_t bytes_max)
{
    size_t counters[PREFIX_LEVELS];
    const unsigned n = counters_find(key, key_len, counters);
    return level_find(prefixes, counters, n, bytes_max);
}
