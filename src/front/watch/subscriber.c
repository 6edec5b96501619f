/* Passes batches ("pages") of watch events from the hub to a subscriber, which stands for one
 * client's watch. The "hub" (core/watch/hub.h) distributes changes to the watchers of one event
 * loop, and gets them from the Raft thread through the "feed".
 *
 * For each page, this file checks the caller's rights, fetches previous versions if needed
 * (history_reads.c), hides earlier secret values, and waits for memory to encode the page.
 */
#include "front/watch/subscriber.h"

#include "base/clock.h"
#include "front/loop/buffers.h"
#include "front/watch/page_text.h"
#include "front/watch/secret_replay.h"
#include "front/watch/watching_private.h"
#include "runtime/metrics.h"

#include <stdlib.h>

/* How long a watch may wait at a revision that this node has not applied yet, before
 * subscriber_is_ahead() reports it. */
#define AHEAD_MS_MAX 3000

static struct hub *hub_of(const struct subscriber *subscriber)
{
    return subscriber->loop->watching->hub;
}

/* Converts a watched range to the scope of a permission check. A watch of a single key of maximum
 * length is checked as that key, and not as a range. Its range ends at the next possible key, and a
 * permission for just the one key would not cover that range. */
struct grants_scope subscriber_scope(const struct range_keys *keys)
{
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    if (keys->from_len == TIERS_LONG_KEY_BYTES_MAX &&
        h2o_memis(end, range_prefix_end(keys->from, keys->from_len, end), keys->to, keys->to_len)) {
        return grants_scope_key(keys->from, keys->from_len);
    }
    return grants_scope_keys(keys->from, keys->from_len, keys->to, keys->to_len);
}

int subscriber_check(struct subscriber *subscriber)
{
    if (caller_has_expired(subscriber->loop, subscriber->caller)) {
        return SUBSCRIBER_UNKNOWN;
    }
    const uint64_t version = loop_grants(subscriber->loop)->version + 1;
    if (subscriber->rights == 0 || subscriber->allowed_version == version) {
        return 0;
    }
    const struct range_set *keys = watcher_keys(&subscriber->watcher);
    enum grants_verdict verdict = GRANTS_VERDICT_ALLOWED;
    for (size_t i = 0; i < keys->n && verdict == GRANTS_VERDICT_ALLOWED; i++) {
        verdict = caller_check(subscriber->loop, subscriber->caller, subscriber->rights,
                               subscriber_scope(&keys->parts[i]));
    }
    subscriber->allowed_version = verdict == GRANTS_VERDICT_ALLOWED ? version : 0;
    return verdict == GRANTS_VERDICT_ALLOWED   ? 0
           : verdict == GRANTS_VERDICT_UNKNOWN ? SUBSCRIBER_UNKNOWN
                                               : SUBSCRIBER_DENIED;
}

static void reservation_ended(struct reservation *reservation, bool is_granted)
{
    struct subscriber *subscriber = container_of(reservation, struct subscriber, reservation);

    if (is_granted) {
        /* Release the reservation, and charge the same bytes to the memory budget only until the
         * loop next measures the memory of its connections. The page may still need a query of the
         * history, and the subscriber must hold no memory while it waits for that. */
        /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): `reservation` is in a subscriber */
        buffers_count(subscriber->loop, reservation->bytes);
        reservation_leave(reservation);
        subscriber->has_room = true;
        subscriber_ready(subscriber);
    }
}

/* Checks that the memory budget has room to encode the page. If not, returns false; the page is
 * delivered again when memory is available. */
static bool text_admit(struct subscriber *subscriber, const struct watch_page *page,
                       const struct watch_event *previous)
{
    struct watching *watching = subscriber->loop->watching;
    const bool has_room = subscriber->has_room || watching->has_text_room;

    subscriber->has_room = watching->has_text_room = false;
    if (has_room || subscriber->text == SUBSCRIBER_NO_TEXT ||
        (subscriber->text == SUBSCRIBER_SHARED_TEXT && page->made != NULL)) {
        return true;
    }
    const size_t bytes = page_text_bytes(page, previous);
    if (bytes < BUFFERS_LARGE_BYTES || buffers_admit(subscriber->loop, bytes)) {
        return true;
    }
    subscriber_refuse(subscriber, page);
    subscriber->reservation.is_patient = true;
    if (reservation_ask(&subscriber->reservation, subscriber->loop, bytes, reservation_ended)) {
        reservation_ended(&subscriber->reservation, true);
    }
    return false;
}

static void page_give(struct subscriber *subscriber, struct watch_page *page,
                      const struct watch_event *previous)
{
    if (text_admit(subscriber, page, previous)) {
        subscriber->plain = false;
        metrics_add(METRIC_WATCH_EVENTS, page->n);
        watcher_seat_sent(subscriber->seat, page->revision);
        subscriber->type->deliver(subscriber, page, previous);
    }
}

