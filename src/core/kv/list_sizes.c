/* Remembers the sizes of recent long lists in a set-associative LRU table, to tell repeatedly
 * loaded folders from scans (see list_sizes.h).
 *
 * A "pass" is one reading of a list from its first page to its last. A page adds to the size of the
 * pass only if it reaches a later key than all pages before. So if several clients page through one
 * list at the same time, its bytes are added only once.
 */
#include "core/kv/list_sizes.h"

#include "base/number.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#define SETS 128
#define WAYS 16

struct entry {
    uint64_t name;
    uint64_t used; /* The set's counter `uses` at the last use; 0 if the entry is free */
    struct list_mark first, reached;
    uint64_t pass_bytes; /* Bytes of the current pass, from `first` to `reached` */
    /* Estimated size of the list after the last complete pass; 0 before that. */
    uint64_t whole_bytes;
    bool has_ended; /* The current pass has reached the end of the list */
};

struct list_sizes {
    pthread_mutex_t mutexes[SETS];
    uint64_t uses[SETS];
    struct entry entries[SETS][WAYS];
};

struct list_sizes *list_sizes_new(void)
{
    struct list_sizes *sizes = calloc(1, sizeof(*sizes));

    for (size_t i = 0; sizes != NULL && i < SETS; i++) {
        pthread_mutex_init(&sizes->mutexes[i], NULL);
    }
    return sizes;
}

void list_sizes_free(struct list_sizes *sizes)
{
    for (size_t i = 0; sizes != NULL && i < SETS; i++) {
        pthread_mutex_destroy(&sizes->mutexes[i]);
    }
    free(sizes);
}

/* Encodes `key` as the length of the prefix that it shares with the upper bound `to`, followed by
 * its next bytes. This keeps the order: a key that shares more bytes with the bound sorts later. */
struct list_mark list_mark_of(struct kv_bytes key, struct kv_bytes to)
{
    const size_t shared = key_shared(key.at, to.at, number_min(key.n, to.n));
    struct list_mark mark = {{(unsigned char)(shared >> 8), (unsigned char)shared}};
    if (shared < key.n) {
        memcpy(mark.bytes + 2, key.at + shared, number_min(key.n - shared, sizeof(mark) - 2));
    }
    return mark;
}

/* Returns whether `last` is beyond the key that the pass has reached. A list_mark is a key
 * shortened to a fixed size. Equal marks that may have been truncated count as beyond, so that the
 * size of a scan is never underestimated. */
static bool gets_further(const struct entry *entry, const struct list_mark *last)
{
    const int order = memcmp(last, &entry->reached, sizeof(*last));

    return order > 0 || (order == 0 && last->bytes[sizeof(*last) - 1] != 0);
}

/* Adds a page to the entry's current pass. Returns whether the page's keys were listed before. */
static bool entry_measure(struct entry *entry, const struct list_part *part)
{
    const bool is_repeated = entry->whole_bytes > 0 || !gets_further(entry, &part->last);
    const bool begins = memcmp(&part->from, &entry->first, sizeof(part->from)) == 0;

    if (begins && (entry->has_ended || !part->more)) {
        entry->reached = (struct list_mark){0};
        entry->pass_bytes = 0;
        entry->has_ended = false;
    }
    if (!entry->has_ended && gets_further(entry, &part->last)) {
        entry->reached = part->last;
        entry->pass_bytes += part->bytes;
    }
    if (!entry->has_ended && !part->more) {
        /* Update the estimate of the list's size. If the list was read in several pages, this table
         * may not have seen all of them, so the estimate then shrinks by at most half. */
        entry->whole_bytes = number_max(entry->pass_bytes, begins ? 0 : entry->whole_bytes / 2);
        entry->has_ended = true;
    }
    return is_repeated;
}

/* Returns the entry for `name`, or else the least recently used entry of the set. */
static struct entry *entry_choose(struct entry set[WAYS], uint64_t name)
{
    struct entry *oldest = set;

    for (struct entry *entry = set; entry < set + WAYS; entry++) {
        if (entry->name == name) {
            return entry;
        }
        oldest = entry->used < oldest->used ? entry : oldest;
    }
    return oldest;
}

bool list_sizes_note(struct list_sizes *sizes, const struct list_part *part,
                     struct list_limits limits)
{
    const size_t set = part->name % SETS;
    const bool is_short = !part->more && part->bytes <= limits.short_bytes;
    bool is_folder = true;

    pthread_mutex_lock(&sizes->mutexes[set]);
    struct entry *entry = entry_choose(sizes->entries[set], part->name);
    const bool is_known =
        entry->name == part->name && memcmp(&part->from, &entry->first, sizeof(part->from)) >= 0;
    if (is_known || !is_short) {
        if (!is_known) {
            *entry = (struct entry){.name = part->name, .first = part->from};
        }
        entry->used = ++sizes->uses[set];
        const bool is_repeated = entry_measure(entry, part);
        const uint64_t bytes = number_max(number_max(entry->pass_bytes, entry->whole_bytes),
                                          part->bytes + part->rest_bytes);
        is_folder =
            is_repeated && bytes <= (part->is_unbounded ? limits.short_bytes : limits.folder_bytes);
    }
    pthread_mutex_unlock(&sizes->mutexes[set]);
    return is_folder;
}
