/* A history with gaps, as a list of gapless periods (past.h). A gap arises if the log has dropped
 * entries that the history lacks, or if their outcomes are lost. The files stored by then become a
 * closed period, which gets no more entries.
 *
 * A copy from another member or a backup is a closed period, too (copy.h). So periods may touch or
 * overlap, and queries then search across them. A version in a closed period is known to have
 * lasted only until that period ends. All periods share the limits, and the oldest changes are
 * dropped first.
 *
 * These functions correspond to those of past.h. They take the present period, and act on the
 * closed ones, too. After a failure only eras_close may follow.
 */
#ifndef TIERKV_CLUSTER_HISTORY_ERAS_H
#define TIERKV_CLUSTER_HISTORY_ERAS_H

#include "cluster/history/past.h"

int eras_open(struct past *past, const struct archive_options *options);
void eras_close(struct past *past);
/* Deletes all periods, and begins an empty history at `place`. */
int eras_restart(struct past *past, const struct history_place *place);
/* Closes the present period, and begins a new one at `place`, after a gap. Beyond PAST_ERAS_MAX,
 * the smallest closed period is deleted. */
int eras_skip(struct past *past, const struct history_place *place);
/* Opens a closed period whose folder was published while the others were open. */
int eras_adopt(struct past *past, uint64_t number);
uint64_t eras_bytes(const struct past *past);
int eras_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted);

#endif
