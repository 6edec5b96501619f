/* Stores *kept versions* in the index, and removes them. These are overwritten or deleted versions
 * that the engine keeps until the history has copied them (include/tiers/kept.h). Only for the
 * mover thread, or the thread that flushes in its place (standby_flusher.h). */
#ifndef TIERS_KEPT_MOVER_KEPT_H
#define TIERS_KEPT_MOVER_KEPT_H

#include "warm/warm.h"

struct mover;

struct mover_kept {
    uint64_t retry_ms;
    /* If not 0, all versions that were replaced up to this revision are being removed. */
    uint64_t gives_up_until;
    /* kept_erase_all requests the removal of all versions replaced up to a revision. This is the
     * revision of the last completed request. */
    uint64_t erased_all;
    /* Cursor for removing a key range: the last key visited. hand_len is 0 while no removal is
     * under way. */
    unsigned char hand[TIERS_LONG_KEY_BYTES_MAX];
    size_t hand_len;
};

/* Stores the versions that the log entries up to `index` have replaced. Call it in the flush's
 * transaction, after the records. Sets *ret_n_lost to the number of versions that it had to give
 * up. Errors are as for warm_put. */
[[nodiscard]] int mover_kept_flush(struct tiers *tiers, struct warm_write *write, uint64_t index,
                                   uint64_t *ret_n_lost);
/* Frees the in-memory list of the versions that mover_kept_flush has handled, and adds `n_lost` to
 * the count of lost versions. Call it after the flush has committed. */
void mover_kept_flushed(struct tiers *tiers, uint64_t index, uint64_t n_lost);

/* Removes some kept versions: those that the history no longer needs, that a purge (a request to
 * erase old values) covers, or that must go for lack of disk space. Returns true if there is more
 * to do at once. */
bool mover_kept_step(struct mover *mover);
/* Whether versions remain to be removed for the purge with this serial number, or for an earlier
 * purge. */
bool mover_kept_erases(struct mover *mover, uint64_t serial);

#endif
