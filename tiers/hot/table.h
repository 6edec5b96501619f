/* The hash table of one hot shard. It finds entries by the hash of their key.
 *
 * A bucket is one cache line: pointers to entries, each with some bits of the hash. So a look-up
 * waits for memory twice, for the bucket and for the entry. Entries that find no free slot are
 * chained behind the last one.
 *
 * Entries never move in memory. The table grows by one bucket at a time (linear hashing; Litwin,
 * VLDB 1980), so that an insertion takes microseconds at any size. Buckets never move either. They
 * lie in segments, which are allocated as the table grows and freed when it is closed. Except for
 * the first few, each segment enlarges the table by at most a quarter. A table that shrinks keeps
 * its unused segments allocated, but returns their pages to the kernel.
 *
 * The owner's lock guards everything here except prefetching. Prefetching may read buckets while
 * others change them, and reads nothing else.
 */
#ifndef TIERS_HOT_TABLE_H
#define TIERS_HOT_TABLE_H

#include "base/prefetch.h"
#include "hot/bucket.h"
#include "record/record.h"

/* Buckets are added when there are more entries than this per bucket. */
#define HOT_BUCKET_LOAD 4

#define HOT_TABLE_SEGMENTS_MAX 128

struct hot_table {
    _Atomic size_t n_buckets;
    size_t n; /* The number of entries */
    uint64_t bytes;
    unsigned n_segments; /* Segments in use */
    /* Segments allocated, including unused ones whose pages were returned to the kernel. */
    unsigned n_segments_made;
    hot_segment segments[HOT_TABLE_SEGMENTS_MAX];
};

/* Initialises an empty table. Returns 0 or TIERS_NO_MEMORY. */
[[nodiscard]] int hot_table_open(struct hot_table *table);

/* Calls `free_entry` for every entry, then frees the buckets. */
void hot_table_close(struct hot_table *table, void (*free_entry)(struct hot_entry *entry));

/* Bytes to prefetch of an entry: the entry, the head of its record and a key of usual length. */
#define HOT_PREFETCHED_BYTES 128

/* Returns the bucket for a hash. The acquire load ensures that a thread which sees a new number of
 * buckets also sees their segments. If the caller does not hold the lock, the key may have moved to
 * another bucket meanwhile. */
static inline struct hot_bucket *hot_table_bucket(const struct hot_table *table, uint64_t hash)
{
    size_t n_buckets = atomic_load_explicit(&table->n_buckets, memory_order_acquire);
    return hot_bucket_at(table->segments, hot_bucket_of(n_buckets, hash));
}

static inline bool hot_entry_is(const struct hot_entry *entry, uint64_t hash,
                                enum tiers_space space, const void *key, size_t key_len)
{
    return entry->node.key_hash == hash &&
           record_key_equals(hot_entry_record(entry), space, key, key_len);
}

/* Only for hot_table_find: searches the chain of a full bucket. */
struct hot_entry *hot_table_find_chained(const struct hot_bucket *bucket, uint64_t hash,
                                         enum tiers_space space, const void *key, size_t key_len);

/* Returns the entry of a key, or NULL. A look-up spends most of its time in two cache misses. The
 * function is inline, so that the processor can run the caller's next instructions during these
 * misses. */
static inline struct hot_entry *hot_table_find(const struct hot_table *table, uint64_t hash,
                                               enum tiers_space space, const void *key,
                                               size_t key_len)
{
    const struct hot_bucket *bucket = hot_table_bucket(table, hash);

    for (unsigned left = hot_slots_matching_locked(bucket, hash); left != 0; left &= left - 1) {
        struct hot_entry *entry = hot_entry_at(hot_slot_get(bucket, (unsigned)__builtin_ctz(left)));
        if (entry == NULL) {
            continue;
        }
        prefetch_bytes((const char *)entry + PREFETCH_LINE_BYTES,
                       HOT_PREFETCHED_BYTES - PREFETCH_LINE_BYTES);
        if (hot_entry_is(entry, hash, space, key, key_len)) {
            return entry;
        }
    }
    if (__builtin_expect((hot_slot_get(bucket, HOT_BUCKET_LAST) & HOT_CHAINED) == 0, true)) {
        return NULL;
    }
    return hot_table_find_chained(bucket, hash, space, key, key_len);
}

/* Prefetch the memory of a look-up in two steps, without the lock. The first function fetches the
 * bucket, and the second the entries that may match. Do the first step for a batch of keys before
 * the second. */
void hot_table_prefetch_bucket(const struct hot_table *table, uint64_t hash);
void hot_table_prefetch_entry(const struct hot_table *table, uint64_t hash);

/* Inserts an entry whose key is not in the table yet. Never fails: if there is no memory for more
 * buckets, the chains become longer. */
void hot_table_insert(struct hot_table *table, struct hot_entry *entry);

/* Puts `by` in the place of `entry`, which must be in the table. Both have the same hash. */
void hot_table_replace(struct hot_table *table, struct hot_entry *entry, struct hot_entry *by);

/* Removes an entry, which must be in the table. */
void hot_table_remove(struct hot_table *table, struct hot_entry *entry);

/* Removes up to `n_max` buckets that the entries do not need. Returns true if another call may
 * remove more. */
bool hot_table_shrink(struct hot_table *table, size_t n_max);

/* Memory of the buckets, in bytes. */
uint64_t hot_table_bytes(const struct hot_table *table);

#endif
