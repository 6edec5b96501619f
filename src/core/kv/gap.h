/* Proves that a watcher has missed nothing in revisions that the history no longer has. It checks no rights.
 *
 * Each change leaves a trace: the revision of its key at the end of the gap, or a delete in the history's summary.
 * Changes in the gap's first revision are made again from these traces. That is for clientv3, which resumes a watch
 * without events one revision early. */
#ifndef TIERKV_CORE_KV_GAP_H
#define TIERKV_CORE_KV_GAP_H

#include "core/kv/call.h"

struct kv_gap {
    struct kv_span span;
    uint64_t after;
    uint64_t upto; /* The history has the later changes. The answer may lower it */
    /* The answer: all changes, by key. They are of revision `after` + 1. A delete `is_gone` */
    struct kv_rows changes;

    /* For gap.c */
    bool lacks_deletes;
    struct kv_range search;
};

/* Begins the call, and borrows the gap. KV_COMPACTED: there is no proof. */
void kv_gap(struct kv_call *call, struct kv_gap *gap);

#endif
