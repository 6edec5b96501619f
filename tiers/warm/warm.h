/* The warm tier: one LMDB environment that indexes every key of the store.
 *
 * Each key has an item. The items lie in sorted runs (warm/runs.h), in the trees "blocks" and "values".
 * "segments" has the byte counts of cold segments, and "meta" the format, position, next segment id,
 * dictionaries, sums and the list of runs. Earlier formats have a row for each item, in the trees "user" and
 * "system". They are kept until warm_runs_begin.
 *
 * A value lies in the item itself (inline), plain or as a zstd frame. Or it lies in a cold record that
 * the item points to. One transaction changes everything that belongs together: items, live bytes of
 * segments, position.
 *
 * There is one write transaction at a time, always on the mover thread. Readers never block, and do
 * not block the writer. A commit is durable: LMDB calls fsync.
 */
#ifndef TIERS_WARM_WARM_H
#define TIERS_WARM_WARM_H

#include "cold/cold.h"
#include "tiers/tiers.h"

#define WARM_MAP_BYTES_DEFAULT (1ull << 40)
/* A pointer to the cold tier takes nearly as much as a shorter value. */
#define WARM_MOVABLE_BYTES_MIN 16

/* The third space, for kept versions (tiers/kept.h). Only runs have it. Digests are those of the user space. */
#define WARM_SPACE_KEPT ((enum tiers_space)2)

struct warm;
struct warm_read; /* A reusable read transaction; one thread at a time */
struct record_former;
struct warm_write; /* The write transaction */

struct warm_item {
    bool cold;
    uint8_t dictionary; /* The number of the one that `frame` needs; 0: none */
    struct tiers_meta meta;
    struct tiers_claims claims; /* Zeros: none */
    uint64_t digest;
    uint64_t until;     /* Of a kept version: the revision that has replaced it. Else 0 */
    const void *stored; /* Encoded, in the map. Valid as long as `value` */
    const void *value;  /* If inline and plain. Valid until the transaction ends or writes */
    const void *frame;  /* In its place, if inline and compressed: see warm_value */
    uint32_t value_len; /* Length of the plain value, also if cold */
    uint32_t frame_len;
    struct cold_location location; /* Cold */
};

/* The bytes that an inline item has for its value, and their number. */
static inline const void *warm_stored_bytes(const struct warm_item *item)
{
    return item->frame != NULL ? item->frame : item->value;
}

static inline uint32_t warm_stored_len(const struct warm_item *item)
{
    return item->frame != NULL ? item->frame_len : item->value_len;
}

/* Of the values of user keys. */
struct warm_sums {
    uint64_t value_bytes;      /* Inline values, plain */
    uint64_t stored_bytes;     /* The same values as they are stored */
    uint64_t cold_value_bytes; /* Cold values, plain */
};

/* Of the kept space. */
struct warm_kept {
    uint64_t n, n_cold;
    uint64_t bytes;                 /* Of their values or cold records */
    uint64_t index_bytes;           /* Of their keys and items */
    uint64_t until_max, lost_until; /* See tiers_kept_status */
};

struct warm_usage {
    uint64_t used_bytes; /* Without free pages */
    uint64_t file_bytes;
    uint64_t map_bytes;       /* file_bytes cannot exceed it */
    uint64_t keys;            /* In both spaces */
    uint64_t long_keys;       /* Those of them above TIERS_KEY_BYTES_MAX */
    uint64_t system_keys;     /* Those of the others that are in the system space */
    uint64_t cold_keys;       /* Keys with a cold value */
    uint64_t cold_live_bytes; /* Of the records that these keys and kept versions point to */
    uint64_t index_bytes; /* Of used_bytes: all but the garbage and the values that could be cold */
    uint64_t block_bytes; /* Of used_bytes: the blocks of all runs */
    uint64_t newer_bytes; /* Of block_bytes: the runs above the base, estimated */
    uint64_t garbage_bytes; /* Of block_bytes: replaced and deleted entries, estimated */
    uint64_t filter_bytes;  /* In memory */
    uint64_t rows;          /* Keys in an earlier format */
    size_t runs;            /* 0: it has no other */
    struct warm_sums sums;  /* Too low until the sweep has counted an index of an earlier release */
};

