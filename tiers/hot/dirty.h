/* The buffer of dirty records, which are not yet flushed to the warm tier. The records are
 * collected in batches called generations.
 *
 * The applier, the one thread that changes keys, adds records to the active generation. If a key is
 * written again, the new record replaces the old one there. So even a key that changes often costs
 * one write to the warm tier per flush. dirty_freeze closes the generation at the end of a group
 * (the changes of one log entry). A frozen generation never changes, and is exactly the difference
 * between two log positions. A background thread, the mover, flushes it in one transaction. Several
 * frozen generations may wait in a queue.
 *
 * Scans read the buffer through a view, which is a snapshot in key order (dirty_view.h).
 *
 * Only the active generation has a map from keys to records. All memory of the buffer counts as
 * dirty bytes.
 */
#ifndef TIERS_HOT_DIRTY_H
#define TIERS_HOT_DIRTY_H

#include "tiers/tiers.h"

#include <pthread.h>
#include <stdatomic.h>

struct dirty;
struct dirty_order;

struct dirty_generation {
    struct dirty_generation *next;
    atomic_uint references;     /* One reference for the buffer, and one per view */
    pthread_mutex_t sort_mutex; /* Guards `sorted`, and `records` while they are being sorted */
    /* The store's position after the last change of this generation. */
    struct tiers_position position;
    uint64_t bytes;     /* Memory of the records, of this struct, and of the array and the map */
    uint64_t opened_ms; /* When the first record was added; 0 if there is no record */
    bool sorted;
    size_t n;
    /* One record per key. dirty_sort sorts them by space and key. */
    const struct tiers_record **records;
    /* Replaced records that views may still see */
    size_t n_kept, kept_capacity;
    const struct tiers_record **kept;
};

[[nodiscard]] int dirty_open(struct dirty **ret_dirty);
void dirty_close(struct dirty *dirty);

/* Adds a record to the active generation, and takes its own reference. `now_ms` is used only if
 * that generation is empty. Returns 0, or TIERS_NO_MEMORY with no record changed. Applier thread
 * only. */
[[nodiscard]] int dirty_add(struct dirty *dirty, uint64_t hash, const struct tiers_record *record,
                            uint64_t now_ms);

/* Prefetches the memory that dirty_add will read first for this hash. Applier thread only. */
void dirty_prefetch(const struct dirty *dirty, uint64_t hash);

/* Closes the active generation and appends it to the queue. Does nothing if it has no records and
 * position->index is the same as in the last call. An empty generation moves the durable position
 * past log entries that changed nothing. The index must never decrease.
 *
 * Returns 0, or TIERS_NO_MEMORY with nothing changed. Called by the applier, or by the mover while
 * it has locked the applier out.
 */
[[nodiscard]] int dirty_freeze(struct dirty *dirty, const struct tiers_position *position);

/* Return the active generation's size, its number of keys, and the time of its first record. All
 * are 0 if there is no active generation. Applier thread only. */
uint64_t dirty_active_bytes(const struct dirty *dirty);
size_t dirty_active_keys(const struct dirty *dirty);
uint64_t dirty_active_opened_ms(const struct dirty *dirty);

/* Bytes of all generations, including those that wait or are being flushed. Any thread. */
uint64_t dirty_bytes(const struct dirty *dirty);

/* Returns the oldest frozen generation, or NULL if there is none or dirty_limit holds it back. The
 * generation stays in the queue until dirty_done. Mover thread only. */
struct dirty_generation *dirty_oldest(struct dirty *dirty);
/* Sorts the records of a frozen generation, unless they are sorted already. Any thread with a
 * reference to the generation may call it. */
void dirty_sort(struct dirty_generation *generation);
/* Releases the oldest generation after it has become durable. Its memory stays until the last view
 * is closed, but no longer counts as dirty. Mover thread only. */
void dirty_done(struct dirty *dirty, struct dirty_generation *generation);

/* Sets the flush limit: generations that contain the log entry `index`, or a later one, are held
 * back from flushing. Any thread. */
void dirty_limit(struct dirty *dirty, uint64_t index);
/* Whether the flush limit allows all changes up to the log entry `index` to be flushed. Any thread.
 */
bool dirty_may_flush(struct dirty *dirty, uint64_t index);
/* Whether the flush limit holds back the oldest frozen generation. Any thread. */
bool dirty_held_back(struct dirty *dirty);

/* Access for views. The caller of dirty_frozen and dirty_active must be the applier, or hold the
 * lock that keeps the applier from running.
 *
 * - dirty_frozen returns the number of frozen generations. If there are at most `n_max`, it stores
 *   them in `generations`, oldest first, and takes a reference to each.
 * - dirty_active updates the key order of the active generation, and takes a reference to that
 *   generation. *ret_generation is NULL if there is none. Returns 0 or TIERS_NO_MEMORY.
 * - dirty_release drops one reference.
 */
size_t dirty_frozen(struct dirty *dirty, size_t n_max, struct dirty_generation *generations[]);
[[nodiscard]] int dirty_active(struct dirty *dirty, struct dirty_generation **ret_generation,
                               struct dirty_order **ret_order);
void dirty_release(struct dirty_generation *generation);

/* Compares the record's space and key with the given ones. The result is negative, 0 or positive,
 * as for memcmp. */
int dirty_compare(const struct tiers_record *record, enum tiers_space space, const void *key,
                  size_t key_len);
/* Sorts records by space and key. */
void dirty_records_sort(const struct tiers_record **records, size_t n);

#endif
