/* A hash set of the cache entries ("nodes") that an eviction policy holds. It uses open addressing
 * with linear probing, and is at most half full. */
#include "tierbench/plugin/node_set.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#define SLOTS_MIN    64
#define ADDRESS_MASK ((UINT64_C(1) << 48) - 1)
#define MULTIPLIER   UINT64_C(0x9e3779b97f4a7c15)

/* Returns the slot value for a node: its address, with a checksum of key_hash and size in the top
 * 16 bits. */
static uint64_t slot_value(const struct policy_node *node)
{
    uint64_t mixed = (node->key_hash * MULTIPLIER + node->size) * MULTIPLIER;

    return (mixed & ~ADDRESS_MASK) | (uintptr_t)node;
}

static size_t home_of(const struct node_set *held, uint64_t address)
{
    return (size_t)(address * MULTIPLIER >> __builtin_clzll(held->mask));
}

/* Returns the slot that holds the address, or else the empty slot where the address belongs. */
static size_t slot_of(const struct node_set *held, uint64_t address)
{
    size_t i = home_of(held, address);

    while (held->slots[i] != 0 && (held->slots[i] & ADDRESS_MASK) != address) {
        i = (i + 1) & held->mask;
    }
    return i;
}

bool node_set_open(struct node_set *held)
{
    *held =
        (struct node_set){.slots = calloc(SLOTS_MIN, sizeof(*held->slots)), .mask = SLOTS_MIN - 1};
    return held->slots != NULL;
}

void node_set_close(struct node_set *held)
{
    free(held->slots);
}

static bool grow(struct node_set *held)
{
    struct node_set larger = {.mask = 2 * held->mask + 1, .n = held->n};

    larger.slots = calloc(larger.mask + 1, sizeof(*larger.slots));
    if (larger.slots == NULL) {
        return false;
    }
    for (size_t i = 0; i <= held->mask; i++) {
        if (held->slots[i] != 0) {
            larger.slots[slot_of(&larger, held->slots[i] & ADDRESS_MASK)] = held->slots[i];
        }
    }
    free(held->slots);
    *held = larger;
    return true;
}

int node_set_add(struct node_set *held, const struct policy_node *node)
{
    assert(((uintptr_t)node & ~ADDRESS_MASK) == 0);
    if (2 * held->n > held->mask && !grow(held)) {
        return -ENOMEM;
    }
    size_t i = slot_of(held, (uintptr_t)node);
    if (held->slots[i] != 0) {
        return -EEXIST;
    }
    held->slots[i] = slot_value(node);
    held->n++;
    return 0;
}

static enum node_set_state state_of(uint64_t slot, const struct policy_node *node)
{
    return slot == 0                  ? NODE_SET_ABSENT
           : slot == slot_value(node) ? NODE_SET_INTACT
                                      : NODE_SET_CHANGED;
}

enum node_set_state node_set_find(const struct node_set *held, const struct policy_node *node)
{
    return state_of(held->slots[slot_of(held, (uintptr_t)node)], node);
}

enum node_set_state node_set_remove(struct node_set *held, const struct policy_node *node)
{
    size_t gap = slot_of(held, (uintptr_t)node);
    enum node_set_state state = state_of(held->slots[gap], node);

    if (state == NODE_SET_ABSENT) {
        return state;
    }
    /* Close the gap that the removed node leaves, because a search stops at an empty slot. Move
     * back each later node whose probe sequence crosses the gap. */
    for (size_t i = (gap + 1) & held->mask; held->slots[i] != 0; i = (i + 1) & held->mask) {
        size_t home = home_of(held, held->slots[i] & ADDRESS_MASK);
        if (((i - home) & held->mask) >= ((i - gap) & held->mask)) {
            held->slots[gap] = held->slots[i];
            gap = i;
        }
    }
    held->slots[gap] = 0;
    held->n--;
    return state;
}
