/* Which keys are no documents. The server's check of a write and the check of stored values both ask here. */
#ifndef TIERKV_BASE_FORM_MARKER_H
#define TIERKV_BASE_FORM_MARKER_H

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

/* A rollout keeps the candidate for KEY in this folder, under the same name. */
#define FORM_STAGE       ".rollout/"
#define FORM_STAGE_BYTES (sizeof(FORM_STAGE) - 1)

struct form_key {
    const char *key; /* Not empty */
    size_t key_len, value_len;
    uint64_t lease;  /* It ends with this one; 0: with none */
    uint64_t holder; /* The lease that holds it as a lock; 0: none */
    const char *value;
    uint64_t flags;
};

/* An import of a file leaves format flags on each field. Their two layouts begin with these marks, and
 * end with the bits of SHAPE_QUOTED and SHAPE_BARE. Only the wide one has SHAPE_REFERENCES. */
#define FORM_HINT_WIDE   (UINT64_C(0x6b) << 46)
#define FORM_HINT_FORMER (UINT64_C(0x544b) << 32)

static inline bool form_key_has_hint(const struct form_key *key)
{
    return key->flags >> 46 == FORM_HINT_WIDE >> 46 || key->flags >> 32 == FORM_HINT_FORMER >> 32;
}

/* As the keys of etcd's locks and elections are. Their ids have a sign. */
static inline bool form_key_is_named_after_lease(const struct form_key *key)
{
    const bool is_negative = key->lease > INT64_MAX;
    char end[24];
    const size_t n = (size_t)snprintf(end, sizeof(end), "/%s%" PRIx64, is_negative ? "-" : "",
                                      is_negative ? 0 - key->lease : key->lease);
    return key->lease != 0 && key->key_len >= n && memcmp(key->key + key->key_len - n, end, n) == 0;
}

/* Whether the key stands for a lock or a folder. Only a rule with a suffix checks such a key. */
static inline bool form_key_is_marker(const struct form_key *key)
{
    return (key->holder != 0 && key->holder == key->lease) ||
           (key->value_len == 0 && (key->holder != 0 || key->key[key->key_len - 1] == '/' ||
                                    form_key_is_named_after_lease(key)));
}

#endif
