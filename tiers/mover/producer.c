/* A helper thread that prepares batches of demotion or compaction, while the mover consumes earlier
 * batches. See producer.h. */
#include "mover/producer.h"

void producer_init(struct producer *producer, producer_make make, void *context, unsigned n_made)
{
    *producer =
        (struct producer){.make = make, .context = context, .n_allowed = n_made, .n_made = n_made};
}

static void producer_run(void *argument)
{
    struct producer *producer = argument;
    thread_lock(&producer->thread);
    while (!producer->ended && !producer->thread.stopping) {
        if (producer->n_made == producer->n_allowed) {
            thread_wait(&producer->thread, NULL);
            continue;
        }
        unsigned n = producer->n_made;
        thread_unlock(&producer->thread);
        bool more = producer->make(producer->context, n);
        thread_lock(&producer->thread);
        producer->n_made++;
        producer->ended = !more;
        thread_notify(&producer->thread);
    }
    thread_unlock(&producer->thread);
}

void producer_allow(struct producer *producer, unsigned n)
{
    if (n <= producer->n_allowed) {
        return;
    }
    if (producer->thread.started ||
        thread_start(&producer->thread, "tiers producer", producer_run, producer) == 0) {
        thread_lock(&producer->thread);
        producer->n_allowed = n;
        thread_notify(&producer->thread);
        thread_unlock(&producer->thread);
    }
}

bool producer_await(struct producer *producer, unsigned n)
{
    thread_lock(&producer->thread);
    while (producer->n_made <= n && n < producer->n_allowed && !producer->ended) {
        thread_wait(&producer->thread, NULL);
    }
    bool made = n < producer->n_made;
    thread_unlock(&producer->thread);
    return made;
}

unsigned producer_stop(struct producer *producer)
{
    thread_stop(&producer->thread);
    return producer->n_made;
}
