/* Drives the watches of one event loop. The loop's "hub" (core/watch/hub.h) holds the watchers, and
 * the "feed" (core/watch/feed.h) brings applied changes from the Raft thread. This file starts and
 * stops the feed, moves its changes into the hub, and sends the hub's queries to the replica. */
#include "front/watch/watching_private.h"

#include "base/clock.h"
#include "front/loop/buffers.h"
#include "runtime/metrics.h"

#include <stdlib.h>

/* After the last watch has ended, the feed keeps running for this time, because most clients come
 * back. */
#define LINGER_MS 10000
/* The delay before begin_ask() is retried after the replica was busy. */
#define BEGIN_AGAIN_MS 100
#define SWEEP_MS       1000

/* ---- Receiving changes from the feed, and querying the replica ---- */

/* Subscribes this loop to the feed, or unsubscribes it. The feed runs as long as any loop is
 * subscribed. */
static void server_watch(const struct loop *loop, bool watch)
{
    struct front_server *server = loop->server;

    feed_pause(server->options.feed, (size_t)(loop - server->loops), !watch);
    pthread_mutex_lock(&server->watching_mutex);
    server->watching_loops += watch ? 1 : -1;
    if (watch && server->watching_loops == 1) {
        feed_begin(server->options.feed);
    }
    if (server->watching_loops == (watch ? 1 : 0)) {
        replica_watch(server->options.replica, watch);
    }
    pthread_mutex_unlock(&server->watching_mutex);
}

int watching_ask(struct watching *watching, struct replica_operation *operation,
                 struct watching_question *question)
{
    operation->reply = watching->replies;
    operation->owner = question;
    int status = replica_admit(watching->loop->server->options.replica, operation);
    if (status == 0) {
        replica_send(watching->loop->server->options.replica, operation, operation);
    }
    return status;
}

static void begin_answered(struct watching *watching, struct watching_question *,
                           const struct replica_operation *operation)
{
    watching->asking = false;
    if (operation->status == 0) {
        hub_begun(watching->hub, operation->changes->upto);
    } else {
        watching->begin_ms = clock_now_ms() + BEGIN_AGAIN_MS;
    }
}

bool watching_ask_revision(struct watching *watching, bool with_previous,
                           struct watching_question *question)
{
    /* A query for the changes after UINT64_MAX returns just the applied revision. */
    struct replica_operation *operation = replica_changes_new(NULL, 0, NULL, 0, UINT64_MAX, 0);

    if (operation != NULL) {
        operation->changes->with_previous = with_previous;
        if (watching_ask(watching, operation, question) == 0) {
            return true;
        }
    }
    replica_operation_free(operation);
    return false;
}

/* Asks the replica for its applied revision, which is where the feed begins. */
static void begin_ask(struct watching *watching)
{
    watching->begin.answered = begin_answered;
    watching->asking = watching_ask_revision(watching, false, &watching->begin);
    watching->begin_ms = watching->asking ? 0 : clock_now_ms() + BEGIN_AGAIN_MS;
}

void watching_subscribe(struct watching *watching)
{
    if (!watching->subscribed) {
        watching->subscribed = true;
        server_watch(watching->loop, true);
    }
}

static void hub_begins(void *context)
{
    watching_subscribe(context);
    begin_ask(context);
}

static void hub_reads(void *context, struct hub_reading *reading)
{
    if (!watching_kept_read(context, reading)) {
        watching_history_read(context, reading);
    }
}

static bool hub_admits(void *context, size_t bytes)
{
    return buffers_admit(((struct watching *)context)->loop, bytes);
}

static void feed_drain(struct watching *watching)
{
    const struct front_server *server = watching->loop->server;
    size_t port = (size_t)(watching->loop - server->loops);
    struct feed_changes *changes;
    uint64_t lost;

    while ((changes = feed_take(server->options.feed, port, &lost)) != NULL) {
        hub_put(watching->hub, changes);
    }
    hub_lose(watching->hub, lost);
}

/* Passes the feed's changes to the hub, and then handles the replica's replies. The order matters:
 * changes that were sent before a reply must reach the hub first. */
static void inboxes_take(struct watching *watching, bool has_replies)
{
    struct inbox_item *item = NULL;

    if (has_replies) {
        item = inbox_take(watching->replies);
    }
    watching->woken = watching->has_replies = false;
    feed_drain(watching);
    while (item != NULL) {
        struct replica_operation *operation = container_of(item, struct replica_operation, item);
        struct watching_question *question = operation->owner;
        item = item->next;
        question->answered(watching, question, operation);
        replica_operation_free(operation);
    }
}

/* ---- Functions with which the event loop drives its watches ---- */

