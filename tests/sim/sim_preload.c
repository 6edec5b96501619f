/* The index of a simulated node (sim_node.h): some pages are not in memory, and preloads take a while. */
#include "engine/engine.h"
#include "reader/pool.h"
#include "sim/sim_fiber.h"
#include "sim/sim_world.h"

#define PRELOAD_MS_MAX    4
#define PAGES_PER_MISSING 16

bool resident_really(struct warm_read *read, struct warm_residency *residency,
                     enum tiers_space space, const void *key,
                     size_t key_len) __asm__("__real_warm_resident");
bool resident_mostly(struct warm_read *read, struct warm_residency *residency,
                     enum tiers_space space, const void *key,
                     size_t key_len) __asm__("__wrap_warm_resident");
bool submit_really(struct reader_pool *pool,
                   struct reader_job *job) __asm__("__real_reader_pool_submit");
bool submit_for_later(struct reader_pool *pool,
                      struct reader_job *job) __asm__("__wrap_reader_pool_submit");

bool resident_mostly(struct warm_read *read, struct warm_residency *residency,
                     enum tiers_space space, const void *key, size_t key_len)
{
    return residency->without_values ? ++sim_node_current->pages_asked % PAGES_PER_MISSING != 0
                                     : resident_really(read, residency, space, key, key_len);
}

/* The Raft loop reads pages only to count the keys of a quota. It polls for them. */
static bool is_count(const struct reader_job *job)
{
    return job->inbox != NULL && !sim_fiber_runs();
}

bool submit_for_later(struct reader_pool *pool, struct reader_job *job)
{
    struct sim_node *node = sim_node_current;

    if (node == NULL || (pool != node->tiers->preload_pool && !is_count(job))) {
        return submit_really(pool, job);
    }
    if (job->inbox != NULL) {
        job->inbox->n_away++;
    }
    job->next = node->preloads;
    node->preloads = job;
    node->preloads_due_ms =
        node->world->now_ms + node->pages_asked / PAGES_PER_MISSING % PRELOAD_MS_MAX;
    return true;
}

void sim_node_preload(struct sim_node *node)
{
    struct warm_read *snapshot;
    struct reader_job *job;

    if (warm_read_open(node->tiers->warm, &snapshot) != 0) {
        sim_fail("no memory for a snapshot");
    }
    while ((job = node->preloads) != NULL) {
        struct reader_inbox *inbox = job->inbox;
        node->preloads = job->next;
        job->run(job, snapshot);
        if (inbox != NULL) {
            job->next = NULL;
            *inbox->tail = job;
            inbox->tail = &job->next;
        }
    }
    warm_read_close(snapshot);
}
