/* Records on disk that this node runs on the wrong data directory: the member's real directory was
 * lost, or this one is a copy. Without the record, the node would serve after each start, until a
 * peer reveals the mistake again.
 *
 * The file DIR/node.wrong has the reason as text. While it exists, the replica starts in the failed
 * state: it neither leads nor votes, and talks to no peer.
 *
 * The empty file DIR/node.differs beside it says that the state differs from the cluster's
 * (health/agreement.h). Such a state may have writes that no other member has, so it is never
 * deleted automatically. Without node.wrong, node.differs means nothing.
 */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_WRONG_DATA_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_WRONG_DATA_H

#include <stddef.h>

struct replica;
struct replica_options;

/* Writes DIR/node.wrong with the reason. */
void wrong_data_note(const struct replica_options *options, const char *reason);
/* Writes DIR/node.differs, and then DIR/node.wrong with the reason. */
void wrong_data_note_difference(const struct replica_options *options, const char *reason);
/* Reads both files at the start, sets replica.has_wrong_data and has_other_state, and logs the
 * stored reason. Returns 0, or -1 with the cause in error_text. */
int wrong_data_open(struct replica *replica, char *error_text, size_t error_text_size);

#endif
