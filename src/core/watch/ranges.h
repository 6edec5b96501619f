/* A set of key ranges that efficiently finds all ranges containing a given key (an interval tree).
 * A search skips the subtrees that cannot contain the key, so it stays fast with many ranges. Not
 * thread-safe. */
#ifndef TIERKV_CORE_WATCH_RANGES_H
#define TIERKV_CORE_WATCH_RANGES_H

#include <stddef.h>
#include <stdint.h>

/* The key range [from, to). If to_len is 0, there is no upper bound. */
struct range_keys {
    const unsigned char *from, *to;
    size_t from_len, to_len;
};

/* A node of the set. The owner embeds it and sets `keys`, which must not change while the node is
 * in the set. */
struct range {
    struct range_keys keys;
    struct range *left, *right;
    const struct range *latest; /* The range with the highest upper bound in this subtree */
    uint64_t priority;          /* Random; higher than the priorities of the node's children */
};

struct ranges {
    struct range *root;
    uint64_t random;
};

void ranges_add(struct ranges *ranges, struct range *range);
void ranges_remove(struct ranges *ranges, struct range *range);
/* Returns a range with exactly these bounds, or NULL. */
struct range *ranges_find(const struct ranges *ranges, const struct range_keys *keys);
/* Calls `visit` for each range that contains the key. `visit` must not change the set. */
void ranges_visit(const struct ranges *ranges, const void *key, size_t key_len,
                  void (*visit)(void *context, struct range *range), void *context);

/* These functions write an exclusive upper bound to `ret_end`: for all keys with `prefix`, or for
 * `key` alone. They return its length, or 0 if there is no upper bound. `ret_end` needs room for n
 * + 1 bytes. */
size_t range_prefix_end(const void *prefix, size_t n, unsigned char *ret_end);
size_t range_key_end(const void *key, size_t n, size_t key_bytes_max, unsigned char *ret_end);
/* Returns whether the range's lower bound is greater than `key`. */
bool range_begins_after(const struct range_keys *keys, const void *key, size_t key_len);
/* Returns whether the range's upper bound is greater than `key`, or is absent. */
bool range_ends_after(const struct range_keys *keys, const void *key, size_t key_len);
bool range_contains(const struct range_keys *keys, const void *key, size_t key_len);

#endif
