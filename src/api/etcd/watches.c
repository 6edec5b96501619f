/* Multiplexes etcd's watches onto one stream. watches.h has the guarantees.
 *
 * - A watch with a pending response (created, canceled or progress) waits in `queue`.
 *   watches_go_on() serves this queue while the stream has room.
 * - A watch with nothing pending is queued to ask for the next page (batch) of events.
 *   delivered() sends that page, and queues the watch again.
 * - If the stream is full, the page is dropped, and the watch reads it again later. At
 *   most REREADING_MAX watches do so at a time: a page may have to come from the history, and may
 *   fill the stream again before the other pages arrive.
 *
 * Failures: a watch whose changes are compacted is canceled. If the changes cannot be read, the
 * stream ends, and the client resumes on a new stream.
 */
#include "api/etcd/watches.h"

#include "api/etcd/call.h"
#include "base/clock.h"
#include "core/kv/span.h"

#include <stdlib.h>

/* The approximate size of the events in one response, if the client accepts fragments. */
#define FRAGMENT_BYTES_MAX (1u << 20)
#define REREADING_MAX      4
/* When a request to create a watch is rejected, its error response is queued. This is the maximum
 * number of such queued responses. One more create request ends the stream. */
#define REFUSED_MAX 1000

#define REASON_DENIED      "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
#define REASON_NO_IDENTITY "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"

struct watch {
    struct subscriber subscriber;
    struct watches *watches;
    struct watch *next; /* Next watch in the same hash bucket */
    h2o_linklist_t queue_link;
    /* True while the watch is in the hash table. If false, the watch has ended, and only its last
     * response is pending. */
    bool listed;
    int64_t id;
    struct watch_filter filter;
    uint64_t start; /* First revision to report, possibly a future one. 0: from now on */
    uint64_t sent_ms;
    uint64_t revision; /* Revision in the header of the `created` and `canceled` responses */
    /* If compaction canceled the watch: the oldest revision left. Else 0. */
    uint64_t compact_revision;
    bool denied; /* The watch was canceled because the caller lost its right */
    /* Why the watch was not created, or NULL. A refused watch does not count against the node's
     * limit on open watches. */
    const char *refused;
    bool progress_notify, fragment;
    bool subscribed;
    bool created_pending, canceled_pending, progress_pending;
    bool page_dropped; /* A page of events was dropped because the stream was full */
    bool rereading;    /* The watch is reading its dropped page again */
};

/* ---- Hash table of watches by id ---- */

static struct watch **bucket_of(const struct watches *watches, int64_t id)
{
    uint64_t mixed = (uint64_t)id * 0x9e3779b97f4a7c15;
    return &watches->buckets[(mixed >> 32) & (watches->n_buckets - 1)];
}

/* Returns the watch with this id, or NULL. */
static struct watch *watch_find(const struct watches *watches, int64_t id)
{
    struct watch *watch = *bucket_of(watches, id);
    while (watch != NULL && watch->id != id) {
        watch = watch->next;
    }
    return watch;
}

/* Makes the hash table four times as large. If the allocation fails, the table stays as it is, and
 * only lookups get slower. */
static void buckets_grow(struct watches *watches)
{
    size_t n = 4 * watches->n_buckets;
    struct watch **old = watches->buckets, **grown = calloc(n, sizeof(*grown));
    if (grown == NULL) {
        return;
    }
    size_t n_old = watches->n_buckets;
    watches->buckets = grown;
    watches->n_buckets = n;
    for (size_t i = 0; i < n_old; i++) {
        for (struct watch *watch = old[i], *next; watch != NULL; watch = next) {
            struct watch **bucket = bucket_of(watches, watch->id);
            next = watch->next;
            watch->next = *bucket;
            *bucket = watch;
        }
    }
    if (old != &watches->bucket) {
        free(old);
    }
}

static void watch_list(struct watches *watches, struct watch *watch)
{
    if (watches->n++ >= 2 * watches->n_buckets) {
        buckets_grow(watches);
    }
    struct watch **bucket = bucket_of(watches, watch->id);
    watch->next = *bucket;
    *bucket = watch;
    watch->listed = true;
}