static void leader_check(struct watching *watching)
{
    if ((hub_watchers(watching->hub) > 0 || watching->loop->n_keyless_waiters > 0) &&
        !waiting_has_leader(watching->loop)) {
        watching_clients_end(watching, WAITING_NO_LEADER);
    }
}

static void feed_end(struct watching *watching)
{
    hub_end(watching->hub);
    watching->subscribed = false;
    watching->begin_ms = 0;
    server_watch(watching->loop, false);
}

static void sweep(struct watching *watching, uint64_t now)
{
    const struct loop *loop = watching->loop;

    watching->sweep_ms = now + SWEEP_MS;
    watching->swept[1] = watching->swept[0];
    watching->swept[0] = subscriber_applied(loop);
    if (loop == loop->server->loops) {
        watcher_registry_sweep(loop->server->watcher_registry, now);
    }
}

bool watching_is_outdated(const struct loop *loop, uint64_t revision)
{
    return revision < loop->watching->swept[1];
}

void watching_turn(struct loop *loop)
{
    struct watching *watching = loop->watching;
    uint64_t now = clock_now_ms();

    if (watching->woken ||
        feed_has_entries(loop->server->options.feed, (size_t)(loop - loop->server->loops))) {
        inboxes_take(watching, watching->has_replies);
    }
    leader_check(watching);
    watching_clients_look(watching, now);
    if (watching->begin_ms != 0 && now >= watching->begin_ms) {
        begin_ask(watching);
    }
    if (now >= watching->sweep_ms) {
        sweep(watching, now);
    }
    hub_run(watching->hub);
    watching_formers_send(watching);
    watching_catch_ups_look(watching);
    if (watching->stopping) {
        watching_clients_end(watching, WAITING_STOPPING);
    }
    if (watching->subscribed && !watching->asking && hub_watchers(watching->hub) == 0 &&
        now - watching->idle_ms >= LINGER_MS && watching->idle_ms <= now) {
        feed_end(watching);
    }
    /* Run libh2o's pending write callbacks now. Otherwise libh2o would learn of the writes above
     * only after it has chosen which sockets to poll. It would then fail when a blocked connection
     * becomes writable again. */
    h2o_timeout__do_post_callback(loop->context.loop);
}

bool watching_is_due(const struct loop *loop)
{
    return hub_is_due(loop->watching->hub);
}

void watching_stop(struct loop *loop)
{
    loop->watching->stopping = true;
    watching_turn(loop);
}

static void on_readable(h2o_socket_t *socket, const char *)
{
    struct loop *loop = socket->data;

    loop->watching->woken = true;
    loop->watching->has_replies |= socket == loop->watching->replies_socket;
}

int watching_open(struct loop *loop)
{
    struct watching *watching = calloc(1, sizeof(*watching));
    size_t port = (size_t)(loop - loop->server->loops);
    const struct hub_options options = {.begin = hub_begins,
                                        .read = hub_reads,
                                        .context = watching,
                                        .admit = hub_admits,
                                        .erased = feed_erased(loop->server->options.feed),
                                        .interest =
                                            feed_interest(loop->server->options.feed, port)};

    loop->watching = watching;
    if (watching == NULL) {
        return -1;
    }
    watching->loop = loop;
    feed_pause(loop->server->options.feed, port, true);
    for (size_t i = 0; i < WATCHING_SLOTS; i++) {
        h2o_linklist_init_anchor(&watching->slots[i]);
    }
    h2o_linklist_init_anchor(&watching->formers);
    h2o_linklist_init_anchor(&watching->catch_ups);
    watching->hub = hub_new(&options);
    watching->replies = inbox_new();
    if (watching->hub == NULL || watching->replies == NULL) {
        return -1;
    }
    watching->replies_socket =
        loop_descriptor_watch(loop, inbox_fd(watching->replies), on_readable);
    watching->feed_socket =
        loop_descriptor_watch(loop, feed_fd(loop->server->options.feed, port), on_readable);
    return watching->replies_socket != NULL && watching->feed_socket != NULL ? 0 : -1;
}

void watching_close(struct loop *loop)
{
    struct watching *watching = loop->watching;

    if (watching == NULL) {
        return;
    }
    watching->is_closed = true;
    if (watching->subscribed) {
        feed_end(watching);
    }
    if (watching->replies_socket != NULL) {
        h2o_socket_close(watching->replies_socket);
    }
    if (watching->feed_socket != NULL) {
        h2o_socket_close(watching->feed_socket);
    }
}

void watching_free(struct loop *loop)
{
    struct watching *watching = loop->watching;

    if (watching == NULL) {
        return;
    }
    if (watching->replies != NULL && watching->hub != NULL) {
        inboxes_take(watching, true);
    }
    watching_formers_free(watching);
    hub_free(watching->hub);
    inbox_free(watching->replies);
    free(watching);
    loop->watching = NULL;
}
