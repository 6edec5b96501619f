/* The buffer of dirty records: those that are not yet in the warm tier. It keeps them in
 * generations.
 *
 * The applier adds records to the active generation. If a key is written again, the new record
 * replaces the old one there. So even a key that changes often costs one write to the warm tier per
 * flush. dirty_freeze closes the generation at the end of a group. From then on it never changes,
 * and is exactly the difference between two positions. The mover writes it in one transaction.
 * Several frozen generations may wait.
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
    atomic_uint references;         /* The buffer's own, and one per view */
    pthread_mutex_t sort_mutex;     /* Guards `sorted`, and `records` while they are being sorted */
    struct tiers_position position; /* Of the store, this generation included */
    uint64_t bytes;     /* Charges of the records, and the memory of this struct, array and map */
    uint64_t opened_ms; /* Time of the first record; 0: there is none */
    bool sorted;
    size_t n;
    const struct tiers_record **records; /* One per key. dirty_sort sorts them by space and key */
    /* Replaced records that views may still see */
    size_t n_kept, kept_capacity;
    const struct tiers_record **kept;
};

int dirty_open(struct dirty **ret_dirty);
void dirty_close(struct dirty *dirty);

/* Adds a record, and takes its own reference. `now_ms` matters only if the active generation is
 * empty. Returns 0, or TIERS_NO_MEMORY with no record changed. Applier. */
int dirty_add(struct dirty *dirty, uint64_t hash, const struct tiers_record *record,
              uint64_t now_ms);

/* Makes the processor fetch what dirty_add reads first. Applier. */
void dirty_prefetch(const struct dirty *dirty, uint64_t hash);

/* Closes the active generation and puts it into the queue. Does nothing if it has no records and
 * the index of the position is the same as last time. An empty generation moves the durable
 * position past log entries that changed nothing. The index never goes back. Returns 0, or
 * TIERS_NO_MEMORY with nothing changed. Applier, or the mover while it keeps the applier out. */
int dirty_freeze(struct dirty *dirty, const struct tiers_position *position);

/* Bytes, keys and age of the active generation. Applier. */
uint64_t dirty_active_bytes(const struct dirty *dirty);
size_t dirty_active_keys(const struct dirty *dirty);
uint64_t dirty_active_opened_ms(const struct dirty *dirty); /* 0: empty */

/* Bytes of all generations, including those that wait or are being flushed. Any thread. */
uint64_t dirty_bytes(const struct dirty *dirty);

/* The oldest frozen generation. NULL: there is none, or the limit holds it back. It stays in the queue until
 * dirty_done. Mover. */
struct dirty_generation *dirty_oldest(struct dirty *dirty);
/* Sorts the records of a frozen generation, once. Any thread that has a reference. */
void dirty_sort(struct dirty_generation *generation);
/* Releases the oldest generation after it has become durable. Its memory stays until the last view
 * ends, but does not count as dirty. Mover. */
void dirty_done(struct dirty *dirty, struct dirty_generation *generation);

/* Holds back the generations that contain the group `index` or a later one. Any thread. */
void dirty_limit(struct dirty *dirty, uint64_t index);
/* Whether the limit lets everything up to that group go. Any thread. */
bool dirty_may_flush(struct dirty *dirty, uint64_t index);
/* Whether the oldest frozen generation is held back. Any thread. */
bool dirty_held_back(struct dirty *dirty);

/* For views. The caller is the applier, or keeps it out. dirty_frozen takes references to the frozen
 * generations, oldest first, if they are at most `n_max`, and returns their number. dirty_active
 * brings the order of the active generation up to date, and takes a reference to the generation.
 * NULL: it is empty. */
size_t dirty_frozen(struct dirty *dirty, size_t n_max, struct dirty_generation *generations[]);
int dirty_active(struct dirty *dirty, struct dirty_generation **ret_generation,
                 struct dirty_order **ret_order);
void dirty_release(struct dirty_generation *generation);

/* The order of a record and a key: below, at or above 0. */
int dirty_compare(const struct tiers_record *record, enum tiers_space space, const void *key,
                  size_t key_len);
/* Sorts records by space and key. */
void dirty_records_sort(const struct tiers_record **records, size_t n);

#endif
