/* The state of an open warm index and of its write transaction. Only the warm tier, the recovery
 * code in tiers/recover, and tests include this header.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_WARM_PRIVATE_H
#define TIERS_WARM_PRIVATE_H

#include "warm/append.h"
#include "warm/block/codec.h"
#include "warm/lmdb/written.h"
#include "warm/long_keys.h"
#include "warm/row.h"
#include "warm/sweep_state.h"
#include "warm/warm.h"

#include <lmdb.h>
#include <pthread.h>

#define WARM_FILE_MODE  0600
#define WARM_PATH_BYTES 4096

/* The formats of the index. Each includes the lower ones, and adds:
 *
 *   CLAIMS     items with a lease or a lock
 *   FRAMES     compressed values, and the row of the dictionaries
 *   LONG_KEYS  long keys (warm/long_keys.h)
 *   RUNS       runs, in place of one row for each key
 *   KEPT       kept versions (tiers/kept.h), and duplicate rows (warm/duplicates.h)
 *   WIDE       wide blocks (warm/block/block.h)
 *   DENSE      column blocks, frames without heads (warm/block/frame.h), and pointers to packs
 *
 * All are read. Each commit gives the index the format DENSE.
 */
#define WARM_FORMAT_PLAIN     2
#define WARM_FORMAT_CLAIMS    3
#define WARM_FORMAT_FRAMES    4
#define WARM_FORMAT_LONG_KEYS 5
#define WARM_FORMAT_RUNS      6
#define WARM_FORMAT_KEPT      7
#define WARM_FORMAT_WIDE      8
#define WARM_FORMAT_DENSE     9

#define WARM_NOT_OPENED (-2)
/* With this many runs, a transaction that may add a run must merge first. */
#define WARM_RUNS_URGENT (WARM_RUNS_MAX - 8)

/* A range of keys that is still to be merged into the base: see warm/merge.h. */
struct warm_span {
    struct warm_name first, last;
};

struct warm {
    MDB_env *env;
    int fd;                /* The descriptor of data.mdb. It belongs to `env` */
    const char *directory; /* It belongs to `env` */
    MDB_dbi main;
    MDB_dbi trees[WARM_TREES]; /* "blocks" and "values" exist only from WARM_FORMAT_RUNS on */
    MDB_dbi segments;
    MDB_dbi meta;
    int lock_fd;
    _Atomic int
        direct_fd; /* The O_DIRECT descriptor of warm/lmdb/direct_read.c; WARM_NOT_OPENED at first */
    bool moves_extents; /* The result of warm_extents_move for the file */
    /* The whole file was checked when the index was opened, or the file was new. */
    bool is_checked;
    /* False if opening the index has found that the hashes of all items do not add up to their
     * stored sum, which means that keys are lost. */
    bool adds_up;
    /* Some headers of LMDB's overflow pages are damaged. The file has passed only the lenient form
     * of its check (warm/lmdb/check.h), which ignores these headers. */
    bool has_damaged_pages;
    /* The background check of the file (warm/lmdb/scrub.h), or NULL. Only the writing thread uses it. */
    struct warm_scrub *scrub;
    uint64_t page_bytes;
    uint64_t map_bytes;
    /* Number of commits since the index was opened. Readers use it to tell whether their snapshot
     * is still current. */
    _Atomic uint64_t commits;
    atomic_bool may_overwrite; /* Unreadable keys may be overwritten: see warm_overwrite_allow */
    /* Other nodes are assumed to have a copy of the data. Set by warm_overwrite_allow(warm, false).
     */
    atomic_bool has_peers;
    /* The stored sum of all items' hashes (the state hash) may be wrong. That happens, for example,
     * when an unreadable item is overwritten, because its hash cannot be subtracted. */
    atomic_bool is_inexact;
    /* The file seems to be in the page cache, so scans need not read ahead. */
    atomic_bool is_cached;
    /* For each tree: it may have keys above LMDB's length limit (warm/long_keys.h). Set before the
     * first such key is committed, and never cleared. */
    atomic_bool has_long_keys[WARM_TREES];
    struct warm_dictionaries dictionaries;
    /* Only the thread of the write transaction uses the fields from here to the mutex. */
    bool dictionaries_due; /* The next commit must store the compression dictionaries */
    /* The file with backup copies of LMDB's most important pages (warm/lmdb/vital.h) may exist. */
    bool has_vital;
    struct warm_encoder encoder;
    struct warm_sweep_state sweep_state;
    struct warm_moves *moves; /* See warm/moves.h. NULL until the first move */
    /* After damage was met in a run: how many of the oldest runs are skipped when the newest runs
     * are merged, and when Bloom filters are computed (warm_runs_freeze). */
    size_t n_frozen;
    /* Id of the run in which damage was last met while merging or while computing a Bloom filter. 0
     * if unknown. */
    uint8_t unreadable_run;
    /* Progress of recomputing the Bloom filters: the id of the run, and the last key added to its
     * filter. */
    struct warm_name last_filtered;
    /* Progress of the pass that adds second copies of important blocks (warm/duplicates.h): the
     * name of the last block handled. With a length of 0, only the run id is valid. */
    struct warm_name last_duplicated;
    /* No item block is left (warm_convert_due). Until then, the name of the last block that
     * warm_convert_step has handled, or an empty name. */
    bool is_converted;
    struct warm_name last_converted;
    /* The mutex guards the following fields, which describe the last committed transaction. Only
     * the writing thread changes them, except that readers report a range of tombstones. */
    pthread_mutex_t mutex;
    struct warm_runs *runs;
    struct warm_runs *runs_coming; /* The list of runs of a commit that is under way, or NULL */
    struct tiers_position position;
    /* Sizes and counts. Unlike the result of warm_usage(), this `cold_keys` includes kept versions.
     */
    struct warm_usage usage;
    struct warm_kept kept;
    uint64_t next_segment;
    uint64_t format;
    struct warm_written written;
    /* Scans of bounded ranges of user keys since the last warm_lists_take. Needs no mutex. */
    _Atomic uint64_t lists;
    struct {
        bool is_noted;
        struct warm_span span;
    } tombstones;
};

