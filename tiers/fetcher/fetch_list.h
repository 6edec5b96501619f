/* Keys whose cold values are to be read ahead of need. They leave the list in the order of their places
 * on the disk, in sweeps from the first segment to the last. Pure; one thread. */
#ifndef TIERS_FETCHER_FETCH_LIST_H
#define TIERS_FETCHER_FETCH_LIST_H

#include "cold/cold.h"

/* Limits for one batch. Its first value may be larger. */
#define FETCH_BATCH_KEYS_MAX  64
#define FETCH_BATCH_BYTES_MAX (1u << 20)

struct fetch_key {
    struct cold_location location; /* When it was added. The value may have moved since */
    uint32_t value_len;
    uint16_t key_len;
    unsigned char key[];
};

/* Empty if all but `bytes_max` is 0. */
struct fetch_list {
    size_t bytes_max, bytes; /* Of memory */
    struct fetch_key **keys;
    size_t n, capacity;
    bool sorted;
    struct cold_location head; /* Where the last batch has ended */
};

void fetch_list_clear(struct fetch_list *list);

static inline bool fetch_list_is_full(const struct fetch_list *list)
{
    return list->bytes >= list->bytes_max;
}

/* Copies the key. False: the list is full, or memory is short. */
bool fetch_list_add(struct fetch_list *list, const void *key, size_t key_len,
                    const struct cold_location *location, uint32_t value_len);

/* Takes the next keys, and returns their number: at most `n_max`, which need at most `seeks_max` seeks.
 * A key that was added twice comes once. The caller frees each key. */
size_t fetch_list_take(struct fetch_list *list, size_t n_max, unsigned seeks_max,
                       struct fetch_key **ret_keys);

#endif
