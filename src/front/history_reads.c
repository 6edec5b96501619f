/* What the subscribers of a loop ask the history: changes that the hub no longer has, and the versions that
 * keys had before.
 *
 * The hub's latest changes lack those versions. So a page for a subscriber that wants them is read from the
 * history, once for all subscribers of the same keys at the same revision. Meanwhile nothing is kept for
 * them.
 *
 * Failure: without a history, or if it begins later, the page comes without earlier versions. */
#include "front/watching_private.h"

#include "base/metrics.h"
#include "common/key.h"

#include <stdlib.h>
#include <string.h>

/* Of an answer of the history */
#define READ_BYTES_MAX (1u << 20)
/* Questions for earlier versions at one time. The others wait. */
#define FORMERS_SENT_MAX 4

/* ---- What the history has found ---- */

/* A page, and the versions before its events. */
struct told {
    struct watch_page page;
    struct watch_event *events, *previous; /* NULL: they were not asked */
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

/* Takes changes up to that revision. The events borrow them. False: out of memory. */
static bool told_make(struct told *told, const struct history_changes *changes, uint64_t upto)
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

static void told_free(struct told *told)
{
    if (told->page.made != NULL) {
        told->page.made_free(told->page.made);
    }
    free(told->events);
}

/* ---- Reading for the hub ---- */

struct reading_question {
    struct question question; /* First */
    struct hub_reading *reading;
};

static void reading_answered(struct watching *watching, struct question *question,
                             const struct replica_operation *operation)
{
    struct hub_reading *reading = ((struct reading_question *)question)->reading;
    const struct history_changes *changes = operation->changes;
    struct told told;

    free(question);
    if (operation->status == REPLICA_NO_HISTORY) {
        hub_read_failed(reading, HUB_COMPACTED, 0);
    } else if (operation->status != 0) {
        hub_read_failed(reading, operation->status, 0);
    } else if (changes->oldest > reading->after + 1) {
        hub_read_failed(reading, HUB_COMPACTED, changes->oldest);
    } else if (!told_make(&told, changes, UINT64_MAX)) {
        hub_read_failed(reading, REPLICA_NO_MEMORY, 0);
    } else {
        watching->told = &told.page;
        watching->previous = told.previous;
        hub_read_done(reading, &told.page);
        watching->told = NULL;
        told_free(&told);
    }
}

void history_read(struct watching *watching, struct hub_reading *reading)
{
    const struct range_keys *keys = reading->keys;
    struct reading_question *question = malloc(sizeof(*question));
    struct replica_operation *operation = replica_changes_new(
        keys->from, keys->from_len, keys->to, keys->to_len, reading->after, READ_BYTES_MAX);

    metrics_add(METRIC_WATCH_HISTORY_READS, 1);
    if (question != NULL && operation != NULL) {
        operation->changes->with_previous = ((struct subscriber *)reading->watcher)->wants_previous;
        *question = (struct reading_question){{reading_answered}, reading};
        int status = watching_ask(watching, operation, &question->question);
        if (status != 0) {
            free(question);
            replica_operation_free(operation);
            hub_read_failed(reading, status, 0);
        }
        return;
    }
    free(question);
    replica_operation_free(operation);
    hub_read_failed(reading, REPLICA_NO_MEMORY, 0);
}

/* ---- Earlier versions ---- */

/* A question for the changes of a page, with the versions before them. */
struct former {
    struct question question; /* First */
    h2o_linklist_t link;      /* Of all, the oldest first */
    const struct subject *subject;
    uint64_t after, upto;
    struct replica_operation *operation; /* To be sent; NULL: it was */
    h2o_linklist_t waiting;              /* Subscribers */
};

static struct former *former_at(h2o_linklist_t *link)
{
    return H2O_STRUCT_FROM_MEMBER(struct former, link, link);
}

static void former_free(struct former *former)
{
    h2o_linklist_unlink(&former->link);
    replica_operation_free(former->operation);
    free(former);
}

static struct subscriber *waiting_next(struct former *former)
{
    if (h2o_linklist_is_empty(&former->waiting)) {
        return NULL;
    }
    struct subscriber *subscriber =
        H2O_STRUCT_FROM_MEMBER(struct subscriber, former, former->waiting.next);
    h2o_linklist_unlink(&subscriber->former);
    return subscriber;
}

/* What is done with one subscriber may remove others, also from this list. */
static void former_fail(struct former *former, int status)
{
    struct subscriber *subscriber;

    while ((subscriber = waiting_next(former)) != NULL) {
        if (status == 0 || status == REPLICA_NO_HISTORY) {
            subscriber->plain = true;
            subscriber_ready(subscriber);
        } else {
            subscriber->type->failed(subscriber, status, 0);
        }
    }
}

static void former_deliver(struct watching *watching, struct former *former,
                           const struct history_changes *changes)
{
    struct subscriber *subscriber;
    struct told told;

    if (!told_make(&told, changes, former->upto)) {
        former_fail(former, REPLICA_NO_MEMORY);
        return;
    }
    while (told.page.n > 0 && (subscriber = waiting_next(former)) != NULL) {
        watcher_restart(watching->hub, &subscriber->watcher, told.page.revision);
        watcher_pause(&subscriber->watcher);
        metrics_add(METRIC_WATCH_EVENTS, told.page.n);
        subscriber->type->deliver(subscriber, &told.page, told.previous);
    }
    former_fail(former, 0); /* None is left, unless the history lacks the page */
    told_free(&told);
} /* NOLINT(clang-analyzer-unix.Malloc): told_free() has freed the events */

static void former_answered(struct watching *watching, struct question *question,
                            const struct replica_operation *operation)
{
    struct former *former = (struct former *)question;

    watching->n_formers_sent--;
    if (operation->status != 0 || operation->changes->oldest > former->after + 1) {
        former_fail(former, operation->status);
    } else {
        former_deliver(watching, former, operation->changes);
    }
    former_free(former);
}

void formers_send(struct watching *watching)
{
    h2o_linklist_t *link = watching->formers.next, *next;

    for (; link != &watching->formers && watching->n_formers_sent < FORMERS_SENT_MAX; link = next) {
        struct former *former = former_at(link);
        next = link->next;
        if (former->operation == NULL) {
            continue;
        }
        if (h2o_linklist_is_empty(&former->waiting)) {
            former_free(former);
        } else if (watching_ask(watching, former->operation, &former->question) == 0) {
            watching->n_formers_sent++;
            former->operation = NULL;
        } else {
            return; /* The replica is busy: in the next turn */
        }
    }
}

static int keys_compare(const struct watch_event *a, const struct watch_event *b)
{
    return key_compare(a->key, a->key_len, b->key, b->key_len);
}

/* NULL: out of memory. */
static struct former *former_new(struct watching *watching, const struct watcher *watcher,
                                 const struct watch_page *page)
{
    const struct watch_event *first = page->events, *last = page->events;
    unsigned char end[TIERS_KEY_BYTES_MAX + 1];
    struct former *former = malloc(sizeof(*former));

    for (size_t i = 1; i < page->n; i++) {
        first = keys_compare(&page->events[i], first) < 0 ? &page->events[i] : first;
        last = keys_compare(&page->events[i], last) > 0 ? &page->events[i] : last;
    }
    size_t end_len = range_key_end(last->key, last->key_len, TIERS_KEY_BYTES_MAX, end);
    uint64_t after = page->events[0].revision - 1;
    struct replica_operation *operation =
        replica_changes_new(first->key, first->key_len, end, end_len, after, READ_BYTES_MAX);
    if (former == NULL || operation == NULL) {
        free(former);
        replica_operation_free(operation);
        return NULL;
    }
    operation->changes->with_previous = true;
    *former = (struct former){.question = {former_answered},
                              .subject = watcher->subject,
                              .after = after,
                              .upto = page->revision,
                              .operation = operation};
    h2o_linklist_init_anchor(&former->waiting);
    h2o_linklist_insert(&watching->formers, &former->link);
    return former;
}

/* Those who get the same page come one after the other. NULL: the newest question is for another page. */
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

bool former_is_needed(const struct watch_page *page)
{
    for (size_t i = 0; i < page->n; i++) {
        if (page->events[i].deleted || page->events[i].created != page->events[i].revision) {
            return true;
        }
    }
    return false;
}

void former_ask(struct subscriber *subscriber, const struct watch_page *page)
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

void formers_free(struct watching *watching)
{
    for (h2o_linklist_t *link = watching->formers.next, *next; link != &watching->formers;
         link = next) {
        next = link->next;
        former_free(former_at(link));
    }
}
