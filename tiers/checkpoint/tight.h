/* Lists the *tight* packs: those whose live values outgrow the pack's place when they are compressed
 * without the dead ones (cold/pack.h).
 *
 * A checkpoint finds that out only after it has sent the rows that point to the pack. So it notes
 * the pack, and fails. Later checkpoints send those values inside their rows, and blank the whole
 * pack. That writes nothing, so it also works with a full disk or a damaged index.
 *
 * The list is kept in memory, and has at most one entry for each pack of the existing segments. An
 * entry is only advice: any pack can travel in that way. The caller serializes the calls for a list.
 */
#ifndef TIERS_CHECKPOINT_TIGHT_H
#define TIERS_CHECKPOINT_TIGHT_H

#include "cold/cold.h"

/* A zeroed struct is an empty list. */
struct checkpoint_tight {
    struct cold_location *places; /* In disk order. Only segment and offset count */
    size_t n, capacity;
};

void checkpoint_tight_free(struct checkpoint_tight *tight);

/* Returns 0 or TIERS_NO_MEMORY. */
[[nodiscard]] int checkpoint_tight_add(struct checkpoint_tight *tight,
                                       const struct cold_location *place);
bool checkpoint_tight_has(const struct checkpoint_tight *tight, const struct cold_location *place);

/* Forgets the packs of deleted segments, and copies the others to an empty list. Returns 0 or
 * TIERS_NO_MEMORY. */
[[nodiscard]] int checkpoint_tight_copy(struct checkpoint_tight *tight, struct cold *cold,
                                        struct checkpoint_tight *ret_copy);

#endif
