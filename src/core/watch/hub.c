/* A hub delivers changes of keys to the watchers of one event loop. hub.h explains why no change is
 * missed or repeated. The "feed" (feed.h) brings the changes from the Raft thread. A "page" is a
 * batch of events for a watcher, and a watcher's "position" is the revision up to which it has seen
 * everything.
 *
 * - hub_put() takes a log entry from the feed, stores it in the ring buffer `recent`, and marks the
 *   watchers of its keys as "behind".
 * - A watcher that is behind, and is ready for more data, joins the queue `due`.
 * - hub_run() gives each due watcher one page of events from `recent`. If `recent` lacks them, it
 *   asks the history.
 *
 * A watcher waits in `delayed` if the feed has not started, memory is short, or too many history
 * queries are running. If its history query fails, its `failed` callback is called.
 */
#include "core/watch/hub.h"

#include "base/array.h"
#include "base/container.h"
#include "core/watch/recent.h"
#include "tiers/frames.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

/* A page ends after the log entry with which it reaches this size. */
#define PAGE_BYTES (256u << 10)
/* If a page has more events than this, the callback options.admit must approve the memory for
 * hub->events, and that array is freed at the end of hub_run(). */
#define EVENTS_KEPT_MAX 4096
/* The maximum number of concurrent history queries. Further watchers wait. */
#define READINGS_MAX 4

/* The keys of a watcher. A subject of one range is shared by all watchers of exactly that range. A
 * subject of several ranges has one watcher, and borrows them. */
struct subject {
    struct range_set keys;
    struct watcher_link watchers;
    LIST_ENTRY(subject) link; /* Link in the list hub->subjects */
    struct subject *touched;  /* Next subject that the current log entry changes */
    bool is_touched;
    struct hub_part parts[]; /* One for each range. The bounds of a single range follow */
};

LIST_HEAD(subject_list, subject);

struct hub {
    struct hub_options options;
    /* The parts of the subjects with one range, and of those with several. */
    struct ranges shared, unshared;
    struct subject_list subjects;
    size_t n_watchers, n_readings;
    uint64_t position; /* The latest revision received from the feed */
    /* `asked`: the hub has asked its owner to start the feed. `begun`: the owner has reported, with
     * hub_begun(), that the feed runs. */
    bool asked, begun;
    struct recent recent;
    struct watcher_link due; /* Watchers that are behind, and ready for a page */
    /* Like `due`, but waiting for the feed to start, for memory, or for other history queries to
     * end. */
    struct watcher_link delayed;
    struct subject *touched;

    /* The last page built from `recent`. It is reused for other watchers with the same range and
     * position. */
    const struct subject *page_subject;
    uint64_t page_after;
    struct watch_page page;
    struct watch_event *events, *previous;
    uint32_t *numbers;
    const struct tiers_record **opened; /* The plain copies of the page's packed records */
    size_t events_max, previous_max, numbers_max, n_opened, opened_max;
    bool has_previous; /* The previous version of every event in the page so far is known */
};

/* ---- Circular lists of watchers ---- */

static void ring_open(struct watcher_link *ring)
{
    *ring = (struct watcher_link){.older = ring, .newer = ring};
}

static void ring_add(struct watcher_link *ring, struct watcher_link *link)
{
    *link = (struct watcher_link){.older = ring->older, .newer = ring};
    ring->older->newer = link;
    ring->older = link;
}

static void link_remove(struct watcher_link *link)
{
    if (link->newer != NULL) {
        link->newer->older = link->older;
        link->older->newer = link->newer;
        *link = (struct watcher_link){0};
    }
}

/* Adds the watcher to hub->due if it is ready and behind, unless it is already queued or waits for
 * the history. */
static void watcher_queue(struct hub *hub, struct watcher *watcher)
{
    if (watcher->ready && watcher->behind && watcher->reading == NULL &&
        watcher->queue.newer == NULL) {
        ring_add(&hub->due, &watcher->queue);
    }
}

static void delayed_queue(struct hub *hub)
{
    while (hub->delayed.newer != &hub->delayed) {
        struct watcher_link *link = hub->delayed.newer;
        link_remove(link);
        ring_add(&hub->due, link);
    }
}

/* ---- Building a page of events from the recent changes ---- */

