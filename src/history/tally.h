/* Counts the writes of keys that are deleted and put again. The `version` of such a key begins anew each time, so
 * that it would pass for a quiet one.
 *
 * A table of a fixed size, in memory only. A key that loses its place to another is forgotten. */
#ifndef TIERKV_HISTORY_TALLY_H
#define TIERKV_HISTORY_TALLY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct tally_count {
    uint64_t since; /* The revision of the first write that was counted */
    uint32_t writes;
    uint32_t tag; /* Of the key's hash */
};

/* Begins as zeros. */
struct tally {
    struct tally_count *counts;
};

/* Counts a write, if the key is known or `begins`. */
void tally_add(struct tally *tally, const void *key, size_t key_len, uint64_t revision,
               bool begins);
/* NULL: the key is not known. */
const struct tally_count *tally_find(const struct tally *tally, const void *key, size_t key_len);
void tally_clear(struct tally *tally);

#endif
