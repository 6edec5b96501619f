/* STEP_WATCH: see steps.h. The call counts for watches_max while it waits, and request_timeout no longer ends
 * it. It goes on from a timer, outside the hub. */
#include "api/etcd/steps.h"
#include "front/subscriber.h"
#include "front/waiting_client.h"

#include <stdlib.h>

struct steps_watch {
    struct subscriber subscriber; /* First */
    struct waiting_client client;
    struct steps *steps;
};

void steps_watch_end(struct steps *steps)
{
    struct steps_watch *watch = steps->watch;

    if (watch != NULL) {
        subscriber_remove(&watch->subscriber);
        waiting_client_end(&watch->client);
        waiting_count(steps->loop, -1);
        free(watch);
        steps->watch = NULL;
    }
}

static void woken(h2o_timeout_entry_t *entry)
{
    struct steps *steps = H2O_STRUCT_FROM_MEMBER(struct steps, again, entry);

    steps_watch_end(steps);
    if (steps->request->waits) {
        steps_run(steps);
    }
}

static void wake(struct steps *steps, int status, uint64_t revision)
{
    if (!h2o_timeout_is_linked(&steps->again)) {
        steps->call.status = status;
        steps->call.revision = revision;
        steps_pause(steps, woken);
    }
}

static void changes_delivered(struct subscriber *subscriber, struct watch_page *page,
                              const struct watch_event *previous)
{
    (void)previous;
    wake(((struct steps_watch *)subscriber)->steps, 0, page->events[0].revision);
}

static void changes_failed(struct subscriber *subscriber, int reason, uint64_t oldest)
{
    (void)oldest;
    /* A call that wakes checks its rights again, and so finds the words for a refusal. */
    const bool goes_on =
        reason == HUB_COMPACTED || reason == SUBSCRIBER_UNKNOWN || reason == SUBSCRIBER_DENIED;
    wake(((struct steps_watch *)subscriber)->steps, goes_on ? 0 : reason, 0);
}

/* The request itself notices a client that is gone. */
static void client_look(struct waiting_client *client, uint64_t now_ms)
{
    struct steps_watch *watch = H2O_STRUCT_FROM_MEMBER(struct steps_watch, client, client);

    (void)now_ms;
    if (subscriber_check(&watch->subscriber) != 0) {
        wake(watch->steps, 0, 0);
    }
}

static bool client_end(struct waiting_client *client, enum waiter_end end)
{
    waiting_client_end(client);
    wake(H2O_STRUCT_FROM_MEMBER(struct steps_watch, client, client)->steps,
         end == WAITER_STOPPING ? REPLICA_SHUTDOWN : REPLICA_NO_LEADER, 0);
    return true;
}

int steps_watch_begin(struct steps *steps)
{
    static const struct subscriber_type changes = {changes_delivered, changes_failed};
    static const struct waiting_client_type client = {client_look, client_end};
    const struct span *span = steps->call.watched;
    const struct range_keys keys = {.from = (const unsigned char *)span->from.at,
                                    .from_len = span->from.n,
                                    .to = (const unsigned char *)span->to.at,
                                    .to_len = span->to.n};
    int status = waiting_admit(steps->loop);

    if (status != 0) {
        return status;
    }
    struct steps_watch *watch = calloc(1, sizeof(*watch));
    if (watch == NULL) {
        return REPLICA_NO_MEMORY;
    }
    watch->subscriber.caller = steps->call.caller;
    watch->subscriber.rights = steps->call.watched_rights;
    if (!subscriber_add(&watch->subscriber, steps->loop, &changes, &keys, steps->call.revision)) {
        free(watch);
        return REPLICA_NO_MEMORY;
    }
    watch->steps = steps;
    steps->watch = watch;
    steps->request->no_timeout = true;
    waiting_count(steps->loop, 1);
    waiting_client_begin(steps->loop, &watch->client, &client, UINT64_MAX);
    subscriber_ready(&watch->subscriber);
    return 0;
}
