/* A stream of etcd's watches, with options by chance. The first watch is the one that was asked for.
 * Others beside it follow single keys, and some are canceled at once. */
#include "chaos/etcd_message.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define WATCHES_MAX  16
#define REQUESTS_MAX (WATCHES_MAX + 2)

static const struct etcd_method method = {"/v3/watch", "/etcdserverpb.Watch/Watch"};

struct stream {
    struct watch *watch;
    struct trail trails[WATCHES_MAX]; /* By watch_id - 1 */
    bool is_open[WATCHES_MAX];
    size_t n;
};

static void event_take(struct trail *trail, struct etcd_message event)
{
    const struct etcd_pair pair = etcd_pair(etcd_child(event, "kv#2", 0));
    const struct etcd_message previous = etcd_child(event, "prev_kv#3", 0);

    trail_event(trail, pair.key, pair.revision,
                etcd_number(event, "type#1") == 0 ? pair.value : NULL, pair.value_len);
    if (etcd_exists(previous)) {
        const struct etcd_pair before = etcd_pair(previous);
        struct reading reading = {.witness = trail->witness, .revision = pair.revision - 1};
        reading.witness.what = "the previous value of an event";
        reading_add(&reading, before.key, before.revision, before.value, before.value_len);
        free(before.value);
    }
    free(pair.value);
}

static void response_take(void *context, struct etcd_message response)
{
    struct stream *stream = context;
    const uint64_t id = etcd_number(response, "watch_id#2");
    struct etcd_message event;
    size_t n_events = 0;

    if (id == 0 || id > stream->n) { /* The answer to a progress request is for all */
        for (size_t i = 0; i < stream->n; i++) {
            if (stream->is_open[i] && etcd_number(response, "canceled#4") == 0) {
                trail_reach(&stream->trails[i], etcd_revision(response));
            }
        }
        return;
    }
    struct trail *trail = &stream->trails[id - 1];
    stream->is_open[id - 1] = etcd_number(response, "canceled#4") == 0;
    stream->watch->is_compacted |= id == 1 && etcd_number(response, "compact_revision#5") > 0;
    while (etcd_exists(event = etcd_child(response, "events#11", n_events))) {
        event_take(trail, event);
        n_events++;
    }
    /* A client that resumes at the revision of a header must miss nothing. */
    if (stream->is_open[id - 1] && etcd_number(response, "fragment#7") == 0) {
        trail_reach(trail, etcd_revision(response));
    }
}

static const char *by_chance(struct client *client)
{
    return client_one_in(client, 2) ? "true" : "false";
}

static void create_print(struct client *client, struct trail *trail, size_t id, bool is_plain,
                         char ret_body[ETCD_BODY_BYTES])
{
    static const char *const filters[] = {
        [CHANGES_PUTS] = "1", [CHANGES_DELETES] = "0", [CHANGES_ALL] = ""};

    if (!is_plain && client_one_in(client, 4)) {
        trail->subject.kinds = client_one_in(client, 2) ? CHANGES_PUTS : CHANGES_DELETES;
    }
    snprintf(ret_body, ETCD_BODY_BYTES,
             "{'create_request#1': {%s, 'start_revision#3': %" PRIu64 ", 'progress_notify#4': %s, "
             "'filters#5': [%s], 'prev_kv#6': %s, 'watch_id#7': %zu, 'fragment#8': %s}}",
             etcd_range(trail->subject.key, trail->subject.is_prefix).text,
             trail->after == WATCH_FROM_NOW ? 0 : trail->after + 1, by_chance(client),
             filters[trail->subject.kinds], by_chance(client), id, by_chance(client));
}

void etcd_watch_keys(struct client *client, struct watch *watch)
{
    const bool is_alone = watch->is_plain || client_one_in(client, 2);
    struct stream stream = {.watch = watch,
                            .n = is_alone ? 1 : 1 + client_below(client, WATCHES_MAX)};
    char bodies[REQUESTS_MAX][ETCD_BODY_BYTES];
    size_t n = 0;

    for (; n < stream.n; n++) {
        struct trail *trail = &stream.trails[n];
        *trail = trail_begin(client, watch);
        if (n > 0) {
            chronicle_some_key(&client->random, trail->subject.key);
            trail->subject.is_prefix = false;
            trail->after = client_one_in(client, 4) ? watch->after : WATCH_FROM_NOW;
        }
        create_print(client, trail, n + 1, watch->is_plain, bodies[n]);
    }
    if (!watch->is_plain && client_one_in(client, 4)) {
        snprintf(bodies[n++], ETCD_BODY_BYTES, "{'progress_request#3': {}}");
    }
    if (!is_alone && client_one_in(client, 4)) {
        snprintf(bodies[n++], ETCD_BODY_BYTES, "{'cancel_request#2': {'watch_id#1': %" PRIu64 "}}",
                 1 + client_below(client, stream.n));
    }
    etcd_stream(client, &method, (const char(*)[ETCD_BODY_BYTES])bodies, n, watch->duration_ms,
                response_take, &stream);
    for (size_t i = stream.n; i > 0; i--) { /* The first one says where to resume */
        trail_end(&stream.trails[i - 1], watch);
    }
}
