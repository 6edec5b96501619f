/* Rebasing converts rows that were read at one revision to another revision. It uses the changes
 * that the history has between the two. It runs as steps of a call (call.h). */
#ifndef TIERKV_CORE_KV_REBASE_H
#define TIERKV_CORE_KV_REBASE_H

#include "core/kv/rows.h"
#include "core/kv/step.h"
#include "core/kv/view.h"

enum rebase_way {
    /* Update the rows to revision `upto`. Each row may have been read at any revision from `after`
     * to `upto`. */
    REBASE_FORWARD,
    /* Roll rows that were read at revision `upto` back to revision `after`. Keys that were created
     * in between may be missing from the rows. */
    REBASE_BACK,
    /* Compute only `grown`, the change in the number of keys. No rows are used. */
    REBASE_COUNT,
};

struct rebase {
    /* Input, set by the caller. */
    enum rebase_way way;
    struct kv_span span;
    const struct kv_view *view; /* If not NULL, changes outside these ranges are ignored */
    uint64_t after, upto;
    struct kv_rows *rows; /* Sorted by key. Rows outside `span` are not changed. */
    struct arena *arena;  /* The arena that holds the rows */
    bool values;
    size_t keep; /* For REBASE_BACK, rows after the first `keep` get only their keys */
    /* The number of rows must be exact. Without this, rows after the first `keep` may be keys that
     * did not exist. */
    bool counts;
    /* For REBASE_BACK, limits for the number of changed keys and the bytes of their values. At a
     * limit the span may be shortened; see `is_cut`. */
    size_t keys_enough, bytes_enough;
    /* The rebase only saves other work. It is lost unless the changes are at hand in memory. */
    bool is_optional;
    /* For REBASE_BACK, the history has already answered a query for the changes after `after`. */
    bool is_known;
    kv_resume *then;

    /* Output. */
    /* The history lacks the needed changes, so the rows are invalid. call->oldest and call->cause
     * say why. */
    bool is_lost;
    /* `span` and the rows were shortened. The new span.to is allocated in call->work. */
    bool is_cut;
    int64_t grown; /* For REBASE_COUNT, keys created minus keys deleted */

    /* Private to rebase.c. */
    size_t next;
    bool is_abridged; /* For some revisions, the history knows only the deletes */
};

/* Starts the rebase that call->rebase describes. Its input fields must be set, and all others must
 * be zero. */
enum kv_step rebase_begin(struct kv_call *call);
/* Returns whether a history query has failed because the history is disabled or broken. Also copies
 * call->status to call->cause. */
bool rebase_lacks_history(struct kv_call *call);

#endif
