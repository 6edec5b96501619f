/* The leftover files of a history that is turned off. They stay, so that the history can be turned
 * on again.
 *
 * An "erasure" removes old versions of keys from all files, and has a serial number. While the
 * history is off, single versions cannot be removed from its files. So the first new erasure
 * deletes all these files, on a separate thread. If that fails, the erasure stays pending until the
 * next start.
 *
 * All functions run on the Raft loop, unless marked otherwise.
 */
#ifndef TIERKV_CLUSTER_REPLICA_HISTORY_HISTORY_LEFTOVER_H
#define TIERKV_CLUSTER_REPLICA_HISTORY_HISTORY_LEFTOVER_H

#include <stdint.h>

struct history_leftover;

/* Looks for leftover files in `directory`, which is borrowed. Sets *ret_left to NULL if the
 * directory does not exist. Blocks, so call it before the loop runs. Returns 0, or -1 if memory or
 * a thread is lacking. */
int history_leftover_open(const char *directory, struct history_leftover **ret_left);
/* Waits for a running removal, and frees `left`. Call it after the loop has ended. `left` may be
 * NULL here and in the functions below. */
void history_leftover_close(struct history_leftover *left);

/* Starts to delete the files, unless they have already undergone the erasure with this serial. */
void history_leftover_erase(struct history_leftover *left, uint64_t serial);
/* Returns the serial of the last erasure that the files have undergone, or UINT64_MAX if there are
 * no files. */
uint64_t history_leftover_erased(const struct history_leftover *left);

#endif
