/* Lets a watch resume across revisions that the history has dropped, if it has missed no change in
 * that gap. kv_gap() proves this (core/kv/watch_gap.h).
 *
 * If there is no proof within request_timeout, the watch fails as compacted.
 */
#include "core/kv/watch_gap.h"
#include "front/loop/runner.h"
#include "front/watch/row_event.h"
#include "front/watch/watching_private.h"

#include <stdlib.h>
#include <string.h>

struct crossing {
    struct runner runner;
    struct kv_gap gap;
    struct hub_reading *reading;
    uint64_t oldest;
    /* A copy of the watched range's bounds, because the watcher may be removed meanwhile. */
    char bounds[];
};

static void crossing_free(struct crossing *crossing)
{
    runner_close(&crossing->runner);
    request_leave(crossing->runner.request);
    free(crossing);
}

static void crossing_fail(struct crossing *crossing, int status)
{
    const bool may_pass =
        status == REPLICA_BUSY || status == REPLICA_SHUTDOWN || status == REPLICA_COLD_DISK;

    hub_read_failed(crossing->reading, may_pass ? status : HUB_COMPACTED, crossing->oldest);
    crossing_free(crossing);
}

static void refused(struct request *request, int status)
{
    crossing_fail(container_of(request->runner, struct crossing, runner), status);
}

/* Completion callback of kv_gap(): passes the reconstructed events to the watch, or fails it. */
static void on_gap_checked(struct runner *runner)
{
    struct crossing *crossing = container_of(runner, struct crossing, runner);
    const struct kv_rows *changes = &crossing->gap.changes;
    struct watch_event *events = NULL;

    if (runner->call.error == KV_OK) {
        events = calloc(changes->n + 1, sizeof(*events));
    }
    struct watch_page page = {.events = events, .n = changes->n, .revision = crossing->gap.upto};

    request_take(runner->request);
    if (events == NULL) {
        crossing_fail(crossing, runner->call.error == KV_REPLICA ? runner->call.cause : 0);
        return;
    }
    for (size_t i = 0; i < changes->n; i++) {
        events[i] = row_event(&changes->rows[i]);
    }
    hub_read_done(crossing->reading, &page);
    if (page.made != NULL) {
        page.made_free(page.made);
    }
    free(events);
    crossing_free(crossing);
}

static bool is_one_key(const struct range_keys *keys)
{
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    const size_t end_len = range_key_end(keys->from, keys->from_len, TIERS_LONG_KEY_BYTES_MAX, end);

    return h2o_memis(end, end_len, keys->to, keys->to_len);
}

void watching_quiet_read(struct watching *watching, struct hub_reading *reading, uint64_t oldest)
{
    static const struct caller nobody;

    if (reading->watcher == NULL || !watching_subscriber_of(reading->watcher)->crosses_gaps) {
        hub_read_failed(reading, HUB_COMPACTED, oldest);
        return;
    }
    if (watching->stopping || watching->is_closed) {
        hub_read_failed(reading, REPLICA_SHUTDOWN, 0);
        return;
    }
    const struct range_keys *keys = reading->keys;
    struct crossing *crossing = calloc(1, sizeof(*crossing) + keys->from_len + keys->to_len);
    if (crossing == NULL) {
        hub_read_failed(reading, REPLICA_NO_MEMORY, 0);
        return;
    }
    int status = REPLICA_NO_MEMORY;
    struct request *request = request_new_call(watching->loop, refused, &status);
    if (request == NULL) {
        free(crossing);
        hub_read_failed(reading, status, 0);
        return;
    }
    char *to = mempcpy(crossing->bounds, keys->from, keys->from_len);
    memcpy(to, keys->to, keys->to_len);
    crossing->gap = (struct kv_gap){.span = {.from = {crossing->bounds, keys->from_len},
                                             .to = {to, keys->to_len},
                                             .single = is_one_key(keys)},
                                    .after = reading->after,
                                    .upto = oldest - 1};
    crossing->reading = reading;
    crossing->oldest = oldest;
    request->caller = &nobody;
    runner_open(&crossing->runner, request, on_gap_checked);
    kv_gap(&crossing->runner.call, &crossing->gap);
    runner_run(&crossing->runner);
}
