/* An LRU cache of zstd dictionaries, which loads a missing dictionary from its segment file: see
 * cold/dictionaries.h. */
#include "cold/dictionaries.h"

#include "base/file.h"
#include "cold/header.h"
#include "cold/internal.h"
#include "uring/uring.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

void cold_dictionaries_open(struct cold_dictionaries *set)
{
    *set = (struct cold_dictionaries){0};
    pthread_mutex_init(&set->lock, NULL);
}

void cold_dictionaries_close(struct cold_dictionaries *set)
{
    for (size_t i = 0; i < set->n; i++) {
        cold_dictionary_release(set->items[i]);
    }
    pthread_mutex_destroy(&set->lock);
}

/* Moves item `i` to the front. The caller holds the lock. */
static void bring_forward(struct cold_dictionaries *set, size_t i)
{
    struct cold_dictionary *item = set->items[i];
    memmove(set->items + 1, set->items, i * sizeof(struct cold_dictionary *));
    set->items[0] = item;
}

void cold_dictionaries_put(struct cold_dictionaries *set, struct cold_dictionary *dictionary)
{
    cold_dictionary_retain(dictionary);
    pthread_mutex_lock(&set->lock);
    struct cold_dictionary *unused = NULL;
    if (set->n == COLD_DICTIONARIES_KEPT) {
        unused = set->items[--set->n];
    }
    set->items[set->n++] = dictionary;
    bring_forward(set, set->n - 1);
    pthread_mutex_unlock(&set->lock);
    cold_dictionary_release(unused);
}

static struct cold_dictionary *loaded_dictionary_find(struct cold_dictionaries *set, uint32_t id)
{
    pthread_mutex_lock(&set->lock);
    struct cold_dictionary *found = NULL;
    for (size_t i = 0; i < set->n && found == NULL; i++) {
        if (set->items[i]->id != id) {
            continue;
        }
        found = set->items[i];
        cold_dictionary_retain(found);
        bring_forward(set, i);
    }
    pthread_mutex_unlock(&set->lock);
    return found;
}

bool cold_dictionaries_has(struct cold_dictionaries *set, uint32_t id)
{
    struct cold_dictionary *found = loaded_dictionary_find(set, id);
    bool has = found != NULL;
    cold_dictionary_release(found);
    return has;
}

/* Loads the dictionary that follows the segment's header. It must have the id `id`, unless that is
 * 0. `bytes` is an aligned scratch buffer. */
static int dictionary_load(struct cold_dictionaries *set, struct cold_files *files,
                           const struct cold_file *file, uint32_t id, unsigned char *bytes,
                           struct cold_dictionary **ret_dictionary)
{
    struct cold_header header;
    int status = cold_files_read(files, file, bytes, COLD_BLOCK_BYTES, 0);
    if (status == 0) {
        status = cold_header_read(file->id, bytes, &header);
    }
    if (status != 0) {
        return status;
    }
    if (header.dictionary_bytes == 0) {
        return TIERS_NOT_FOUND;
    }
    uint32_t there = cold_dictionary_id(header.dictionary_checksum);
    if (id != 0 && id != there) {
        return TIERS_CORRUPT;
    }
    struct cold_dictionary *dictionary = loaded_dictionary_find(set, there);
    if (dictionary == NULL) {
        status = cold_files_read(files, file, bytes, (size_t)cold_align_up(header.dictionary_bytes),
                                 COLD_BLOCK_BYTES);
        if (status != 0) {
            return status;
        }
        if (XXH3_64bits(bytes, header.dictionary_bytes) != header.dictionary_checksum) {
            return TIERS_CORRUPT;
        }
        status = cold_dictionary_new(bytes, header.dictionary_bytes, &dictionary);
        if (status != 0) {
            return status;
        }
        cold_dictionaries_put(set, dictionary);
    }
    *ret_dictionary = dictionary;
    return 0;
}

int cold_dictionaries_get(struct cold_dictionaries *set, struct cold_files *files,
                          const struct cold_file *file, uint32_t id,
                          struct cold_dictionary **ret_dictionary)
{
    if (id != 0) {
        struct cold_dictionary *dictionary = loaded_dictionary_find(set, id);
        if (dictionary != NULL) {
            *ret_dictionary = dictionary;
            return 0;
        }
    }
    size_t n_bytes = (size_t)cold_align_up(COLD_DICTIONARY_BYTES_MAX);
    unsigned char *bytes = aligned_alloc(COLD_BLOCK_BYTES, n_bytes);
    if (bytes == NULL) {
        return TIERS_NO_MEMORY;
    }
    int status = dictionary_load(set, files, file, id, bytes, ret_dictionary);
    free(bytes);
    return status;
}

int cold_dictionaries_of_record(struct cold *cold, const struct cold_file *file,
                                const unsigned char *record,
                                struct cold_dictionary **ret_dictionary)
{
    const uint32_t id = cold_record_dictionary(record);
    if (id == 0) {
        return 0;
    }
    const int status =
        cold_dictionaries_get(&cold->dictionaries, &cold->files, file, id, ret_dictionary);
    return status == TIERS_NOT_FOUND ? TIERS_CORRUPT : status;
}

int cold_dictionaries_of_segment(struct cold *cold, uint64_t segment, uint32_t id,
                                 struct cold_dictionary **ret_dictionary)
{
    struct cold_file *file = NULL;
    uint64_t bytes = 0;
    int status = cold_files_acquire(&cold->files, segment, &file, &bytes);
    if (status == 0) {
        status = cold_dictionaries_get(&cold->dictionaries, &cold->files, file, id, ret_dictionary);
        cold_files_release(&cold->files, file);
    }
    return status;
}
