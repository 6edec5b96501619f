/* Removes the earlier values of secret keys from a batch ("page") of watch events, unless the
 * subscriber is an administrator. Only "replayed" events are filtered: those that happened before
 * the watch began. secret_replay.h has the details. */
#include "front/watch/secret_replay.h"

#include "base/key.h"

#include <stdlib.h>

static int key_order(const struct watch_event *a, const struct watch_event *b)
{
    return key_compare(a->key, a->key_len, b->key, b->key_len);
}

static int event_order(const void *left, const void *right)
{
    const struct watch_event *a = *(const struct watch_event *const *)left;
    const struct watch_event *b = *(const struct watch_event *const *)right;
    const int order = key_order(a, b);

    return order != 0 ? order : (a > b) - (a < b);
}

static bool has_value(const struct watch_event *event)
{
    return !event->deleted && event->value_len > 0;
}

/* Finds out, without waiting for a disk, whether the event's version of its key has been replaced
 * or deleted. Returns false if that cannot be determined. */
static bool check_replaced(struct loop *loop, const struct watch_event *event,
                           bool *ret_is_replaced)
{
    struct tiers_read read = {0};
    const struct tiers_record *record = NULL;
    const int status = tiers_reader_peek(loop->reader, TIERS_SPACE_USER, event->key, event->key_len,
                                         &read, &record);

    *ret_is_replaced = status != 0 || tiers_record_meta(record)->mod_revision != event->revision;
    if (status == 0) {
        tiers_record_release(record);
    } else if (status == TIERS_PENDING) {
        tiers_reader_cancel(loop->reader, &read);
    }
    return status == 0 || status == TIERS_NOT_FOUND;
}

/* Decides which events to hide, and sets their flags in `ret_hidden`, which is indexed like the
 * page. `secret` points to the page's `n` replayed events of secret keys. Returns false if the page
 * cannot be filtered safely, so that the watch must fail. */
static bool hidden_find(const struct subscriber *subscriber, const struct watch_page *page,
                        const struct watch_event *previous, const struct watch_event **secret,
                        size_t n, bool *ret_hidden)
{
    qsort(secret, n, sizeof(const struct watch_event *), event_order);
    for (size_t i = 0; i < n; i++) {
        const size_t place = (size_t)(secret[i] - page->events);
        if (previous != NULL && has_value(&previous[place])) {
            return false;
        }
        if (!has_value(secret[i])) {
            continue;
        }
        ret_hidden[place] = i + 1 < n && key_order(secret[i], secret[i + 1]) == 0;
        if (!ret_hidden[place] && page->revision < subscriber->began &&
            !check_replaced(subscriber->loop, secret[i], &ret_hidden[place])) {
            return false;
        }
        if (ret_hidden[place] && previous != NULL) {
            return false;
        }
    }
    return true;
}

/* Copies the events that are not hidden into a new array. If none is hidden, leaves the outputs
 * unchanged. Returns false if out of memory. */
static bool copy_visible_events(const struct watch_page *page, const bool *hidden,
                                struct watch_event **ret_events, size_t *ret_n)
{
    if (memchr(hidden, 1, page->n) == NULL) {
        return true;
    }
    struct watch_event *events = malloc(page->n * sizeof(*events));
    size_t n = 0;
    if (events == NULL) {
        return false;
    }
    for (size_t i = 0; i < page->n; i++) {
        if (!hidden[i]) {
            events[n++] = page->events[i];
        }
    }
    *ret_events = events;
    *ret_n = n;
    return true;
}

int secret_replay_filter(const struct subscriber *subscriber, const struct watch_page *page,
                         const struct watch_event *previous, struct watch_event **ret_events,
                         size_t *ret_n)
{
    *ret_events = NULL;
    if (page->events[0].revision > subscriber->began || subscriber->caller == NULL ||
        subscriber->omits_values) {
        return 0;
    }
    const struct rules *rules = loop_rules(subscriber->loop);
    if ((rules->kinds & RULE_SECRET) == 0 ||
        caller_has(subscriber->loop, subscriber->caller, GRANTS_RIGHT_ADMIN,
                   (struct grants_scope){.shape = GRANTS_SCOPE_CLUSTER})) {
        return 0;
    }
    const struct watch_event **secret = calloc(page->n, sizeof(const struct watch_event *));
    bool *hidden = calloc(page->n, sizeof(*hidden));
    int status = REPLICA_NO_MEMORY;
    size_t n = 0;
    if (secret == NULL || hidden == NULL) {
        goto done;
    }
    for (size_t i = 0; i < page->n && page->events[i].revision <= subscriber->began; i++) {
        if (rules_is_secret(rules, page->events[i].key, page->events[i].key_len)) {
            secret[n++] = &page->events[i];
        }
    }
    if (!hidden_find(subscriber, page, previous, secret, n, hidden)) {
        status = HUB_COMPACTED;
        goto done;
    }
    if (copy_visible_events(page, hidden, ret_events, ret_n)) {
        status = 0;
    }
done:
    free(secret);
    free(hidden);
    return status;
}
