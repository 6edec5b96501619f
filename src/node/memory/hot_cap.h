/* Decides how much memory the hot tier may use, given what the whole process uses. It has no clock
 * and does no I/O; memory_governor.h measures and acts.
 *
 * The hot tier's *room* is its present size, plus the memory that the process has left. The cap
 * follows the room down at once. It follows it up only as far as the room has stayed for a while,
 * so that a load that comes in bursts does not fill and empty the tier each time.
 */
#ifndef TIERKV_NODE_MEMORY_HOT_CAP_H
#define TIERKV_NODE_MEMORY_HOT_CAP_H

#include "tiers/memory.h"

/* The cap rises at most once in this time. */
#define HOT_CAP_RISE_MS 2000

/* What is fixed while the node runs. */
struct hot_cap_plan {
    uint64_t memory_bytes;   /* The setting, or its default */
    uint64_t physical_bytes; /* The memory of the container or the machine */
    uint64_t others_bytes;   /* What the settings need for all parts but the hot tier */
    uint64_t buffers_bytes, operations_bytes; /* The limits of requests, and of waiting writes */
};

/* One measurement. */
struct hot_cap_sample {
    uint64_t now_ms;
    uint64_t used_bytes;    /* The memory of the process that the kernel cannot reclaim */
    uint64_t buffers_bytes; /* The part of it that requests hold */
    uint64_t socket_bytes;  /* The part of it that the kernel holds for the clients' sockets */
    struct tiers_hot_memory hot;
};

/* Zero it before the first step. */
struct hot_cap {
    uint64_t period_ms;        /* When the present period of HOT_CAP_RISE_MS began */
    uint64_t room_bytes_least; /* The least room since then */
};

/* Returns the memory that the node keeps to. That is memory_bytes, unless the other settings need
 * more, or the container or the machine has less. */
uint64_t hot_cap_memory_bytes(const struct hot_cap_plan *plan, const struct hot_cap_sample *sample);

/* Returns the size that the hot tier has room for, which may exceed its budget. */
uint64_t hot_cap_room_bytes(const struct hot_cap_plan *plan, const struct hot_cap_sample *sample);

/* Returns the hot tier's next limit: sample->hot.limit_bytes if it stays, and at most
 * sample->hot.budget_bytes. */
uint64_t hot_cap_step(struct hot_cap *cap, const struct hot_cap_plan *plan,
                      const struct hot_cap_sample *sample);

/* Returns the most memory that sockets may hold. That is all that
 * the process has once the hot tier has yielded what it can, and at least plan->buffers_bytes. */
uint64_t hot_cap_socket_bytes_max(const struct hot_cap_plan *plan,
                                  const struct hot_cap_sample *sample);

/* Returns whether a lack of memory costs much: the hot tier is full although it has lost a third of
 * its budget, or the process uses over nine tenths of its memory. */
bool hot_cap_is_costly(const struct hot_cap_plan *plan, const struct hot_cap_sample *sample);

#endif
