/* Puts kept versions (include/tiers/kept.h) into the index, and takes them out. Mover thread, or its deputy. */
#ifndef TIERS_MOVER_KEPT_H
#define TIERS_MOVER_KEPT_H

#include "warm/warm.h"

struct mover;

struct mover_kept {
    uint64_t retry_ms;
    uint64_t
        gives_up_until;  /* All versions that were replaced up to here are being removed; or 0 */
    uint64_t erased_all; /* The last kept.erased_all that is done */
    /* The last key that the removal of a range has passed. Length 0: none is under way */
    unsigned char hand[TIERS_LONG_KEY_BYTES_MAX];
    size_t hand_len;
};

/* The last part of the flush of the groups up to `index`. *ret_n_lost: the versions that it has given up. Errors as for warm_put. */
int mover_kept_flush(struct tiers *tiers, struct warm_write *write, uint64_t index,
                     uint64_t *ret_n_lost);
/* After its commit. */
void mover_kept_flushed(struct tiers *tiers, uint64_t index, uint64_t n_lost);

/* Removes some versions that are released, erased or given up. True: there is more to do at once. */
bool mover_kept_step(struct mover *mover);
/* Whether it has yet to remove versions for this purge, or for an earlier one. */
bool mover_kept_erases(struct mover *mover, uint64_t serial);

#endif
