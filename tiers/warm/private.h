/* Shared by the files of the warm tier. No other part of the engine includes it. */
#ifndef TIERS_WARM_PRIVATE_H
#define TIERS_WARM_PRIVATE_H

#include "warm/append.h"
#include "warm/census.h"
#include "warm/codec.h"
#include "warm/long_keys.h"
#include "warm/row.h"
#include "warm/warm.h"
#include "warm/written.h"

#include <lmdb.h>
#include <pthread.h>

#define WARM_FILE_MODE  0600
#define WARM_PATH_BYTES 4096

/* The index has a higher format from its first item with claims on, from its first frame or
 * dictionary on, from its first long key on, once it may have runs, from its first kept version or twin on, and from its first wide block on. Each format includes those below. An older program
 * refuses it, instead of taking the item for damage. */
#define WARM_FORMAT           2
#define WARM_FORMAT_CLAIMS    3
#define WARM_FORMAT_FRAMES    4
#define WARM_FORMAT_LONG_KEYS 5
#define WARM_FORMAT_RUNS      6
#define WARM_FORMAT_KEPT      7
#define WARM_FORMAT_WIDE      8

#define WARM_NOT_OPENED (-2)
/* A transaction that may add a run first merges, if there are this many. */
#define WARM_RUNS_URGENT (WARM_RUNS_MAX - 8)
#define WARM_MOVES       (1u << 18)

/* See warm/merge.h. */
struct warm_span {
    struct warm_name first, last;
};

struct warm {
    MDB_env *env;
    MDB_dbi main;
    MDB_dbi trees[WARM_TREES]; /* The last two from WARM_FORMAT_RUNS on */
    MDB_dbi segments;
    MDB_dbi meta;
    int lock_fd;
    _Atomic int direct_fd;    /* For leaves.c; WARM_NOT_OPENED at first */
    bool is_checked;          /* See warm_checked */
    bool adds_up;             /* See warm_adds_up */
    bool has_damaged_pages;   /* Only the lenient check has accepted the file */
    struct warm_scrub *scrub; /* The mover's; NULL: none */
    uint64_t page_bytes;
    uint64_t map_bytes;
    _Atomic uint64_t commits;              /* See warm_read_refresh */
    atomic_bool compresses;                /* See warm_compression_begin */
    atomic_bool may_have_runs;             /* See warm_runs_begin */
    atomic_bool may_be_wide;               /* See warm_wide_begin */
    atomic_bool may_overwrite;             /* See warm_overwrite_allow */
    atomic_bool has_peers;                 /* The owner has said that it may not overwrite */
    atomic_bool is_inexact;                /* See warm_is_inexact */
    atomic_bool is_cached;                 /* See warm_cached_set */
    atomic_bool has_long_keys[WARM_TREES]; /* Set before the commit of the first one, for good */
    struct warm_dictionaries dictionaries;
    /* These belong to the writer. */
    bool dictionaries_due; /* The next commit must write their row */
    bool has_vital;        /* See warm/vital.h */
    struct warm_encoder encoder;
    struct warm_census census;
    /* By the hash of a key: the low bits of the last transaction that has changed it, flushes aside. See put.c */
    uint32_t *moves;
    size_t n_frozen;              /* See warm_runs_freeze */
    uint8_t unreadable_run;       /* Where the last merge or filter has met damage; 0: unknown */
    struct warm_name filter_hand; /* The last key of a filter that is being filled */
    struct warm_name
        twins_hand; /* The last block of warm_twins_step. Without a length, only its run */
    /* The mutex guards the following fields, which only the writer changes, the litter aside. They describe
     * the last committed transaction. */
    pthread_mutex_t mutex;
    struct warm_runs *runs;
    struct warm_runs *runs_coming; /* Of a commit that is under way; else NULL */
    struct tiers_position position;
    struct warm_usage usage; /* Its cold keys include kept versions */
    struct warm_kept kept;
    uint64_t next_segment;
    uint64_t format;
    struct warm_written written;
    _Atomic uint64_t lists; /* See warm_lists_take. Needs no mutex */
    struct {
        bool is_noted;
        struct warm_span span;
    } litter;
};

/* Changes to a segment's live records that are not yet in its row. */
struct warm_segment_change {
    uint64_t id;
    int64_t bytes;
    int64_t records;
};

/* Most transactions touch the items of one or two segments. */
#define WARM_SEGMENT_CHANGES_MAX 8