static void page_free(struct hub *hub)
{
    if (hub->page.made != NULL) {
        hub->page.made_free(hub->page.made);
    }
    while (hub->n_opened > 0) {
        tiers_record_release(hub->opened[--hub->n_opened]);
    }
    hub->page = (struct watch_page){0};
    hub->page_subject = NULL;
}

/* Returns the record with a plain value, which lasts as long as the page. Returns NULL if out of
 * memory. */
static const struct tiers_record *plain_of(struct hub *hub, const struct tiers_record *record)
{
    if (!record->is_packed) {
        return record;
    }
    if (!array_reserve(&hub->opened, &hub->opened_max, hub->n_opened + 1) ||
        tiers_record_open(record, &hub->opened[hub->n_opened]) != 0) {
        return NULL;
    }
    return hub->opened[hub->n_opened++];
}

static struct watch_event event_of(const struct tiers_record *record)
{
    const struct tiers_meta *meta = tiers_record_meta(record);
    struct watch_event event = {.key = tiers_record_key(record),
                                .key_len = record->key_len,
                                .deleted = record->tombstone,
                                .revision = meta->mod_revision};
    if (!event.deleted) {
        event.value = tiers_record_value(record);
        event.value_len = record->value_len;
        event.created = meta->create_revision;
        event.version = meta->version;
        event.flags = meta->flags;
        event.expires_ms = meta->expires_ms;
        event.claims = tiers_record_claims(record);
    }
    return event;
}

/* Stores the previous version for the page's next event, and returns the size of its value. Clears
 * hub->has_previous if that version is unknown or does not fit. */
static size_t previous_add(struct hub *hub, const struct watch_event *event,
                           const struct tiers_record *former)
{
    const bool is_new = !event->deleted && event->created == event->revision;
    if (!hub->has_previous || (!is_new && former == NULL) || hub->page.n >= EVENTS_KEPT_MAX / 2 ||
        !array_reserve(&hub->previous, &hub->previous_max, hub->page.n + 1)) {
        hub->has_previous = false;
        return 0;
    }
    hub->previous[hub->page.n] = (struct watch_event){0};
    if (is_new || former->tombstone) {
        return 0;
    }
    const struct tiers_record *plain = plain_of(hub, former);
    if (plain == NULL) {
        hub->has_previous = false;
        return 0;
    }
    hub->previous[hub->page.n] = event_of(plain);
    return hub->previous[hub->page.n].value_len;
}

/* Appends to the page an entry's events that are in `keys` and newer than `after`. Returns their
 * size, or SIZE_MAX if out of memory. */
static size_t page_add(struct hub *hub, const struct range_set *keys, uint64_t after,
                       const struct feed_changes *changes)
{
    size_t bytes = 0;
    if (!array_reserve(&hub->numbers, &hub->numbers_max, changes->n)) {
        return SIZE_MAX;
    }
    const size_t n = feed_changes_find(changes, keys, hub->numbers), all = hub->page.n + n;
    if ((all > hub->events_max && all > EVENTS_KEPT_MAX && hub->options.admit != NULL &&
         !hub->options.admit(hub->options.context, all * sizeof(*hub->events))) ||
        !array_reserve(&hub->events, &hub->events_max, all)) {
        return SIZE_MAX;
    }
    for (size_t i = 0; i < n; i++) {
        const uint32_t number = hub->numbers[i];
        if (tiers_record_meta(changes->records[number])->mod_revision <= after) {
            continue;
        }
        const struct tiers_record *record = plain_of(hub, changes->records[number]);
        if (record == NULL) {
            return SIZE_MAX;
        }
        const struct watch_event event = event_of(record);
        bytes +=
            previous_add(hub, &event, changes->formers != NULL ? changes->formers[number] : NULL);
        hub->events[hub->page.n++] = event;
        bytes += event.key_len + event.value_len + sizeof(event);
    }
    return bytes;
}

/* Builds hub->page from the subject's changes in `recent` that are newer than `after`. Returns
 * false if out of memory. */
