/* Remembers that this data directory is not the one of the member whose name it has: the member's was lost,
 * or this one is a copy. Otherwise the node would serve at each start, until a peer tells it again.
 *
 * The file DIR/node.wrong has the reason as text. While it exists, the replica starts as one that has
 * failed: it neither leads nor votes, and talks to no peer.
 *
 * The empty file DIR/node.differs beside it says that the state differs from the cluster's (health/agreement.h). Such a
 * state may have writes that no other member has, so nothing deletes it. Alone, that file means nothing. */
#ifndef TIERKV_CLUSTER_REPLICA_MEMBERS_WRONG_DATA_H
#define TIERKV_CLUSTER_REPLICA_MEMBERS_WRONG_DATA_H

#include <stddef.h>

struct replica;
struct replica_options;

/* Writes the file. */
void wrong_data_note(const struct replica_options *options, const char *reason);
/* Writes both files. */
void wrong_data_note_difference(const struct replica_options *options, const char *reason);
/* At the start: sets replica.has_wrong_data and has_other_state, and logs the reason. 0, or -1: error_text says why. */
int wrong_data_open(struct replica *replica, char *error_text, size_t error_text_size);

#endif