struct warm_segment {
    uint64_t id;
    uint64_t bytes;      /* Of the whole file */
    uint64_t live_bytes; /* Of the records that items point to */
};

/* Opens the index, or creates it. The directory must exist. `map_bytes` 0: the default, or less if
 * the system grants less. If at most `check_bytes_max` bytes of the file are used (0: 256 MiB), all
 * of it is checked: see warm/check.h. TIERS_CORRUPT: error_text names the page. TIERS_LOCKED:
 * another process, or another `struct warm` of this process, has it open. */
int warm_open(const char *directory, uint64_t map_bytes, uint64_t check_bytes_max,
              struct warm **ret_warm, char *error_text, size_t error_text_size);
/* After TIERS_CORRUPT from warm_open. It succeeds if blocks or items fail their checks, and the trees are sound. */
int warm_open_endured(const char *directory, uint64_t map_bytes, uint64_t check_bytes_max,
                      struct warm **ret_warm);
void warm_close(struct warm *warm);
/* Whether the digests of all items added up to the state hash at opening. If not, keys are lost.
 * True if the file was too large to check. */
bool warm_adds_up(const struct warm *warm);
/* Any thread. Whether a user key may be changed although its old item is unreadable. The index then keeps twins, too (warm/twins.h). */
void warm_overwrite_allow(struct warm *warm, bool is_allowed);
/* Any thread. After a look-up has failed with `error`: whether the change goes on. The index is then inexact. */
bool warm_overwrites(struct warm *warm, enum tiers_space space, int error);
/* Whether the state hash and the counts still include such an item. That is stored, and only a salvage ends it. */
bool warm_is_inexact(const struct warm *warm);
/* Whether the whole file was checked at opening, or was new. */
bool warm_checked(const struct warm *warm);

/* As of the last commit. Any thread. */
void warm_position(struct warm *warm, struct tiers_position *ret_position);
/* As of the last commit. Any thread. */
void warm_usage(struct warm *warm, struct warm_usage *ret_usage);
struct warm_kept warm_kept_totals(struct warm *warm);
/* Any thread. Allocated bytes of the file beyond its used pages. LMDB uses them before the file
 * grows. */
uint64_t warm_free_bytes(struct warm *warm);
/* Any thread. Free space for this process on the disk of the index. UINT64_MAX: it cannot tell. */
uint64_t warm_disk_free_bytes(const struct warm *warm);
/* Any thread. Later transactions write runs, also those after the next opening. Releases up to 0.3 then
 * refuse the index. Major merges move the rows into the runs: see warm/merge.h. */
void warm_runs_begin(struct warm *warm);
/* Any thread. Later runs may have wide blocks (warm/block.h). From the first on, releases up to 0.4 refuse the index. */
void warm_wide_begin(struct warm *warm);
/* Any thread. Whether warm_runs_begin waits for a transaction. */
bool warm_runs_due(struct warm *warm);
/* Any thread. Whether the pages seem to be in memory, so that nobody has to read ahead. */
void warm_cached_set(struct warm *warm, bool is_cached);
/* For simulations: commits skip their fsync from now on. */
void warm_sync_skip(struct warm *warm);
/* Any thread. An id above those of all segments so far. */
uint64_t warm_segment_next_id(struct warm *warm);

int warm_read_open(struct warm *warm, struct warm_read **ret_read);
void warm_read_close(struct warm_read *read);
/* warm_read_begin takes the newest snapshot, and warm_read_end releases it. A snapshot pins pages:
 * end it soon. */
int warm_read_begin(struct warm_read *read);
void warm_read_end(struct warm_read *read);
/* Begins a snapshot, unless the open one has every commit that has returned. warm_read_rest ends it,
 * if there is one. */
