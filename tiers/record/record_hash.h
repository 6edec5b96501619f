/* The inline version of record_key_hash (record/record.h), which hashes a key for look-ups in
 * memory. */
#ifndef TIERS_RECORD_RECORD_HASH_H
#define TIERS_RECORD_RECORD_HASH_H

#include "tiers/tiers.h"

/* Keys are short: inlining the hash halves its time. */
#define XXH_INLINE_ALL
#include <xxhash.h>

static_assert(TIERS_SPACE_USER == 0, "what is hashed without a seed has seed 0");

/* Hashes a key, with its space as the seed. User keys have their own branch, so that the compiler
 * can drop the work for their seed, which is 0. */
static inline uint64_t record_key_hash_inline(enum tiers_space space, const void *key,
                                              size_t key_len)
{
    return space == TIERS_SPACE_USER ? XXH3_64bits(key, key_len)
                                     : XXH3_64bits_withSeed(key, key_len, (XXH64_hash_t)space);
}

#endif
