/* The revisions that have changed some ranges of keys, the newest first, as the history answers. */
#ifndef TIERKV_CLUSTER_HISTORY_REVISIONS_H
#define TIERKV_CLUSTER_HISTORY_REVISIONS_H

#include "cluster/history/span.h"
#include "cluster/history/versions.h"

/* A revision lists so many changes, or about history_changes.bytes_max. It only counts the others. */
#define HISTORY_REVISION_CHANGES_MAX 100

struct history_revision {
    uint64_t revision, time_ms;
    struct history_origin origin;
    size_t first, n; /* Its part of history_changes.changes, in the order of the keys */
    size_t n_left_out;
};

/* Question and answer. The work is limited, so an answer may be empty and still have `next`. */
struct history_revisions {
    uint64_t before; /* UINT64_MAX: all */
    size_t n_max;    /* At least 1 */
    bool with_values;

    struct history_revision *revisions;
    size_t n;
    uint64_t next;      /* `before` for the rest; 0: there is none */
    uint64_t oldest_ms; /* See history_versions */

    size_t n_spans;
    struct history_span spans[]; /* In order, and apart from each other */
};

#endif
