/* Leaves out revisions when a new cluster goes on with the data of an old one.
 *
 * Clients may know revisions that the data lacks: of the old cluster, or of an earlier restore. If such a
 * revision came again, a watch would miss changes, an old ETag could match, and two holders of a lock could
 * have one token. These clusters share nothing but the time. So a new cluster goes on at the Unix time in
 * microseconds. No cluster makes a million changes a second for long, so none overtakes the clock. */
#ifndef TIERKV_STATE_LEAP_H
#define TIERKV_STATE_LEAP_H

#include "tiers/tiers.h"

/* Chooses the last revision to leave out after `revision`. False: the clock is wrong, and the choice is a
 * guess. It reads the clock, so applying must not call it. */
bool leap_choose(uint64_t revision, uint64_t *ret_last);

/* For a state that no node uses: the next change gets a revision after `last`. Counts as a log entry. */
void leap_revisions(struct tiers *tiers, uint64_t last);

#endif
