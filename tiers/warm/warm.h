/* The warm tier: one LMDB environment that indexes every key of the store.
 *
 * Each key has an *item*: its metadata, with its value or the value's location. The items lie in
 * sorted runs (warm/runs.h), in the trees "blocks" and "values". "segments" has the byte counts of
 * cold segments, and "meta" the format, position, next segment id, dictionaries, sums and the list
 * of runs. Earlier formats have a row for each item, in the trees "user" and "system". Such rows
 * are only read, until background merges have moved them into the runs (warm/merge.h).
 *
 * A value lies in the item itself (inline), plain or as a zstd frame. Or it lies in a cold record
 * that the item points to. One transaction changes everything that belongs together: items, live
 * bytes of segments, position.
 *
 * There is one write transaction at a time, always on the *mover*, the engine's background thread.
 * Readers never block, and do not block the writer. A commit is durable: LMDB calls fsync.
 *
 * Further terms of this folder, and of tiers/recover:
 * - A *run* is a sorted sequence of entries, stored in blocks; newer runs override older ones.
 * - The *base* is the oldest run.
 * - A block's *name*, its LMDB key, is the id of its run followed by its last key.
 * - A *source* is an iterator over one run.
 * - A *kept version* is a replaced version of a key that the index still stores.
 * - The *state hash* is the stored sum of the digests (hashes) of all keys.
 *
 * An example follows three keys through a new index. Each row shows the runs after one operation,
 * oldest first. "b-" is the entry of a deleted key, and "c>" an item that points to a cold record.
 * The digits stand for values that are long enough to be demoted.
 *
 *   operation                  base        newer runs
 *   put a=1, put b=2, put c=3  empty
 *   flush                      empty       [a=1 b=2 c=3]
 *   put a=4, delete b          empty       [a=1 b=2 c=3]
 *   flush                      empty       [a=1 b=2 c=3] [a=4 b-]
 *   major merge                [a=4 c=3]
 *   demote c                   [a=4 c=3]   [c>]
 *   major merge                [a=4 c>]
 *
 * Puts and deletes change only the hot tier. A flush writes them as a new run, in the transaction
 * that advances the position (warm/put.c). It changes no older run, so a=1 and b=2 stay as garbage.
 * A look-up asks the runs from the newest back, and skips those whose Bloom filter lacks the key.
 * For b it stops at "b-", and for c it goes on to the first run.
 *
 * The major merge moves each key's newest entry into the base, and removes the emptied runs
 * (warm/merge.h). It drops "b-", because no older entry is left to hide. A minor merge would join
 * only newer runs, and would keep the "b-" of a key that the base still had.
 *
 * A demotion first appends c's value to a cold segment, and syncs it. Then one transaction adds a
 * run with the pointer, and counts the record in the segment's live bytes. After a crash between
 * the two, c is still inline. The value's room in the base becomes free only with the next merge.
 * Merges and demotions change neither the position nor the state hash.
 */
#ifndef TIERS_WARM_WARM_H
#define TIERS_WARM_WARM_H

#include "base/damage_site.h"
#include "cold/cold.h"
#include "tiers/tiers.h"

#define WARM_MAP_BYTES_DEFAULT (1ull << 40)
/* The shortest value that is worth moving to the cold tier. The digest and the pointer that
 * replace it take most of these bytes. */
#define WARM_MOVABLE_BYTES_MIN 16

/* A third key space beside those of user and system keys. It holds *kept versions*: replaced
 * versions of user keys that the program has yet to fetch (tiers/kept.h). warm_item.digest of a
 * kept version is computed as if its key were in the user space. */
#define WARM_SPACE_KEPT ((enum tiers_space)2)

struct warm;
struct warm_read; /* A reusable read transaction; one thread at a time */
struct record_former;
struct warm_write; /* The write transaction */

struct warm_item {
    bool cold;
    /* Number of the zstd dictionary that `frame` was compressed with, or 0 for none. */
    uint8_t dictionary;
    bool is_headless;   /* `frame` lacks its head: see warm/block/frame.h */
    bool is_substitute; /* A salvage has made the item up, in place of an unreadable one */
    /* `digest` is not set. The value is plain, and the checksum of its block has verified it.
     * Outside warm/, this occurs only after warm_next_spare_digests. */
    bool lacks_digest;
    struct tiers_meta meta;
    struct tiers_claims claims; /* The key's lease and lock. All zeros: none */
    uint64_t digest;
    uint64_t until; /* For a kept version, the revision that replaced it. Otherwise 0 */
    /* The value, if it is inline and uncompressed. Valid until the transaction ends or writes. */
    const void *value;
    const void *frame;  /* The zstd frame, if the value is inline and compressed: see warm_value */
    uint32_t value_len; /* Length of the plain value, also if cold */
    uint32_t frame_len;
    struct cold_location location; /* The value's record, if `cold` is set */
};

