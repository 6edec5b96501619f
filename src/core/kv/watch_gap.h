/* Proves that a watcher has missed nothing in a "gap": revisions that the history no longer has. It
 * checks no rights.
 *
 * Every change leaves evidence. A put shows in its key's revision at the end of the gap, and a
 * delete in the history's summary of deleted keys. Changes in the gap's first revision are
 * reconstructed from this evidence. etcd's Go client (clientv3) needs that: it resumes a watch that
 * has had no events one revision early.
 */
#ifndef TIERKV_CORE_KV_WATCH_GAP_H
#define TIERKV_CORE_KV_WATCH_GAP_H

#include "core/kv/call.h"

struct kv_gap {
    struct kv_span span;
    uint64_t after;
    /* Last revision of the gap; the history has all later changes. The call may lower it. */
    uint64_t upto;
    /* Output: all changes in the gap, sorted by key. Each has the revision `after` + 1. A delete
     * has `is_gone` set. */
    struct kv_rows changes;

    /* Private to watch_gap.c. */
    bool lacks_deletes;
    struct kv_range search;
};

/* Starts a call that checks `gap`, which it borrows. The call fails with KV_COMPACTED if the
 * watcher may have missed a change. */
void kv_gap(struct kv_call *call, struct kv_gap *gap);

#endif
