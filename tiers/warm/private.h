/* Shared by the files of the warm tier: warm.c (opening), read.c, write.c, segment.c, repack.c,
 * sweep.c, page_fill.c, copy.c, cursor.c, resident.c, scrub.c. No other part of the engine includes it.
 */
#ifndef TIERS_WARM_PRIVATE_H
#define TIERS_WARM_PRIVATE_H

#include "warm/census.h"
#include "warm/check.h"
#include "warm/codec.h"
#include "warm/long_keys.h"
#include "warm/row.h"
#include "warm/warm.h"

#include <lmdb.h>
#include <pthread.h>

#define WARM_SPACES     2
#define WARM_FILE_MODE  0600
#define WARM_PATH_BYTES 4096

/* The index has a higher format from its first item with claims on, from its first frame or
 * dictionary on, and from its first long key on. Each format includes those below. An older program
 * refuses it, instead of taking the item for damage. */
#define WARM_FORMAT           2
#define WARM_FORMAT_CLAIMS    3
#define WARM_FORMAT_FRAMES    4
#define WARM_FORMAT_LONG_KEYS 5

#define WARM_NOT_OPENED (-2)

struct warm {
    MDB_env *env;
    MDB_dbi main;
    MDB_dbi spaces[WARM_SPACES];
    MDB_dbi segments;
    MDB_dbi meta;
    int lock_fd;
    _Atomic int direct_fd;     /* For leaves.c; WARM_NOT_OPENED at first */
    struct warm_check checked; /* Result of the check at opening */
    bool made;                 /* The file was new at opening */
    struct warm_scrub *scrub;  /* The mover's; NULL: none */
    struct tiers_position opened_at;
    uint64_t page_bytes;
    uint64_t map_bytes;
    uint64_t write_bytes;      /* See warm_write_bytes_set */
    _Atomic uint64_t commits;  /* See warm_read_refresh */
    atomic_bool compresses;    /* See warm_compression_begin */
    atomic_bool has_long_keys; /* Set before the commit of the first one, for good */
    struct warm_dictionaries dictionaries;
    /* These three belong to the writer. */
    bool dictionaries_due; /* The next commit must write their row */
    struct warm_encoder encoder;
    struct warm_census census;
    /* The mutex guards the following fields. They describe the last committed transaction. */
    pthread_mutex_t mutex;
    struct tiers_position position;
    struct warm_usage usage;
    uint64_t next_segment;
    uint64_t format;
};

/* Changes to a segment's live records that are not yet in its row. */
struct warm_segment_change {
    uint64_t id;
    int64_t bytes;
    int64_t records;
};

/* Most transactions touch the items of one or two segments. */
#define WARM_SEGMENT_CHANGES_MAX 8

/* The highest key of a space. */
struct warm_last_key {
    bool known;
    uint16_t len; /* 0: the space is empty */
    unsigned char bytes[TIERS_KEY_BYTES_MAX];
};

struct warm_write {
    struct warm *warm;
    MDB_txn *txn;
    /* One cursor per space, opened on demand. The next key is usually near, so that the cursor
     * stays on its page. LMDB closes cursors with the transaction. */
    MDB_cursor *cursors[WARM_SPACES];
    struct warm_last_key last[WARM_SPACES];
    struct warm_segment_change changes[WARM_SEGMENT_CHANGES_MAX]; /* Most recently used first */
    size_t n_changes;
    struct tiers_position position;
    struct warm_usage usage;
    uint64_t next_segment;
    uint64_t format;
    struct warm_census census;
    uint64_t passed_digests; /* Growth of the digests that the scrubber has already passed */
    uint64_t long_changes;   /* Of long keys, since warm_spill_if_due has counted them */
    bool disk_short; /* At the beginning. By the time of a failure, space may be free again */
};

/* Translates an error of LMDB: 0, an MDB_ code or an errno value. */
int warm_error(int lmdb_error);

/* The lowest format that is not below `format` and has such items. */
uint64_t warm_format_with(uint64_t format, const struct warm_item *item);
/* The row that names the format. Returns an error of LMDB. */
int warm_format_put(const struct warm *warm, MDB_txn *txn, uint64_t format);
/* TIERS_CORRUPT: it is missing or damaged. TIERS_VERSION: it names an unknown format. */
int warm_format_get(const struct warm *warm, MDB_txn *txn, uint64_t *ret_format);

/* The row with the number of long keys. Returns an error of LMDB. */
int warm_long_count_put(const struct warm *warm, MDB_txn *txn, uint64_t n);

/* For resident.c, between begin and end. Returns the bytes in the map that name the root of a
 * tree. False: LMDB does not return them. */
bool warm_read_tree_row(struct warm_read *read, const char *name, MDB_val *ret_row);
struct warm_long_keys warm_read_long_keys(const struct warm_read *read, enum tiers_space space);
/* Takes the folios of an inline value out of the resident set. The page cache keeps them, and
 * pointers into them stay valid. */
void warm_unmap(struct warm_read *read, const void *value, size_t value_len);
const struct warm *warm_read_warm(const struct warm_read *read);

/* For repack.c and others. Like warm_error, for errors within this transaction. If a full disk or a
 * quota cuts a write short, LMDB reports EIO; this function returns TIERS_NO_SPACE for it.
 *
 * The transaction may then be repeated, whatever the cause, even after a failed sync. It writes all
 * its pages anew, and no durable page refers to the old ones. */
int warm_write_error(const struct warm_write *write, int lmdb_error);
/* Returns the space's cursor, at any position. The caller does not close it. */
int warm_write_cursor(struct warm_write *write, enum tiers_space space, MDB_cursor **ret_cursor);

static inline struct warm_long_keys warm_write_long_keys(const struct warm_write *write,
                                                         enum tiers_space space)
{
    return (struct warm_long_keys){write->txn, write->warm->meta, space};
}

/* Counts a live record: an item points to it now. If the segment has no row yet, one is made; the
 * caller may put it later in the transaction. */
int warm_segment_live_add(struct warm_write *write, const struct cold_location *location);
/* Uncounts a live record: the item that pointed to it is gone. TIERS_CORRUPT, now or from the
 * commit: the segment's row did not count it. */
int warm_segment_live_remove(struct warm_write *write, const struct cold_location *location);
/* Writes the pending changes into the rows. Call it before the commit. */
int warm_segment_changes_put(struct warm_write *write);

/* Free space for this process on the disk of the index. UINT64_MAX: it cannot tell. */
uint64_t warm_disk_free_bytes(const struct warm *warm);

/* Sets the figures that LMDB knows, such as used_bytes and keys, and the limits of the next
 * transaction. */
int warm_usage_measure(struct warm *warm, MDB_txn *txn, struct warm_usage *usage);

#endif