static void watch_unlist(struct watch *watch)
{
    struct watches *watches = watch->watches;
    struct watch **at = bucket_of(watches, watch->id);

    while (watch->listed && *at != watch) {
        at = &(*at)->next;
    }
    if (watch->listed) {
        *at = watch->next;
        watch->listed = false;
        watches->n--;
    }
}

/* ---- Rights ---- */

/* Checks that the caller has the right `read`, if the watch asks for previous values (prev_kv). The
 * right `watch` covers only the changes themselves. */
static enum grants_verdict previous_check(struct watch *watch, const struct range_keys *keys)
{
    const struct watches *watches = watch->watches;

    if (!watch->filter.prev_kv) {
        return GRANTS_VERDICT_ALLOWED;
    }
    return caller_check(watches->loop, watches->caller, GRANTS_RIGHT_READ, subscriber_scope(keys));
}

/* Checks again that the caller has the rights for an open watch. Returns 0, SUBSCRIBER_UNKNOWN or
 * SUBSCRIBER_DENIED. */
static int watch_check(struct watch *watch)
{
    const int refusal = subscriber_check(&watch->subscriber);

    if (refusal != 0 || !watch->filter.prev_kv) {
        return refusal;
    }
    const enum grants_verdict verdict =
        previous_check(watch, &watcher_keys(&watch->subscriber.watcher)->span);
    return verdict == GRANTS_VERDICT_ALLOWED   ? 0
           : verdict == GRANTS_VERDICT_UNKNOWN ? SUBSCRIBER_UNKNOWN
                                               : SUBSCRIBER_DENIED;
}

/* Checks the caller's rights for a new watch. Returns NULL if it is allowed, or else the reason to
 * send to the client. */
static const char *watch_refusal(struct watch *watch, const struct range_keys *keys)
{
    const struct watches *watches = watch->watches;
    enum grants_verdict verdict =
        caller_check(watches->loop, watches->caller, GRANTS_RIGHT_WATCH, subscriber_scope(keys));

    if (verdict == GRANTS_VERDICT_ALLOWED) {
        verdict = previous_check(watch, keys);
    }
    return verdict == GRANTS_VERDICT_ALLOWED   ? NULL
           : verdict == GRANTS_VERDICT_UNKNOWN ? REASON_NO_IDENTITY
                                               : REASON_DENIED;
}

/* Whether the caller's credentials have expired or were revoked, so that it must authenticate again
 * before it creates a watch. */
static bool watches_identity_has_ended(const struct watches *watches)
{
    const uint64_t now_ms = clock_wall_ms();

    return caller_has_ended(watches->loop, watches->caller) ||
           (grants_identity_is_checked(loop_grants(watches->loop), &watches->caller->identity) &&
            now_ms >= login_term_use(watches->login, now_ms));
}

/* ---- Progress responses: telling the client up to which revision it has all events ---- */

/* Returns the revision up to which the watch has seen all changes. The result is capped at this
 * node's applied revision, so that a client is never told a revision that the node lacks. */
static uint64_t watch_revision(const struct watch *watch)
{
    const uint64_t seen = subscriber_revision(&watch->subscriber);
    const uint64_t applied = subscriber_applied(watch->watches->loop);

    return seen < applied ? seen : applied;
}

/* Whether the watch starts after revision + 1. Such a revision must not be reported as progress: a
 * client that reconnects would resume the watch before its start. */
static bool watch_starts_later(const struct watch *watch, uint64_t revision)
{
    return watch->start > revision + 1;
}

static bool any_starts_later(const struct watches *watches, uint64_t revision)
{
    for (size_t i = 0; i < watches->n_buckets; i++) {
        for (const struct watch *watch = watches->buckets[i]; watch != NULL; watch = watch->next) {
            if (watch_starts_later(watch, revision)) {
                return true;
            }
        }
    }
    return false;
}

