/* Retires the oldest volumes of a period's journal: saves what is still needed of them, and then
 * drops them.
 *
 * A retirement is resumable (step.h). Between two steps, queries still find its volumes, and the
 * journal may grow. No volume of the journal may be deleted or rewritten meanwhile, unless
 * retire_abandon is called first. A retirement that is abandoned, or ended by a crash, has lost
 * nothing: the next one copies the versions again.
 *
 * The functions return 0 or a negative errno number.
 */
#ifndef TIERKV_HISTORY_UPKEEP_RETIRE_H
#define TIERKV_HISTORY_UPKEEP_RETIRE_H

#include "history/period.h"

struct retire_plan {
    /* How many volumes go. The applier must report all their versions that it replaces from now on.
     * If the last volume is oversized, only its older part goes (volume_cut.h). */
    size_t n_volumes;
    uint64_t other_bytes; /* What will remain beside the journal, within its size limit */
    uint64_t now_ms;
    uint64_t oldest_ms; /* Versions that were replaced by this time are too old to keep */
};

/* Sets period->retirement, which must be NULL. */
int retire_begin(struct period *period, const struct retire_plan *plan);
/* Does the next part of the work. period->retirement is NULL once the volumes are dropped. Their
 * files may then be leftovers (volume_series_drop_oldest). */
int retire_step(struct period *period, uint64_t until_ms);
/* Ends the retirement, if there is one, and leaves its volumes in the journal. */
void retire_abandon(struct period *period);
/* Whether the journal has grown so much during the retirement that it must wait for its end. */
bool retire_is_outrun(const struct period *period);

#endif