/* Returns the bytes that an inline item stores for its value, compressed or not. */
static inline const void *warm_stored_bytes(const struct warm_item *item)
{
    return item->frame != NULL ? item->frame : item->value;
}

static inline uint32_t warm_stored_len(const struct warm_item *item)
{
    return item->frame != NULL ? item->frame_len : item->value_len;
}

/* Total sizes of the values of user keys. */
struct warm_sums {
    uint64_t value_bytes;      /* Inline values, uncompressed */
    uint64_t stored_bytes;     /* Inline values, as they are stored */
    uint64_t cold_value_bytes; /* Cold values, uncompressed */
};

/* Totals of the kept versions. */
struct warm_kept {
    uint64_t n, n_cold;
    uint64_t bytes;       /* Size of their inline values or cold records */
    uint64_t index_bytes; /* Size of their keys and encoded items */
    /* `until_max` is the highest warm_item.until (the replacing revision) of any version kept so
     * far. `lost_until` is the highest of any kept version that was given up. */
    uint64_t until_max, lost_until;
};

struct warm_usage {
    uint64_t used_bytes; /* Size of the file without its free pages */
    uint64_t file_bytes;
    uint64_t map_bytes;       /* Size of LMDB's map, the limit for file_bytes */
    uint64_t keys;            /* User and system keys */
    uint64_t system_keys;     /* System keys that are not long */
    uint64_t cold_keys;       /* Keys with a cold value */
    uint64_t cold_live_bytes; /* Size of the cold records that keys and kept versions point to */
    /* used_bytes without garbage_bytes, and without the values that could move to the cold tier. */
    uint64_t index_bytes;
    uint64_t block_bytes;   /* The part of used_bytes in the blocks of all runs */
    uint64_t newer_bytes;   /* Estimated part of block_bytes in all runs except the oldest */
    uint64_t garbage_bytes; /* Estimated part of block_bytes in replaced and deleted entries */
    uint64_t filter_bytes;  /* Memory of the Bloom filters */
    /* Keys that are not in runs, but still have an LMDB row each, as in earlier formats. */
    uint64_t rows;
    size_t runs; /* Number of runs. 0: the index has only an earlier format */
    /* Total sizes of the values. In an index of an earlier format, they are too low until a
     * background pass (warm/sweep.h) has counted all values. */
    struct warm_sums sums;
};

struct warm_segment {
    uint64_t id;
    uint64_t bytes;      /* Size of the segment's file */
    uint64_t live_bytes; /* Size of the records that items point to */
    uint64_t live_records;
};

/* Opens the index, or creates it. The directory must exist. `map_bytes` 0 means the default, or
 * less if the system grants less. The whole file is checked (warm/lmdb/check.h) if at most
 * `check_bytes_max` of it are used; 0 means 256 MiB.
 *
 * After TIERS_CORRUPT, error_text describes the damage. TIERS_LOCKED means that another process, or
 * another `struct warm` of this process, has the index open.
 */
[[nodiscard]] int warm_open(const char *directory, uint64_t map_bytes, uint64_t check_bytes_max,
                            struct warm **ret_warm, char *error_text, size_t error_text_size);
/* Appends the source location at which this thread has last found damage (base/damage_site.h) to
 * `error_text`, which may be NULL. Returns that location, and clears the thread's record of it.
 * Call it after TIERS_CORRUPT from warm_open. */
struct damage_site warm_damage_site_append(char *error_text, size_t error_text_size);
/* Opens an index for which warm_open has returned TIERS_CORRUPT. Succeeds if only blocks or items
 * are damaged, and LMDB's trees are sound. */
[[nodiscard]] int warm_open_tolerant(const char *directory, uint64_t map_bytes,
                                     uint64_t check_bytes_max, struct warm **ret_warm);
void warm_close(struct warm *warm);
/* Whether the hashes of all items added up to their stored sum (the state hash) when the index was
 * opened. If not, keys are lost. Also true if they were not compared: the file was too large, is
 * known to be damaged, or warm_is_inexact is true. */
bool warm_adds_up(const struct warm *warm);
/* Sets whether a user key may be changed although its old item is unreadable, as on a node without
 * peers. The index then also keeps duplicates of important rows (warm/duplicates.h). Any thread may
 * call it. */
