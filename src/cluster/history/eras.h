/* A history with gaps. A gap begins where the log has given up entries that the history lacks, or their outcomes
 * are lost. What is stored by then becomes an era: a past of its own (past.h), which gets no more entries.
 *
 * A copy from another member or a backup is an era, too (copy.h). So eras may touch or overlap, and changes are then
 * found across them. A version in an era is known to have lasted only until the era ends. All pasts share the limits, and the oldest changes go first.
 *
 * These functions stand for those of past.h, for the present past together with its eras. After a failure only
 * eras_close may follow. */
#ifndef TIERKV_CLUSTER_HISTORY_ERAS_H
#define TIERKV_CLUSTER_HISTORY_ERAS_H

#include "cluster/history/past.h"

int eras_open(struct past *past, const struct archive_options *options);
void eras_close(struct past *past);
/* Removes everything, and begins there. */
int eras_restart(struct past *past, const struct history_place *place);
/* Goes on there, after a gap. Beyond PAST_ERAS_MAX the smallest era goes. */
int eras_skip(struct past *past, const struct history_place *place);
/* Takes an era that was published while the others were open. */
int eras_adopt(struct past *past, uint64_t number);
uint64_t eras_bytes(const struct past *past);
int eras_trim(struct past *past, uint64_t now_ms, uint64_t horizon, uint64_t *ret_wanted);

#endif