/* Whether every watch has seen all changes up to *revision. If all watches are further ahead,
 * *revision is raised to that of the slowest watch. */
static bool has_caught_up(struct watches *watches, uint64_t *revision)
{
    uint64_t least = UINT64_MAX;

    if (watches->lagging != NULL &&
        !subscriber_has_seen(&watches->lagging->subscriber, *revision)) {
        return false;
    }
    for (size_t i = 0; i < watches->n_buckets; i++) {
        for (const struct watch *watch = watches->buckets[i]; watch != NULL; watch = watch->next) {
            uint64_t seen = watch_revision(watch);
            least = seen < least ? seen : least;
            if (!subscriber_has_seen(&watch->subscriber, *revision)) {
                watches->lagging = watch;
                return false;
            }
        }
    }
    *revision = least != UINT64_MAX && least > *revision ? least : *revision;
    return true;
}

static void watches_progress(struct watches *watches);

/* Answers the client's progress request once all watches have sent their changes up to `revision`.
 * This callback is registered with subscriber_catch_up_new(), which obtains `revision` from the
 * Raft layer. Returns false if it must be called again later. `revision` is 0 if the Raft layer was
 * too busy to supply it. */
static bool progress_look(void *owner, uint64_t revision)
{
    struct watches *watches = owner;
    bool asks_again = watches->asks_again;

    if (revision == 0) {
        watches->catch_up = NULL;
        /* The periodic watches_look() will repeat the progress request. */
        watches->asks_again = true;
        return true;
    }
    if (!watches->form->has_room(watches) || watches->fragments != NULL ||
        !h2o_linklist_is_empty(&watches->queue) || !has_caught_up(watches, &revision)) {
        return false;
    }
    watches->catch_up = NULL;
    watches->asks_again = any_starts_later(watches, revision);
    if (watches->asks_again) {
        return true;
    }
    if (asks_again) {
        watches_progress(watches);
    }
    watches->form->send(watches, &(struct etcd_watch_answer){.revision = revision, .watch_id = -1});
    return true;
}

static void watches_progress(struct watches *watches)
{
    if (watches->catch_up == NULL) {
        watches->catch_up = subscriber_catch_up_new(watches->loop, progress_look, watches);
        watches->asks_again = watches->catch_up == NULL;
    } else {
        watches->asks_again = true;
    }
}

/* ---- The queue of watches that wait to send ---- */

static void watch_enqueue(struct watch *watch)
{
    if (!h2o_linklist_is_linked(&watch->queue_link)) {
        h2o_linklist_insert(&watch->watches->queue, &watch->queue_link);
    }
}

static void rereading_end(struct watch *watch)
{
    watch->watches->n_rereading -= watch->rereading;
    watch->rereading = false;
}

/* Unsubscribes the watch from events, and makes its id available again. Does not free the watch. */
static void watch_unsubscribe(struct watch *watch)
{
    struct watches *watches = watch->watches;

    watch_unlist(watch);
    rereading_end(watch);
    watch->page_dropped = false;
    watches->lagging = watches->lagging == watch ? NULL : watches->lagging;
    if (watch->subscribed) {
        watch->subscribed = false;
        watch->revision = watch_revision(watch);
        subscriber_remove(&watch->subscriber);
    }
}

static void watch_free(struct watch *watch)
{
    struct watches *watches = watch->watches;

    watch_unsubscribe(watch);
    if (h2o_linklist_is_linked(&watch->queue_link)) {
        h2o_linklist_unlink(&watch->queue_link);
    }
    if (watch->refused != NULL) {
        watches->n_refused--;
    } else {
        waiting_count(watches->loop, -1);
    }
    free(watch);
}

static void watch_cancel(struct watch *watch, uint64_t compact_revision)
{
    watch_unsubscribe(watch);
    watch->compact_revision = compact_revision;
    watch->canceled_pending = true;
    watch_enqueue(watch);
}

/* Sends the response to a create request. Frees the watch if it was refused, and cancels it if its
 * start revision is compacted. Returns false if the stream has ended. */
