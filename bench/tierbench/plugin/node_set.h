/* The set of the nodes that one instance of a policy holds, by address. Any pointer can be looked
 * up without being dereferenced. Each address is stored with a 16-bit checksum of the node's
 * key_hash and size.
 *
 * The set takes 16 to 32 bytes for each node, and never shrinks. Only one thread at a time may use
 * it.
 */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_NODE_SET_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_NODE_SET_H

#include "tiers/policy.h"

struct node_set {
    uint64_t *slots; /* Checksum and address of a node; 0: empty slot */
    size_t mask;     /* The number of slots minus 1 */
    size_t n;
};

enum node_set_state {
    NODE_SET_ABSENT,
    NODE_SET_INTACT,
    NODE_SET_CHANGED, /* The node's key_hash or size has changed since node_set_add() */
};

/* Initializes an empty set. Returns false if out of memory. */
bool node_set_open(struct node_set *held);
void node_set_close(struct node_set *held);

/* Adds the node. Returns 0, -EEXIST or -ENOMEM. */
int node_set_add(struct node_set *held, const struct policy_node *node);
/* Returns whether the node is in the set and unchanged. Dereferences `node` only if it is in the
 * set. */
enum node_set_state node_set_find(const struct node_set *held, const struct policy_node *node);
/* Removes the node, and returns the state that node_set_find() would have returned. */
enum node_set_state node_set_remove(struct node_set *held, const struct policy_node *node);

#endif