static bool page_make(struct hub *hub, const struct subject *subject, uint64_t after)
{
    if (hub->page_subject == subject && hub->page_after == after) {
        return true;
    }
    page_free(hub);
    hub->has_previous = true;
    size_t bytes = 0, i = recent_find(&hub->recent, after);
    for (; i < hub->recent.n && bytes < PAGE_BYTES; i++) {
        const struct feed_changes *changes = recent_at(&hub->recent, i);
        size_t more = page_add(hub, &subject->keys, after, changes);
        if (more == SIZE_MAX) {
            return false;
        }
        bytes += more;
        hub->page.revision = changes->revision;
    }
    if (i == hub->recent.n) {
        hub->page.revision = hub->position;
    }
    hub->page.events = hub->events;
    hub->page.previous = hub->has_previous ? hub->previous : NULL;
    hub->page_subject = subject;
    hub->page_after = after;
    return true;
}

/* ---- Adding, removing and serving watchers ---- */

static struct ranges *ranges_of(struct hub *hub, const struct subject *subject)
{
    return subject->keys.n == 1 ? &hub->shared : &hub->unshared;
}

/* Initializes a subject that has room for the parts of `keys`, and adds it to the hub. */
static void subject_open(struct hub *hub, struct subject *subject, const struct range_set *keys)
{
    *subject = (struct subject){.keys = *keys};
    ring_open(&subject->watchers);
    LIST_INSERT_HEAD(&hub->subjects, subject, link);
    for (size_t i = 0; i < keys->n; i++) {
        subject->parts[i] = (struct hub_part){.range.keys = keys->parts[i], .subject = subject};
        ranges_add(ranges_of(hub, subject), &subject->parts[i].range);
        if (hub->options.interest != NULL) {
            interest_change(hub->options.interest, &keys->parts[i], true);
        }
    }
}

/* Finds or creates the subject of one range. Returns NULL if out of memory. */
static struct subject *subject_get(struct hub *hub, const struct range_keys *keys)
{
    const struct range *found = ranges_find(&hub->shared, keys);
    if (found != NULL) {
        return container_of(found, struct hub_part, range)->subject;
    }
    struct subject *subject =
        malloc(sizeof(*subject) + sizeof(struct hub_part) + keys->from_len + keys->to_len);
    if (subject == NULL) {
        return NULL;
    }
    unsigned char *from = (unsigned char *)(subject->parts + 1);
    unsigned char *to = mempcpy(from, keys->from, keys->from_len);
    memcpy(to, keys->to_len > 0 ? keys->to : keys->from, keys->to_len);
    struct range_keys copy = {from, to, keys->from_len, keys->to_len};
    subject_open(hub, subject, &(struct range_set){.span = copy, .parts = &copy, .n = 1});
    subject->keys.parts = &subject->keys.span;
    return subject;
}

static void subject_free(struct hub *hub, struct subject *subject)
{
    if (hub->page_subject == subject) {
        hub->page_subject = NULL; /* A new subject at the same address must not get this page */
    }
    for (size_t i = 0; i < subject->keys.n; i++) {
        ranges_remove(ranges_of(hub, subject), &subject->parts[i].range);
        if (hub->options.interest != NULL) {
            interest_change(hub->options.interest, &subject->keys.parts[i], false);
        }
    }
    LIST_REMOVE(subject, link);
    free(subject);
}

static void watcher_open(struct hub *hub, struct watcher *watcher, const struct watcher_type *type,
                         struct subject *subject, uint64_t after)
{
    *watcher =
        (struct watcher){.type = type, .subject = subject, .position = after, .behind = true};
    ring_add(&subject->watchers, &watcher->fellows);
    hub->n_watchers++;
}

bool watcher_add(struct hub *hub, struct watcher *watcher, const struct watcher_type *type,
                 const struct range_keys *keys, uint64_t after)
{
    struct subject *subject = subject_get(hub, keys);
    if (subject == NULL) {
        return false;
    }
    watcher_open(hub, watcher, type, subject, after);
    return true;
}

bool watcher_add_set(struct hub *hub, struct watcher *watcher, const struct watcher_type *type,
                     const struct range_set *keys, uint64_t after)
{
    if (keys->n == 1) {
        return watcher_add(hub, watcher, type, keys->parts, after);
    }
    struct subject *subject = malloc(sizeof(*subject) + keys->n * sizeof(struct hub_part));
    if (subject == NULL) {
        return false;
    }
    subject_open(hub, subject, keys);
    watcher_open(hub, watcher, type, subject, after);
    return true;
}

