/* A query to the history for the revisions that have changed some key ranges, the newest first. */
#ifndef TIERKV_HISTORY_QUERY_REVISIONS_H
#define TIERKV_HISTORY_QUERY_REVISIONS_H

#include "history/query/versions.h"
#include "history/span.h"

/* A revision lists at most this many changes, or about history_changes.bytes_max. Further changes
 * are only counted. */
#define HISTORY_REVISION_CHANGES_MAX 100

struct history_revision {
    uint64_t revision, time_ms;
    struct history_authorship authorship;
    size_t first, n; /* The revision's slice of history_changes.changes, in key order */
    size_t n_left_out;
};

/* The query and its answer. One query does a limited amount of work, so an answer may be empty
 * although `next` says that more pages follow. */
struct history_revisions {
    uint64_t before; /* Only revisions before this one; UINT64_MAX: all */
    size_t n_max;    /* The most revisions to return; at least 1 */
    bool with_values;

    struct history_revision *revisions;
    size_t n;
    uint64_t next;      /* The `before` of the next page; 0: this is the last */
    uint64_t oldest_ms; /* The history is complete from this time on; 0: not known */

    size_t n_spans;
    struct history_span spans[]; /* The key ranges, sorted and disjoint */
};

#endif
