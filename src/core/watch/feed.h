/* Carries the changes of applied log entries from the Raft loop to the front loops.
 *
 * All front loops share one object for each entry, with references to the engine's records. It comes
 * through the inbox of each loop. If a loop does not take them for a while, further ones are dropped
 * for that loop: it then sees a gap, and its watchers read the history. */
#ifndef TIERKV_CORE_WATCH_FEED_H
#define TIERKV_CORE_WATCH_FEED_H

#include "core/watch/erased.h"
#include "core/watch/interest.h"
#include "tiers/tiers.h"

#include <stdatomic.h>

/* The changes of user keys in one log entry. There are none if services, sessions or members took its revisions. */
struct changes {
    _Atomic uint32_t references;
    uint64_t before;   /* All changes after this revision, */
    uint64_t revision; /* up to this one, are here */
    size_t bytes;      /* Memory that it holds */
    size_t n;
    /* In the order in which they were made. Of a key that a revision changes twice, only the last record. */
    const struct tiers_record **records;
    /* The version that each record has replaced, which may be a tombstone. NULL, also for the array: it is not known. */
    const struct tiers_record **formers;
    uint32_t *by_key; /* Numbers of the records, in the order of their keys */
};

struct feed;

/* NULL: out of memory or descriptors. */
struct feed *feed_new(size_t n_ports);
/* Once no other thread uses it. `feed` may be NULL. */
void feed_free(struct feed *feed);

/* The Raft loop: the changes of an entry, as replica_options.on_changes has them. Between two calls
 * no entry has changed anything, unless feed_begin() was called. */
void feed_put(struct feed *feed, const struct tiers_record *const *records, size_t n,
              uint64_t revision, const struct tiers_record *const *formers, size_t n_formers);
/* Any thread, before the Raft loop is told to call feed_put() again. */
void feed_begin(struct feed *feed);

/* The erasures that may concern its entries. Valid as long as the feed. */
struct erased *feed_erased(struct feed *feed);

/* Any thread: the memory of the entries that the slowest loop has yet to take. */
size_t feed_backlog_bytes(const struct feed *feed);

/* ---- For the loop that has this port ---- */

/* A loop without watchers need not be woken. It later sees a gap. */
void feed_pause(struct feed *feed, size_t port, bool is_paused);
/* The ranges for which the loop wants to be woken. It keeps this up to date. */
struct interest *feed_interest(struct feed *feed, size_t port);
/* Readable when an entry has come that may be of interest, or when many others have. */
int feed_fd(const struct feed *feed, size_t port);
/* Whether entries have come, which need not have woken the loop. It asks in each round. */
bool feed_has_entries(const struct feed *feed, size_t port);
/* The next entry, with a reference. NULL: there is none, and *ret_lost is the revision up to which
 * some may have been dropped. */
struct changes *feed_take(struct feed *feed, size_t port, uint64_t *ret_lost);

/* The numbers of the records with these keys, in ascending order. There is room for all. Returns how
 * many there are. */
size_t changes_find(const struct changes *changes, const struct range_keys *keys,
                    uint32_t *ret_numbers);
void changes_retain(struct changes *changes);
void changes_release(struct changes *changes);

#endif
