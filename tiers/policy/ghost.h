/* A ghost list: the keys of entries that have left a cache, by age, without their values.
 *
 * The capacity limits the sum of the entries' former sizes; the oldest keys drop out. The list is a
 * chained hash table in one growing array of slots. A key costs 28 bytes. If memory runs out, the
 * key is not remembered. Not thread-safe.
 */
#ifndef TIERS_POLICY_GHOST_H
#define TIERS_POLICY_GHOST_H

#include <stddef.h>
#include <stdint.h>

struct ghost;

/* Creates an empty ghost list. Returns NULL if out of memory. */
struct ghost *ghost_new(uint64_t capacity);
void ghost_free(struct ghost *ghost);
void ghost_resize(struct ghost *ghost, uint64_t capacity);

/* Adds the key as the youngest, and drops the oldest ones beyond the capacity. A known key keeps
 * its place. */
void ghost_add(struct ghost *ghost, uint64_t key_hash, uint32_t size);
/* Removes the key. Returns false if it was not in the list. */
bool ghost_remove(struct ghost *ghost, uint64_t key_hash);
/* Removes the oldest key, if there is one. */
void ghost_drop_oldest(struct ghost *ghost);
/* Returns the hash of the oldest key. The list must not be empty. */
uint64_t ghost_oldest(const struct ghost *ghost);
bool ghost_has(const struct ghost *ghost, uint64_t key_hash);
/* Preallocates memory for a total of `n` keys. Returns false if out of memory. */
bool ghost_reserve(struct ghost *ghost, uint64_t n);
uint64_t ghost_size(const struct ghost *ghost);
/* Returns the memory that the list uses, in bytes. */
size_t ghost_bytes(const struct ghost *ghost);

#endif
