/* Schedules the requests that list keys ("lists") and must read the cold tier's disk. A list reads
 * its result in batches, called pages. A "lane" is a queue of lists of similar cost, and a "turn"
 * is one list's permission to read. cold_turn.h describes the policy. */
#include "front/loop/cold_turn.h"

#include <pthread.h>
#include <stdlib.h>

/* If reading a page takes at least this long, the disk is saturated, and the lane reduces its
 * concurrency. */
#define PAGE_QUICK_MS 100
/* The total number of concurrent turns is limited to one for each TURN_BYTES of the memory budget.
 * A lane's first turn is granted regardless. */
#define TURN_BYTES (8u << 20)

static const size_t lane_seeks_max[] = {32, 256, 2048, SIZE_MAX};
#define LANES (sizeof(lane_seeks_max) / sizeof(*lane_seeks_max))

struct cold_lane {
    h2o_linklist_t waiting; /* The turns that are not granted yet, oldest first */
    size_t n_taken;
    size_t n_further; /* How many concurrent turns the lane may grant in addition to its first */
};

struct cold_turns {
    pthread_mutex_t mutex;
    void (*came)(struct cold_turn *turn);
    size_t n_taken, n_max;
    struct cold_lane lanes[LANES];
};

struct cold_turns *cold_turns_new(size_t budget_bytes, void (*came)(struct cold_turn *turn))
{
    struct cold_turns *turns = calloc(1, sizeof(*turns));

    if (turns != NULL) {
        pthread_mutex_init(&turns->mutex, NULL);
        turns->came = came;
        turns->n_max = budget_bytes / TURN_BYTES;
        for (size_t i = 0; i < LANES; i++) {
            h2o_linklist_init_anchor(&turns->lanes[i].waiting);
        }
    }
    return turns;
}

void cold_turns_free(struct cold_turns *turns)
{
    if (turns != NULL) {
        pthread_mutex_destroy(&turns->mutex);
        free(turns);
    }
}

static struct cold_turn *turn_at(h2o_linklist_t *link)
{
    return (void *)((char *)link - offsetof(struct cold_turn, in_lane));
}

/* Moves the newest waiting turn to the front of the lane. */
static void newest_advance(struct cold_lane *lane)
{
    h2o_linklist_t *newest = lane->waiting.prev;

    if (newest != lane->waiting.next) {
        turn_at(newest)->has_overtaken = true;
        h2o_linklist_unlink(newest);
        h2o_linklist_insert(lane->waiting.next, newest);
    }
}

/* Grants as many waiting turns as the limits allow. The caller holds the mutex. */
static void lane_serve(struct cold_turns *turns, struct cold_lane *lane)
{
    while (!h2o_linklist_is_empty(&lane->waiting) && lane->n_taken <= lane->n_further &&
           (lane->n_taken == 0 || turns->n_taken < turns->n_max)) {
        struct cold_turn *turn = turn_at(lane->waiting.next);
        h2o_linklist_unlink(&turn->in_lane);
        lane->n_taken++;
        turns->n_taken++;
        turn->has_come = true;
        turns->came(turn);
    }
    /* Lower the lane's limit on concurrent turns to about the number in use, so that a high limit
     * is not kept for the next burst of lists, which may need many more disk seeks than the recent
     * ones. */
    lane->n_further = lane->n_further < lane->n_taken ? lane->n_further : lane->n_taken;
}

void cold_turn_ask(struct cold_turns *turns, struct cold_turn *turn, size_t seeks)
{
    size_t i = 0;

    while (i < LANES - 1 && seeks > lane_seeks_max[i]) {
        i++;
    }
    pthread_mutex_lock(&turns->mutex);
    turn->lane = &turns->lanes[i];
    h2o_linklist_insert(&turn->lane->waiting, &turn->in_lane);
    lane_serve(turns, turn->lane);
    pthread_mutex_unlock(&turns->mutex);
}

void cold_turn_pace(struct cold_turns *turns, const struct cold_turn *turn, uint64_t page_ms)
{
    struct cold_lane *lane = turn->lane;

    pthread_mutex_lock(&turns->mutex);
    lane->n_further = page_ms < PAGE_QUICK_MS ? lane->n_further + 1 : lane->n_further / 2;
    lane_serve(turns, lane);
    pthread_mutex_unlock(&turns->mutex);
}

void cold_turn_leave(struct cold_turns *turns, struct cold_turn *turn, bool is_given_up)
{
    pthread_mutex_lock(&turns->mutex);
    if (atomic_exchange(&turn->has_come, false)) {
        turn->lane->n_taken--;
        turns->n_taken--;
        if (is_given_up && !turn->has_overtaken) {
            newest_advance(turn->lane);
        }
        lane_serve(turns, turn->lane);
    } else {
        h2o_linklist_unlink(&turn->in_lane);
    }
    turn->lane = NULL;
    turn->has_overtaken = false;
    pthread_mutex_unlock(&turns->mutex);
}