static bool send_created(struct watch *watch)
{
    struct watches *watches = watch->watches;
    const struct etcd_watch_answer answer = {.revision = watch->revision,
                                             .watch_id = watch->id,
                                             .created = true,
                                             .canceled = watch->refused != NULL,
                                             .cancel_reason = watch->refused};

    watch->created_pending = false;
    if (watch->refused != NULL) {
        watch_free(watch);
    } else if (watch->start != 0 && watch->start < etcd_call_floor() &&
               watch->subscriber.kept != etcd_call_floor()) {
        watch_cancel(watch, etcd_call_floor());
        watch->revision = 0;
    } else {
        watch_enqueue(watch); /* When it is served next, the watch asks for events */
    }
    return watches->form->send(watches, &answer);
}

static bool send_canceled(struct watch *watch)
{
    struct watches *watches = watch->watches;
    const struct etcd_watch_answer answer = {.revision =
                                                 watch->compact_revision == 0 ? watch->revision : 0,
                                             .watch_id = watch->id,
                                             .canceled = true,
                                             .cancel_reason = watch->denied ? REASON_DENIED : NULL,
                                             .compact_revision = watch->compact_revision};

    watch_free(watch);
    return watches->form->send(watches, &answer);
}

static bool send_progress(struct watch *watch)
{
    struct watches *watches = watch->watches;
    const struct etcd_watch_answer answer = {.revision = watch_revision(watch),
                                             .watch_id = watch->id};

    watch->progress_pending = false;
    watch->sent_ms = clock_now_ms();
    watch_enqueue(watch);
    return watches->form->send(watches, &answer);
}

/* Takes the watch off the queue, and sends one of its pending responses. If none is pending, the
 * watch asks for its next page of events. Returns false if the stream has ended. */
static bool turn_take(struct watch *watch)
{
    h2o_linklist_unlink(&watch->queue_link);
    if (watch->created_pending) {
        return send_created(watch);
    }
    if (watch->canceled_pending) {
        return send_canceled(watch);
    }
    if (watch->progress_pending) {
        return send_progress(watch);
    }
    if (watch->page_dropped) {
        watch->page_dropped = false;
        watch->rereading = true;
        watch->watches->n_rereading++;
    }
    subscriber_ready(&watch->subscriber);
    return true;
}

static bool fragment_send(struct watches *watches)
{
    struct page_text *text = watches->fragments;
    bool is_last = text->next == NULL;
    const struct etcd_watch_answer answer = {.revision = is_last ? watches->fragments_revision
                                                                 : watches->fragments_before,
                                             .watch_id = watches->fragments_id,
                                             .fragment = !is_last,
                                             .events = text};

    watches->fragments = text->next;
    bool goes_on = watches->form->send(watches, &answer);
    page_text_release(text);
    return goes_on;
}

void watches_go_on(struct watches *watches)
{
    while (watches->form->has_room(watches)) {
        if (watches->fragments != NULL) {
            if (!fragment_send(watches)) {
                return;
            }
            continue;
        }
        if (h2o_linklist_is_empty(&watches->queue)) {
            return;
        }
        struct watch *watch = container_of(watches->queue.next, struct watch, queue_link);
        if ((watch->page_dropped && watches->n_rereading >= REREADING_MAX) || !turn_take(watch)) {
            return;
        }
    }
}

/* ---- Events ---- */

/* Handles a failed check of rights. If the caller's credentials are no longer valid, it ends the
 * stream and returns false. Otherwise it cancels only this watch. */
static bool watch_deny(struct watch *watch, int refusal)
{
    struct watches *watches = watch->watches;

    if (refusal == SUBSCRIBER_UNKNOWN) {
        watches->form->fail(watches, etcd_call_error_of_verdict(watches->loop, watches->caller,
                                                                GRANTS_VERDICT_UNKNOWN));
        return false;
    }
    watch->denied = true;
    watch_cancel(watch, 0);
    return true;
}

