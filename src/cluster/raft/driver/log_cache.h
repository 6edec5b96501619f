/* The part of the Raft log that is in memory: the entries that are not applied yet, and the recent
 * entries that followers usually need. Older entries are read from disk.
 *
 * Payloads are shared: one allocation (a batch) may hold many entries, and is freed with its last
 * reference. Each added entry gets a new serial number, which tells apart two entries that had the
 * same index at different times. Raft loop only.
 */
#ifndef TIERKV_CLUSTER_RAFT_DRIVER_LOG_CACHE_H
#define TIERKV_CLUSTER_RAFT_DRIVER_LOG_CACHE_H

#include <raft.h>
#include <stdint.h>

/* Memory from raft_malloc that holds the payloads of one or more entries. */
struct log_batch {
    void *base;
    unsigned references;
};

struct log_slot {
    raft_term term;
    struct raft_buffer payload;
    /* The uncompressed payload, or NULL. The driver's caller sets it, and the cache frees it. */
    void *plain;
    struct log_batch *batch;
    uint64_t serial;
    enum raft_entry_type type;
};

struct log_cache {
    struct log_slot *slots; /* Ring; index i lies at i & (capacity - 1) */
    size_t capacity;
    size_t bytes; /* Size of payloads and slots */
    raft_index first;
    raft_index last; /* first - 1 when empty */
    uint64_t serial; /* Serial number of the newest entry */
};

/* Returns a batch that owns `base`, with one reference. Returns NULL if out of memory; the caller
 * then still owns `base`. */
struct log_batch *log_batch_new(void *base);
void log_batch_release(struct log_batch *batch);

void log_cache_open(struct log_cache *cache, raft_index first);
void log_cache_close(struct log_cache *cache);

bool log_cache_has(const struct log_cache *cache, raft_index index);
/* Returns the slot of entry `index`, which must be in the cache. The pointer is valid until the
 * cache changes. */
struct log_slot *log_cache_at(const struct log_cache *cache, raft_index index);

/* Makes room, so that the next `n` pushes succeed. 0 or RAFT_NOMEM. */
int log_cache_reserve(struct log_cache *cache, size_t n);
/* Appends an entry at index last + 1, and takes its own reference to the batch. Reserve room
 * first. */
void log_cache_push(struct log_cache *cache, const struct raft_entry *entry,
                    struct log_batch *batch);
/* truncate removes entries from `from` on, trim removes those up to `upto`. */
void log_cache_truncate(struct log_cache *cache, raft_index from);
void log_cache_trim(struct log_cache *cache, raft_index upto);

#endif
