/* Takes over the log of release 0.1, which libraft's disk backend has written. */
#ifndef TIERKV_CLUSTER_RAFT_TAKEOVER_TAKEOVER_H
#define TIERKV_CLUSTER_RAFT_TAKEOVER_TAKEOVER_H

#include <raft.h>
#include <stddef.h>
#include <stdint.h>

struct state;

/* Both do nothing if there is no former log. A crash leaves the former log or the new one, and the
 * next start goes on. Main thread. 0, or -1: error_text says why. */

/* Writes the log in `former` anew, for `directory`. The former log still counts. See backend_open for
 * `applied` and `cache_bytes`. */
int takeover_write(const char *former, const char *directory, const struct state *state,
                   raft_index applied, uint64_t cache_bytes, char *error_text,
                   size_t error_text_size);
/* To be called once release 0.1 refuses the data. From now on the log in `directory` counts, and
 * `former` is removed. */
int takeover_finish(const char *former, const char *directory, char *error_text,
                    size_t error_text_size);

#endif