/* Encodes a large page of events as fragments. Returns the first fragment, which the caller must
 * release, or NULL if out of memory. If there are several fragments, all of them, including the
 * first, are queued in watches->fragments. */
static struct page_text *fragments_make(struct watch *watch, const struct watch_page *page,
                                        const struct watch_event *previous)
{
    struct watches *watches = watch->watches;
    struct page_text **end = &watches->fragments;
    size_t next = 0;

    do {
        *end = watch_events_part(&watch->filter, page, previous, &next, FRAGMENT_BYTES_MAX);
        if (*end == NULL) {
            return NULL;
        }
        end = &(*end)->next;
    } while (next < page->n);
    struct page_text *first = watches->fragments;
    if (first->next == NULL) {
        watches->fragments = NULL;
        return first;
    }
    watches->fragments_id = watch->id;
    watches->fragments_before = page->events[0].revision - 1;
    watches->fragments_revision = page->revision;
    return page_text_retain(first);
}

static void failed(struct subscriber *subscriber, int reason, uint64_t oldest);

/* Sends a page of events to the client. If the stream is full or is still sending fragments, the
 * page is refused, and the watch reads it again later. */
static void delivered(struct subscriber *subscriber, struct watch_page *page,
                      const struct watch_event *previous)
{
    struct watch *watch = container_of(subscriber, struct watch, subscriber);
    struct watches *watches = watch->watches;
    struct page_text *text;

    if (watch->filter.prev_kv) {
        const int refusal = watch_check(watch);
        if (refusal != 0) {
            subscriber_refuse(subscriber, page);
            failed(subscriber, refusal, 0);
            return;
        }
    }
    rereading_end(watch);
    watch_enqueue(watch);
    if (watches->fragments != NULL || !watches->form->has_room(watches)) {
        subscriber_refuse(subscriber, page);
        watch->page_dropped = true;
        return;
    }
    if (watch->fragment && page_text_bytes(page, previous) > FRAGMENT_BYTES_MAX) {
        text = fragments_make(watch, page, previous);
    } else {
        text = watch_events_text(&watch->filter, page, previous);
    }
    if (text == NULL) {
        watches->form->fail(watches, ETCD_BUSY);
        return;
    }
    const struct etcd_watch_answer answer = {
        .revision = page->revision, .watch_id = watch->id, .events = text};
    bool goes_on = true;
    if (text->n > 0 && watches->fragments == NULL) {
        watch->sent_ms = clock_now_ms();
        goes_on = watches->form->send(watches, &answer);
    }
    page_text_release(text);
    if (goes_on) {
        watches_go_on(watches);
    }
}

static void failed(struct subscriber *subscriber, int reason, uint64_t oldest)
{
    struct watch *watch = container_of(subscriber, struct watch, subscriber);
    struct watches *watches = watch->watches;

    if (reason == HUB_COMPACTED) {
        /* A client may resume at compact_revision. Without a history, only the next one works. */
        watch_cancel(watch, oldest != 0 ? oldest : subscriber_applied(watches->loop) + 1);
        watches_go_on(watches);
    } else if (reason != SUBSCRIBER_UNKNOWN && reason != SUBSCRIBER_DENIED) {
        watches->form->fail(watches, reason == REPLICA_COLD_DISK ? ETCD_COLD_DISK : ETCD_BUSY);
    } else if (watch_deny(watch, reason)) {
        watches_go_on(watches);
    }
}

/* ---- Requests ---- */

/* Allocates a watch for a create request, without subscribing it. Returns NULL if out of memory. */
static struct watch *watch_new(struct watches *watches, const struct etcd_watch_create *create)
{
    struct watch *watch = calloc(1, sizeof(*watch));

