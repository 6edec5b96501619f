/* A set of ranges of keys, which finds all that contain a key. No range is looked at that could not
 * contain it, whatever their number. One thread. */
#ifndef TIERKV_CORE_WATCH_RANGES_H
#define TIERKV_CORE_WATCH_RANGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* All keys from `from` on and before `to`. to_len 0: there is no end. */
struct range_keys {
    const unsigned char *from, *to;
    size_t from_len, to_len;
};

/* Part of a larger struct. The owner sets `keys`, which must not change while it is in the set. */
struct range {
    struct range_keys keys;
    struct range *left, *right;
    const struct range *latest; /* The one that ends last, among this and those below */
    uint64_t priority;          /* Higher than of those below */
};

struct ranges {
    struct range *root;
    uint64_t random;
};

void ranges_add(struct ranges *ranges, struct range *range);
void ranges_remove(struct ranges *ranges, struct range *range);
/* A range with exactly these keys. NULL: there is none. */
struct range *ranges_find(const struct ranges *ranges, const struct range_keys *keys);
/* Calls `visit` for each range that contains the key. `visit` must not change the set. */
void ranges_visit(const struct ranges *ranges, const void *key, size_t key_len,
                  void (*visit)(void *context, struct range *range), void *context);

/* Write the end of the keys with that prefix, or of that key alone: the first key behind. Return its
 * length; 0: there is no end. `ret_end` has room for one more byte. */
size_t range_prefix_end(const void *prefix, size_t n, unsigned char *ret_end);
size_t range_key_end(const void *key, size_t n, size_t key_bytes_max, unsigned char *ret_end);
/* Whether the first of the keys comes after that key. */
bool range_begins_after(const struct range_keys *keys, const void *key, size_t key_len);
bool range_contains(const struct range_keys *keys, const void *key, size_t key_len);

#endif
