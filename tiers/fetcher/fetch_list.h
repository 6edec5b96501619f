/* A list of keys whose cold values are to be prefetched. Keys leave the list in disk order, in
 * sweeps from the first segment to the last. The list does no I/O, and is not thread-safe. */
#ifndef TIERS_FETCHER_FETCH_LIST_H
#define TIERS_FETCHER_FETCH_LIST_H

#include "cold/cold.h"

/* Limits for one batch. A batch always includes its first value, even if that value exceeds the
 * byte limit. */
#define FETCH_BATCH_KEYS_MAX  64
#define FETCH_BATCH_BYTES_MAX (1u << 20)

struct fetch_key {
    /* Where the value was when the key was added. It may have moved since. */
    struct cold_location location;
    uint32_t value_len;
    uint16_t key_len;
    unsigned char key[];
};

/* To initialize an empty list, set `bytes_max` and zero the other fields. */
struct fetch_list {
    size_t bytes_max, bytes; /* Memory limit, and memory in use */
    struct fetch_key **keys;
    size_t n, capacity;
    bool sorted;
    struct cold_location head; /* Location of the last key that was taken */
};

void fetch_list_clear(struct fetch_list *list);

static inline bool fetch_list_is_full(const struct fetch_list *list)
{
    return list->bytes >= list->bytes_max;
}

/* Adds a copy of the key. Returns false if the list is full or an allocation fails. */
bool fetch_list_add(struct fetch_list *list, const void *key, size_t key_len,
                    const struct cold_location *location, uint32_t value_len);

/* Removes the next batch of keys from the list, and returns their number. The batch has at most
 * `n_max` keys, and reading it needs at most `seeks_max` seeks. A key that was added twice is
 * returned once. The caller frees each key. */
size_t fetch_list_take(struct fetch_list *list, size_t n_max, unsigned seeks_max,
                       struct fetch_key **ret_keys);

#endif