void watcher_remove(struct hub *hub, struct watcher *watcher)
{
    struct subject *subject = watcher->subject;
    link_remove(&watcher->fellows);
    link_remove(&watcher->queue);
    if (watcher->reading != NULL) {
        watcher->reading->watcher = NULL;
    }
    if (subject->watchers.newer == &subject->watchers) {
        subject_free(hub, subject);
    }
    hub->n_watchers--;
}

void watcher_ready(struct hub *hub, struct watcher *watcher)
{
    watcher->ready = true;
    watcher_queue(hub, watcher);
}

const struct range_set *watcher_keys(const struct watcher *watcher)
{
    return &watcher->subject->keys;
}

void watcher_pause(struct watcher *watcher)
{
    watcher->ready = false;
    link_remove(&watcher->queue);
}

void watcher_restart(struct hub *hub, struct watcher *watcher, uint64_t after)
{
    watcher->position = after;
    watcher->behind = true;
    watcher_ready(hub, watcher);
}

uint64_t watcher_position(const struct hub *hub, const struct watcher *watcher, bool *ret_current)
{
    *ret_current = !watcher->behind;
    return watcher->behind || watcher->position > hub->position ? watcher->position : hub->position;
}

/* Marks an up-to-date watcher as behind at `position`. From now on its position no longer follows
 * hub->position. */
static void watcher_fall_behind(struct hub *hub, struct watcher *watcher, uint64_t position)
{
    if (!watcher->behind) {
        watcher->behind = true;
        watcher->position = watcher->position > position ? watcher->position : position;
        watcher_queue(hub, watcher);
    }
}

static void watcher_deliver(struct watcher *watcher, struct watch_page *page)
{
    watcher->position = page->revision;
    watcher->ready = false;
    watcher->type->deliver(watcher, page);
}

static void watcher_read(struct hub *hub, struct watcher *watcher)
{
    struct hub_reading *reading = NULL;
    if (hub->n_readings < READINGS_MAX) {
        reading = malloc(sizeof(*reading));
    }
    if (reading == NULL) {
        ring_add(&hub->delayed, &watcher->queue);
        return;
    }
    *reading = (struct hub_reading){.hub = hub,
                                    .watcher = watcher,
                                    .keys = &watcher->subject->keys.span,
                                    .after = watcher->position};
    watcher->reading = reading;
    hub->n_readings++;
    hub->options.read(hub->options.context, reading);
}

static bool needs_history(const struct hub *hub, const struct watcher *watcher)
{
    return watcher->position < hub->recent.begin ||
           (hub->options.erased != NULL &&
            erased_touches(hub->options.erased, &watcher_keys(watcher)->span, watcher->position));
}

/* Serves a watcher that is ready and behind. It gets its next page from `recent` or from the
 * history, or is marked as up to date. */
static void watcher_advance(struct hub *hub, struct watcher *watcher)
{
    if (hub->begun && watcher->position >= hub->position) {
        watcher->behind = false;
    } else if (hub->begun && needs_history(hub, watcher)) {
        watcher_read(hub, watcher);
    } else if (!hub->begun || !page_make(hub, watcher->subject, watcher->position)) {
        ring_add(&hub->delayed, &watcher->queue);
    } else if (hub->page.n > 0) {
        watcher->behind = hub->page.revision < hub->position;
        watcher_deliver(watcher, &hub->page);
    } else {
        watcher->position = hub->page.revision;
        watcher->behind = hub->page.revision < hub->position;
        watcher_queue(hub, watcher);
    }
}

bool hub_is_due(const struct hub *hub)
{
    return hub->due.newer != &hub->due;
}

void hub_run(struct hub *hub)
{
    if (!hub->asked && hub->n_watchers > 0) {
        hub->asked = true;
        hub->options.begin(hub->options.context);
    }
    if (hub->begun && hub->n_readings == 0) {
        delayed_queue(hub); /* Retry the watchers that were delayed for lack of memory */
    }
    while (hub->due.newer != &hub->due) {
        struct watcher *watcher = container_of(hub->due.newer, struct watcher, queue);
        link_remove(&watcher->queue);
        watcher_advance(hub, watcher);
    }
    page_free(hub);
    if (hub->events_max > EVENTS_KEPT_MAX) {
        free(hub->events);
        hub->events = NULL;
        hub->events_max = 0;
    }
}

/* ---- Receiving new changes from the Raft thread ---- */

