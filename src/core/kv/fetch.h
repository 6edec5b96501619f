/* Reads keys as all of them were at one revision. It checks no rights. Part of a call. */
#ifndef TIERKV_CORE_KV_FETCH_H
#define TIERKV_CORE_KV_FETCH_H

#include "core/kv/rebase.h"
#include "core/kv/request.h"

struct fetch {
    /* Question */
    struct kv_span span;
    const struct kv_view *view; /* The parts of the span to read. NULL: all of it */
    uint64_t at;                /* The revision; 0: the present one */
    bool is_at_own;             /* The call itself has chosen `at`, a moment ago */
    bool values;
    bool is_past; /* The client has named `at`, and gets the values: see secret.h */
    bool relists; /* See kv_list.relists */
    size_t keep;  /* It needs no more rows */
    /* In place of `keep`: it needs only the rows that this request selects. It counts. May be NULL */
    const struct kv_range *search;
    /* As in struct kv_list. A separator follows the first `prefix_len` bytes of a key. */
    struct kv_bytes separator;
    size_t prefix_len, bytes_enough, bytes_max;
    bool counts, details;
    bool
        wants_absence; /* Otherwise a single key that is absent may have been deleted just after `revision` */
    bool borrows; /* The row of a single key may point into call->record */
    bool
        borrows_page; /* The rows of a sole, small page may point into it, until the call's next step. False once they do not */
    bool avoids_value; /* A single key is read by a page: that is slower, but touches no value */
    bool peeks;        /* The look-up of a single key counts as no access */
    bool tolerates_damage; /* A single key whose value cannot be read is no failure */
    bool ignores_changes;  /* The pages stay as they were read */
    kv_resume *then;

    /* Answer */
    bool is_lost; /* There is none: see rebase.is_lost */
    bool is_unreadable;
    bool is_inexact;      /* Changes were ignored, in the rows or in the count */
    bool is_cut;          /* Rows that it has counted, or that its search has found, are left out */
    struct kv_rows rows;  /* By key */
    size_t bytes;         /* Of their keys and values, about */
    uint64_t count;       /* Of all keys of the span if it counts, else of the rows */
    struct kv_bytes next; /* Where further keys may be. Empty: there are none */
    uint64_t revision;    /* The rows are as of this revision */
    uint64_t present;     /* Of the store */

    /* For fetch.c and fetch_key.c */
    kv_resume *found;
    struct kv_span rest; /* Of the part that is read or counted */
    struct kv_rows page; /* In call->scratch, on its way back */
    struct kv_rows best; /* Of a search, in call->scratch: those that may be in the answer */
    size_t best_bytes;   /* Of that arena, after the others were last dropped */
    uint64_t asked_at;   /* `at`, while the value of one of them is read */
    size_t n_pages;
    size_t n_read;    /* Rows of call->range that count */
    bool is_page_cut; /* The last page was used only in part */
    bool subtracts; /* `count` began with a cached one, and `rest` lies between that and the span */
};

/* Works on call->fetch, whose question is filled in and whose rest is zero. Rows lie in the call's arenas. */
enum kv_step fetch_begin(struct kv_call *call);
/* The same for the one key of the span, but the answer is call->record; NULL: it is absent. The revision
 * must be applied. */
enum kv_step fetch_key(struct kv_call *call, kv_resume *found);
/* Follows fetch->is_lost. A revision that the client has named is compacted. A read of the present begins
 * `again`, a few times. */
enum kv_step fetch_lost(struct kv_call *call, kv_resume *again);

#endif
