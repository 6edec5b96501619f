/* Clients that follow all changes of a prefix, as an application would: by long polls or by a stream of
 * server-sent events. If a node fails or ends the connection, they go on at the next one after the
 * last whole revision. Each is a thread. */
#ifndef TIERKV_TESTS_FOLLOWER_H
#define TIERKV_TESTS_FOLLOWER_H

#include "lib/cluster.h"

enum follower_form { FOLLOWER_POLL, FOLLOWER_STREAM };

struct follower_change {
    uint64_t revision;
    char key[48];
    bool deleted;
    uint64_t value; /* A hash */
};

struct follower;

/* Begins after that revision, or with what there is. Uses the first n_nodes of the cluster, `first` to
 * begin with. */
#define FOLLOWER_INITIAL UINT64_MAX
struct follower *follower_start(const struct cluster *cluster, size_t n_nodes, size_t first,
                                const char *prefix, enum follower_form form, uint64_t after);
/* Waits until it has seen everything up to this revision. Fails the test if that takes too long. */
void follower_wait(struct follower *follower, uint64_t revision);
/* How often it had to begin a connection or a poll again, and was told that changes are gone. */
uint64_t follower_failures(struct follower *follower);
uint64_t follower_compacted(struct follower *follower);
/* Ends the thread. The changes stay until follower_free(). */
const struct follower_change *follower_stop(struct follower *follower, size_t *ret_n);
void follower_free(struct follower *follower);

#endif
