/* A history with gaps, as a list of gapless periods (period.h). A gap arises if the log has dropped
 * entries that the history lacks, or if their outcomes are lost. The files stored by then become a
 * closed period, which gets no more entries.
 *
 * A copy from another member or a backup is a closed period, too (copy.h). So periods may touch or
 * overlap, and queries then search across them. A version in a closed period is known to have
 * lasted only until that period ends. All periods share the limits, and the oldest changes are
 * dropped first.
 *
 * These functions correspond to those of period.h. They take the present period, and act on the
 * closed ones, too. After a failure only period_list_close may follow.
 */
#ifndef TIERKV_HISTORY_PERIOD_LIST_H
#define TIERKV_HISTORY_PERIOD_LIST_H

#include "history/period.h"

int period_list_open(struct period *period, const struct volume_series_options *options);
void period_list_close(struct period *period);
/* Deletes all periods, and begins an empty history at `place`. */
int period_list_restart(struct period *period, const struct history_place *place);
/* Closes the present period, and begins a new one at `place`, after a gap. Beyond
 * PERIODS_CLOSED_MAX, the smallest closed period is deleted. */
int period_list_skip(struct period *period, const struct history_place *place);
/* Opens the closed period `number` and adds it to the list. For a period whose folder appeared
 * after period_list_open(), such as a copy from another member. */
int period_list_adopt(struct period *period, uint64_t number);
uint64_t period_list_bytes(const struct period *period);
int period_list_trim(struct period *period, uint64_t now_ms, uint64_t report_limit,
                     uint64_t until_ms, uint64_t *ret_wanted);
/* Whether a trim has paused within a retirement (retire.h). No volume may be rewritten then. */
bool period_list_is_retiring(const struct period *period);

#endif