    if (watch != NULL) {
        watch->watches = watches;
        watch->id = create->watch_id;
        watch->start = create->start_revision > 0 ? (uint64_t)create->start_revision : 0;
        watch->filter = (struct watch_filter){.form = watches->form->events,
                                              .budget = watches->loop->server->budget,
                                              .prev_kv = create->prev_kv,
                                              .no_puts = create->no_puts,
                                              .no_deletes = create->no_deletes};
        watch->subscriber.wants_previous = create->prev_kv;
        watch->subscriber.text = create->fragment || watches->form->copies ? SUBSCRIBER_OWN_TEXT
                                                                           : SUBSCRIBER_SHARED_TEXT;
        watch->subscriber.caller = watches->caller;
        watch->subscriber.crosses_gaps = true;
        watch->subscriber.rights = GRANTS_RIGHT_WATCH;
        watch->progress_notify = create->progress_notify;
        watch->fragment = create->fragment;
        watch->created_pending = true;
    }
    return watch;
}

static void watch_refuse(struct watches *watches, struct watch *watch, const char *reason)
{
    watch->id = -1;
    watch->refused = reason;
    watch->revision = subscriber_applied(watches->loop);
    watches->n_refused++;
    watch_enqueue(watch);
}

static struct range_keys keys_of(const struct kv_span *span)
{
    return (struct range_keys){.from = (const unsigned char *)span->from.at,
                               .from_len = span->from.n,
                               .to = (const unsigned char *)span->to.at,
                               .to_len = span->to.n};
}

/* Subscribes the watch to its keys, assigns an id unless the client chose one, and queues the
 * `created` response. Returns false if out of memory. */
static bool watch_begin(struct watches *watches, struct watch *watch, const struct kv_span *span)
{
    static const struct subscriber_type type = {delivered, failed};
    const struct range_keys keys = keys_of(span);
    const uint64_t after = watch->start != 0 ? watch->start - 1 : UINT64_MAX;
    const uint64_t kept = replica_kept_revision(watches->loop->server->options.replica);

    watch->subscriber.kept = span->single && kept == etcd_call_floor() ? kept : 0;
    if (!subscriber_add(&watch->subscriber, watches->loop, &type, &keys, after)) {
        return false;
    }
    if (watch->id == 0) {
        while (watch_find(watches, watches->next_id) != NULL) {
            watches->next_id++;
        }
        watch->id = watches->next_id++;
    }
    watch->subscribed = true;
    subscriber_list(&watch->subscriber, watches->client, WATCHER_REGISTRY_ETCD, false, NULL);
    watch->revision = watch_revision(watch);
    watch->sent_ms = clock_now_ms();
    waiting_count(watches->loop, 1);
    watch_list(watches, watch);
    watch_enqueue(watch);
    return true;
}

/* Validates a create request. Returns NULL if the watch can be created, or else the reason to send
 * to the client. */
static const char *refusal_find(struct watch *watch, const struct etcd_watch_create *create,
                                const struct kv_span *span)
{
    const struct watches *watches = watch->watches;
    const struct range_keys keys = keys_of(span);

    if (create->start_revision < 0) {
        return etcd_error_text(ETCD_COMPACTED);
    }
    if (span->empty) {
        return "mvcc: watcher range is empty";
    }
    if (watch->id != 0 && watch_find(watches, watch->id) != NULL) {
        return "mvcc: duplicate watch ID provided on the WatchStream";
    }
    if (!waiting_has_room(watches->loop)) {
        return etcd_error_text(ETCD_BUSY);
    }
    return watch_refusal(watch, &keys);
}

/* Starts a new watch, or queues the response that refuses it. Returns false if memory has run out
 * or too many refusals are waiting; the caller then still owns the watch. */
static bool begin_or_refuse(struct watch *watch, const struct etcd_watch_create *create,
                            struct arena *arena)
{
    static const struct kv_bytes lowest = {"", 1};
    struct watches *watches = watch->watches;
    struct kv_span span;

    if (watches->n_refused >= REFUSED_MAX) {
        return false;
    }
    if (!span_make(arena, create->key.n > 0 ? create->key : lowest, create->range_end, &span)) {
        return false;
    }
    const char *refusal = refusal_find(watch, create, &span);
    if (refusal != NULL) {
        watch_refuse(watches, watch, refusal);
        return true;
    }
    return watch_begin(watches, watch, &span);
}

