/* Passes the changes of each applied log entry from the Raft thread to the event loops that serve
 * watches. Each loop has a queue, called its "port".
 *
 * feed_put() builds one reference-counted struct feed_changes, and adds it to each port. It wakes a
 * loop only if the loop may be watching one of the keys, or if many entries have piled up. If a
 * queue is full or memory runs out, the entry is dropped, and its revision is recorded in
 * port->lost.
 */
#include "core/watch/feed.h"

#include "base/container.h"
#include "base/key.h"
#include "runtime/inbox.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* Limits for the entries queued for one loop. Beyond either limit, new entries are dropped. */
#define WAITING_BYTES_MAX (16u << 20)
#define WAITING_MAX       4096
/* If more than this is queued, the loop is woken even though it watches none of the keys. */
#define QUIET_BYTES_MAX   (256u << 10)
#define QUIET_RECORDS_MAX 64

/* The queue item for one log entry at one port. */
struct delivery {
    struct inbox_item item;
    struct feed_changes *changes;
};

struct port {
    struct inbox *inbox;
    _Atomic size_t n, bytes;
    _Atomic uint64_t lost;
    _Atomic bool is_paused;
    /* Records queued without a wake-up since the loop was last woken or its queue was empty. Only
     * the Raft thread uses it. */
    size_t n_quiet;
    struct interest interest;
    /* Items taken from the inbox but not yet returned by feed_take(). Only the port's loop uses it.
     */
    struct inbox_item *next;
};

struct feed {
    /* Number of calls of feed_begin(), each of which says that log entries may have been skipped.
     */
    atomic_uint begun;
    unsigned run;  /* Value of `begun` at the last feed_put(). Only the Raft thread uses it. */
    uint64_t last; /* Revision of the last feed_put() */
    struct erased erased;
    size_t n_ports;
    struct port ports[];
};

/* ---- Building, searching and freeing the changes of one log entry ---- */

static uint64_t revision_of(const struct tiers_record *record)
{
    return tiers_record_meta(record)->mod_revision;
}

static int keys_compare(const struct tiers_record *a, const struct tiers_record *b)
{
    return key_compare(tiers_record_key(a), a->key_len, tiers_record_key(b), b->key_len);
}

