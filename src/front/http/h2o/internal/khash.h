/* A read-only substitute for klib's khash.h. libh2o's header for HTTP/2 connections includes that
 * file, but the libh2o package does not ship it. This version has klib's table layout, hash
 * function and probe order. It can only look up streams. */
#ifndef TIERKV_FRONT_HTTP_H2O_INTERNAL_KHASH_H
#define TIERKV_FRONT_HTTP_H2O_INTERNAL_KHASH_H

#include <stdint.h>

#define khash_t(name) struct kh_##name

typedef uint32_t khiter_t;

/* Defines the table type and its lookup function. `flags` has two bits for each bucket: 0 means in
 * use, and 2 means never used. */
#define KHASH_MAP_INIT_INT64(name, value)                                                          \
    struct kh_##name {                                                                             \
        uint32_t n_buckets, size, n_occupied, upper_bound;                                         \
        uint32_t *flags;                                                                           \
        uint64_t *keys;                                                                            \
        value *vals;                                                                               \
    };                                                                                             \
    static inline khiter_t kh_get_##name(const struct kh_##name *table, uint64_t key)              \
    {                                                                                              \
        khiter_t i = (khiter_t)(key >> 33 ^ key ^ key << 11);                                      \
        for (khiter_t step = 0; step < table->n_buckets; step++) {                                 \
            i = (i + step) & (table->n_buckets - 1);                                               \
            if ((kh_flags(table, i) & 2) != 0) {                                                   \
                break;                                                                             \
            }                                                                                      \
            if (kh_exist(table, i) && table->keys[i] == key) {                                     \
                return i;                                                                          \
            }                                                                                      \
        }                                                                                          \
        return table->n_buckets;                                                                   \
    }

#define kh_flags(table, iterator) ((table)->flags[(iterator) / 16] >> (iterator) % 16 * 2 & 3)
#define kh_exist(table, iterator) (kh_flags(table, iterator) == 0)
#define kh_get(name, table, key)  kh_get_##name(table, key)
#define kh_end(table)             ((table)->n_buckets)
#define kh_val(table, iterator)   ((table)->vals[iterator])

#endif
