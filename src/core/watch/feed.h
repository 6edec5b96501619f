/* The feed carries the changes of applied log entries from the Raft thread to the event loops that
 * serve clients. Each loop has a queue, called its port.
 *
 * All loops share one object for each entry, which holds references to the engine's records. If a
 * loop does not empty its queue for a while, further entries are dropped for that loop. The loop
 * then sees a gap in the revisions, and its watchers read the missing changes from the history.
 */
#ifndef TIERKV_CORE_WATCH_FEED_H
#define TIERKV_CORE_WATCH_FEED_H

#include "core/watch/erased.h"
#include "core/watch/interest.h"
#include "core/watch/range_set.h"
#include "tiers/tiers.h"

#include <stdatomic.h>

/* The changes of user keys in one log entry. The list is empty if the entry changed only services,
 * sessions or members. */
struct feed_changes {
    _Atomic uint32_t references;
    uint64_t before;   /* The object has all changes in the revisions (before, revision] */
    uint64_t revision; /* The entry's last revision */
    size_t bytes;      /* Memory held by this object and its records */
    size_t n;
    /* The new versions, in the order of the changes. If a revision changes a key twice, only the
     * last version is included. */
    const struct tiers_record **records;
    /* The version that each record has replaced, which may be a tombstone. An element is NULL if
     * that version is unknown, and the array is NULL if all are. */
    const struct tiers_record **formers;
    uint32_t *by_key; /* Indexes into `records`, sorted by key */
};

struct feed;

/* Creates a feed with `n_ports` queues. Returns NULL if out of memory or descriptors. */
struct feed *feed_new(size_t n_ports);
/* Frees the feed, which may be NULL. No other thread may still use it. */
void feed_free(struct feed *feed);

/* Queues the changes of one log entry for the loops. `records` are the new versions; if it is NULL,
 * the entry counts as dropped. `formers` are versions that the entry replaced. Only the Raft thread
 * calls this function. No entry with changes may be skipped between two calls, unless feed_begin()
 * was called. */
void feed_put(struct feed *feed, const struct tiers_record *const *records, size_t n,
              uint64_t revision, const struct tiers_record *const *formers, size_t n_formers);
/* Marks that entries may have been skipped. Call it, from any thread, before asking the Raft thread
 * to resume calling feed_put(). */
void feed_begin(struct feed *feed);

/* Returns the list of key ranges whose earlier versions were recently erased. The feed's entries
 * may still hold such versions. The list is valid as long as the feed. */
struct erased *feed_erased(struct feed *feed);

/* Returns the memory of the entries that are queued for the slowest loop. Any thread may call it.
 */
size_t feed_backlog_bytes(const struct feed *feed);

/* ---- Called by the loop that owns the port ---- */

/* Stops or resumes queueing for a port, so that a loop without watchers is not woken. The feed does
 * not deliver the changes that were applied during the pause, even after resuming. */
void feed_pause(struct feed *feed, size_t port, bool is_paused);
/* Returns the summary of the key ranges for which the loop is woken. The loop must keep it up to
 * date. */
struct interest *feed_interest(struct feed *feed, size_t port);
/* Returns a descriptor that becomes readable when a queued entry may affect a watched range, or
 * when many other entries are queued. */
int feed_fd(const struct feed *feed, size_t port);
/* Returns whether entries are queued. Not every entry wakes the loop, so the loop calls this in
 * each iteration. */
bool feed_has_entries(const struct feed *feed, size_t port);
/* Returns the next entry, which the caller must release. If the queue is empty, returns NULL, and
 * sets *ret_lost to the revision up to which entries may have been dropped. */
struct feed_changes *feed_take(struct feed *feed, size_t port, uint64_t *ret_lost);

/* Writes the indexes of the records in `keys` to `ret_numbers`, in ascending order, and
 * returns their number. `ret_numbers` needs room for changes->n elements. */
size_t feed_changes_find(const struct feed_changes *changes, const struct range_set *keys,
                         uint32_t *ret_numbers);
void feed_changes_release(struct feed_changes *changes);

#endif