/* Buffered changes to the number and size of the live records in one segment (a file of the cold
 * tier). They are not yet written to the segment's row in the index. */
struct warm_segment_change {
    uint64_t id;
    int64_t bytes;
    int64_t records;
};

/* The number of segments whose changes a transaction buffers. Most transactions touch the items of
 * one or two segments. */
#define WARM_SEGMENT_CHANGES_MAX 8

struct warm_write {
    struct warm_view view; /* LMDB closes the view's cursors when the transaction ends */
    struct warm_name last; /* The last key that was put or deleted */
    struct warm_run run;   /* The new run. The commit adds it to the list of runs */
    struct warm_appender appender;
    uint64_t *hashes; /* Hashes of the new run's keys, for its Bloom filter */
    size_t hashes_max;
    bool has_moves; /* It has changed an item other than by a flush (warm/moves.h) */
    struct warm_segment_change changes[WARM_SEGMENT_CHANGES_MAX]; /* Most recently used first */
    size_t n_changes;
    struct tiers_position position;
    struct warm_usage usage;
    struct warm_kept kept;
    uint64_t next_segment;
    struct warm_sweep_state sweep_state;
    /* The background check (warm/lmdb/scrub.h) recomputes the checksum over all rows, warm_totals.sum.
     * This is how much the transaction has changed that checksum in rows which the check has
     * already visited. The commit adds it to the check's running sum. */
    uint64_t passed_sum;
    /* Estimated bytes changed since the last spill, an early write of changed pages (warm/lmdb/spill.h).
     */
    uint64_t changed_bytes;
    /* Estimated bytes of this transaction's changes that were already written to the file, ahead of
     * the commit. */
    uint64_t spilled_bytes;
    enum warm_cause cause;
    /* The disk was nearly full when the transaction began. By the time of a failure, space may be
     * free again. */
    bool disk_short;
};

/* Whether the index keeps duplicates of important rows (warm/duplicates.h). It does if no other
 * node has a copy of the data. */
static inline bool warm_is_alone(const struct warm *warm)
{
    return warm->may_overwrite;
}

/* Opens an index like warm_open, but read-only. Checks the structure of the whole file, but no
 * block and no item. */
[[nodiscard]] int warm_open_damaged(const char *directory, struct warm **ret_warm, char *error_text,
                                    size_t error_text_size);

/* Checks a whole index, which must be closed. Returns 0 if it has no damage, or only damaged blocks
 * and items, with which the engine can go on serving. */
[[nodiscard]] int warm_structure_check(const char *directory);
/* Works like warm_structure_check. Also tells whether blocks or items are damaged, and describes
 * the damage in `error_text`. */
[[nodiscard]] int warm_index_check(const char *directory, bool *ret_has_damaged_blocks,
                                   char *error_text, size_t error_text_size);
/* Opens a file for reads that bypass the page cache, if the file system supports them. Tests that
 * by a read into `page`, which must be aligned. Returns what file_open returns. */
[[nodiscard]] int warm_uncached_open(const char *path, void *page, size_t page_bytes);
/* Locks the directory against other processes. The caller closes *ret_fd, which is set after some
 * failures, too. */
[[nodiscard]] int warm_directory_lock(const char *directory, int *ret_fd, char *error_text,
                                      size_t error_text_size);

/* Translates a result of LMDB (0, an MDB_ code or an errno value) into 0 or a TIERS_ code. For
 * TIERS_CORRUPT, notes the caller as the place that has found the damage (base/damage_site.h). */
#define warm_error(lmdb_error) warm_error_at(lmdb_error, __FILE__, __LINE__)
[[nodiscard]] int warm_error_at(int lmdb_error, const char *file, int line);
/* Turns MDB_NOTFOUND into MDB_CORRUPTED, for a row or a tree that must exist. */
static inline int warm_required(int lmdb_error)
{
    return lmdb_error == MDB_NOTFOUND ? MDB_CORRUPTED : lmdb_error;
}

