/* The list of the runs, as of one transaction, and its row in the tree "meta".
 *
 * A run is a sorted sequence of entries, in blocks (warm/block.h). Each transaction that changes items
 * adds one. The newest run that has a key decides; the entries in older ones are *garbage*. The oldest
 * run is the *base*, which has no deleted keys. Below it lie the rows of an earlier format, until merges
 * have moved them. An index of such a format has no runs.
 *
 * A snapshot holds a reference to its list. A write transaction changes a copy, and publishes it with
 * its commit. From then on the list never changes.
 *
 * The row has the numbers of struct warm_totals, then the id, the entries and the weight of each run,
 * oldest first. See warm/row.h.
 */
#ifndef TIERS_WARM_RUNS_H
#define TIERS_WARM_RUNS_H

#include "warm/block.h"
#include "warm/row.h"

#include <stdatomic.h>

#define WARM_META_RUNS "runs"
#define WARM_RUNS_MAX  48

/* How far the major merge has come since the opening. Zeros: it has not begun. */
struct warm_hand {
    uint64_t rounds;
    struct warm_name next; /* Its next key */
};

struct warm_run {
    uint8_t id;       /* 0: the base. The id of a run that is gone is used again */
    uint8_t into;     /* Not stored. The run into which this one is being merged; 0: none */
    bool is_filtered; /* Not stored. `filter` has all keys */
    uint64_t entries;
    uint64_t weight;            /* See warm_entry_weight */
    struct warm_filter *filter; /* NULL for the base */
    uint64_t file_check;        /* See warm/filter_file.h */
};

struct warm_totals {
    uint64_t keys, long_keys, system_keys; /* See warm_usage */
    uint64_t rows;                         /* Of an earlier format */
    uint64_t live_weight;                  /* Of the entries in runs that are no garbage */
    uint64_t movable_bytes;                /* That their values would free by becoming cold */
    uint64_t next_value;                   /* The next key in the tree "values" */
    /* The digests of the rows, the checks of the blocks, and the keys of the tree "values" */
    uint64_t sum;
};

struct warm_runs {
    atomic_uint references;
    size_t transaction; /* LMDB's id of it */
    bool has_kept;      /* Not stored. See warm_read_has_kept */
    struct warm_totals totals;
    size_t n;
    struct warm_run runs[WARM_RUNS_MAX]; /* The oldest first */
    struct warm_hand hand;               /* Not stored */
};

/* A copy of `runs`, or an empty list for NULL. NULL: out of memory. */
struct warm_runs *warm_runs_copy(const struct warm_runs *runs);
void warm_runs_release(struct warm_runs *runs); /* NULL is ignored */

/* Whether a minor merge still adds keys to the run at this place. */
static inline bool warm_runs_is_target(const struct warm_runs *runs, size_t place)
{
    return place + 1 < runs->n && runs->runs[place + 1].into == runs->runs[place].id;
}

/* An id that no run has. */
uint8_t warm_runs_id_free(const struct warm_runs *runs);
/* Inserts a run, which brings the only reference to a filter. The list must have room. */
void warm_runs_insert(struct warm_runs *runs, size_t at, const struct warm_run *run);
/* Removes the runs that are empty and get no more entries, except the base. */
void warm_runs_tidy(struct warm_runs *runs);

/* Bit `i` is set if run `i` may have the key, which has its space. */
uint64_t warm_runs_select(const struct warm_runs *runs, const MDB_val *key);

/* Fills an empty list from its row, with empty filters. 0, TIERS_CORRUPT, TIERS_NO_MEMORY. */
int warm_runs_load(struct warm_runs *runs, MDB_txn *txn, MDB_dbi meta);
/* Returns an error of LMDB. */
int warm_runs_put(const struct warm_runs *runs, MDB_txn *txn, MDB_dbi meta);

#endif
