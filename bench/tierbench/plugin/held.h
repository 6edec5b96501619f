/* The set of the nodes that one instance of a policy holds, by address. Any pointer can be looked
 * up without being dereferenced. Each address is stored with a 16-bit checksum of the node's
 * key_hash and size.
 *
 * The set takes 16 to 32 bytes for each node, and never shrinks. Only one thread at a time may use
 * it.
 */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_HELD_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_HELD_H

#include "tiers/policy.h"

struct held {
    uint64_t *slots; /* Checksum and address of a node; 0: empty slot */
    size_t mask;     /* The number of slots minus 1 */
    size_t n;
};

enum held_state {
    HELD_ABSENT,
    HELD_INTACT,
    HELD_CHANGED, /* The node's key_hash or size has changed since held_add() */
};

/* Initializes an empty set. Returns false if out of memory. */
bool held_open(struct held *held);
void held_close(struct held *held);

/* Adds the node. Returns 0, -EEXIST or -ENOMEM. */
int held_add(struct held *held, const struct policy_node *node);
/* Returns whether the node is in the set and unchanged. Dereferences `node` only if it is in the
 * set. */
enum held_state held_find(const struct held *held, const struct policy_node *node);
/* Removes the node, and returns the state that held_find() would have returned. */
enum held_state held_remove(struct held *held, const struct policy_node *node);

#endif