/* Writes the row that names the format. Returns an error of LMDB. */
[[nodiscard]] int warm_format_put(const struct warm *warm, MDB_txn *txn, uint64_t format);
/* Reads the format. Returns TIERS_CORRUPT if its row is missing or damaged, and TIERS_VERSION if
 * the format is unknown. */
[[nodiscard]] int warm_format_get(const struct warm *warm, MDB_txn *txn, uint64_t *ret_format);

/* Write and look for the empty row which says that no item block is left. The first returns an error
 * of LMDB. A lost row only costs another search for such blocks. */
[[nodiscard]] int warm_converted_put(const struct warm *warm, MDB_txn *txn);
bool warm_converted_get(const struct warm *warm, MDB_txn *txn);

/* Opens the trees "blocks" and "values". Returns an error of LMDB. */
[[nodiscard]] int warm_run_trees_open(struct warm *warm, MDB_txn *txn, unsigned flags);

/* Returns the snapshot's LMDB transaction, cursors and list of runs, as a struct warm_view. Call it
 * between warm_read_begin and warm_read_end. */
struct warm_view *warm_read_view(struct warm_read *read);
/* Removes the pages of a value in LMDB's map from the process's resident set. The page cache keeps
 * them, and pointers into them stay valid. */
void warm_unmap(struct warm_view *view, const void *value, size_t value_len);

/* Like warm_error, for errors within this transaction. If a full disk or a
 * quota cuts a write short, LMDB reports EIO; this function returns TIERS_NO_SPACE for it.
 *
 * The transaction may then be repeated, whatever the cause, even after a failed sync. It writes all
 * its pages anew, and no durable page refers to the old ones. */
#define warm_write_error(write, lmdb_error)                                                        \
    warm_write_error_at(write, lmdb_error, __FILE__, __LINE__)
[[nodiscard]] int warm_write_error_at(const struct warm_write *write, int lmdb_error,
                                      const char *file, int line);
/* Begins a write transaction like warm_write_begin, for a caller that puts and deletes no items. */
[[nodiscard]] int warm_transaction_begin(struct warm *warm, struct warm_write **ret_write);
/* Completes the new run, and adds it to the list. Call it before the commit. */
[[nodiscard]] int warm_run_end(struct warm_write *write);
/* Updates two totals when an entry becomes (`sign` 1) or ceases to be (-1) the newest of its key:
 * the estimated size of all newest entries, and the bytes of values that could move to the cold
 * tier. */
void warm_live_count(struct warm_write *write, const struct warm_entry *entry,
                     const struct warm_item *item, int sign);

/* Updates the totals of kept versions when one is added (`sign` 1) or removed (-1). */
void warm_kept_count(struct warm_write *write, size_t key_len, const struct warm_item *item,
                     int sign);
/* Writes the row with the totals of kept versions. Returns an error of LMDB. */
[[nodiscard]] int warm_kept_put(const struct warm_kept *kept, MDB_txn *txn, MDB_dbi meta);
/* Loads the totals of kept versions. Returns TIERS_CORRUPT if their row is damaged, or is missing
 * in a format that has it. */
[[nodiscard]] int warm_kept_load(struct warm *warm, MDB_txn *txn);

/* Counts a cold record in its segment, when an item begins (`sign` 1) or ceases (-1) to point to it.
 * If the segment has no row yet, one is made; the caller may set its size later in the transaction.
 * If the row did not count a record that is subtracted, this call or the commit fails with
 * TIERS_CORRUPT. */
[[nodiscard]] int warm_segment_live_count(struct warm_write *write, const struct warm_item *item,
                                          int sign);
/* Sums of cold records, for each segment. A zeroed struct is empty; the caller frees `items`. */
struct warm_segment_tallies {
    struct warm_segment_tally {
        uint64_t id;
        struct warm_segment_row counted; /* `bytes` is the end of the last record */
        struct warm_segment_row stored;  /* For the caller */
    } * items;                           /* In id order */
    size_t n, capacity;
};
/* Returns the segment's tally, and adds a zeroed one if there is none. Returns NULL if memory is
 * short. */
struct warm_segment_tally *warm_segment_tally_of(struct warm_segment_tallies *tallies, uint64_t id);
/* Counts the record of a cold item. Returns 0 or TIERS_NO_MEMORY. */
[[nodiscard]] int warm_segment_tallies_add(struct warm_segment_tallies *tallies,
                                           const struct warm_item *item);
/* Like warm_segments, within a transaction of LMDB. */
[[nodiscard]] int warm_segments_list(struct warm *warm, MDB_txn *txn,
                                     struct warm_segment **ret_segments, size_t *ret_n);
/* Writes the buffered `changes` into the rows of their segments. Call it before the commit. */
[[nodiscard]] int warm_segment_changes_put(struct warm_write *write);

/* Sets the fields of `usage` that are computed from LMDB's trees and from the list of runs. */
[[nodiscard]] int warm_usage_measure(const struct warm_view *view, struct warm_usage *usage);

#endif
