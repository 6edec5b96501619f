/* A timer wheel for the deadlines of gRPC calls. Each slot covers one tick of SLOT_MS. A deadline
 * that is more than one revolution of the wheel away stays in its slot, and is checked once in each
 * revolution. */
#include "front/grpc/deadlines.h"

#include "base/container.h"
#define SLOT_MS 16

void deadlines_open(struct deadlines *deadlines, uint64_t now_ms)
{
    *deadlines = (struct deadlines){.tick = now_ms / SLOT_MS};
    for (size_t i = 0; i < DEADLINES_SLOTS; i++) {
        h2o_linklist_init_anchor(&deadlines->slots[i]);
    }
}

void deadline_add(struct deadlines *deadlines, struct deadline *deadline, uint64_t at_ms)
{
    uint64_t tick = at_ms / SLOT_MS + 1;

    tick = tick > deadlines->tick ? tick : deadlines->tick + 1;
    deadline->at_ms = at_ms;
    h2o_linklist_insert(&deadlines->slots[tick % DEADLINES_SLOTS], &deadline->link);
    deadlines->n++;
}

void deadline_remove(struct deadlines *deadlines, struct deadline *deadline)
{
    if (h2o_linklist_is_linked(&deadline->link)) {
        h2o_linklist_unlink(&deadline->link);
        deadlines->n--;
    }
}

static void slot_run(struct deadlines *deadlines, h2o_linklist_t *slot, uint64_t now_ms,
                     void (*over)(struct deadline *))
{
    h2o_linklist_t looked_at;

    h2o_linklist_init_anchor(&looked_at);
    while (!h2o_linklist_is_empty(slot)) {
        struct deadline *deadline = container_of(slot->next, struct deadline, link);
        h2o_linklist_unlink(&deadline->link);
        if (deadline->at_ms > now_ms) {
            h2o_linklist_insert(&looked_at, &deadline->link);
        } else {
            deadlines->n--;
            over(deadline);
        }
    }
    h2o_linklist_insert_list(slot, &looked_at);
}

void deadlines_run(struct deadlines *deadlines, uint64_t now_ms, void (*over)(struct deadline *))
{
    uint64_t tick = now_ms / SLOT_MS;
    uint64_t first =
        tick - deadlines->tick > DEADLINES_SLOTS ? tick - DEADLINES_SLOTS : deadlines->tick;

    deadlines->tick = tick;
    while (deadlines->n > 0 && first < tick) {
        slot_run(deadlines, &deadlines->slots[++first % DEADLINES_SLOTS], now_ms, over);
    }
}
