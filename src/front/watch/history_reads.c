/* Queries the history on behalf of the watches of one event loop. The loop's "hub"
 * (core/watch/hub.h) holds recent changes in memory, and delivers them in batches ("pages") to the
 * watches ("subscribers"). There are two kinds of query:
 *
 * - for changes that the hub no longer has in memory;
 * - for the version that each key had before its change (struct former).
 *
 * The hub knows a previous version only if it was in memory. If a subscriber wants versions that
 * the hub lacks, the whole page of events is read again from the history. Subscribers of the same
 * keys at the same revision share one query. No events are buffered for them meanwhile.
 *
 * A query first waits for room in the memory budget, for its result and the encoded response. If
 * the result would be larger, the history reports only its size, and the query is repeated with
 * more room.
 *
 * Failures: on a node without a history, the page is delivered without previous versions. A
 * revision is reported as compacted if the history lacks a previous version for it, or if the
 * revision can never fit in the budget. Clients then list the keys again, and resume after that
 * revision.
 */
#include "front/watch/watching_private.h"

#include "base/key.h"
#include "runtime/log.h"
#include "runtime/metrics.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* The target size of one query's result is 1/256 of the memory budget, clamped to this range. The
 * result may be larger: it includes the whole revision that reaches this size. */
#define READ_BYTES_MIN (64u << 10)
#define READ_BYTES_MAX (1u << 20)
/* The most concurrent queries for previous versions. Further queries wait. */
#define FORMERS_SENT_MAX 4

/* ---- Converting results to watch events ---- */

/* A page of events from the history, with each key's version before its event. */
struct told {
    struct watch_page page;
    /* `previous` is NULL if previous versions were not requested. */
    struct watch_event *events, *previous;
};

static struct watch_event event_of(const struct history_change *change)
{
    return (struct watch_event){.key = change->key,
                                .key_len = change->key_len,
                                .value = change->value,
                                .value_len = change->value_len,
                                .deleted = change->deleted,
                                .revision = change->revision,
                                .created = change->created,
                                .version = change->version,
                                .flags = change->flags,
                                .expires_ms = change->expires_ms,
                                .claims = &change->claims};
}

/* Builds a page from the changes up to the revision `upto`. The events point into `changes`.
 * Returns false if out of memory. */
static bool build_page(struct told *told, const struct history_changes *changes, uint64_t upto)
{
    *told = (struct told){.events = calloc(2 * (changes->n + 1), sizeof(*told->events))};
    if (told->events == NULL) {
        return false;
    }
    struct watch_event *previous = told->events + changes->n + 1;
    size_t n = 0;
    for (; n < changes->n && changes->changes[n].revision <= upto; n++) {
        const struct history_change *change = &changes->changes[n];
        told->events[n] = event_of(change);
        if (change->previous != NULL) {
            previous[n] = event_of(change->previous);
        }
    }
    told->previous = changes->with_previous ? previous : NULL;
    told->page = (struct watch_page){
        .events = told->events, .n = n, .revision = changes->upto < upto ? changes->upto : upto};
    return true;
}

/* Drops the events between the ranges of `keys`, which a query may have found too. */
static void narrow_page(struct told *told, const struct range_set *keys)
{
    size_t n = 0;

    if (keys->n == 1) {
        return;
    }
    assert(told->previous == NULL);
    for (size_t i = 0; i < told->page.n; i++) {
        if (range_set_contains(keys, told->events[i].key, told->events[i].key_len)) {
            told->events[n++] = told->events[i];
        }
    }
    told->page.n = n;
}

static void free_page(struct told *told)
{
    if (told->page.made != NULL) {
        told->page.made_free(told->page.made);
    }
    free(told->events);
}

/* ---- Reserving memory for a history query, and sending it ---- */

/* The state that both kinds of query share. */
struct query {
    struct watching_question question;
    struct reservation reservation;
    struct watching *watching;
    struct replica_operation *operation; /* The operation to send; NULL once it has been sent */
    /* Completion callback, called once. It frees the enclosing struct. `changes` may be NULL unless
     * the status is 0 or HUB_COMPACTED. */
    void (*done)(struct query *query, int status, const struct history_changes *changes);
    /* Returns whether any watcher still waits for the result. */
    bool (*is_wanted)(struct query *query);
};

/* Creates an operation that reads the changes of `keys` after the revision `after`. Returns NULL if
 * out of memory. */
