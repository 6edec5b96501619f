/* Takes rows that were read at one revision to another one, by the changes that the history has between the
 * two. Part of a call. */
#ifndef TIERKV_CORE_KV_REBASE_H
#define TIERKV_CORE_KV_REBASE_H

#include "core/kv/rows.h"
#include "core/kv/step.h"
#include "core/kv/view.h"

enum rebase_way {
    /* To `upto`. Each row may be as of any revision from `after` to `upto`. */
    REBASE_FORWARD,
    /* To `after`, for rows as of `upto`. */
    REBASE_BACK,
    /* There are no rows: only `grown` is wanted. */
    REBASE_COUNT,
};

struct rebase {
    /* Question */
    enum rebase_way way;
    struct kv_span span;
    const struct kv_view *view; /* Changes of other keys do not count. NULL: all do */
    uint64_t after, upto;
    struct kv_rows *rows; /* By key. Those outside the span stay as they are */
    struct arena *arena;  /* Of the rows */
    bool values;
    size_t keep; /* On the way back, rows beyond this number get only their keys */
    bool counts; /* Otherwise some of those keys may not have existed */
    /* On the way back, so many changed keys and bytes of their values are enough. The span may then be cut */
    size_t keys_enough, bytes_enough;
    kv_resume *then;

    /* Answer */
    bool
        is_lost; /* The history cannot tell; call->oldest and call->cause say why. The rows are of no use */
    bool is_cut;   /* The span ends earlier, and so do the rows. Its `to` lies in call->work */
    int64_t grown; /* Of REBASE_COUNT: keys created, less keys deleted */

    /* For rebase.c */
    size_t next;
    bool is_abridged; /* Of some revisions only the deletes are known */
};

/* Works on call->rebase, whose question is filled in and whose rest is zero. */
enum kv_step rebase_begin(struct kv_call *call);
/* After an operation that has asked the history: whether it has failed because there is none that works. */
bool rebase_lacks_history(struct kv_call *call);

#endif
