/* Adds and removes the slots of a policy's entries. The array doubles when it is full. */
#include "tierbench/sized/slots.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define SLOTS_FIRST 16

struct slot *slots_add(struct slots *slots, struct policy_node *node)
{
    if (slots->n == slots->allocated) {
        slots->allocated = slots->n > 0 ? 2 * slots->n : SLOTS_FIRST;
        struct slot *grown = reallocarray(slots->at, slots->allocated, sizeof(*grown));
        if (grown == NULL) {
            fputs("tierbench: out of memory\n", stderr);
            _exit(1);
        }
        slots->at = grown;
    }
    node->list = 1;
    slots_put(slots, slots->n, (struct slot){.node = node});
    return &slots->at[slots->n++];
}

void slots_remove(struct slots *slots, struct policy_node *node)
{
    slots_put(slots, slots_index(node), slots->at[--slots->n]);
    node->list = 0;
}
