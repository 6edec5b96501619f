/* An array with a slot for each entry of a policy, for figures that do not fit into a policy_node.
 * A node keeps the index of its slot in place of its links. Single-threaded. */
#ifndef TIERKV_BENCH_TIERBENCH_SIZED_SLOTS_H
#define TIERKV_BENCH_TIERBENCH_SIZED_SLOTS_H

#include "tiers/policy.h"

#include <string.h>

struct slot {
    struct policy_node *node;
    uint64_t used_at; /* The policy's count of insertions and hits at the entry's last use */
    double priority;
    uint64_t uses;
};

/* Zeroed, it is empty. The owner frees `at`. */
struct slots {
    struct slot *at;
    size_t n, allocated;
};

/* Appends a slot for `node`, and returns it. Ends the process with a message if out of memory,
 * because an insertion cannot report an error. */
struct slot *slots_add(struct slots *slots, struct policy_node *node);

/* Removes the slot of `node`. The last slot takes its place. */
void slots_remove(struct slots *slots, struct policy_node *node);

static inline size_t slots_index(const struct policy_node *node)
{
    size_t index;

    memcpy(&index, (const void *)&node->next, sizeof(index));
    return index;
}

static inline void slots_put(struct slots *slots, size_t index, struct slot slot)
{
    slots->at[index] = slot;
    memcpy((void *)&slot.node->next, &index, sizeof(index));
}

/* Returns the size by which to divide an entry's worth. An empty entry counts as one byte. */
static inline double slot_size(const struct slot *slot)
{
    return slot->node->size > 0 ? slot->node->size : 1;
}

#endif
