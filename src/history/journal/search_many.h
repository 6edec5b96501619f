/* Finds the last change of each of many keys in the indexes of a series of volumes. The search goes
 * from the newest volume back, one volume in each step. The series may grow and lose its oldest
 * volumes between two steps, but must not be rearranged (n_rearrangements in volume_series.h).
 *
 * The functions return 0 or a negative errno number. history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_JOURNAL_SEARCH_MANY_H
#define TIERKV_HISTORY_JOURNAL_SEARCH_MANY_H

#include "history/journal/volume_series.h"

struct search_many_key {
    /* The caller sets the key, and zeroes the rest. The revision stays 0 if no row is found. */
    struct tree_row row;
    uint64_t before; /* The caller wants the key's last change before this revision */
    uint64_t volume; /* The serial of the row's volume: see n_removed in volume_series.h */
    uint64_t hash;   /* Private */
};

/* A zeroed search is done. */
struct search_many {
    struct volume_series *series;
    uint64_t volume; /* The serial of the volume that was searched last */
    /* The keys that are not found yet. They are sorted by hash, and so by their filter's block. The
     * array has room for as many again. */
    struct search_many_key **wanted;
    size_t n;
};

/* Searches the volume being written. `keys` must stay in place until the search is closed. The
 * caller closes it even after a failure. */
int search_many_begin(struct search_many *search, struct volume_series *series,
                      struct search_many_key *keys, size_t n);
bool search_many_is_done(const struct search_many *search);
/* Searches the next volume. After a failure, the rows found so far are right, but no step may
 * follow. */
int search_many_step(struct search_many *search);
void search_many_close(struct search_many *search);
/* Does a whole search at once. */
int search_many_run(struct volume_series *series, struct search_many_key *keys, size_t n);

#endif
