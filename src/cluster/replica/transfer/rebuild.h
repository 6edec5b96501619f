/* Rebuild: a node whose state is damaged gets a new one from any other member, while no replica
 * runs.
 *
 * The node keeps its identity, and goes on voting and storing entries (stateless_voter.h). It
 * accepts only a state that its log continues, or that lies beyond its log. So it loses no entry
 * that it has acknowledged. The damaged state stays until the new one is complete.
 *
 * A rebuild uses only the options' callbacks for the state transfer, and on_failed if the data
 * directory is an old copy. Call these functions on the main thread.
 */
#ifndef TIERKV_CLUSTER_REPLICA_TRANSFER_REBUILD_H
#define TIERKV_CLUSTER_REPLICA_TRANSFER_REBUILD_H

#include "cluster/replica/options.h"

struct rebuild;

/* Returns how many members could send a state, according to the log. Returns 0 if the node is about
 * to found a cluster without them. Returns -1 and sets error_text if the number is unknown. No
 * replica or rebuild may be running. */
int rebuild_sources(const struct replica_options *options, char *error_text,
                    size_t error_text_size);
/* Checks whether the node has a log but no identity file, in which case no replica may start. A
 * sole voter can do without the file. No replica or rebuild may be running.
 *
 * Returns 1 if the file is missing and the log names other voters, -1 if it is missing and the
 * voters are unknown, and otherwise 0.
 */
int rebuild_lacks_identity(const struct replica_options *options);
/* Whether the state is damaged, so that a rebuild would help. Call it after replica_start has
 * failed, while the engine is still open. */
bool rebuild_is_needed(const struct replica_options *options);

/* Starts a thread that asks the members in turn, until one has sent its state. The thread then
 * calls state_received. Returns NULL if a rebuild is not possible, or if out of memory.
 *
 * `warm` and `cold` are the directories of the damaged state, which is closed. Pass NULL if that
 * state must not be opened. Both paths and the strings in `options` are borrowed.
 */
struct rebuild *rebuild_start(const struct replica_options *options, const char *warm,
                              const char *cold);
/* Whether every member has been asked, and none sends its state now. */
bool rebuild_waits(struct rebuild *rebuild);
/* Writes a message for operators that says what the rebuild is doing or waiting for. Any thread may
 * call this. */
void rebuild_describe(struct rebuild *rebuild, char *ret_text, size_t size);
/* Stops and frees the rebuild, which may be NULL. Returns whether the next start has a new state.
 */
bool rebuild_stop(struct rebuild *rebuild);

#endif