static int numbers_compare(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static int by_key_compare(const void *a, const void *b, void *context)
{
    const struct feed_changes *changes = context;
    int order = keys_compare(changes->records[*(const uint32_t *)a],
                             changes->records[*(const uint32_t *)b]);
    return order != 0 ? order : numbers_compare(a, b);
}

static void by_key_sort(struct feed_changes *changes)
{
    for (size_t i = 0; i < changes->n; i++) {
        changes->by_key[i] = (uint32_t)i;
    }
    qsort_r(changes->by_key, changes->n, sizeof(*changes->by_key), by_key_compare, changes);
}

/* Drops each record whose key was written again in the same revision. */
static void replaced_drop(struct feed_changes *changes)
{
    const struct tiers_record **records = changes->records;
    size_t n = 0;
    for (size_t i = 1; i < changes->n; i++) {
        const struct tiers_record **before = &records[changes->by_key[i - 1]];
        const struct tiers_record *record = records[changes->by_key[i]];
        if (revision_of(*before) == revision_of(record) && keys_compare(*before, record) == 0) {
            *before = NULL;
        }
    }
    for (size_t i = 0; i < changes->n; i++) {
        if (records[i] != NULL) {
            records[n++] = records[i];
        }
    }
    if (n < changes->n) {
        changes->n = n;
        by_key_sort(changes);
    }
}

/* Returns the index in `by_key` of the first record whose key is not less than `key`. */
static size_t key_find(const struct feed_changes *changes, const void *key, size_t key_len)
{
    size_t first = 0, end = changes->n;
    while (first < end) {
        const size_t middle = first + (end - first) / 2;
        const struct tiers_record *record = changes->records[changes->by_key[middle]];
        if (key_compare(tiers_record_key(record), record->key_len, key, key_len) < 0) {
            first = middle + 1;
        } else {
            end = middle;
        }
    }
    return first;
}

/* Fills changes->formers with the version that each record replaced, and retains those versions.
 * For a key's first change in the entry, that version comes from `formers`. For a later change, it
 * is the key's preceding record. */
static void formers_assign(struct feed_changes *changes, const struct tiers_record *const *formers,
                           size_t n_formers)
{
    for (size_t i = 0; i < changes->n; i++) {
        const uint32_t number = changes->by_key[i];
        const struct tiers_record *before = i > 0 ? changes->records[changes->by_key[i - 1]] : NULL;
        changes->formers[number] =
            before != NULL && keys_compare(before, changes->records[number]) == 0 ? before : NULL;
    }
    for (size_t i = 0; i < n_formers; i++) {
        const size_t at = key_find(changes, tiers_record_key(formers[i]), formers[i]->key_len);
        assert(at < changes->n);
        const uint32_t number = changes->by_key[at];
        if (revision_of(formers[i]) < revision_of(changes->records[number]) &&
            changes->formers[number] == NULL) {
            changes->formers[number] = formers[i];
            changes->bytes += formers[i]->charge;
        }
    }
    for (size_t i = 0; i < changes->n; i++) {
        if (changes->formers[i] != NULL) {
            tiers_record_retain(changes->formers[i]);
        }
    }
}

/* Builds the shared object for one log entry, in one allocation. The struct is followed by one
 * struct delivery for each port, and then by its arrays. Returns NULL if out of memory. */
static struct feed_changes *changes_new(const struct tiers_record *const *records, size_t n,
                                        size_t n_ports, const struct tiers_record *const *formers,
                                        size_t n_formers)
{
    const size_t n_arrays = n_formers > 0 ? 2 : 1;
    size_t bytes = sizeof(struct feed_changes) + n_ports * sizeof(struct delivery) +
                   n * (n_arrays * sizeof(*records) + sizeof(uint32_t));
    struct feed_changes *changes = malloc(bytes);
    if (changes == NULL) {
        return NULL;
    }
    struct delivery *deliveries = (struct delivery *)(void *)(changes + 1);
    const struct tiers_record **copy = (const struct tiers_record **)(void *)(deliveries + n_ports);
    *changes = (struct feed_changes){.references = 1,
                                     .n = n,
                                     .records = copy,
                                     .by_key = (uint32_t *)(void *)(copy + n_arrays * n)};
    memcpy(copy, records, n * sizeof(*records));
    by_key_sort(changes);
    replaced_drop(changes);
    changes->bytes = bytes;
    for (size_t i = 0; i < changes->n; i++) {
        tiers_record_retain(copy[i]);
        changes->bytes += copy[i]->charge;
    }
    if (n_formers > 0) {
        changes->formers = copy + n;
        formers_assign(changes, formers, n_formers);
    }
    return changes;
}

/* Skips ahead in the records and in the ranges by turns, so the cost follows the shorter list. */
size_t feed_changes_find(const struct feed_changes *changes, const struct range_set *keys,
                         uint32_t *ret_numbers)
{
    const struct range_keys *part = keys->parts;
    size_t n = 0, at = key_find(changes, part->from, part->from_len);
    while (at < changes->n) {
        const struct tiers_record *record = changes->records[changes->by_key[at]];
        if (range_ends_after(part, tiers_record_key(record), record->key_len)) {
            ret_numbers[n++] = changes->by_key[at++];
            continue;
        }
        const size_t next = range_set_seek(keys, tiers_record_key(record), record->key_len);
        if (next == keys->n) {
            break;
        }
        part = &keys->parts[next];
        at = key_find(changes, part->from, part->from_len);
    }
    if (n > 1) {
        qsort(ret_numbers, n, sizeof(*ret_numbers), numbers_compare);
    }
    return n;
}

void feed_changes_release(struct feed_changes *changes)
{
    if (atomic_fetch_sub_explicit(&changes->references, 1, memory_order_acq_rel) > 1) {
        return;
    }
    for (size_t i = 0; i < changes->n; i++) {
        tiers_record_release(changes->records[i]);
        if (changes->formers != NULL && changes->formers[i] != NULL) {
            tiers_record_release(changes->formers[i]);
        }
    }
    free(changes);
}

/* ---- Queueing changes for the event loops, and taking them out ---- */

struct feed *feed_new(size_t n_ports)
{
    struct feed *feed = calloc(1, sizeof(*feed) + n_ports * sizeof(feed->ports[0]));
    if (feed == NULL) {
        return NULL;
    }
    feed->erased.mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    for (; feed->n_ports < n_ports; feed->n_ports++) {
        feed->ports[feed->n_ports].inbox = inbox_new();
        if (feed->ports[feed->n_ports].inbox == NULL) {
            feed_free(feed);
            return NULL;
        }
    }
    return feed;
}

void feed_free(struct feed *feed)
{
    if (feed == NULL) {
        return;
    }
    for (size_t i = 0; i < feed->n_ports; i++) {
        struct feed_changes *changes;
        uint64_t lost;
        while ((changes = feed_take(feed, i, &lost)) != NULL) {
            feed_changes_release(changes);
        }
        inbox_free(feed->ports[i].inbox);
    }
    free(feed);
}

struct erased *feed_erased(struct feed *feed)
{
    return &feed->erased;
}

static void port_lose(struct port *port, uint64_t revision)
{
    atomic_store(&port->lost, revision);
    inbox_wake(port->inbox);
}

static bool port_has_room(const struct port *port)
{
    return atomic_load_explicit(&port->n, memory_order_relaxed) < WAITING_MAX &&
           atomic_load_explicit(&port->bytes, memory_order_relaxed) < WAITING_BYTES_MAX;
}

static bool port_wants(const struct port *port, const struct feed_changes *changes)
{
    bool wants = port->n_quiet > QUIET_RECORDS_MAX ||
                 atomic_load_explicit(&port->bytes, memory_order_relaxed) > QUIET_BYTES_MAX;
    for (size_t i = 0; i < changes->n && !wants; i++) {
        wants = interest_may_cover(&port->interest, tiers_record_key(changes->records[i]),
                                   changes->records[i]->key_len);
    }
    return wants;
}

/* Queues an entry at a port, and wakes the loop if it may want the entry. The watched ranges are
 * checked only after queueing. So a loop that adds a range and then checks its queue misses no
 * entry. */
static void port_put(struct port *port, struct delivery *delivery, struct feed_changes *changes)
{
    delivery->changes = changes;
    atomic_fetch_add_explicit(&changes->references, 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&port->n, 1, memory_order_relaxed);
    atomic_fetch_add_explicit(&port->bytes, changes->bytes, memory_order_relaxed);
    const bool was_empty = inbox_put_quietly(port->inbox, &delivery->item);
    if (!was_empty && port->n_quiet == 0) {
        return; /* The loop was already woken for an entry that is still queued */
    }
    port->n_quiet = (was_empty ? 0 : port->n_quiet) + (changes->n > 0 ? changes->n : 1);
    if (port_wants(port, changes)) {
        port->n_quiet = 0;
        inbox_wake(port->inbox);
    }
}

void feed_begin(struct feed *feed)
{
    atomic_fetch_add(&feed->begun, 1);
}

void feed_put(struct feed *feed, const struct tiers_record *const *records, size_t n,
              uint64_t revision, const struct tiers_record *const *formers, size_t n_formers)
{
    struct feed_changes *changes = NULL;
    if (records != NULL) {
        changes = changes_new(records, n, feed->n_ports, formers, n_formers);
    }
    struct delivery *deliveries = changes != NULL ? (struct delivery *)(void *)(changes + 1) : NULL;
    unsigned begun = atomic_load(&feed->begun);
    if (changes != NULL) {
        /* The new object claims to hold all changes after the revision changes->before. Normally
         * that is the revision of the previous feed_put(). If feed_begin() was called since then,
         * log entries may have been skipped, so the object claims only its own revisions. */
        const uint64_t first = changes->n > 0 ? revision_of(changes->records[0]) : revision;
        changes->before = begun == feed->run ? feed->last : first - 1;
        changes->revision = revision;
    }
    feed->run = begun;
    feed->last = revision;
    for (size_t i = 0; i < feed->n_ports; i++) {
        struct port *port = &feed->ports[i];
        if (atomic_load(&port->is_paused)) {
            continue;
        }
        if (changes == NULL || !port_has_room(port)) {
            port_lose(port, revision);
        } else {
            port_put(port, &deliveries[i], changes);
        }
    }
    if (changes != NULL) {
        feed_changes_release(changes);
    }
}

size_t feed_backlog_bytes(const struct feed *feed)
{
    size_t most = 0;
    for (size_t i = 0; i < feed->n_ports; i++) {
        const size_t bytes = atomic_load_explicit(&feed->ports[i].bytes, memory_order_relaxed);
        most = bytes > most ? bytes : most;
    }
    return most;
}

void feed_pause(struct feed *feed, size_t port, bool is_paused)
{
    atomic_store(&feed->ports[port].is_paused, is_paused);
}

struct interest *feed_interest(struct feed *feed, size_t port)
{
    return &feed->ports[port].interest;
}

bool feed_has_entries(const struct feed *feed, size_t port)
{
    return !inbox_is_empty(feed->ports[port].inbox);
}

int feed_fd(const struct feed *feed, size_t port)
{
    return inbox_fd(feed->ports[port].inbox);
}

struct feed_changes *feed_take(struct feed *feed, size_t port_number, uint64_t *ret_lost)
{
    struct port *port = &feed->ports[port_number];
    /* Read `lost`, the revision of the last dropped entry, before taking from the inbox. Every
     * entry that was queued before the dropped one is then already in the inbox. */
    uint64_t lost = atomic_load(&port->lost);
    if (port->next == NULL) {
        port->next = inbox_take(port->inbox);
    }
    if (port->next == NULL) {
        if (atomic_load(&port->lost) != lost) {
            /* Another entry was dropped meanwhile, and inbox_take() may have consumed the wake-up
             * for it. So wake the loop again. */
            inbox_wake(port->inbox);
        }
        *ret_lost = lost;
        return NULL;
    }
    struct feed_changes *changes = container_of(port->next, struct delivery, item)->changes;
    port->next = port->next->next;
    atomic_fetch_sub_explicit(&port->n, 1, memory_order_relaxed);
    atomic_fetch_sub_explicit(&port->bytes, changes->bytes, memory_order_relaxed);
    return changes;
}
