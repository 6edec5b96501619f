/* Counts the hosts (sync, render, exec) of this node by what they report. Any thread.
 *
 * A host counts where its poll waits, so one that has moved to another node counts only there. A host in trouble also counts,
 * as long as it is listed, if it has ended or is busy with the next change. Revisions of other keys play no part. */
#ifndef TIERKV_CORE_WATCH_HEADCOUNT_H
#define TIERKV_CORE_WATCH_HEADCOUNT_H

#include "core/watch/audience.h"

/* The first that applies. */
enum headcount_state {
    HEADCOUNT_FAILING, /* Its --health fails, or it could apply nothing */
    HEADCOUNT_BEHIND,  /* It has not applied the last change of its keys */
    HEADCOUNT_OK,
    HEADCOUNT_STATES
};

/* False: out of memory. */
bool headcount_take(struct audience *audience, size_t ret_counts[static HEADCOUNT_STATES]);

#endif
