/* Answers a client that asks how far its watches are: see watches.h. */
#include "api/etcd/watches_private.h"

bool watch_starts_later(const struct watch *watch, uint64_t revision)
{
    return watch->filter.start > revision + 1;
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

/* Whether the client has got everything up to that revision. It may have got more. */
static bool has_caught_up(struct watches *watches, uint64_t *revision)
{
    uint64_t least = UINT64_MAX;

    if (watches->lagging != NULL &&
        !subscriber_has_seen(&watches->lagging->subscriber, *revision)) {
        return false;
    }
    for (size_t i = 0; i < watches->n_buckets; i++) {
        for (const struct watch *watch = watches->buckets[i]; watch != NULL; watch = watch->next) {
            uint64_t seen = subscriber_revision(&watch->subscriber);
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

static bool progress_look(void *owner, uint64_t revision)
{
    struct watches *watches = owner;
    bool asks_again = watches->asks_again;

    if (revision == 0) {
        watches->catch_up = NULL;
        watches->asks_again = true; /* In watches_look() */
        return true;
    }
    if (!watches->form->has_room(watches) || watches->fragments != NULL ||
        !h2o_linklist_is_empty(&watches->turns) || !has_caught_up(watches, &revision)) {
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

void watches_progress(struct watches *watches)
{
    if (watches->catch_up == NULL) {
        watches->catch_up = catch_up_new(watches->loop, progress_look, watches);
        watches->asks_again = watches->catch_up == NULL;
    } else {
        watches->asks_again = true;
    }
}
