/* The list of cold keys that the fetcher will read (see fetch_list.h). Keys are appended to an
 * array in any order. The array is sorted by disk location only when a batch is taken. */
#include "fetcher/fetch_list.h"

#include "base/array.h"
#include "base/key.h"
#include "cold/read_queue.h"

#include <stdlib.h>
#include <string.h>

/* Returns the memory that a key costs in the list. The four pointers cover the allocator's
 * overhead, and a slot in an array that may be half empty. */
static size_t key_charge(size_t key_len)
{
    return sizeof(struct fetch_key) + key_len + 4 * sizeof(void *);
}

void fetch_list_clear(struct fetch_list *list)
{
    for (size_t i = 0; i < list->n; i++) {
        free(list->keys[i]);
    }
    free(list->keys);
    *list = (struct fetch_list){.bytes_max = list->bytes_max};
}

bool fetch_list_add(struct fetch_list *list, const void *key, size_t key_len,
                    const struct cold_location *location, uint32_t value_len)
{
    if (fetch_list_is_full(list)) {
        return false;
    }
    if (!array_reserve(&list->keys, &list->capacity, list->n + 1)) {
        return false;
    }
    struct fetch_key *added = malloc(sizeof(*added) + key_len);
    if (added == NULL) {
        return false;
    }
    *added = (struct fetch_key){
        .location = *location, .value_len = value_len, .key_len = (uint16_t)key_len};
    memcpy(added->key, key, key_len);
    list->keys[list->n++] = added;
    list->bytes += key_charge(key_len);
    list->sorted = false;
    return true;
}

static int fetch_keys_compare(const void *a, const void *b)
{
    const struct fetch_key *left = *(struct fetch_key *const *)a;
    const struct fetch_key *right = *(struct fetch_key *const *)b;
    const int order = cold_location_compare(&left->location, &right->location);
    return order != 0 ? order : key_compare(left->key, left->key_len, right->key, right->key_len);
}

/* Sorts the keys by disk location, and frees duplicates. */
static void list_sort(struct fetch_list *list)
{
    qsort(list->keys, list->n, sizeof(struct fetch_key *), fetch_keys_compare);
    size_t n = 0;
    for (size_t i = 0; i < list->n; i++) {
        struct fetch_key *key = list->keys[i];
        if (n > 0 && fetch_keys_compare(&list->keys[n - 1], &key) == 0) {
            list->bytes -= key_charge(key->key_len);
            free(key);
        } else {
            list->keys[n++] = key;
        }
    }
    list->n = n;
    list->sorted = true;
}

static bool lies_before(const void *key, const void *head)
{
    return cold_location_compare(&(*(struct fetch_key *const *)key)->location, head) < 0;
}

/* Returns the index of the first key that does not lie before the end of the last batch, which
 * may be within a pack. If there is no such key, returns 0, which starts a new sweep. */
static size_t list_next(const struct fetch_list *list)
{
    const size_t i = array_count_before_sized(list->keys, list->n, sizeof(struct fetch_key *),
                                              lies_before, &list->head);
    return i < list->n ? i : 0;
}

static bool is_neighbour(const struct cold_location *before, const struct cold_location *location)
{
    return location->segment == before->segment &&
           location->offset <= before->offset + before->bytes + COLD_READ_GAP_BYTES;
}

size_t fetch_list_take(struct fetch_list *list, size_t n_max, unsigned seeks_max,
                       struct fetch_key **ret_keys)
{
    if (list->n == 0) {
        return 0;
    }
    if (!list->sorted) {
        list_sort(list);
    }
    const size_t first = list_next(list);
    size_t n = 0;
    uint64_t bytes = 0;
    for (unsigned seeks = 0; first + n < list->n && n < n_max; n++) {
        struct fetch_key *key = list->keys[first + n];
        seeks += n == 0 || !is_neighbour(&list->head, &key->location);
        bytes += key->value_len;
        if (n > 0 && (seeks > seeks_max || bytes > FETCH_BATCH_BYTES_MAX)) {
            break;
        }
        ret_keys[n] = key;
        list->head = key->location;
        list->bytes -= key_charge(key->key_len);
    }
    list->n -= n;
    memmove(list->keys + first, list->keys + first + n,
            (list->n - first) * sizeof(struct fetch_key *));
    if (list->n == 0) {
        fetch_list_clear(list);
    }
    return n;
}
