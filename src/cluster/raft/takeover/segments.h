/* Repairs the log of release 0.1 before libraft loads it, if the process was killed during a
 * truncation.
 *
 * To truncate its log, libraft's backend wrote the remaining part of a closed segment under a new
 * name. Then it removed the old file and the later ones, one by one. A crash in between leaves one
 * of these:
 *
 *   two closed segments with     The repair removes the shorter one. This undoes the truncation,
 *   the same first index         and Raft will ask for it again.
 *   segments after a gap         The repair removes them, which completes the truncation. It does
 *                                so only if the gap begins at a truncation that the file
 *                                `truncation` names.
 *
 * A log with any other gap is damaged, and the load refuses it. Truncated entries were never
 * committed, so the log may keep or lose them. */
#ifndef TIERKV_CLUSTER_RAFT_TAKEOVER_SEGMENTS_H
#define TIERKV_CLUSTER_RAFT_TAKEOVER_SEGMENTS_H

#include <stddef.h>

/* Repairs the log in `directory`, and sets *ret_removed to the number of removed files. Returns 0,
 * or -1 with a message in `error_text`. */
int segments_repair(const char *directory, unsigned *ret_removed, char *error_text,
                    size_t error_text_size);

#endif
