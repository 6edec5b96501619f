/* The list of the runs, as of one transaction, and its row in the tree "meta".
 *
 * A run is a sorted sequence of entries, in blocks (warm/block/block.h). Each transaction that changes
 * items adds one. The newest run that has a key decides; the entries in older ones are *garbage*.
 * The oldest run is the *base*, which has no deleted keys. Keys of an earlier format, with one LMDB
 * row each, count as older than the base until merges have moved them into it. An index of such a
 * format has no runs.
 *
 * A snapshot holds a reference to its list. A write transaction changes a copy, and publishes it
 * with its commit. From then on the list never changes.
 *
 * The list's row has the numbers of struct warm_totals, then the id, the number of entries and the
 * weight (estimated size) of each run, oldest first. See warm/row.h.
 */
#ifndef TIERS_WARM_RUNS_H
#define TIERS_WARM_RUNS_H

#include "warm/block/block.h"
#include "warm/row.h"

#include <stdatomic.h>

#define WARM_META_RUNS "runs"
#define WARM_RUNS_MAX  48

/* The progress of the major merge (warm/merge.h), which cycles through all keys and moves them into
 * the base. Counted since the index was opened. All zeros: the merge has not begun. */
struct warm_merge_progress {
    uint64_t rounds;
    struct warm_name next; /* The next key to merge */
};

struct warm_run {
    uint8_t id;       /* 0: the base. The ids of removed runs are reused */
    uint8_t into;     /* Id of the run into which this run is being merged, or 0. Not stored */
    bool is_filtered; /* `filter` has all keys of the run. Not stored */
    uint64_t entries;
    /* The run's estimated size in bytes: the sum of warm_entry_weight over all entries. */
    uint64_t weight;
    struct warm_filter *filter; /* The Bloom filter. NULL for the base */
    uint64_t file_check;        /* Checksum of the filter's file (warm/filter_file.h), or 0 */
};

struct warm_totals {
    /* Numbers of keys: all user and system keys, those longer than TIERS_KEY_BYTES_MAX, and the
     * system keys that are not that long. */
    uint64_t keys, long_keys, system_keys;
    /* Number of keys that are not in runs, but still have an LMDB row each, as in earlier formats.
     */
    uint64_t rows;
    uint64_t live_weight; /* Estimated bytes of the entries in runs that are not garbage */
    /* Bytes that moving the values of all non-garbage entries to the cold tier would free. */
    uint64_t movable_bytes;
    /* Large values are stored in the LMDB tree "values", under serial numbers. This is the last
     * number used. */
    uint64_t next_value;
    /* The sum of the digests of earlier-format rows, the checksums of all blocks, and the keys of
     * the tree "values". A full check recomputes it to detect lost rows. */
    uint64_t sum;
};

struct warm_runs {
    atomic_uint references;
    size_t transaction; /* LMDB's id of the transaction that this list describes */
    /* Some earlier version of a key (tiers/kept.h) has its value in the cold tier. Not stored. */
    bool has_kept;
    struct warm_totals totals;
    size_t n;
    struct warm_run runs[WARM_RUNS_MAX]; /* The oldest first */
    struct warm_merge_progress progress; /* Progress of the major merge. Not stored */
};

/* Returns a copy of `runs` with one reference, or an empty list if `runs` is NULL. Returns NULL if
 * memory is short. */
struct warm_runs *warm_runs_copy(const struct warm_runs *runs);
void warm_runs_release(struct warm_runs *runs); /* NULL is ignored */

/* Whether the run at index `place` is the target of an unfinished minor merge (warm/merge.h), and
 * so still gains keys from newer runs. */
static inline bool warm_runs_is_target(const struct warm_runs *runs, size_t place)
{
    return place + 1 < runs->n && runs->runs[place + 1].into == runs->runs[place].id;
}

/* Returns an id that no run has. */
uint8_t warm_runs_id_free(const struct warm_runs *runs);
/* Inserts a run at index `at`. The list takes over the only reference to the run's filter. The list
 * must have room. */
void warm_runs_insert(struct warm_runs *runs, size_t at, const struct warm_run *run);
/* Removes the runs that are empty and get no more entries, except the base. */
void warm_runs_tidy(struct warm_runs *runs);

/* Returns a mask in which bit `i` is set if run `i` may contain `key`. The key begins with the byte
 * of its space. */
uint64_t warm_runs_select(const struct warm_runs *runs, const MDB_val *key);

/* Fills an empty list from its row, with empty filters. 0, TIERS_CORRUPT, TIERS_NO_MEMORY. */
[[nodiscard]] int warm_runs_load(struct warm_runs *runs, MDB_txn *txn, MDB_dbi meta);
/* Writes the list into its row. Returns an error of LMDB. */
[[nodiscard]] int warm_runs_put(const struct warm_runs *runs, MDB_txn *txn, MDB_dbi meta);

#endif