static struct replica_operation *operation_new(const struct watching *watching,
                                               const struct range_keys *keys, uint64_t after,
                                               bool with_previous)
{
    const size_t share = budget_max(watching->loop->server->budget) / 256;
    const size_t bytes = share < READ_BYTES_MIN   ? READ_BYTES_MIN
                         : share > READ_BYTES_MAX ? READ_BYTES_MAX
                                                  : share;
    struct replica_operation *operation =
        replica_changes_new(keys->from, keys->from_len, keys->to, keys->to_len, after, bytes);

    if (operation != NULL) {
        operation->changes->is_for_watcher = true;
        operation->changes->with_previous = with_previous;
        operation->changes->held_bytes_max = (with_previous ? 3 : 2) * bytes;
    }
    return operation;
}

/* Lets the query skip the keys between the ranges of `keys`. Without memory, it reads them too. */
static void parts_copy(struct history_changes *changes, const struct range_set *keys)
{
    size_t bytes = keys->n * sizeof(*changes->parts);

    for (size_t i = 0; i < keys->n; i++) {
        bytes += keys->parts[i].from_len + keys->parts[i].to_len;
    }
    if (keys->n == 1 || (changes->parts = malloc(bytes)) == NULL) {
        return;
    }
    changes->n_parts = keys->n;
    char *from = (char *)(changes->parts + keys->n);
    for (size_t i = 0; i < keys->n; i++) {
        const struct range_keys *part = &keys->parts[i];
        char *to = mempcpy(from, part->from, part->from_len);
        changes->parts[i] = (struct history_span){from, to, part->from_len, part->to_len};
        from = mempcpy(to, part->to, part->to_len);
    }
}

/* Returns the memory to reserve for a result of `held_bytes`, plus its events and its base64
 * encoding. */
static size_t reservation_bytes_for(size_t held_bytes)
{
    return 2 * held_bytes + held_bytes / 2;
}

static void query_end(struct query *query, int status, const struct history_changes *changes)
{
    struct watching *watching = query->watching;
    const size_t bytes = query->reservation.is_granted ? query->reservation.bytes : 0;

    /* Keep the bytes charged to the budget while `done` runs, which frees the struct and its
     * `reservation`. */
    reservation_force(watching->loop->server, bytes);
    reservation_leave(&query->reservation);
    replica_operation_free(query->operation);
    query->operation = NULL;
    watching->has_text_room = status == 0;
    query->done(query, status, changes);
    watching->has_text_room = false;
    reservation_give(watching->loop->server, bytes);
}

/* Sends the query when the wait for memory has ended. Fails it with REPLICA_BUSY if the memory was
 * refused or no watcher is left. */
static void reservation_ended(struct reservation *reservation, bool is_granted)
{
    struct query *query = container_of(reservation, struct query, reservation);
    /* NOLINTNEXTLINE(clang-analyzer-security.ArrayBound): `reservation` is part of a query */
    if (!is_granted || !query->is_wanted(query)) {
        query_end(query, REPLICA_BUSY, NULL);
        return;
    }
    const int status = watching_ask(query->watching, query->operation, &query->question);
    if (status != 0) {
        query_end(query, status, NULL);
        return;
    }
    query->operation = NULL;
}

static void query_send(struct query *query)
{
    query->reservation.is_patient = query->reservation.is_for_history = true;
    if (query->operation == NULL) {
        query_end(query, REPLICA_NO_MEMORY, NULL);
    } else if (query->watching->is_closed) {
        query_end(query, REPLICA_SHUTDOWN, NULL);
    } else if (reservation_ask(&query->reservation, query->watching->loop,
                               reservation_bytes_for(query->operation->changes->held_bytes_max),
                               reservation_ended)) {
        reservation_ended(&query->reservation, true);
    }
}

/* Handles the history's reply. If the result did not fit in the reserved memory, repeats the query
 * with the size that the history has reported. */
static void query_answered(struct watching *watching, struct watching_question *question,
                           const struct replica_operation *operation)
{
    struct query *query = container_of(question, struct query, question);
    const struct history_changes *changes = operation->changes;
    const struct range_keys keys = {.from = changes->from,
                                    .from_len = changes->from_len,
                                    .to = changes->to,
                                    .to_len = changes->to_len};

    if (operation->status != 0 || changes->lacked_bytes == 0) {
        query_end(query, operation->status, changes);
    } else if (reservation_bytes_for(changes->lacked_bytes) >
               reservation_bytes_max(watching->loop->server)) {
        log_warning("a watch was canceled: a revision is too large for buffers_bytes_max",
                    LOG_U64("revision", changes->upto),
                    LOG_U64("needed_bytes", reservation_bytes_for(changes->lacked_bytes)));
        query_end(query, HUB_COMPACTED, changes);
    } else {
        reservation_leave(&query->reservation);
        query->operation = operation_new(watching, &keys, changes->after, changes->with_previous);
        if (query->operation != NULL) {
            query->operation->changes->held_bytes_max = changes->lacked_bytes;
            query->operation->changes->parts = changes->parts;
            query->operation->changes->n_parts = changes->n_parts;
            operation->changes->parts = NULL;
        }
        query_send(query);
    }
}

