/* GDSF, Greedy-Dual-Size-Frequency (Cherkasova, HP Labs report HPL-98-69, 1998), with the same cost
 * for each miss.
 *
 * At each use an entry gets the priority clock + uses / size. The entry with the lowest priority is
 * evicted, and the clock advances to that priority. So entries that are no longer used fall behind.
 * Of equal priorities, the least recently used goes first. The slots form a binary heap.
 */
#include "tierbench/sized/sized.h"
#include "tierbench/sized/slots.h"

#include <stdlib.h>

struct policy {
    struct slots heap;
    double clock;
    uint64_t now;
};

static struct policy *gdsf_create([[maybe_unused]] uint64_t capacity)
{
    return calloc(1, sizeof(struct policy));
}

static void gdsf_destroy(struct policy *gdsf)
{
    free(gdsf->heap.at);
    free(gdsf);
}

static bool goes_before(const struct slot *a, const struct slot *b)
{
    return a->priority != b->priority ? a->priority < b->priority : a->used_at < b->used_at;
}

/* Moves the slot at `index` up or down, until the heap is in order. */
static void heap_mend(struct slots *heap, size_t index)
{
    const struct slot moving = heap->at[index];

    while (index > 0 && goes_before(&moving, &heap->at[(index - 1) / 2])) {
        slots_put(heap, index, heap->at[(index - 1) / 2]);
        index = (index - 1) / 2;
    }
    for (size_t child; (child = 2 * index + 1) < heap->n; index = child) {
        child += child + 1 < heap->n && goes_before(&heap->at[child + 1], &heap->at[child]);
        if (goes_before(&moving, &heap->at[child])) {
            break;
        }
        slots_put(heap, index, heap->at[child]);
    }
    slots_put(heap, index, moving);
}

static void gdsf_hit(struct policy *gdsf, struct policy_node *node)
{
    struct slot *slot = &gdsf->heap.at[slots_index(node)];

    slot->uses++;
    slot->used_at = gdsf->now++;
    slot->priority = gdsf->clock + (double)slot->uses / slot_size(slot);
    heap_mend(&gdsf->heap, slots_index(node));
}

static void gdsf_insert(struct policy *gdsf, struct policy_node *node)
{
    slots_add(&gdsf->heap, node);
    gdsf_hit(gdsf, node);
}

static void gdsf_remove(struct policy *gdsf, struct policy_node *node, bool evicted)
{
    const size_t index = slots_index(node);

    if (evicted) {
        gdsf->clock = gdsf->heap.at[index].priority;
    }
    slots_remove(&gdsf->heap, node);
    if (index < gdsf->heap.n) {
        heap_mend(&gdsf->heap, index);
    }
}

static struct policy_node *gdsf_victim(struct policy *gdsf)
{
    return gdsf->heap.n > 0 ? gdsf->heap.at[0].node : NULL;
}

static size_t gdsf_bytes(const struct policy *gdsf)
{
    return gdsf->heap.allocated * sizeof(struct slot);
}

const struct policy_type sized_gdsf = {
    .name = "gdsf",
    .create = gdsf_create,
    .destroy = gdsf_destroy,
    .insert = gdsf_insert,
    .hit = gdsf_hit,
    .remove = gdsf_remove,
    .victim = gdsf_victim,
    .bytes = gdsf_bytes,
    .bytes_per_entry = sizeof(struct slot),
};