static void subject_touch(void *context, struct range *range)
{
    struct hub *hub = context;
    struct subject *subject = container_of(range, struct hub_part, range)->subject;
    if (!subject->is_touched) {
        subject->is_touched = true;
        subject->touched = hub->touched;
        hub->touched = subject;
    }
}

static void subject_fall_behind(struct hub *hub, struct subject *subject, uint64_t position)
{
    for (struct watcher_link *link = subject->watchers.newer; link != &subject->watchers;
         link = link->newer) {
        watcher_fall_behind(hub, container_of(link, struct watcher, fellows), position);
    }
}

void hub_lose(struct hub *hub, uint64_t revision)
{
    if (revision <= hub->position) {
        return;
    }
    for (struct subject *subject = LIST_FIRST(&hub->subjects); subject != NULL;
         subject = LIST_NEXT(subject, link)) {
        subject_fall_behind(hub, subject, hub->position);
    }
    recent_clear(&hub->recent, revision);
    hub->position = revision;
}

void hub_put(struct hub *hub, struct feed_changes *changes)
{
    if (!hub->asked || changes->revision <= hub->position) {
        feed_changes_release(changes);
        return;
    }
    hub_lose(hub, changes->before);
    if (changes->n == 0) { /* An entry without changed keys is not stored in `recent` */
        hub->position = changes->revision;
        feed_changes_release(changes);
        return;
    }
    recent_add(&hub->recent, changes);
    for (size_t i = 0; i < changes->n; i++) {
        const struct tiers_record *record = changes->records[i];
        const void *key = tiers_record_key(record);
        ranges_visit(&hub->shared, key, record->key_len, subject_touch, hub);
        ranges_visit(&hub->unshared, key, record->key_len, subject_touch, hub);
    }
    for (struct subject *subject = hub->touched; subject != NULL; subject = subject->touched) {
        subject->is_touched = false;
        subject_fall_behind(hub, subject, hub->position);
    }
    hub->touched = NULL;
    hub->position = changes->revision;
}

void hub_begun(struct hub *hub, uint64_t revision)
{
    hub_lose(hub, revision);
    hub->begun = true;
    delayed_queue(hub);
}

void hub_end(struct hub *hub)
{
    assert(hub->n_watchers == 0);
    hub->asked = hub->begun = false;
    recent_clear(&hub->recent, hub->position);
}

/* ---- Completing queries for older changes in the history ---- */

/* Frees a finished history query, and returns its watcher. Returns NULL if the watcher was removed,
 * or if it is paused and so will query again later. */
static struct watcher *reading_end(struct hub_reading *reading)
{
    struct hub *hub = reading->hub;
    struct watcher *watcher = reading->watcher;
    free(reading);
    hub->n_readings--;
    delayed_queue(hub);
    if (watcher != NULL) {
        watcher->reading = NULL;
    }
    return watcher != NULL && watcher->ready ? watcher : NULL;
}

void hub_read_done(struct hub_reading *reading, struct watch_page *page)
{
    struct hub *hub = reading->hub;
    struct watcher *watcher = reading_end(reading);
    if (watcher == NULL) {
        return;
    }
    if (page->n > 0) {
        watcher_deliver(watcher, page);
    } else {
        watcher->position = page->revision;
        watcher_queue(hub, watcher);
    }
}

void hub_read_failed(struct hub_reading *reading, int reason, uint64_t oldest)
{
    struct watcher *watcher = reading_end(reading);
    if (watcher != NULL) {
        watcher->ready = false;
        watcher->type->failed(watcher, reason, oldest);
    }
}

/* ---- Creating and freeing a hub ---- */

struct hub *hub_new(const struct hub_options *options)
{
    struct hub *hub = calloc(1, sizeof(*hub));
    if (hub != NULL) {
        hub->options = *options;
        ring_open(&hub->due);
        ring_open(&hub->delayed);
    }
    return hub;
}

void hub_free(struct hub *hub)
{
    if (hub == NULL) {
        return;
    }
    assert(hub->n_readings == 0);
    hub_end(hub);
    page_free(hub);
    free(hub->events);
    free(hub->previous);
    free(hub->numbers);
    free(hub->opened);
    free(hub);
}

size_t hub_watchers(const struct hub *hub)
{
    return hub->n_watchers;
}
