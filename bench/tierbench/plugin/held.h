/* The nodes that one instance of a policy holds: a set of addresses. It can judge any pointer
 * without following it. Each node has a seal of 16 bits beside it, made of its key_hash and size.
 *
 * The set takes 16 to 32 bytes for each node, counted at the most nodes it ever had. One thread at
 * a time. */
#ifndef TIERKV_BENCH_TIERBENCH_PLUGIN_HELD_H
#define TIERKV_BENCH_TIERBENCH_PLUGIN_HELD_H

#include "tiers/policy.h"

struct held {
    uint64_t *slots; /* Seal and address; 0: empty */
    size_t mask;     /* The number of slots less 1 */
    size_t n;
};

enum held_state {
    HELD_ABSENT,
    HELD_INTACT,
    HELD_CHANGED, /* Its key_hash or size is no longer the same as at held_add */
};

/* False: out of memory. */
bool held_open(struct held *held);
void held_close(struct held *held);

/* Returns 0, -EEXIST or -ENOMEM. */
int held_add(struct held *held, const struct policy_node *node);
/* Reads the node only if it is in the set. */
enum held_state held_find(const struct held *held, const struct policy_node *node);
/* The same, and takes the node out. */
enum held_state held_remove(struct held *held, const struct policy_node *node);

#endif
