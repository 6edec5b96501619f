/* Remembers, for the prefixes of user keys, when a key with that prefix was last deleted: see
 * tiers_range_revision_deleted.
 *
 * Each length of a prefix has a small table, indexed by the prefix's hash. Prefixes that share a
 * slot make its revision too high, but never too low. The keys of a range share all prefixes that
 * its two bounds share, so the lowest revision of these prefixes is the answer.
 *
 * Only the applier notes deletions. Any thread may ask. No function fails.
 */
#ifndef TIERS_ENGINE_DELETIONS_H
#define TIERS_ENGINE_DELETIONS_H

#include "tiers/tiers.h"

#include <stdatomic.h>

#define DELETIONS_PREFIX_BYTES_MAX 32
#define DELETIONS_SLOT_BITS        7

/* A zeroed struct knows of no deletion. */
struct deletions {
    _Atomic uint64_t unknown; /* Up to this revision, any key may have been deleted */
    _Atomic uint64_t last;    /* For the empty prefix */
    _Atomic uint64_t slots[DELETIONS_PREFIX_BYTES_MAX][1 << DELETIONS_SLOT_BITS];
};

/* `revision` must not be lower than in an earlier call. */
void deletions_note(struct deletions *deletions, struct tiers_key key, uint64_t revision);
/* Returns a revision after which no key of [from, to) was deleted. An empty `to` means no end. */
uint64_t deletions_find(const struct deletions *deletions, struct tiers_key from,
                        struct tiers_key to);

#endif
