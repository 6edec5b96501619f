/* Rate limits by token buckets, in a set-associative table. A bucket is stored as one number: the
 * time at which it is full again. */
#include "security/throttle.h"

#include <openssl/rand.h>
#include <stdlib.h>
#include <xxhash.h>

#define SETS 1024
#define WAYS 8

struct place {
    uint64_t hash;
    uint64_t whole_us;
};

struct throttle {
    uint64_t seed;
    uint64_t interval_us;
    /* An event is allowed while the time at which its bucket is full again (whole_us) is at most
     * this far in the future. */
    uint64_t ahead_us_max;
    struct place sets[SETS][WAYS];
};

struct throttle *throttle_new(uint32_t burst, uint64_t interval_us)
{
    struct throttle *throttle = calloc(1, sizeof(*throttle));
    if (throttle == NULL ||
        RAND_bytes((unsigned char *)&throttle->seed, sizeof(throttle->seed)) != 1) {
        free(throttle);
        return NULL;
    }
    throttle->interval_us = interval_us;
    throttle->ahead_us_max = (burst - 1) * interval_us;
    return throttle;
}

void throttle_free(struct throttle *throttle)
{
    free(throttle);
}

/* Returns the key's slot in its set. For a new key, returns the slot with the most tokens. */
static size_t way_find(const struct place set[static WAYS], uint64_t hash)
{
    size_t least = 0;
    for (size_t i = 0; i < WAYS; i++) {
        if (set[i].hash == hash) {
            return i;
        }
        least = set[i].whole_us < set[least].whole_us ? i : least;
    }
    return least;
}

uint64_t throttle_wait_us(const struct throttle *throttle, const void *key, size_t key_len,
                          uint64_t now_us)
{
    const uint64_t hash = XXH3_64bits_withSeed(key, key_len, throttle->seed);
    const struct place *set = throttle->sets[hash % SETS];
    const struct place *place = &set[way_find(set, hash)];
    const uint64_t allowed_us = now_us + throttle->ahead_us_max;
    return place->hash == hash && place->whole_us > allowed_us ? place->whole_us - allowed_us : 0;
}

void throttle_count(struct throttle *throttle, const void *key, size_t key_len, uint64_t now_us)
{
    const uint64_t hash = XXH3_64bits_withSeed(key, key_len, throttle->seed);
    struct place *set = throttle->sets[hash % SETS];
    struct place *place = &set[way_find(set, hash)];
    if (place->hash != hash || place->whole_us < now_us) {
        *place = (struct place){.hash = hash, .whole_us = now_us};
    }
    place->whole_us += throttle->interval_us;
}
