/* The pending erasures, whose values may still be in the history's files. Queries use this list to
 * hide those versions. The list has no lock.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_UPKEEP_ERASURES_H
#define TIERKV_HISTORY_UPKEEP_ERASURES_H

#include "history/span.h"

#include <stdint.h>

/* The list's capacity: eight times the pending erasures that a leader allows. An erasure that finds
 * no room or no memory counts as an erasure of all keys. The history is then copied again from a
 * member. */
#define ERASURES_MAX 16384

struct erasure {
    struct erasure *next;
    uint64_t serial, revision;
    uint64_t index; /* The log index of the erasure's entry, or of an earlier entry */
    struct history_span keys;
    unsigned char bounds[];
};

/* A list of erasures. Initialize it with zeros. */
struct erasures {
    struct erasure *first, *last; /* Ordered by serial */
    size_t n;
    uint64_t all_serial, all_revision; /* A pending erasure of all keys; 0: there is none */
    uint64_t serial, revision;         /* The last erasure that was added, even if it is done */
    struct erasure_place *sorted;      /* The erasures sorted by their first keys, or NULL */
};

/* Adds an erasure, and copies its keys. A skipped serial counts as an erasure of all keys. A
 * repeated serial is ignored. */
void erasures_add(struct erasures *erasures, uint64_t serial, uint64_t revision, uint64_t index,
                  const struct history_span *keys);
/* Moves all erasures to the end of `to`, and indexes that list for fast lookups. */
void erasures_move(struct erasures *from, struct erasures *to);
/* Frees the erasures up to `serial`. */
void erasures_drop(struct erasures *erasures, uint64_t serial);

static inline bool erasures_wait(const struct erasures *erasures)
{
    return erasures != NULL && (erasures->first != NULL || erasures->all_serial != 0);
}

/* Returns the revision of the last pending erasure that covers the key, or 0. The key's versions
 * that were replaced up to that revision are erased. `erasures` may be NULL. */
uint64_t erasures_revision(const struct erasures *erasures, const void *key, size_t key_len);

#endif
