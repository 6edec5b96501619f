/* Scans the keys of a prefix for interactive browsing: to search them, to total them by tier, or to
 * find locks. A scan does not count as an access, and moves no value between tiers. It is not a
 * snapshot: it sees each key as it is when the scan reaches it.
 *
 * One call examines at most SCAN_KEYS_MAX keys or SCAN_BYTES_MAX bytes, and starts no new page
 * after one second.
 */
#ifndef TIERKV_CORE_KV_SCAN_H
#define TIERKV_CORE_KV_SCAN_H

#include "core/kv/call.h"

#define SCAN_KEYS_MAX  100000
#define SCAN_BYTES_MAX (16u << 20)

enum kv_scan_kind {
    /* Totals keys and bytes by tier. Needs GRANTS_RIGHT_READ on the whole prefix, whereas the other
     * kinds omit forbidden keys. */
    KV_SCAN_USAGE,
    KV_SCAN_KEYS,
    KV_SCAN_VALUES, /* Searches values. Each result has a UTF-8 excerpt around the first match. */
    KV_SCAN_LOCKS,  /* Finds locked keys, for kv_locks() */
};

struct kv_scan {
    /* Input. The strings are borrowed. */
    enum kv_scan_kind kind;
    struct kv_bytes prefix;
    struct kv_bytes from; /* found.next of the previous call, or empty for the first call */
    struct kv_bytes contains;
    size_t limit; /* Most rows to return */

    struct kv_found {
        /* The matches, sorted by key, each with its tier and access frequency. */
        struct kv_rows rows;
        struct {
            uint64_t keys, bytes; /* `bytes` counts the keys and the uncompressed values */
        } usage[TIERS_TIER_COLD + 1];
        uint64_t examined;
        size_t bytes;         /* Bytes of keys and values that were read */
        struct kv_bytes next; /* Cursor for the next call; empty if the scan is complete */
    } found;

    /* Optional hooks, which kv_locks() sets. */
    /* Runs before the keys are read, also after a restart; must continue with scan_walk(). */
    kv_resume *prepare;
    kv_resume *then; /* Runs after the keys are read; must continue with scan_finish(). */
    const struct kv_rows *hints; /* If not NULL, only these sorted keys can match */

    /* Private to scan.c. */
    struct kv_view view;
    uint64_t until_ms;
};

/* Starts a scan, like the functions of kv.h. The results are scan->found and call->revision.
 * Borrows `scan` as call->context. */
void kv_scan(struct kv_call *call, struct kv_scan *scan);

enum kv_step scan_walk(struct kv_call *call);
enum kv_step scan_finish(struct kv_call *call);

#endif
