/* Stands in for klib's khash.h. libh2o's header of HTTP/2 connections includes that file, but its
 * package lacks it. This version has the same table layout. It can only find a stream, and changes
 * nothing. A connection has a few hundred streams at most, so that a search through all places is
 * quick. */
#ifndef TIERKV_FRONT_HTTP_H2O_INTERNAL_KHASH_H
#define TIERKV_FRONT_HTTP_H2O_INTERNAL_KHASH_H

#include <stdint.h>

#define khash_t(name) struct kh_##name

typedef uint32_t khiter_t;

/* `flags` has two bits for each place. Both are 0 if the place is in use. */
#define KHASH_MAP_INIT_INT64(name, value)                                                          \
    struct kh_##name {                                                                             \
        uint32_t n_buckets, size, n_occupied, upper_bound;                                         \
        uint32_t *flags;                                                                           \
        uint64_t *keys;                                                                            \
        value *vals;                                                                               \
    };                                                                                             \
    static inline khiter_t kh_get_##name(const struct kh_##name *table, uint64_t key)              \
    {                                                                                              \
        khiter_t i = 0;                                                                            \
        while (i < table->n_buckets &&                                                             \
               ((table->flags[i / 16] >> i % 16 * 2 & 3) != 0 || table->keys[i] != key)) {         \
            i++;                                                                                   \
        }                                                                                          \
        return i;                                                                                  \
    }

#define kh_get(name, table, key) kh_get_##name(table, key)
#define kh_end(table)            ((table)->n_buckets)
#define kh_val(table, iterator)  ((table)->vals[iterator])

#endif
