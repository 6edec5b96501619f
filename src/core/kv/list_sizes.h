/* Tells the folders that applications load from scans, by remembering the sizes of recent long lists.
 *
 * In every API, all pages of a list have the same upper bound. So that bound names the list. A list counts as reads
 * from its second pass on, unless it is too large or has no bound. A short one counts at once, and takes no entry.
 *
 * The table has a fixed size, and forgets the lists that were unused for longest. Any thread. */
#ifndef TIERKV_CORE_KV_LIST_SIZES_H
#define TIERKV_CORE_KV_LIST_SIZES_H

#include "core/kv/span.h"

/* A key in short. Marks of one list have the order of their keys, but very long keys may share one. */
struct list_mark {
    unsigned char bytes[128];
};

/* One answer of a list. */
struct list_part {
    uint64_t name; /* A hash of the upper bound */
    struct list_mark from, last;
    uint64_t bytes;
    uint64_t rest_bytes; /* Behind it, estimated; 0: not known */
    bool more, is_unbounded;
};

struct list_limits {
    uint64_t short_bytes, folder_bytes;
};

/* NULL: out of memory. */
struct list_sizes *list_sizes_new(void);
void list_sizes_free(struct list_sizes *sizes);

/* `key` lies before the bound `to`. */
struct list_mark list_mark_of(struct kv_bytes key, struct kv_bytes to);
/* Notes an answer. True: it is of a folder. False: it is of a scan. */
bool list_sizes_note(struct list_sizes *sizes, const struct list_part *part,
                     struct list_limits limits);

#endif
