/* Resync: a node whose state is damaged gets a new one from any other member, while no replica runs.
 *
 * The node keeps its identity, and goes on voting and storing entries (bare_voter.h). It accepts only a state that its
 * log continues, or that lies beyond its log. So it loses no entry that it has acknowledged. The damaged state stays
 * until the new one is whole.
 *
 * Of the options' functions it calls only those for the state transfer, and on_failed if the directory is an old copy. Main thread. */
#ifndef TIERKV_CLUSTER_REPLICA_REBUILD_H
#define TIERKV_CLUSTER_REPLICA_REBUILD_H

#include "cluster/replica/options.h"

struct rebuild;

/* How many members could send a state, by the log. None if the node is about to go on without them.
 * -1: that is unknown, and error_text says why. No replica or resync may run. */
int rebuild_sources(const struct replica_options *options, char *error_text,
                    size_t error_text_size);
/* Whether the identity is missing beside a log, so that no replica may start. The only voter can do without it.
 * 1: the log names other voters. -1: it cannot tell. Otherwise 0. No replica or resync may run. */
int rebuild_lacks_identity(const struct replica_options *options);
/* After replica_start has failed: whether a new state would help. The engine is open. */
bool rebuild_is_needed(const struct replica_options *options);

/* Starts a thread that asks the members in turn, until one has sent its state. It then calls state_received.
 * `warm` and `cold` are the directories of the damaged state, which is closed; NULL: it must not be opened.
 * Borrows them, and the texts of the options. Returns NULL if it is not possible, or memory is short. */
struct rebuild *rebuild_start(const struct replica_options *options, const char *warm,
                              const char *cold);
/* Whether every member has been asked, and none sends its state now. */
bool rebuild_waits(struct rebuild *rebuild);
/* Any thread. Says in words what the resync does, or what it waits for. */
void rebuild_describe(struct rebuild *rebuild, char *ret_text, size_t size);
/* Frees the resync, which may be NULL. Returns whether the next start has a new state. */
bool rebuild_stop(struct rebuild *rebuild);

#endif
