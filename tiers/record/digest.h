/* Computes and checks digests. A digest is a hash of a version's key, metadata and plain value, so
 * it depends neither on the value's tier nor on its compression. The state hash is the sum of all
 * digests.
 *
 * Both formulas begin with the *head*, a hash of key and metadata:
 *
 *   whole   hashes the value, with the head as the seed
 *   split   hashes the head and a separate hash of the value. So a node needs no plain value if
 *           another node sends that hash (tiers/frames.h)
 *
 * Only user values that may have a frame use the split formula. No item says which formula it has,
 * so a check accepts both. `claims` may be NULL. Any thread.
 */
#ifndef TIERS_RECORD_DIGEST_H
#define TIERS_RECORD_DIGEST_H

#include "tiers/frames.h"

/* Whether any field of a key's claims (its lease and lock) is set. `claims` may be NULL. */
static inline bool record_claimed(const struct tiers_claims *claims)
{
    return claims != NULL &&
           (claims->lease | claims->holder | claims->lock_index | claims->lock_token) != 0;
}

static inline bool record_digest_may_split(enum tiers_space space, size_t value_len)
{
    return space == TIERS_SPACE_USER && value_len >= TIERS_FRAME_VALUE_BYTES_MIN &&
           value_len <= TIERS_FRAME_VALUE_BYTES_MAX;
}

/* The whole formula. */
uint64_t record_digest(enum tiers_space space, const void *key, size_t key_len, const void *value,
                       size_t value_len, const struct tiers_meta *meta,
                       const struct tiers_claims *claims);

/* The split formula, for a user key. `value_hash` comes from record_value_hash. */
uint64_t record_digest_split(const void *key, size_t key_len, uint64_t value_hash, size_t value_len,
                             const struct tiers_meta *meta, const struct tiers_claims *claims);
uint64_t record_value_hash(const void *value, size_t value_len);

/* Whether `digest` is that of this version, by either formula. */
bool record_digest_fits(uint64_t digest, enum tiers_space space, const void *key, size_t key_len,
                        const void *value, size_t value_len, const struct tiers_meta *meta,
                        const struct tiers_claims *claims);

#endif
