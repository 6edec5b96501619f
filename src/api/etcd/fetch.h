/* Reads the keys of a span, as all of them were at one revision. Part of a call. */
#ifndef TIERKV_API_ETCD_FETCH_H
#define TIERKV_API_ETCD_FETCH_H

#include "api/etcd/span.h"

#include <stdint.h>

struct call;
enum step;

struct fetch {
    /* Question */
    struct span span;
    bool values;
    bool
        exact; /* Otherwise a single key that is absent may have been deleted just after `revision` */
    size_t
        keep; /* Keys beyond this number are only counted. Unless it is SIZE_MAX, so are those beyond 16 MiB */
    uint64_t at; /* The revision; 0: the present one */
    enum step (*then)(struct call *call);

    /* Answer */
    bool lost;           /* There is none: the history cannot tell what the keys were */
    struct etcd_kvs kvs; /* By key, in call->work */
    uint64_t count;      /* Of all keys of the span */
    uint64_t revision;   /* The keys are as of this revision */
    uint64_t present;    /* The revision for the answer's header */

    /* For fetch.c */
    struct span rest; /* Still to be read or counted */
    size_t slack;     /* Rows that the next page reads beyond the need */
    bool subtracts;   /* `count` began with a mark, and `rest` lies between the mark and the span */
    bool inexact;     /* Changes are missing from `count` */
};

/* Works on call->fetch, whose question is filled in and whose rest is zero. */
enum step fetch_begin(struct call *call);

#endif