static void watches_create(struct watches *watches, const struct etcd_watch_create *create)
{
    if (watches_identity_has_ended(watches)) {
        watches->form->fail(watches, ETCD_INVALID_TOKEN);
        return;
    }
    if (replica_is_importing(watches->loop->server->options.replica)) {
        /* An import is still loading data into the cluster. End the whole stream instead of
         * canceling the watch, because a client retries a failed stream, but not a canceled watch.
         */
        watches->form->fail(watches, ETCD_IMPORTING);
        return;
    }
    struct watch *watch = watch_new(watches, create);
    if (watch == NULL) {
        watches->form->fail(watches, ETCD_BUSY);
        return;
    }
    struct arena arena = {0};
    const bool done = begin_or_refuse(watch, create, &arena);
    arena_clear(&arena);
    if (done) {
        watches_go_on(watches);
    } else {
        free(watch);
        watches->form->fail(watches, ETCD_BUSY);
    }
}

static void watches_cancel(struct watches *watches, int64_t id)
{
    struct watch *watch = watch_find(watches, id);

    if (watch != NULL) {
        watch_cancel(watch, 0);
        watches_go_on(watches);
    }
}

/* ---- Operations on the whole stream ---- */

void watches_look(struct watches *watches, uint64_t now)
{
    const uint32_t quiet_ms_max = watches->loop->server->options.idle_timeout_ms;

    /* In a stream with watches, the check of each watch finds this out, and audits the refusal. */
    if (watches->n == 0 && caller_has_ended(watches->loop, watches->caller)) {
        watches->form->fail(watches, ETCD_INVALID_TOKEN);
        return;
    }
    if (watches->asks_again && watches->catch_up == NULL) {
        watches_progress(watches);
    }
    for (size_t i = 0; i < watches->n_buckets; i++) {
        for (struct watch *watch = watches->buckets[i], *next; watch != NULL; watch = next) {
            const int refusal = watch_check(watch);
            next = watch->next;
            if (refusal != 0 && !watch_deny(watch, refusal)) {
                return;
            }
            if (refusal == 0 && watch->progress_notify && now >= watch->sent_ms + quiet_ms_max &&
                !watch_starts_later(watch, watch_revision(watch))) {
                watch->progress_pending = true;
                watch_enqueue(watch);
            }
        }
    }
    watches_go_on(watches);
}

void watches_open(struct watches *watches, struct loop *loop, const struct caller *caller,
                  const struct watches_form *form)
{
    *watches = (struct watches){.form = form,
                                .loop = loop,
                                .caller = caller,
                                .login.until_ms = UINT64_MAX,
                                .client = "",
                                .n_buckets = 1};
    watches->buckets = &watches->bucket;
    h2o_linklist_init_anchor(&watches->queue);
}

void watches_close(struct watches *watches)
{
    for (h2o_linklist_t *link = watches->queue.next, *next; link != &watches->queue; link = next) {
        next = link->next;
        watch_free(container_of(link, struct watch, queue_link));
    }
    for (size_t i = 0; i < watches->n_buckets; i++) {
        for (struct watch *watch = watches->buckets[i], *next; watch != NULL; watch = next) {
            next = watch->next;
            watch_free(watch);
        }
    }
    if (watches->buckets != &watches->bucket) {
        free(watches->buckets);
    }
    while (watches->fragments != NULL) {
        struct page_text *text = watches->fragments;
        watches->fragments = text->next;
        page_text_release(text);
    }
    if (watches->catch_up != NULL) {
        subscriber_catch_up_cancel(watches->catch_up);
    }
    watches_open(watches, watches->loop, watches->caller, watches->form);
}

void watches_request(struct watches *watches, const struct etcd_watch_request *request)
{
    if (request->type == WATCH_CREATE) {
        watches_create(watches, &request->create);
    } else if (request->type == WATCH_CANCEL) {
        watches_cancel(watches, request->create.watch_id);
    } else if (request->type == WATCH_PROGRESS) {
        watches_progress(watches);
    }
}
