/* Classifies a list of keys as a "folder" that applications load, or as a "scan". Listing a folder
 * counts as a read of each key, which may move its value to a faster tier. A scan does not count.
 * The decision uses the sizes of recent long lists.
 *
 * In every API, all pages of a list have the same upper bound, so that bound identifies the list. A
 * long list counts as a folder from the second time it is read, unless it is too large or has no
 * upper bound. A short list counts as a folder from its first read on, and needs no table entry.
 *
 * The table has a fixed size, and evicts the least recently used lists. It is thread-safe.
 */
#ifndef TIERKV_CORE_KV_LIST_SIZES_H
#define TIERKV_CORE_KV_LIST_SIZES_H

#include "core/kv/span.h"

/* A key abbreviated to a fixed size. Within one list, marks sort like their keys, but very long
 * keys may have equal marks. */
struct list_mark {
    unsigned char bytes[128];
};

/* One page of a list. */
struct list_part {
    uint64_t name; /* Identifies the list: a hash of its upper bound */
    struct list_mark from, last;
    uint64_t bytes;
    uint64_t rest_bytes; /* Estimated size of all later pages; 0 if unknown */
    bool more, is_unbounded;
};

struct list_limits {
    uint64_t short_bytes, folder_bytes;
};

/* Creates an empty table. Returns NULL if out of memory. */
struct list_sizes *list_sizes_new(void);
void list_sizes_free(struct list_sizes *sizes);

/* Returns the mark of `key`, which must sort before the list's upper bound `to`. */
struct list_mark list_mark_of(struct kv_bytes key, struct kv_bytes to);
/* Records one page. Returns true if its list is a folder, and false if it is a scan. */
bool list_sizes_note(struct list_sizes *sizes, const struct list_part *part,
                     struct list_limits limits);

#endif