void watching_deliver(struct subscriber *subscriber, struct watch_page *page,
                      const struct watch_event *previous)
{
    struct watch_event *events;
    size_t n = 0;
    const int failure = secret_replay_filter(subscriber, page, previous, &events, &n);

    if (failure != 0) {
        subscriber_refuse(subscriber, page);
        subscriber->type->failed(subscriber, failure, subscriber->began + 1);
    } else if (events == NULL) {
        page_give(subscriber, page, previous);
    } else if (n == 0) {
        subscriber_ready(subscriber);
    } else {
        struct watch_page own = {.events = events, .n = n, .revision = page->revision};
        page_give(subscriber, &own, NULL);
        if (own.made != NULL) {
            own.made_free(own.made);
        }
    }
    free(events);
}

/* The hub's callback for a page. Checks the caller's rights, and delivers the page, unless its
 * previous versions must first be read from the history. */
static void delivered(struct watcher *watcher, struct watch_page *page)
{
    struct subscriber *subscriber = container_of(watcher, struct subscriber, watcher);
    const struct watching *watching = subscriber->loop->watching;
    bool is_told = watching->told == page;

    const int refusal = subscriber_check(subscriber);
    if (refusal != 0) {
        watcher_pause(watcher);
        subscriber->type->failed(subscriber, refusal, 0);
        return;
    }
    const struct watch_event *previous = is_told                      ? watching->previous
                                         : subscriber->wants_previous ? page->previous
                                                                      : NULL;
    if (subscriber->wants_previous && !is_told && previous == NULL && !subscriber->plain &&
        watching_former_is_needed(page)) {
        watching_former_ask(subscriber, page);
        return;
    }
    watching_deliver(subscriber, page, previous);
}

static void failed(struct watcher *watcher, int reason, uint64_t oldest)
{
    struct subscriber *subscriber = container_of(watcher, struct subscriber, watcher);

    subscriber->type->failed(subscriber, reason, oldest);
}

static const struct watcher_type watcher_type = {.deliver = delivered, .failed = failed};

static void ignore_reply(struct watching *, struct watching_question *,
                         const struct replica_operation *)
{
}

/* Sends an empty query for previous versions, which makes the engine start to keep replaced values
 * in memory. Then even the subscriber's first page needs no read of the history. */
static void enable_previous_versions(struct watching *watching)
{
    static struct watching_question question = {ignore_reply};

    (void)watching_ask_revision(watching, true, &question);
}

/* Returns the size of a watch's bounds, which the hub and the list of watchers each copy. */
static size_t bounds_bytes(const struct subscriber *subscriber)
{
    const struct range_keys *span = &watcher_keys(&subscriber->watcher)->span;

    return 2 * (span->from_len + span->to_len);
}

bool subscriber_add(struct subscriber *subscriber, struct loop *loop,
                    const struct subscriber_type *type, const struct range_keys *keys,
                    uint64_t after)
{
    subscriber->type = type;
    subscriber->loop = loop;
    subscriber->allowed_version = 0;
    /* Start the feed before reading the applied revision, so that the feed has all later changes.
     */
    watching_subscribe(loop->watching);
    if (subscriber->wants_previous) {
        enable_previous_versions(loop->watching);
    }
    subscriber->began = subscriber_applied(loop);
    const struct range_set whole = {.span = *keys, .parts = keys, .n = 1};
    if (!watcher_add_set(loop->watching->hub, &subscriber->watcher, &watcher_type,
                         subscriber->parts != NULL ? subscriber->parts : &whole,
                         after == UINT64_MAX ? subscriber->began : after)) {
        return false;
    }
    buffers_stand(loop->server, bounds_bytes(subscriber));
    return true;
}

void subscriber_list(struct subscriber *subscriber, const char *client,
                     enum watcher_registry_api api, bool polls,
                     const struct watcher_delivery_report *delivery)
{
    const struct range_set *keys = watcher_keys(&subscriber->watcher);
    const struct watcher_description description = {.client = client,
                                                    .user = subscriber->caller->identity.name,
                                                    .source = subscriber->caller->source,
                                                    .api = api,
                                                    .polls = polls,
                                                    .delivery = delivery,
                                                    .keys = keys->span,
                                                    .parts = keys->n > 1 ? keys : NULL};

    subscriber->seat = watcher_registry_enter(subscriber->loop->server->watcher_registry,
                                              &description, subscriber_revision(subscriber));
}