struct warm_write {
    struct warm_view view; /* LMDB closes its cursors with the transaction */
    struct warm_name last; /* The last key that was put or deleted */
    struct warm_run run;   /* The new one. The list gets it with the commit */
    struct warm_appender appender;
    uint64_t *hashes; /* Of its keys, for its filter */
    size_t hashes_max;
    struct warm_segment_change changes[WARM_SEGMENT_CHANGES_MAX]; /* Most recently used first */
    size_t n_changes;
    struct tiers_position position;
    struct warm_usage usage;
    struct warm_kept kept;
    uint64_t next_segment;
    uint64_t format;
    struct warm_census census;
    uint64_t passed_sum;    /* Growth of the sum in the part that the scrubber has passed */
    uint64_t changed_bytes; /* Since the last spill, estimated */
    uint64_t spilled_bytes; /* The same, before it */
    enum warm_cause cause;
    bool disk_short; /* At the beginning. By the time of a failure, space may be free again */
};

/* See warm/twins.h. Earlier releases could not keep twins true, so it takes warm_wide_begin, too. */
static inline bool warm_is_alone(const struct warm *warm)
{
    return warm->may_overwrite && warm->may_be_wide;
}

/* As warm_open, only for reading. It checks the structure of the whole file, but no block and no item. */
int warm_open_damaged(const char *directory, struct warm **ret_warm, char *error_text,
                      size_t error_text_size);

/* Reads a whole index that is closed. 0: it has no damage, or only such as the engine endures. */
int warm_structure_check(const char *directory);
/* The same. It also tells whether there is such damage, and describes what it finds. */
int warm_index_check(const char *directory, bool *ret_has_damaged_blocks, char *error_text,
                     size_t error_text_size);
/* Opens a file for reads that bypass the page cache, if the file system can do that. Tries one into `page`, which is
 * aligned. Returns as file_open does. */
int warm_uncached_open(const char *path, void *page, size_t page_bytes);
/* Locks the directory against other processes. The caller closes *ret_fd, which is set after some failures, too. */
int warm_directory_lock(const char *directory, int *ret_fd, char *error_text,
                        size_t error_text_size);

/* Translates an error of LMDB: 0, an MDB_ code or an errno value. */
int warm_error(int lmdb_error);

/* The lowest format that is not below `format` and has such rows. */
uint64_t warm_format_with(uint64_t format, size_t key_len, const struct warm_item *item);
/* The row that names the format. Returns an error of LMDB. */
int warm_format_put(const struct warm *warm, MDB_txn *txn, uint64_t format);
/* TIERS_CORRUPT: it is missing or damaged. TIERS_VERSION: it names an unknown format. */
int warm_format_get(const struct warm *warm, MDB_txn *txn, uint64_t *ret_format);

/* The row with the number of long keys. Returns an error of LMDB. */
int warm_long_count_put(const struct warm *warm, MDB_txn *txn, uint64_t n);

/* Opens the trees "blocks" and "values". Returns an error of LMDB. */
int warm_run_trees_open(struct warm *warm, MDB_txn *txn, unsigned flags);

/* The snapshot, between begin and end. */
struct warm_view *warm_read_view(struct warm_read *read);
/* Takes the folios of an inline value out of the resident set. The page cache keeps them, and
 * pointers into them stay valid. */
void warm_unmap(struct warm_view *view, const void *value, size_t value_len);

/* Like warm_error, for errors within this transaction. If a full disk or a
 * quota cuts a write short, LMDB reports EIO; this function returns TIERS_NO_SPACE for it.
 *
 * The transaction may then be repeated, whatever the cause, even after a failed sync. It writes all
 * its pages anew, and no durable page refers to the old ones. */
int warm_write_error(const struct warm_write *write, int lmdb_error);
/* As warm_write_begin, for a transaction that puts and deletes no items. */
int warm_transaction_begin(struct warm *warm, struct warm_write **ret_write);
/* Completes the new run, and adds it to the list. Call it before the commit. */
int warm_run_end(struct warm_write *write);
/* Counts an entry of a run that begins (`sign` 1) or ends (-1) to be the newest of its key. */
void warm_live_count(struct warm_write *write, const struct warm_entry *entry,
                     const struct warm_item *item, int sign);

/* In kept.c. Counts an item of the kept space in the same way. */
void warm_kept_count(struct warm_write *write, size_t key_len, const struct warm_item *item,
                     int sign);
/* The row of the totals. The first returns an error of LMDB. */
int warm_kept_put(const struct warm_write *write);
int warm_kept_load(struct warm *warm, MDB_txn *txn);

/* Counts a live record: an item points to it now. If the segment has no row yet, one is made; the
 * caller may put it later in the transaction. */
int warm_segment_live_add(struct warm_write *write, const struct cold_location *location);
/* Uncounts a live record: the item that pointed to it is gone. TIERS_CORRUPT, now or from the
 * commit: the segment's row did not count it. */
int warm_segment_live_remove(struct warm_write *write, const struct cold_location *location);
/* Writes the pending changes into the rows. Call it before the commit. */
int warm_segment_changes_put(struct warm_write *write);

/* Sets the figures that follow from the trees and from the runs. */
int warm_usage_measure(const struct warm_view *view, struct warm_usage *usage);

#endif
