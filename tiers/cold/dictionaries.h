/* A cache of loaded zstd dictionaries, shared by the cold tier's writer and all readers.
 *
 * The cache keeps the COLD_DICTIONARIES_KEPT dictionaries that were used most recently. It reads a
 * missing one from the segment that needs it. That read blocks, but happens seldom. Any thread may
 * use the cache. One lock guards it; while that is held, no other lock is taken and no I/O is done.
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

/* Gets the dictionary of a segment file from cold_files_acquire. `id` is the expected id, or 0 to
 * accept any. The caller releases the dictionary.
 *
 * Returns TIERS_NOT_FOUND if the segment has no dictionary. Returns TIERS_CORRUPT if the id
 * differs, or if the header or the dictionary is damaged. Other errors: TIERS_VERSION, TIERS_IO,
 * TIERS_NO_MEMORY.
 */
[[nodiscard]] int cold_dictionaries_get(struct cold_dictionaries *set, struct cold_files *files,
                                        const struct cold_file *file, uint32_t id,
                                        struct cold_dictionary **ret_dictionary);
/* Like cold_dictionaries_get, for a segment that the caller has not acquired. Also returns the
 * errors of cold_files_acquire. */
[[nodiscard]] int cold_dictionaries_of_segment(struct cold *cold, uint64_t segment, uint32_t id,
                                               struct cold_dictionary **ret_dictionary);
/* Gets the dictionary that a record or a pack of this file names, if it names one. Returns
 * TIERS_CORRUPT if the segment lacks it. */
[[nodiscard]] int cold_dictionaries_of_record(struct cold *cold, const struct cold_file *file,
                                              const unsigned char *record,
                                              struct cold_dictionary **ret_dictionary);

/* Returns true if the dictionary with this id is in the cache. */
bool cold_dictionaries_has(struct cold_dictionaries *set, uint32_t id);

#endif
