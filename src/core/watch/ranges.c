/* An interval tree of key ranges, implemented as a treap. The tree is ordered by the ranges' lower
 * bounds, and is balanced by random priorities. Each node points to the range with the highest
 * upper bound in its subtree. */
#include "core/watch/ranges.h"

#include "base/key.h"

#include <string.h>

/* Compares the upper bounds of two ranges. An empty bound means "unbounded", and sorts last. */
static int ends_compare(const struct range_keys *a, const struct range_keys *b)
{
    if (a->to_len == 0 || b->to_len == 0) {
        return (a->to_len == 0) - (b->to_len == 0);
    }
    return key_compare(a->to, a->to_len, b->to, b->to_len);
}

static int keys_compare(const struct range_keys *a, const struct range_keys *b)
{
    int order = key_compare(a->from, a->from_len, b->from, b->from_len);
    return order != 0 ? order : ends_compare(a, b);
}

bool range_ends_after(const struct range_keys *keys, const void *key, size_t key_len)
{
    return keys->to_len == 0 || key_compare(key, key_len, keys->to, keys->to_len) < 0;
}

size_t range_prefix_end(const void *prefix, size_t n, unsigned char *ret_end)
{
    const unsigned char *bytes = prefix;
    while (n > 0 && bytes[n - 1] == 0xff) {
        n--;
    }
    if (n > 0) {
        memcpy(ret_end, bytes, n);
        ret_end[n - 1]++;
    }
    return n;
}

size_t range_key_end(const void *key, size_t n, size_t key_bytes_max, unsigned char *ret_end)
{
    if (n == key_bytes_max) {
        /* At the maximum length, no other key has this key as its prefix. */
        return range_prefix_end(key, n, ret_end);
    }
    memcpy(ret_end, key, n);
    ret_end[n] = '\0';
    return n + 1;
}

bool range_begins_after(const struct range_keys *keys, const void *key, size_t key_len)
{
    return key_compare(keys->from, keys->from_len, key, key_len) > 0;
}

bool range_contains(const struct range_keys *keys, const void *key, size_t key_len)
{
    return !range_begins_after(keys, key, key_len) && range_ends_after(keys, key, key_len);
}

/* ---- Inserting, removing and finding ranges in the tree ---- */

static void latest_renew(struct range *range)
{
    range->latest = range;
    if (range->left != NULL && ends_compare(&range->left->latest->keys, &range->latest->keys) > 0) {
        range->latest = range->left->latest;
    }
    if (range->right != NULL &&
        ends_compare(&range->right->latest->keys, &range->latest->keys) > 0) {
        range->latest = range->right->latest;
    }
}

/* Returns whether `a` sorts before `b` in the tree. Ranges with equal bounds are ordered by their
 * addresses. */
static bool is_before(const struct range *a, const struct range *b)
{
    const int order = keys_compare(&a->keys, &b->keys);
    return order != 0 ? order < 0 : (uintptr_t)a < (uintptr_t)b;
}

/* Splits the tree `range` into the nodes that sort before `at`, and the rest. */
static void split(struct range *range, const struct range *at, struct range **ret_before,
                  struct range **ret_rest)
{
    if (range == NULL) {
        *ret_before = *ret_rest = NULL;
        return;
    }
    if (is_before(range, at)) {
        split(range->right, at, &range->right, ret_rest);
        *ret_before = range;
    } else {
        split(range->left, at, ret_before, &range->left);
        *ret_rest = range;
    }
    latest_renew(range);
}

/* Joins two trees, and returns the new root. All nodes of `a` must sort before all nodes of `b`. */
static struct range *join(struct range *a, struct range *b)
{
    if (a == NULL || b == NULL) {
        return a != NULL ? a : b;
    }
    if (a->priority > b->priority) {
        a->right = join(a->right, b);
        latest_renew(a);
        return a;
    }
    b->left = join(a, b->left);
    latest_renew(b);
    return b;
}

static struct range *add_below(struct range *top, struct range *range)
{
    if (top == NULL || range->priority > top->priority) {
        split(top, range, &range->left, &range->right);
        latest_renew(range);
        return range;
    }
    struct range **side = is_before(range, top) ? &top->left : &top->right;
    *side = add_below(*side, range);
    if ((*side)->latest == range) {
        latest_renew(top);
    }
    return top;
}

static struct range *remove_below(struct range *top, const struct range *range)
{
    if (top == range) {
        return join(top->left, top->right);
    }
    struct range **side = is_before(range, top) ? &top->left : &top->right;
    *side = remove_below(*side, range);
    if (top->latest == range) {
        latest_renew(top);
    }
    return top;
}

void ranges_add(struct ranges *ranges, struct range *range)
{
    /* Draw a random priority with splitmix64. */
    uint64_t mixed = ranges->random += 0x9e3779b97f4a7c15;
    mixed = (mixed ^ mixed >> 30) * 0xbf58476d1ce4e5b9;
    mixed = (mixed ^ mixed >> 27) * 0x94d049bb133111eb;
    range->priority = mixed ^ mixed >> 31;
    ranges->root = add_below(ranges->root, range);
}

void ranges_remove(struct ranges *ranges, struct range *range)
{
    ranges->root = remove_below(ranges->root, range);
}

struct range *ranges_find(const struct ranges *ranges, const struct range_keys *keys)
{
    struct range *range = ranges->root;
    while (range != NULL) {
        int order = keys_compare(keys, &range->keys);
        if (order == 0) {
            break;
        }
        range = order < 0 ? range->left : range->right;
    }
    return range;
}

void ranges_visit(const struct ranges *ranges, const void *key, size_t key_len,
                  void (*visit)(void *context, struct range *range), void *context)
{
    struct ranges below = *ranges;
    while (below.root != NULL && range_ends_after(&below.root->latest->keys, key, key_len)) {
        struct range *range = below.root;
        below.root = range->left;
        ranges_visit(&below, key, key_len, visit, context);
        if (range_begins_after(&range->keys, key, key_len)) {
            break; /* The ranges in the right subtree begin even later */
        }
        if (range_ends_after(&range->keys, key, key_len)) {
            visit(context, range);
        }
        below.root = range->right;
    }
}
