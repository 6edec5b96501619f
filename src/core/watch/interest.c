/* A counting filter that tells quickly whether a key may be in a watched range. Each range
 * increments the counter for the hash of its bounds' common prefix. A lookup checks the counters of
 * the key's own prefixes. */
#include "core/watch/interest.h"

#include <string.h>

/* Prefixes are truncated to a multiple of STEP_BYTES, so that only a few prefixes of a key need to
 * be looked up. */
#define STEP_BYTES       sizeof(uint32_t)
#define PREFIX_BYTES_MAX 32

static uint64_t hash_step(uint64_t hash, const unsigned char *bytes)
{
    uint32_t word;
    memcpy(&word, bytes, sizeof(word));
    hash = (hash + word + 1) * UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

void interest_change(struct interest *interest, const struct range_keys *keys, bool is_added)
{
    uint64_t hash = 0;
    for (size_t n = STEP_BYTES; n <= PREFIX_BYTES_MAX && n <= keys->from_len && n <= keys->to_len &&
                                memcmp(keys->from, keys->to, n) == 0;
         n += STEP_BYTES) {
        hash = hash_step(hash, keys->from + n - STEP_BYTES);
    }
    atomic_fetch_add(&interest->counters[hash % INTEREST_COUNTERS], is_added ? 1u : -1u);
}

bool interest_may_cover(const struct interest *interest, const void *key, size_t key_len)
{
    uint64_t hash = 0;
    for (size_t n = 0; atomic_load(&interest->counters[hash % INTEREST_COUNTERS]) == 0;
         n += STEP_BYTES) {
        if (n == PREFIX_BYTES_MAX || n + STEP_BYTES > key_len) {
            return false;
        }
        hash = hash_step(hash, (const unsigned char *)key + n);
    }
    return true;
}