void warm_overwrite_allow(struct warm *warm, bool is_allowed);
/* Decides whether a key may be overwritten or deleted after the look-up of its old item has failed
 * with `error`. If so, notes that the index's totals may be wrong from now on (warm_is_inexact).
 * Any thread may call it. */
bool warm_overwrites(struct warm *warm, enum tiers_space space, int error);
/* Whether the counts and the sum of all items' hashes may be wrong: an unreadable item was
 * overwritten and could not be subtracted, or tiers_reindex could not read all keys. This flag is
 * stored. Only a salvage, which rewrites the index (tiers/salvage.h), clears it. */
bool warm_is_inexact(const struct warm *warm);
/* Whether warm_open has checked the whole file, or has just created it. */
bool warm_checked(const struct warm *warm);

/* Gets the position (log index, revision and state hash) as of the last commit. Any thread may call
 * it. */
void warm_position(struct warm *warm, struct tiers_position *ret_position);
/* Gets the sizes and counts as of the last commit. Any thread may call it. */
void warm_usage(struct warm *warm, struct warm_usage *ret_usage);
struct warm_kept warm_kept_totals(struct warm *warm);
/* Returns the allocated bytes of the file beyond its used pages. LMDB uses them before the file
 * grows, which saves no space on btrfs (warm/lmdb/extents.h). Any thread may call it. */
uint64_t warm_usage_free_bytes(struct warm *warm);
/* Returns the space that this process may still use on the index's disk, or UINT64_MAX if that is
 * unknown. Any thread may call it. */
uint64_t warm_disk_free_bytes(const struct warm *warm);
/* Whether so little is free that the file system may refuse a transaction. Any thread may call it. */
bool warm_disk_is_short(const struct warm *warm);
/* Whether the index is of an earlier format, and needs a transaction to get its first run. Any
 * thread may call it. */
bool warm_runs_due(struct warm *warm);
/* Tells the index whether its pages seem to be in memory, so that scans need not read ahead. Any
 * thread may call it. */
void warm_cached_set(struct warm *warm, bool is_cached);
/* Makes all later commits skip their fsync. For simulations, and for writing a new index that is
 * synced once at the end. */
void warm_sync_skip(struct warm *warm);
/* Returns an id above those of all segments so far. Any thread may call it. */
uint64_t warm_segment_next_id(struct warm *warm);

[[nodiscard]] int warm_read_open(struct warm *warm, struct warm_read **ret_read);
/* Like warm_read_open followed by warm_read_begin. */
[[nodiscard]] int warm_snapshot_open(struct warm *warm, struct warm_read **ret_read);
/* Also ends a snapshot that is begun. NULL is ignored. */
void warm_read_close(struct warm_read *read);
/* warm_read_begin takes the newest snapshot, and warm_read_end releases it. A snapshot pins pages:
 * end it soon. */
[[nodiscard]] int warm_read_begin(struct warm_read *read);
void warm_read_end(struct warm_read *read);
/* Begins a new snapshot, unless the open one already includes every finished commit. */
[[nodiscard]] int warm_read_refresh(struct warm_read *read);
/* Ends the snapshot, if one is open. */
void warm_read_rest(struct warm_read *read);
/* Looks up the item of a key in the open snapshot. Returns 0, TIERS_NOT_FOUND, TIERS_CORRUPT or
 * TIERS_IO. The call is faster if the key is near the previous key. */
[[nodiscard]] int warm_get(struct warm_read *read, enum tiers_space space, const void *key,
                           size_t key_len, struct warm_item *ret_item);
/* Whether the open snapshot has a kept version in the cold tier. */
bool warm_read_has_kept(const struct warm_read *read);
/* Works like warm_get. If the result is 0 or TIERS_NOT_FOUND, also sets *ret_former, the summary of
 * the item that a later flush of the key needs. */
[[nodiscard]] int warm_get_former(struct warm_read *read, enum tiers_space space, const void *key,
                                  size_t key_len, struct warm_item *ret_item,
                                  struct record_former *ret_former);
/* Returns the page that a look-up of the key would most likely wait for, or NULL. Needs an open
 * snapshot. */
void *warm_page_missing(struct warm_read *read, enum tiers_space space, const void *key,
                        size_t key_len);
/* A cache of which pages, and blocks of adjacent pages, are in memory, which saves asking the
 * kernel. Its answers are valid until the owning thread changes `epoch`, about once a second. Each
 * thread has its own, zeroed at first. */
