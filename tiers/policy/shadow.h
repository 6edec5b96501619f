/* A shadow is a simulated cache. It tracks the keys that a cache with a given policy and capacity
 * would hold, without their values.
 *
 * A shadow sees every access, and tells whether it would have been a hit. Several shadows over the
 * same accesses compare policies and capacities while the real cache serves. A sample of the keys
 * is enough: all accesses of keys whose hash is below a threshold. With its capacity scaled down in
 * the same way, a shadow predicts the full cache (Waldspurger, Saemundsson, Ahmad, Park, "Cache
 * Modeling and Optimization using Miniature Simulations", USENIX ATC 2017).
 *
 * A key costs about 50 bytes, plus the ghost lists of the policy. Not thread-safe.
 */
#ifndef TIERS_POLICY_SHADOW_H
#define TIERS_POLICY_SHADOW_H

#include "tiers/policy.h"

#include <stddef.h>
#include <stdint.h>

struct shadow;

/* Creates an empty shadow, or returns NULL if out of memory. `type` must outlive the shadow. Entry
 * sizes have the same unit as `capacity`. */
struct shadow *shadow_new(const struct policy_type *type, uint64_t capacity);
/* Frees the shadow, which may be NULL. */
void shadow_free(struct shadow *shadow);

/* Simulates a read or a write of the key, and returns true for a hit. Afterwards the shadow holds
 * the key, unless the policy refuses the size or memory has run out. The hash alone identifies the
 * key, and must be well mixed. A key whose size has changed is removed and inserted again. Size 0
 * counts as 1. */
bool shadow_access(struct shadow *shadow, uint64_t key_hash, uint32_t size);

/* Prefetches the key's bucket and its first entry in each of the `n` shadows. */
void shadow_prefetch(struct shadow *const shadows[], size_t n, uint64_t key_hash);

/* Simulates a delete of the key. */
void shadow_remove(struct shadow *shadow, uint64_t key_hash);

/* Removes the keys whose hash is not below the bound, as if they were deleted. */
void shadow_keep_below(struct shadow *shadow, uint64_t key_hash_bound);

/* Sets the capacity, and evicts the entries that no longer fit. */
void shadow_resize(struct shadow *shadow, uint64_t capacity);

/* Sets a callback that shadow_access and shadow_resize call for each evicted key. NULL removes the
 * callback. The callback must not use the shadow. */
void shadow_watch(struct shadow *shadow, void (*evicted)(void *context, uint64_t key_hash),
                  void *context);

/* Whether the shadow holds the key. Does not count as an access. */
bool shadow_holds(const struct shadow *shadow, uint64_t key_hash);

/* Whether the capacity and the policy allow an entry of this size. */
bool shadow_admits(const struct shadow *shadow, uint32_t size);

/* Return the total size and the number of the entries that the shadow holds. */
uint64_t shadow_used(const struct shadow *shadow);
uint64_t shadow_entries(const struct shadow *shadow);

#endif