/* ---- Reading changes that the hub no longer has in memory ---- */

struct reading_question {
    struct query query;
    struct hub_reading *reading;
};

static bool reading_is_wanted(struct query *query)
{
    return container_of(query, struct reading_question, query)->reading->watcher != NULL;
}

/* Passes the result of a query to the hub. If the history has dropped revisions that the watcher
 * has not seen, watching_quiet_read() lets the watch continue only if it has provably missed no
 * change. */
static void reading_done(struct query *query, int status, const struct history_changes *changes)
{
    struct hub_reading *reading = container_of(query, struct reading_question, query)->reading;
    struct watching *watching = query->watching;
    struct told told;

    free(container_of(query, struct reading_question, query));
    if (status == REPLICA_NO_HISTORY) {
        hub_read_failed(reading, HUB_COMPACTED, 0);
    } else if (status != 0) {
        hub_read_failed(reading, status, status == HUB_COMPACTED ? changes->upto + 1 : 0);
    } else if (changes->oldest > reading->after + 1) {
        watching_quiet_read(watching, reading, changes->oldest);
    } else if (!build_page(&told, changes, UINT64_MAX)) {
        hub_read_failed(reading, REPLICA_NO_MEMORY, 0);
    } else {
        if (reading->watcher != NULL) {
            narrow_page(&told, watcher_keys(reading->watcher));
        }
        watching->told = &told.page;
        watching->previous = told.previous;
        hub_read_done(reading, &told.page);
        watching->told = NULL;
        free_page(&told);
    }
}

void watching_history_read(struct watching *watching, struct hub_reading *reading)
{
    const bool with_previous = watching_subscriber_of(reading->watcher)->wants_previous;
    struct reading_question *question = malloc(sizeof(*question));

    metrics_add(METRIC_WATCH_HISTORY_READS, 1);
    if (question == NULL) {
        hub_read_failed(reading, REPLICA_NO_MEMORY, 0);
        return;
    }
    *question = (struct reading_question){
        .query = {.question = {query_answered},
                  .watching = watching,
                  .operation =
                      operation_new(watching, reading->keys, reading->after, with_previous),
                  .done = reading_done,
                  .is_wanted = reading_is_wanted},
        .reading = reading};
    if (question->query.operation != NULL) {
        parts_copy(question->query.operation->changes, watcher_keys(reading->watcher));
    }
    query_send(&question->query);
}

/* ---- Reading previous versions ---- */

/* A query that reads the changes of a page again, with the previous version of each key. */
struct former {
    struct query query;
    h2o_linklist_t link; /* Link in watching->formers, which has the oldest query first */
    const struct subject *subject;
    uint64_t after, upto;
    bool is_sent;
    h2o_linklist_t waiting; /* The subscribers that wait for the result */
};

static struct former *former_at(h2o_linklist_t *link)
{
    return container_of(link, struct former, link);
}

static void former_free(struct former *former)
{
    h2o_linklist_unlink(&former->link);
    replica_operation_free(former->query.operation);
    free(former);
}

static struct subscriber *waiting_next(struct former *former)
{
    if (h2o_linklist_is_empty(&former->waiting)) {
        return NULL;
    }
    struct subscriber *subscriber = container_of(former->waiting.next, struct subscriber, former);
    h2o_linklist_unlink(&subscriber->former);
    return subscriber;
}

/* Releases all subscribers that still wait for the query. Depending on `status`, each continues
 * without previous versions, retries, or fails. They are unlinked one at a time, because the
 * callback of one subscriber may remove others from the list. */
static void former_fail(struct former *former, int status, uint64_t oldest)
{
    struct subscriber *subscriber;

    while ((subscriber = waiting_next(former)) != NULL) {
        if (status == 0 || status == REPLICA_NO_HISTORY) {
            subscriber->plain = true;
            subscriber_ready(subscriber);
        } else if (status == REPLICA_BUSY) { /* The subscriber will repeat the query */
            subscriber_ready(subscriber);
        } else {
            subscriber->type->failed(subscriber, status, oldest);
        }
    }
}

static void former_deliver(struct watching *watching, struct former *former,
                           const struct history_changes *changes)
{
    struct subscriber *subscriber;
    struct told told;

    if (!build_page(&told, changes, former->upto)) {
        former_fail(former, REPLICA_NO_MEMORY, 0);
        return;
    }
    while (told.page.n > 0 && (subscriber = waiting_next(former)) != NULL) {
        watcher_restart(watching->hub, &subscriber->watcher, told.page.revision);
        watcher_pause(&subscriber->watcher);
        watching_deliver(subscriber, &told.page, told.previous);
    }
    /* If subscribers still wait at this point, the history did not have their events. They get the
     * events without previous versions. */
    former_fail(former, 0, 0);
    free_page(&told);
} /* NOLINT(clang-analyzer-unix.Malloc): free_page() has freed the events */

