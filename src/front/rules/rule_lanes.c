/* Queues the jobs of a checker thread, and chooses the next by fair queueing. See rule_lanes.h. */
#include "front/rules/rule_lanes.h"

#include <stdlib.h>

#define SMALL_BYTES_MAX 16384
/* One lane may fill 1/LANE_SHARE of the memory budget, and all lanes together 1/ALL_SHARE. */
#define LANE_SHARE 8
#define ALL_SHARE  2

/* A job stays at the front of its lane while it is being checked. An empty lane stays until the
 * others have caught up with its time. Otherwise an owner who sends one slow write after the other
 * would start afresh with each. */
struct rule_lane {
    uint64_t owner;
    bool is_large;
    struct rule_job *first, *last;
    size_t n, bytes;
    uint64_t served_us;
    struct rule_lane *next;
};

/* Returns whether a new job must be refused. Only the jobs that are already queued count, so that a
 * write of any size can be admitted. `lane` is NULL if the job's lane does not exist yet. */
static bool lane_is_full(const struct rule_lanes *lanes, const struct rule_lane *lane,
                         bool is_large)
{
    const size_t most = budget_max(lanes->budget);
    const bool has_jobs = lane != NULL && lane->n > 0;

    if (*lanes->all_bytes >= most / ALL_SHARE && (has_jobs || is_large)) {
        return true;
    }
    return has_jobs && (lane->n >= lanes->lane_jobs_max || lane->bytes >= most / LANE_SHARE);
}

int rule_lanes_add(struct rule_lanes *lanes, struct rule_job *job)
{
    const size_t bytes = job->operation->command_bytes;
    const bool is_large = bytes > SMALL_BYTES_MAX;
    struct rule_lane **link = &lanes->oldest;

    while (*link != NULL && ((*link)->owner != job->owner || (*link)->is_large != is_large)) {
        link = &(*link)->next;
    }
    if (lane_is_full(lanes, *link, is_large)) {
        return REPLICA_BUSY;
    }
    struct rule_lane *lane = *link;
    if (lane == NULL) {
        lane = *link = malloc(sizeof(*lane));
        if (lane == NULL) {
            return REPLICA_NO_MEMORY;
        }
        *lane = (struct rule_lane){.owner = job->owner, .is_large = is_large};
    }
    if (lane->n++ == 0) {
        lane->first = job;
        lane->served_us = lane->served_us > lanes->served_us ? lane->served_us : lanes->served_us;
    } else {
        lane->last->next = job;
    }
    lane->last = job;
    lane->bytes += bytes;
    *lanes->all_bytes += bytes;
    budget_force(lanes->budget, bytes);
    return 0;
}

/* Frees the empty lanes that have used no more than `served_us`. */
static void empty_lanes_free(struct rule_lanes *lanes, uint64_t served_us)
{
    for (struct rule_lane **link = &lanes->oldest, *lane; (lane = *link) != NULL;) {
        if (lane->n == 0 && lane->served_us <= served_us) {
            *link = lane->next;
            free(lane);
        } else {
            link = &lane->next;
        }
    }
}

struct rule_job *rule_lanes_choose(struct rule_lanes *lanes)
{
    struct rule_lane *chosen = NULL;

    for (struct rule_lane *lane = lanes->oldest; lane != NULL; lane = lane->next) {
        if (lane->n > 0 && (chosen == NULL || lane->served_us < chosen->served_us)) {
            chosen = lane;
        }
    }
    lanes->chosen = chosen;
    if (chosen == NULL) {
        empty_lanes_free(lanes, UINT64_MAX);
        return NULL;
    }
    struct rule_job *job = chosen->first;
    lanes->served_us = chosen->served_us;
    empty_lanes_free(lanes, lanes->served_us);
    return job;
}

void rule_lanes_charge(struct rule_lanes *lanes, uint64_t took_us, bool is_over)
{
    struct rule_lane *lane = lanes->chosen;
    const size_t bytes = lane->first->operation->command_bytes;

    lane->served_us += took_us;
    if (is_over) {
        budget_give(lanes->budget, bytes);
        *lanes->all_bytes -= bytes;
        lane->bytes -= bytes;
        lane->first = --lane->n > 0 ? lane->first->next : NULL;
    }
}
