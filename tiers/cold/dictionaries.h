/* The loaded dictionaries, shared by the writer and all readers.
 *
 * The set keeps the COLD_DICTIONARIES_KEPT that were used most recently. It reads a missing one
 * from the segment that needs it. That read blocks, but happens seldom. Any thread. One lock guards
 * the set; it is a leaf, and is not held during I/O.
 */
#ifndef TIERS_COLD_DICTIONARIES_H
#define TIERS_COLD_DICTIONARIES_H

#include "cold/dictionary.h"
#include "cold/files.h"

#include <pthread.h>

#define COLD_DICTIONARIES_KEPT 16

struct cold_dictionaries {
    pthread_mutex_t lock;
    struct cold_dictionary *items[COLD_DICTIONARIES_KEPT]; /* Most recently used first */
    size_t n;
};

void cold_dictionaries_open(struct cold_dictionaries *set);
void cold_dictionaries_close(struct cold_dictionaries *set);

/* Adds a dictionary. The set takes its own reference. */
void cold_dictionaries_put(struct cold_dictionaries *set, struct cold_dictionary *dictionary);

/* Returns the dictionary `id` of an acquired segment file (0: whichever it has), with a reference
 * for the caller. TIERS_NOT_FOUND: the segment has none. TIERS_CORRUPT: it has a different one, or
 * the header or the dictionary is damaged. TIERS_VERSION, TIERS_IO, TIERS_NO_MEMORY. */
int cold_dictionaries_get(struct cold_dictionaries *set, struct cold_files *files,
                          const struct cold_file *file, uint32_t id,
                          struct cold_dictionary **ret_dictionary);

/* Whether this one is loaded. */
bool cold_dictionaries_has(struct cold_dictionaries *set, uint32_t id);

#endif
