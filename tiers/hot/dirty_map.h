/* Finds a key's record in the active generation, the newest batch of unflushed records (dirty.h).
 * Maps the hash of the key to the record's *number*, its index in the generation's array.
 *
 * This is a hash table with open addressing; nothing is ever removed. It doubles when three
 * quarters of its *places* (slots) are used. To keep each insertion short, the old table stays
 * beside the new one, and each insertion copies a few of its places. Only the thread that applies
 * changes uses it. Fails only if out of memory.
 */
#ifndef TIERS_HOT_DIRTY_MAP_H
#define TIERS_HOT_DIRTY_MAP_H

#include "tiers/tiers.h"

#include "base/prefetch.h"

/* One slot of the table. `tag` is the lower half of the key's hash, so a search seldom has to read
 * the records of other keys. */
struct dirty_place {
    uint32_t tag;
    uint32_t number_plus_1; /* The record's number plus 1; 0 if the place is free */
};

/* A struct of zeros is an empty map without memory. */
struct dirty_map {
    struct dirty_place *places;
    size_t n_places; /* A power of two, or 0 */
    size_t used;
    /* The previous table while it is being copied, else NULL. Copied entries are in both tables */
    struct dirty_place *old;
    size_t n_old;
    size_t old_next; /* The old places below this one have been copied */
};

void dirty_map_free(struct dirty_map *map);

/* Makes room for one more entry. Returns 0, or TIERS_NO_MEMORY with nothing changed. */
[[nodiscard]] int dirty_map_reserve(struct dirty_map *map);

/* Adds a record number under the hash of its key. The number must be below UINT32_MAX, and not in
 * the map yet. Call dirty_map_reserve first. */
void dirty_map_insert(struct dirty_map *map, uint64_t hash, uint32_t number);

/* Finds the number of the record with the same key as `record`. `records` is the array that the
 * numbers index. Returns false if the key is not in the map. */
bool dirty_map_find(const struct dirty_map *map, uint64_t hash, const struct tiers_record *record,
                    const struct tiers_record *const *records, uint32_t *ret_number);

/* Makes the processor fetch the memory where a search for the key begins. */
static inline void dirty_map_prefetch(const struct dirty_map *map, uint64_t hash)
{
    if (map->places != NULL) {
        prefetch_line(&map->places[(uint32_t)hash & (map->n_places - 1)]);
    }
}

/* Memory of the tables, in bytes. */
size_t dirty_map_bytes(const struct dirty_map *map);

#endif
