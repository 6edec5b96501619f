/* Counts the hosts (sync, render, exec) of this node by what they report. Any thread.
 *
 * A host counts where its poll waits, or where it got the change that it is applying. One that has ended in failure counts as
 * long as it is listed. Revisions of other keys play no part. */
#ifndef TIERKV_CORE_WATCH_HEADCOUNT_H
#define TIERKV_CORE_WATCH_HEADCOUNT_H

#include "core/watch/audience.h"

#define HEADCOUNT_SILENCE_MS 15000

/* The first that applies. */
enum headcount_state {
    HEADCOUNT_FAILING, /* Its --health fails, or it could apply nothing */
    HEADCOUNT_BEHIND,  /* It has not applied the last change of its keys */
    HEADCOUNT_OK,
    HEADCOUNT_SILENT, /* It has not signed off: it is dead, frozen, or polls another node */
    HEADCOUNT_STATES
};

/* False: out of memory. */
bool headcount_take(struct audience *audience, uint64_t now_ms,
                    size_t ret_counts[static HEADCOUNT_STATES]);

#endif
