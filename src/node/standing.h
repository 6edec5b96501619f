/* Asks the leader of the node's own cluster whether the node is a member, and at which address.
 *
 * Each asked node first names its cluster. Answers from other clusters do not count: the setting
 * `join` may name a wrong node, and an address may have a new user.
 */
#ifndef TIERKV_NODE_STANDING_H
#define TIERKV_NODE_STANDING_H

#include "node/asker.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum standing_type { STANDING_UNKNOWN, STANDING_MEMBER, STANDING_NONE };

struct standing {
    enum standing_type type;
    char address[256];  /* Of the node, as the leader knows it; empty unless it is a member */
    char leader[256];   /* The leader that answered; empty if unknown. All are client addresses */
    char stranger[256]; /* The first node of another cluster; empty if there was none */
    bool barred;        /* A node could not be asked: see ASKER_BARRED */
};

struct standing_options {
    struct asker *asker;
    const char *endpoints; /* Client addresses, separated by commas */
    const char *name;
    uint64_t cluster_id; /* The node's own cluster; 0 if unknown */
    /* Whether to stop early. */
    bool (*stopping)(void *context);
    void *context;
};

/* Asks one node after the other for the leader, and then asks the leader. Blocks at most two
 * seconds for each address and for the leader that it names. */
void standing_find(const struct standing_options *options, struct standing *ret_standing);

#endif
