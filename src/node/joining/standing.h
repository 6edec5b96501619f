/* A node's *standing* says whether it still belongs where it is. In any standing but the good one,
 * the node serves nobody (replica_shut_cause).
 *
 *   standing   begins when                              ends when
 *   removed    the leader does not list the node        a leader calls the node again
 *   replaced   a member has formed the cluster's        the cluster removes that member
 *              successor (rival_search.h)
 *   stray      the node is alone, and its settings      the settings drop that address
 *              name a node of another cluster
 *
 * A silent node proves nothing. So a standing outlasts the node that showed it, and the file
 * DIR/node.standing keeps it over restarts. It also ends if the node gets another data directory or
 * forms a new cluster. Only one thread at a time may use a struct standing.
 */
#ifndef TIERKV_NODE_JOINING_STANDING_H
#define TIERKV_NODE_JOINING_STANDING_H

#include "cluster/replica/replica.h"
#include "runtime/settings/config.h"

/* Regular expression for the file DIR/node.standing and its temporary copy. */
#define STANDING_FILE_NAMES "node\\.standing(\\.new)?"

enum standing_type { STANDING_GOOD, STANDING_REMOVED, STANDING_REPLACED, STANDING_STRAY };

/* A standing, and what has shown it. */
struct standing_proof {
    enum standing_type type;
    uint64_t cluster_id; /* This node's cluster at that time */
    char address[256];   /* Replaced or stray: the client address of the other cluster's node */
    /* Replaced: the member that had this address. */
    char name[65];
    uint64_t incarnation;
};

struct standing {
    struct replica *replica;
    const struct config *config;
    struct standing_proof proof;
    bool is_stored; /* The file agrees with `proof` */
};

/* Reads the standing of the last run, and tells the replica if it still holds. `replica` and
 * `config` are borrowed. Returns 0, or -1 with error_text if the file is unreadable or damaged. */
int standing_open(struct standing *standing, struct replica *replica, const struct config *config,
                  char *error_text, size_t error_text_size);
/* Changes the standing, tells the replica, and writes the file. */
void standing_set(struct standing *standing, const struct standing_proof *proof);
/* Takes over a removal from `status`, ends a standing that is over, and repeats a failed write of
 * the file. Call it regularly. */
void standing_turn(struct standing *standing, const struct replica_status *status);

#endif
