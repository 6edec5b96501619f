/* A ghost list: the keys of entries that have left a cache, by age, without their values.
 *
 * The sum of the entries' former sizes is limited; the oldest keys drop out. It is a hash table
 * with chains through one growing array of slots. A ghost costs 28 bytes. If memory runs out, a
 * ghost is not remembered. Pure; the caller's thread.
 */
#ifndef TIERS_POLICY_GHOST_H
#define TIERS_POLICY_GHOST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct ghost;

/* NULL: out of memory. */
struct ghost *ghost_new(uint64_t capacity);
void ghost_free(struct ghost *ghost);
void ghost_resize(struct ghost *ghost, uint64_t capacity);

/* Adds the key as the youngest, and drops the oldest ones beyond the capacity. A known key keeps
 * its place. */
void ghost_add(struct ghost *ghost, uint64_t key_hash, uint32_t size);
/* Removes the key. True: it was there. */
bool ghost_remove(struct ghost *ghost, uint64_t key_hash);
/* Removes the oldest key, if there is one. */
void ghost_drop_oldest(struct ghost *ghost);
/* The oldest key. The list must not be empty. */
uint64_t ghost_oldest(const struct ghost *ghost);
bool ghost_has(const struct ghost *ghost, uint64_t key_hash);
/* Takes the memory for `n` keys in all now. False: out of memory. */
bool ghost_reserve(struct ghost *ghost, uint64_t n);
uint64_t ghost_size(const struct ghost *ghost);
/* Memory in bytes. */
size_t ghost_bytes(const struct ghost *ghost);

#endif
