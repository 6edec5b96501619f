/* Converts the log of release 0.1, which libraft's disk backend has written, to the current format.
 */
#ifndef TIERKV_CLUSTER_RAFT_TAKEOVER_TAKEOVER_H
#define TIERKV_CLUSTER_RAFT_TAKEOVER_TAKEOVER_H

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

struct state;

/* Both functions do nothing if the old log, `former`, does not exist. A crash leaves the old log or
 * the new log valid, and the next start continues. Call them on the main thread. They return 0, or
 * -1 with a message in `error_text`. */

/* Writes a converted copy of the log in `former` beside `directory`. The old log stays the valid
 * one. `applied` is the last entry that `state` contains. `cache_bytes`, the size of the log in
 * memory, determines the size of the new files. */
int takeover_write(const char *former, const char *directory, const struct state *state,
                   raft_index applied, uint64_t cache_bytes, char *error_text,
                   size_t error_text_size);
/* Renames the converted log to `directory`, and removes `former`. Call it only once the data
 * directory is marked so that release 0.1 refuses it. */
int takeover_finish(const char *former, const char *directory, char *error_text,
                    size_t error_text_size);

#endif