void subscriber_remove(struct subscriber *subscriber)
{
    const uint64_t now_ms = clock_now_ms();

    watcher_registry_leave(subscriber->loop->server->watcher_registry, subscriber->seat, now_ms);
    subscriber->seat = NULL;
    if (h2o_linklist_is_linked(&subscriber->former)) {
        h2o_linklist_unlink(&subscriber->former);
    }
    reservation_leave(&subscriber->reservation);
    buffers_stand_end(subscriber->loop->server, bounds_bytes(subscriber));
    watcher_remove(hub_of(subscriber), &subscriber->watcher);
    subscriber->loop->watching->idle_ms = now_ms;
}

void subscriber_ready(struct subscriber *subscriber)
{
    /* Do nothing while the subscriber waits for the history or for memory: the end of that wait
     * resumes delivery. */
    if (!h2o_linklist_is_linked(&subscriber->former) &&
        !reservation_waits(&subscriber->reservation)) {
        watcher_ready(hub_of(subscriber), &subscriber->watcher);
    }
}

void subscriber_refuse(struct subscriber *subscriber, const struct watch_page *page)
{
    watcher_seat_sent(subscriber->seat, page->events[0].revision - 1);
    watcher_restart(hub_of(subscriber), &subscriber->watcher, page->events[0].revision - 1);
    watcher_pause(&subscriber->watcher);
}

uint64_t subscriber_revision(const struct subscriber *subscriber)
{
    bool current;

    return watcher_position(hub_of(subscriber), &subscriber->watcher, &current);
}

bool subscriber_has_seen(const struct subscriber *subscriber, uint64_t revision)
{
    bool current;

    return watcher_position(hub_of(subscriber), &subscriber->watcher, &current) >= revision ||
           current;
}

bool subscriber_is_ahead(const struct subscriber *subscriber, uint64_t now_ms, uint64_t *since_ms)
{
    if (subscriber_revision(subscriber) <= subscriber_applied(subscriber->loop)) {
        *since_ms = 0;
        return false;
    }
    *since_ms = *since_ms == 0 ? now_ms : *since_ms;
    return now_ms - *since_ms >= AHEAD_MS_MAX;
}

bool subscriber_is_over(const struct subscriber *subscriber, uint64_t until_ms, uint64_t now_ms)
{
    return now_ms >= until_ms &&
           (subscriber_has_seen(subscriber, UINT64_MAX) ||
            now_ms - until_ms >= subscriber->loop->server->options.request_timeout_ms);
}

uint64_t subscriber_applied(const struct loop *loop)
{
    struct tiers_position position;

    tiers_position_applied(loop->server->options.tiers, &position);
    return position.revision;
}

/* ---- Waiting until subscribers have seen all applied changes ---- */

struct catch_up {
    struct watching_question question;
    h2o_linklist_t link; /* Link in watching->catch_ups, once the replica has replied */
    bool (*look)(void *owner, uint64_t revision);
    void *owner; /* NULL after subscriber_catch_up_cancel() */
    uint64_t revision;
};

/* Handles the replica's reply with its applied revision. Stores that revision, and queues the
 * catch_up, so that its callback `look` runs in each loop iteration. The hub has already received
 * all changes up to that revision. */
static void catch_up_answered(struct watching *watching, struct watching_question *question,
                              const struct replica_operation *operation)
{
    struct catch_up *catch_up = container_of(question, struct catch_up, question);

    if (catch_up->owner == NULL) {
        free(catch_up);
        return;
    }
    catch_up->revision = operation->status == 0 ? operation->changes->upto : 0;
    h2o_linklist_insert(&watching->catch_ups, &catch_up->link);
}

struct catch_up *subscriber_catch_up_new(struct loop *loop,
                                         bool (*look)(void *owner, uint64_t revision), void *owner)
{
    struct catch_up *catch_up = malloc(sizeof(*catch_up));

    if (catch_up != NULL) {
        *catch_up =
            (struct catch_up){.question = {catch_up_answered}, .look = look, .owner = owner};
        if (watching_ask_revision(loop->watching, false, &catch_up->question)) {
            return catch_up;
        }
    }
    free(catch_up);
    return NULL;
}

void subscriber_catch_up_cancel(struct catch_up *catch_up)
{
    catch_up->owner = NULL;
    if (h2o_linklist_is_linked(&catch_up->link)) {
        h2o_linklist_unlink(&catch_up->link);
        free(catch_up);
    }
}

void watching_catch_ups_look(struct watching *watching)
{
    h2o_linklist_t *link = watching->catch_ups.next, *next;

    for (; link != &watching->catch_ups; link = next) {
        struct catch_up *catch_up = container_of(link, struct catch_up, link);
        next = link->next;
        if (catch_up->look(catch_up->owner, catch_up->revision)) {
            h2o_linklist_unlink(link);
            free(catch_up);
        }
    }
}