int warm_read_refresh(struct warm_read *read);
void warm_read_rest(struct warm_read *read);
/* Call it between begin and end. 0, TIERS_NOT_FOUND, TIERS_CORRUPT, TIERS_IO. Faster if the key is near
 * the last one. */
int warm_get(struct warm_read *read, enum tiers_space space, const void *key, size_t key_len,
             struct warm_item *ret_item);
/* Call it between begin and end. False: the snapshot has no kept version in the cold tier. */
bool warm_read_has_kept(const struct warm_read *read);
/* As warm_get. Also sets *ret_former, if the result is 0 or TIERS_NOT_FOUND. */
int warm_get_former(struct warm_read *read, enum tiers_space space, const void *key, size_t key_len,
                    struct warm_item *ret_item, struct record_former *ret_former);
/* Call it between begin and end. The page that a look-up of the key would wait for, most likely. NULL: none. */
void *warm_page_missing(struct warm_read *read, enum tiers_space space, const void *key,
                        size_t key_len);
/* Remembers pages and blocks of pages that were in memory, so that each epoch asks for them once.
 * One per thread, zeroed at first. The owner changes the epoch about once a second. */
#define WARM_RESIDENCY_PAGES  8192
#define WARM_RESIDENCY_BLOCKS 8192
struct warm_residency {
    uint16_t epoch;
    bool whole_blocks;   /* Set by the owner: ask about blocks first, since most are complete */
    bool without_values; /* Set by the owner: it reads no values, only the heads of items */
    void *missing; /* The page of the map that the last call found absent. NULL: not a single one */
    bool is_block_missing; /* It is a block of a run */
    uint64_t pages[WARM_RESIDENCY_PAGES];
    uint64_t blocks[WARM_RESIDENCY_BLOCKS];
    uint64_t parts[WARM_RESIDENCY_BLOCKS]; /* Of an incomplete block: a bit for each page */
};
/* Call it between begin and end. Whether warm_get of the key, and copying its value, would probably
 * find all pages in memory. Never waits for a disk. False: they are not, or it cannot tell. */
bool warm_resident(struct warm_read *read, struct warm_residency *residency, enum tiers_space space,
                   const void *key, size_t key_len);
/* Reads these pages of the map at once. The first `n_cached` go into the page cache. It reads the others past that, if
 * the system can, and waits for them. Until the next call or commit, warm_get finds their blocks without the disk.
 * False: all go into the page cache. */
#define WARM_LEAVES_MAX 16
bool warm_pages_fetch(struct warm_read *read, void *const pages[], size_t n, size_t n_cached);
/* Frees what that has taken. It may wait for tens of milliseconds, so threads should not take turns with it. */
void warm_leaves_free(struct warm_read *read);
/* Call it between begin and end. Starts to read the pages of a long inline value in one piece.
 * Copying it would read them one by one. */
void warm_value_prefetch(const struct warm_item *item);
/* Call them between begin and end. 0, TIERS_NO_MEMORY, or TIERS_CORRUPT if the frame cannot be decoded.
 * They do not check the digest.
 *
 * warm_value_copy decompresses an item that has a frame, into value_len bytes. warm_value gives the plain
 * value of any inline item, valid until the next call or the end. */
int warm_value_copy(struct warm_read *read, const struct warm_item *item, void *ret_bytes);
int warm_value(struct warm_read *read, const struct warm_item *item, const void **ret_value);
/* As warm_value, but TIERS_CORRUPT also if the value does not fit its digest. */
int warm_value_checked(struct warm_read *read, enum tiers_space space, const void *key,
                       size_t key_len, const struct warm_item *item, const void **ret_value);
/* Any thread. The id of the dictionary of a frame that was decoded (cold_dictionary_id); 0: none. */
uint32_t warm_frame_dictionary(const struct warm *warm, const struct warm_item *item);