static bool former_is_wanted(struct query *query)
{
    return !h2o_linklist_is_empty(&container_of(query, struct former, query)->waiting);
}

static void former_done(struct query *query, int status, const struct history_changes *changes)
{
    struct former *former = container_of(query, struct former, query);

    query->watching->n_formers_sent--;
    if (status != 0) {
        former_fail(former, status, status == HUB_COMPACTED ? changes->upto + 1 : 0);
    } else if (changes->oldest > former->after + 1) {
        former_fail(former, HUB_COMPACTED, changes->oldest);
    } else {
        former_deliver(query->watching, former, changes);
    }
    former_free(former);
}

void watching_formers_send(struct watching *watching)
{
    h2o_linklist_t *link = watching->formers.next, *next;

    for (; link != &watching->formers && watching->n_formers_sent < FORMERS_SENT_MAX; link = next) {
        struct former *former = former_at(link);
        next = link->next;
        if (!former->is_sent) {
            former->is_sent = true;
            watching->n_formers_sent++;
            query_send(&former->query);
        }
    }
}

static int keys_compare(const struct watch_event *a, const struct watch_event *b)
{
    return key_compare(a->key, a->key_len, b->key, b->key_len);
}

/* Creates and queues a query for the revisions of a page, over the smallest range that covers its
 * keys. Returns NULL if out of memory. */
static struct former *former_new(struct watching *watching, const struct watcher *watcher,
                                 const struct watch_page *page)
{
    const struct watch_event *first = page->events, *last = page->events;
    unsigned char end[TIERS_LONG_KEY_BYTES_MAX + 1];
    struct former *former = malloc(sizeof(*former));

    for (size_t i = 1; i < page->n; i++) {
        first = keys_compare(&page->events[i], first) < 0 ? &page->events[i] : first;
        last = keys_compare(&page->events[i], last) > 0 ? &page->events[i] : last;
    }
    size_t end_len = range_key_end(last->key, last->key_len, TIERS_LONG_KEY_BYTES_MAX, end);
    uint64_t after = page->events[0].revision - 1;
    const struct range_keys keys = {
        .from = first->key, .from_len = first->key_len, .to = end, .to_len = end_len};
    if (former == NULL) {
        return NULL;
    }
    *former = (struct former){.query = {.question = {query_answered},
                                        .watching = watching,
                                        .operation = operation_new(watching, &keys, after, true),
                                        .done = former_done,
                                        .is_wanted = former_is_wanted},
                              .subject = watcher->subject,
                              .after = after,
                              .upto = page->revision};
    h2o_linklist_init_anchor(&former->waiting);
    h2o_linklist_insert(&watching->formers, &former->link);
    return former;
}

/* Returns the pending query for this page, or NULL. Only the newest query is examined, because the
 * hub delivers a page to all its subscribers in a row. */
static struct former *former_find(struct watching *watching, const struct watcher *watcher,
                                  const struct watch_page *page)
{
    if (h2o_linklist_is_empty(&watching->formers)) {
        return NULL;
    }
    struct former *former = former_at(watching->formers.prev);
    return former->subject == watcher->subject && former->upto == page->revision &&
                   former->after == page->events[0].revision - 1 &&
                   !h2o_linklist_is_empty(&former->waiting)
               ? former
               : NULL;
}

bool watching_former_is_needed(const struct watch_page *page)
{
    for (size_t i = 0; i < page->n; i++) {
        if (page->events[i].deleted || page->events[i].created != page->events[i].revision) {
            return true;
        }
    }
    return false;
}

void watching_former_ask(struct subscriber *subscriber, const struct watch_page *page)
{
    struct watching *watching = subscriber->loop->watching;
    struct former *former = former_find(watching, &subscriber->watcher, page);

    if (former == NULL) {
        former = former_new(watching, &subscriber->watcher, page);
    }
    if (former == NULL) {
        subscriber->type->failed(subscriber, REPLICA_NO_MEMORY, 0);
        return;
    }
    subscriber_refuse(subscriber, page);
    h2o_linklist_insert(&former->waiting, &subscriber->former);
}

void watching_formers_free(struct watching *watching)
{
    for (h2o_linklist_t *link = watching->formers.next, *next; link != &watching->formers;
         link = next) {
        next = link->next;
        former_free(former_at(link));
    }
}
