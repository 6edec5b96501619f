/* Shifts keys that were read at one revision to another one, by the changes that the history has between the
 * two. Part of a call. */
#ifndef TIERKV_API_ETCD_SHIFT_H
#define TIERKV_API_ETCD_SHIFT_H

#include "api/etcd/span.h"

struct call;
enum step;

enum shift_way {
    /* To `upto`. Each row may be as of any revision from `after` to `upto`. */
    SHIFT_FORWARD,
    /* To `after`, for rows as of `upto`. Rows that are newer than `after` may be left out. */
    SHIFT_BACK,
    /* There are no rows: only `grown` is wanted. */
    SHIFT_COUNT,
    /* To `after`, for the one key of the span, which existed then. There is no row yet. */
    SHIFT_KEY,
};

struct shift {
    /* Question */
    enum shift_way way;
    struct span span;
    uint64_t after, upto;
    struct etcd_kvs *kvs; /* By key, in call->work. Rows outside the span stay as they are */
    bool values;
    size_t keep; /* On the way back, rows beyond this number get only their keys */
    enum step (*then)(struct call *call);

    /* Answer */
    bool lost;     /* The history cannot tell. The rows are of no use then */
    int64_t grown; /* Of SHIFT_COUNT: keys created, less keys deleted */

    size_t next; /* For shift.c */
};

/* Works on call->shift, whose question is filled in and whose rest is zero. */
enum step shift_begin(struct call *call);

#endif