/* About the bytes that an item with a key of this length takes in the file. */
uint64_t warm_item_bytes(const struct warm *warm, size_t key_len, const struct warm_item *item);

/* The first item behind the key `after` (NULL: the very first), in key order. *ret_key is valid until the
 * next call. Fast if `after` is the last key. Also TIERS_NO_MEMORY. */
int warm_next(struct warm_read *read, enum tiers_space space, const void *after, size_t after_len,
              const void **ret_key, size_t *ret_key_len, struct warm_item *ret_item);

/* Until the snapshot ends, warm_next may give TIERS_NOT_FOUND in place of a key from `to` on. So it passes no deleted keys
 * there. `to` is borrowed; empty: no end. */
void warm_next_limit(struct warm_read *read, const void *to, size_t to_len);
/* The deleted keys that warm_next has passed since then. */
size_t warm_next_passed(const struct warm_read *read);

/* From now on each run goes on behind its damaged blocks, so an older run may answer for their keys. */
void warm_read_pass_damage(struct warm_read *read);
/* The same as warm_next, but it passes the keys that a damaged block or item makes unreadable. */
int warm_next_readable(struct warm_read *read, enum tiers_space space, const void *after,
                       size_t after_len, const void **ret_key, size_t *ret_key_len,
                       struct warm_item *ret_item);

/* The write transaction. Mover only. After a failed call, abort it. Puts and deletes also update
 * the live bytes of segments. Their spaces and keys must ascend: else TIERS_INVALID. warm_write_get
 * is for keys that the transaction has not changed. A value to put must not lie in the map, but for one of an open snapshot. */
int warm_write_begin(struct warm *warm, struct warm_write **ret_write);
int warm_write_get(struct warm_write *write, enum tiers_space space, const void *key,
                   size_t key_len, struct warm_item *ret_item);
int warm_put(struct warm_write *write, enum tiers_space space, const void *key, size_t key_len,
             const struct warm_item *item);
/* Puts an inline item with the content of the record, which is no tombstone. May compress a user's
 * value: see warm/sweep.h. */
int warm_put_record(struct warm_write *write, const struct tiers_record *record);
/* For a flush: puts the record, or deletes its key. Its record_former, if known, is from a transaction that had the
 * last flushed change of the key. Sets its record_note. */
int warm_flush_record(struct warm_write *write, const struct tiers_record *record);
/* Starts to read the page that warm_flush_record will look at. */
void warm_flush_fetch(struct warm_write *write, const struct tiers_record *record);
/* Deleting an absent key is no error. */
int warm_delete(struct warm_write *write, enum tiers_space space, const void *key, size_t key_len);
/* With the changes of this transaction. */
const struct warm_kept *warm_kept_changed(const struct warm_write *write);
/* Notes that a kept version is given up which that revision has replaced. A put of a later one does so itself. */
void warm_kept_lose(struct warm_write *write, uint64_t until);
/* The segment, with the changes of this transaction. 0 or TIERS_NOT_FOUND. */
int warm_segment_get(struct warm_write *write, uint64_t id, struct warm_segment *ret_segment);
/* warm_segment_put: adds segment `id`, or changes its size. warm_segment_delete: removes it.
 * TIERS_CORRUPT: it still has live records. */
int warm_segment_put(struct warm_write *write, uint64_t id, uint64_t bytes);
int warm_segment_delete(struct warm_write *write, uint64_t id);
int warm_set_position(struct warm_write *write, const struct tiers_position *position);
/* Ends the transaction in any case. 0: it is durable. TIERS_NO_SPACE: the old state is intact, and
 * the caller may try the same changes again. After TIERS_IO the engine must stop. */
int warm_write_commit(struct warm_write *write);
void warm_write_abort(struct warm_write *write);

/* All segments in id order. The caller frees *ret_segments. */
int warm_segments(struct warm *warm, struct warm_segment **ret_segments, size_t *ret_n);

#endif