#define WARM_RESIDENCY_PAGES  8192
#define WARM_RESIDENCY_BLOCKS 8192
struct warm_residency {
    uint16_t epoch;
    /* Set by the caller of warm_resident if most pages are in memory. The kernel is then first
     * asked about many adjacent pages at once. */
    bool whole_blocks;
    /* Set by the caller of warm_resident if it will read only the metadata of items, and not their
     * values. */
    bool without_values;
    /* The page that the last warm_resident found absent. NULL if no single page was the cause. */
    void *missing;
    bool is_block_missing; /* The page `missing` holds a block of entries (warm/block/block.h) */
    uint64_t pages[WARM_RESIDENCY_PAGES];
    uint64_t blocks[WARM_RESIDENCY_BLOCKS];
    /* For each element of `blocks`, a bit for each page that is in memory. */
    uint64_t parts[WARM_RESIDENCY_BLOCKS];
};
/* Whether warm_get of the key, and copying its value, would probably find all pages in memory.
 * Returns false if that is unknown. Never waits for a disk. Needs an open snapshot. */
bool warm_resident(struct warm_read *read, struct warm_residency *residency, enum tiers_space space,
                   const void *key, size_t key_len);
/* The most pages that one warm_pages_fetch can read without the page cache. */
#define WARM_DIRECT_PAGES_MAX 16
/* Reads several pages of the map at once. Prefetches the first `n_cached` into the page cache.
 * Reads the others into private buffers, bypassing that cache, and waits for them. Until the next
 * call or commit, warm_get finds their blocks without the disk. Returns false if no page has
 * bypassed the cache, for example because the system cannot do that. */
bool warm_pages_fetch(struct warm_read *read, void *const pages[], size_t n, size_t n_cached);
/* Frees the resources of warm_pages_fetch. This may block for tens of milliseconds, so several
 * threads should call it in parallel, not one after another. */
void warm_direct_pages_free(struct warm_read *read);
/* Starts to read all pages of a long inline value at once. Copying the value would read them one by
 * one. Needs an open snapshot. */
void warm_value_prefetch(const struct warm_item *item);
/* warm_value_copy decompresses an item that has a frame, into value_len bytes. warm_value gives the
 * plain value of any inline item, valid until the next call or the end of the snapshot.
 *
 * Both need an open snapshot, and do not check the digest. They return 0, TIERS_NO_MEMORY, or
 * TIERS_CORRUPT if the frame cannot be decoded.
 */
[[nodiscard]] int warm_value_copy(struct warm_read *read, const struct warm_item *item,
                                  void *ret_bytes);
[[nodiscard]] int warm_value(struct warm_read *read, const struct warm_item *item,
                             const void **ret_value);
/* Copies an inline item that has a frame, without decompressing it. Needs an open snapshot. The
 * caller releases the result (tiers/packed.h), which is NULL after damage or without memory. */
const struct tiers_packed *warm_packed(struct warm_read *read, const struct warm_item *item);
/* Works like warm_value, but also returns TIERS_CORRUPT if the value does not match its digest. */
[[nodiscard]] int warm_value_checked(struct warm_read *read, enum tiers_space space,
                                     const void *key, size_t key_len, const struct warm_item *item,
                                     const void **ret_value);
struct warm_frame_buffer;
/* Returns the item's whole frame, as a cold record stores it, or none if the value is plain. The frame must have been decoded
 * successfully. The result may point into `buffer` (warm/block/frame.h). Any thread may call it. */
struct cold_frame warm_cold_frame(const struct warm *warm, const struct warm_item *item,
                                  struct warm_frame_buffer *buffer);

/* Estimates the bytes that an item with a key of this length takes in the file. */
uint64_t warm_item_bytes(const struct warm *warm, size_t key_len, const struct warm_item *item);

/* Gets the first item after the key `after`, or the very first item for NULL. *ret_key is valid
 * until the next call. The call is fast if `after` is the key that was returned last. The errors
 * are those of warm_get, and TIERS_NO_MEMORY. */
[[nodiscard]] int warm_next(struct warm_read *read, enum tiers_space space, const void *after,
                            size_t after_len, const void **ret_key, size_t *ret_key_len,
                            struct warm_item *ret_item);

/* Lets the next call of warm_next return the key `after` itself, if it exists. */
void warm_next_include(struct warm_read *read);
/* Sets the end of the range that the caller scans, until the snapshot ends. From `to` on, warm_next
 * may return TIERS_NOT_FOUND instead of skipping deleted keys. `to` is borrowed; empty means no
 * end. */
