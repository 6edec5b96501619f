/* Picks from one volume's index the rows that a page of revisions lists (revisions.h): the first
 * keys of the newest revisions. All other rows are only counted, and never sorted.
 *
 * One thread. The functions return 0 or a negative errno number. history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_QUERY_SHORTLIST_H
#define TIERKV_HISTORY_QUERY_SHORTLIST_H

#include "history/journal/row_list.h"
#include "history/journal/rows.h"

struct shortlist_revision {
    uint64_t revision;
    size_t n_changes; /* All its changes within the spans */
};

struct shortlist {
    /* Input. The other fields must begin as zeros. */
    const struct history_span *spans; /* Sorted and disjoint */
    size_t n_spans;
    uint64_t before; /* Only revisions before this one */
    size_t revisions_max;
    size_t rows_max; /* For each revision */

    struct shortlist_revision *revisions; /* The newest first */
    size_t n, capacity;
    struct row_list rows; /* Sorted by revision, then by key */
    bool has_older;       /* The volume has further revisions within the spans */
    size_t n_rows_read;   /* From a file */
};

/* Fills the list from the volume that is being written. */
int shortlist_from_memory(struct shortlist *list, const struct rows *rows);
/* Fills the list from a finished volume, whose file must be open. */
int shortlist_from_file(struct shortlist *list, const struct volume *volume);
/* Also needed after a failure. */
void shortlist_free(struct shortlist *list);

#endif
