/* Suspends a "call", the state machine of one client request, until one of its keys changes (the
 * step KV_STEP_WATCH). While it waits, the call counts towards watches_max, and request_timeout
 * does not apply. The timeout restarts when the call wakes. */
#include "front/loop/runner_private.h"

#include "base/clock.h"
#include "front/watch/watching.h"
#include "runtime/metrics.h"

#include <stdlib.h>

/* The longest time that a call waits for past changes from the history. It then continues without
 * them, so that a slow cold disk cannot block reads of current values. */
#define HISTORY_WAIT_MS 2000

struct runner_watch {
    struct subscriber subscriber;
    struct waiting_client client;
    struct runner *runner;
    /* Since this time, the client has been waiting at a revision that this node has not applied
     * yet. 0 if the node has applied it. */
    uint64_t ahead_ms;
    uint64_t reading_ms;   /* Since when the watch has been waiting for the history, or 0 */
    size_t standing_bytes; /* What the call had charged to the budget when it began to wait */
    bool is_woken;
};

void runner_watch_end(struct runner *runner)
{
    struct runner_watch *watch = runner->watch;

    if (watch != NULL) {
        subscriber_remove(&watch->subscriber);
        waiting_client_end(&watch->client);
        waiting_count(runner->loop, -1);
        runner->loop->server->reservations.standing -= watch->standing_bytes;
        free(watch);
        runner->watch = NULL;
    }
}

static void wake(struct runner_watch *watch, enum kv_watch_end end, uint64_t after)
{
    struct runner *runner = watch->runner;

    if (!watch->is_woken && request_waits(runner->request)) {
        watch->is_woken = true;
        runner->call.watch.end = end;
        runner->call.watch.after = after;
        request_restart(runner->request);
        runner_queue(runner, &runner->loop->runners->ready);
    }
}

static void fail(struct runner_watch *watch, enum kv_error error, int cause)
{
    if (!watch->is_woken) {
        watch->runner->call.error = error;
        watch->runner->call.cause = cause;
        wake(watch, KV_WATCH_FAILED, 0);
    }
}

static bool rights_have_changed(const struct runner_watch *watch)
{
    return loop_grants(watch->runner->loop)->version + 1 != watch->runner->call.grants_version;
}

static void delivered(struct subscriber *subscriber, struct watch_page *page,
                      const struct watch_event *)
{
    struct runner_watch *watch = container_of(subscriber, struct runner_watch, subscriber);

    if (rights_have_changed(watch)) {
        wake(watch, KV_WATCH_RIGHTS, page->events[0].revision - 1);
        return;
    }
    for (size_t i = 0; i < page->n; i++) {
        const struct watch_event *event = &page->events[i];
        if (view_contains(watch->runner->call.watch.view,
                          (struct kv_bytes){event->key, event->key_len})) {
            wake(watch, KV_WATCH_CHANGED, event->revision);
            return;
        }
    }
    subscriber_ready(subscriber);
}

static void failed(struct subscriber *subscriber, int reason, uint64_t)
{
    struct runner_watch *watch = container_of(subscriber, struct runner_watch, subscriber);

    if (reason == HUB_COMPACTED || reason == REPLICA_COLD_DISK ||
        reason == REPLICA_HISTORY_FAILED) {
        wake(watch, KV_WATCH_UNKNOWN, 0);
    } else {
        fail(watch, reason == SUBSCRIBER_UNKNOWN ? KV_UNKNOWN_CALLER : KV_REPLICA, reason);
    }
}

/* Periodic check: ends the wait if the caller's session or rights have changed, the client has
 * gone, the history is too slow, the node lags, or the deadline has passed. */
static void look(struct waiting_client *client, uint64_t now_ms)
{
    struct runner_watch *watch = container_of(client, struct runner_watch, client);
    struct request *request = watch->runner->request;

    watch->reading_ms = watch->subscriber.watcher.reading == NULL ? 0
                        : watch->reading_ms == 0                  ? now_ms
                                                                  : watch->reading_ms;
    if (subscriber_check(&watch->subscriber) != 0) {
        fail(watch, KV_UNKNOWN_CALLER, 0);
    } else if (rights_have_changed(watch)) {
        wake(watch, KV_WATCH_RIGHTS, subscriber_revision(&watch->subscriber));
    } else if (request->vanished == NULL && request_is_abandoned(request)) {
        metrics_add(METRIC_REQUESTS_VANISHED, 1);
        wake(watch, KV_WATCH_TIME_OVER, 0);
    } else if (watch->reading_ms != 0 && now_ms - watch->reading_ms >= HISTORY_WAIT_MS) {
        wake(watch, KV_WATCH_UNKNOWN, 0);
    } else if (subscriber_is_ahead(&watch->subscriber, now_ms, &watch->ahead_ms)) {
        wake(watch, KV_WATCH_AHEAD, 0);
    } else if (watch->ahead_ms == 0 &&
               subscriber_is_over(&watch->subscriber, client->until_ms, now_ms)) {
        wake(watch,
             atomic_load(&watch->runner->loop->stopping) ? KV_WATCH_STOPPING : KV_WATCH_TIME_OVER,
             0);
    }
}

static bool end(struct waiting_client *client, enum waiting_end why)
{
    struct runner_watch *watch = container_of(client, struct runner_watch, client);

    if (why == WAITING_STOPPING) {
        wake(watch, KV_WATCH_STOPPING, 0);
    } else {
        fail(watch, KV_REPLICA, REPLICA_NO_LEADER);
    }
    return true;
}

bool runner_watch_begin(struct runner *runner)
{
    static const struct subscriber_type changes = {delivered, failed};
    static const struct waiting_client_type client = {look, end};
    struct kv_call *call = &runner->call;
    const struct kv_view *view = call->watch.view;
    const struct range_keys keys =
        runner_span_keys(view->parts[0].from, view->parts[view->n - 1].to);
    const int status = waiting_admit(runner->loop);
    struct runner_watch *watch = NULL;

    if (status != 0) {
        goto fail;
    }
    watch = calloc(1, sizeof(*watch));
    if (watch == NULL) {
        goto fail;
    }
    watch->subscriber.caller = runner->request->caller;
    watch->subscriber.crosses_gaps = true;
    if (!subscriber_add(&watch->subscriber, runner->loop, &changes, &keys, call->watch.after)) {
        goto fail;
    }
    watch->runner = runner;
    runner->watch = watch;
    runner->request->no_timeout = true;
    waiting_count(runner->loop, 1);
    watch->standing_bytes = call->account.counted;
    runner->loop->server->reservations.standing += watch->standing_bytes;
    waiting_client_begin(runner->loop, &watch->client, &client, call->watch.until_ms);
    subscriber_ready(&watch->subscriber);
    return true;
fail:
    free(watch);
    call->error = status == REPLICA_BUSY ? KV_TOO_MANY_WAITERS : KV_REPLICA;
    call->cause = status != 0 ? status : REPLICA_NO_MEMORY;
    call->watch.end = KV_WATCH_FAILED;
    return false;
}