void warm_next_limit(struct warm_read *read, const void *to, size_t to_len);
/* Until the snapshot ends, warm_next computes no digest for an item that stores none. */
void warm_next_spare_digests(struct warm_read *read);
/* Until the next warm_next_limit, warm_next returns TIERS_BUSY instead of skipping more than `n`
 * deleted keys in all. */
void warm_next_skip_at_most(struct warm_read *read, size_t n);
/* Returns the number of deleted keys that warm_next has skipped since warm_next_limit. */
size_t warm_next_skipped(const struct warm_read *read);

/* Makes all later reads skip damaged blocks. An older run may then answer for their keys, with
 * outdated items. */
void warm_read_skip_damage(struct warm_read *read);
/* Works like warm_next, but skips the keys that a damaged block or item makes unreadable. */
[[nodiscard]] int warm_next_readable(struct warm_read *read, enum tiers_space space,
                                     const void *after, size_t after_len, const void **ret_key,
                                     size_t *ret_key_len, struct warm_item *ret_item);

/* Begins the write transaction, on the mover thread. After any call in it has failed, abort it.
 *
 * Puts and deletes must come in ascending order of space and key, or they return TIERS_INVALID.
 * They also update the live bytes of segments. A value to put may point into LMDB's map only if an
 * open snapshot protects it.
 */
[[nodiscard]] int warm_write_begin(struct warm *warm, struct warm_write **ret_write);
/* Looks up a key that this transaction has not changed. */
[[nodiscard]] int warm_write_get(struct warm_write *write, enum tiers_space space, const void *key,
                                 size_t key_len, struct warm_item *ret_item);
[[nodiscard]] int warm_put(struct warm_write *write, enum tiers_space space, const void *key,
                           size_t key_len, const struct warm_item *item);
/* Puts an inline item with the content of the record, which is no tombstone. May compress a user's
 * value: see warm/sweep.h. */
[[nodiscard]] int warm_put_record(struct warm_write *write, const struct tiers_record *record);
/* Writes a changed record from memory to the index: puts it, or deletes its key if it is a
 * tombstone. Stores the sizes of the new item in the record (struct record_note). The record may
 * carry a summary of the key's old item (struct record_former). That summary must come from a
 * snapshot that included the previous such write of the key. */
[[nodiscard]] int warm_flush_record(struct warm_write *write, const struct tiers_record *record);
/* Starts to read the page that warm_flush_record will look at. */
void warm_flush_fetch(struct warm_write *write, const struct tiers_record *record);
/* Deletes a key. An absent key is no error. */
[[nodiscard]] int warm_delete(struct warm_write *write, enum tiers_space space, const void *key,
                              size_t key_len);
/* Returns the totals of kept versions, including the changes of this transaction. */
const struct warm_kept *warm_kept_changed(const struct warm_write *write);
/* Records that a kept version is given up. `until` is the revision that replaced it. A put that
 * overwrites a kept version records this itself. */
void warm_kept_lose(struct warm_write *write, uint64_t until);
/* Gets a segment's sizes, including the changes of this transaction. Returns 0 or TIERS_NOT_FOUND.
 */
[[nodiscard]] int warm_segment_get(struct warm_write *write, uint64_t id,
                                   struct warm_segment *ret_segment);
/* Adds segment `id`, or changes its size. */
[[nodiscard]] int warm_segment_put(struct warm_write *write, uint64_t id, uint64_t bytes);
/* Removes a segment. Returns TIERS_CORRUPT if it still has live records. */
[[nodiscard]] int warm_segment_delete(struct warm_write *write, uint64_t id);
[[nodiscard]] int warm_set_position(struct warm_write *write,
                                    const struct tiers_position *position);
/* Commits, and ends the transaction even on failure. After 0 the changes are durable. After
 * TIERS_NO_SPACE the old state is intact, and the caller may retry the same changes. After TIERS_IO
 * the engine must stop. */
[[nodiscard]] int warm_write_commit(struct warm_write *write);
void warm_write_abort(struct warm_write *write);
/* Commits if `error`, the result of the work in the transaction, is 0. Otherwise aborts, and
 * returns `error`. */
[[nodiscard]] int warm_write_end(struct warm_write *write, int error);

/* Lists all segments in id order. The caller frees *ret_segments. */
[[nodiscard]] int warm_segments(struct warm *warm, struct warm_segment **ret_segments,
                                size_t *ret_n);

#endif
