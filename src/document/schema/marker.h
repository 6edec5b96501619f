/* Recognizes marker keys, which only stand for a lock or a folder. An operator's rule may demand
 * that the values under a prefix are valid documents, such as JSON; marker keys are exempt.
 *
 * Also declares struct document_key, a key as such a rule sees it, and constants for a key's name and
 * flags. The server's check of a write and the check of stored values share this header.
 */
#ifndef TIERKV_DOCUMENT_SCHEMA_MARKER_H
#define TIERKV_DOCUMENT_SCHEMA_MARKER_H

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* The key prefix for values that are being rolled out. A rollout gives a new value to clients in
 * stages. Until the rollout ends, the new value for KEY is stored as .rollout/KEY. */
#define DOCUMENT_STAGE       ".rollout/"
#define DOCUMENT_STAGE_BYTES (sizeof(DOCUMENT_STAGE) - 1)

struct document_key {
    const char *key; /* The key, which is never empty */
    size_t key_len, value_len;
    uint64_t lease;  /* The lease that the key is attached to, or 0 */
    uint64_t holder; /* The lease that holds the key as a lock, or 0 */
    const char *value;
    uint64_t flags;
    bool is_field; /* With a hint, the key is a field even if the schema does not name it */
    bool is_typed; /* In a whole document, the field keeps the type that its hint gives it */
};

/* `tierkv import` splits a configuration file into one key for each field. It records how the field
 * was written in the key's 64-bit flags, which are then called a "hint". A hint is recognized by a
 * constant in its high bits: DOCUMENT_HINT_WIDE for the current bit layout, or DOCUMENT_HINT_FORMER for an
 * older layout.
 *
 * In both layouts the lowest bits say whether the value was quoted. Only the current layout also
 * records whether the value refers to other variables, as in ${NAME}. document/flat/format_flags.h
 * describes the layouts.
 */
#define DOCUMENT_HINT_WIDE   (UINT64_C(0x6b) << 46)
#define DOCUMENT_HINT_FORMER (UINT64_C(0x544b) << 32)

static inline bool document_key_has_hint(const struct document_key *key)
{
    return key->flags >> 46 == DOCUMENT_HINT_WIDE >> 46 ||
           key->flags >> 32 == DOCUMENT_HINT_FORMER >> 32;
}

/* Returns whether the key ends with a slash and its lease ID in hexadecimal, like the keys of
 * etcd's locks and elections. etcd prints lease IDs as signed numbers. */
static inline bool document_key_is_named_after_lease(const struct document_key *key)
{
    const bool is_negative = key->lease > INT64_MAX;
    char end[24];
    const size_t n = (size_t)snprintf(end, sizeof(end), "/%s%" PRIx64, is_negative ? "-" : "",
                                      is_negative ? 0 - key->lease : key->lease);
    return key->lease != 0 && key->key_len >= n && memcmp(key->key + key->key_len - n, end, n) == 0;
}

/* Whether the key stands for a lock or a folder. Such a key's value is checked only by a rule that
 * selects keys by a suffix, such as ".json". */
static inline bool document_key_is_marker(const struct document_key *key)
{
    return (key->holder != 0 && key->holder == key->lease) ||
           (key->value_len == 0 && (key->holder != 0 || key->key[key->key_len - 1] == '/' ||
                                    document_key_is_named_after_lease(key)));
}

#endif
