/* Walks over the keys of a prefix for people who look around: to search them, to sum them up by tier, or to find
 * locks. A scan counts as no access and moves nothing. It is no snapshot: it sees each key as it is at its turn.
 *
 * One call examines at most SCAN_KEYS_MAX keys or SCAN_BYTES_MAX, and begins no page after a second. */
#ifndef TIERKV_CORE_KV_SCAN_H
#define TIERKV_CORE_KV_SCAN_H

#include "core/kv/call.h"

#define SCAN_KEYS_MAX  100000
#define SCAN_BYTES_MAX (16u << 20)

enum kv_scan_kind {
    KV_SCAN_USAGE, /* Needs RIGHT_READ on the whole prefix. The others leave out hidden keys */
    KV_SCAN_KEYS,
    KV_SCAN_VALUES, /* A row's value is an excerpt round the first match, in UTF-8 */
    KV_SCAN_LOCKS,  /* For kv_locks() */
};

struct kv_scan {
    /* Question. The bytes are borrowed */
    enum kv_scan_kind kind;
    struct kv_bytes prefix;
    struct kv_bytes from; /* `next` of the call before, or empty */
    struct kv_bytes contains;
    bool reads_cold;
    size_t limit; /* Of rows */

    struct kv_found {
        struct kv_rows rows; /* By key, with details */
        struct {
            uint64_t keys, bytes; /* Of keys and plain values */
        } usage[TIERS_TIER_COLD + 1];
        uint64_t examined;
        uint64_t skipped;     /* Of those, values that only the cold disk has */
        size_t bytes;         /* That were read */
        struct kv_bytes next; /* Empty: the scan has reached its end */
    } found;

    /* For lease_list.c */
    kv_resume *prepare;          /* Begins each attempt, and goes on with scan_walk() */
    kv_resume *then;             /* Follows the walk, and goes on with scan_finish() */
    const struct kv_rows *hints; /* In order: no other keys matter. NULL: any may */

    /* For scan.c */
    struct kv_view view;
    uint64_t until_ms;
};

/* As the functions of kv.h -> scan->found, call->revision. The scan becomes call->context. */
void kv_scan(struct kv_call *call, struct kv_scan *scan);

enum kv_step scan_walk(struct kv_call *call);
enum kv_step scan_finish(struct kv_call *call);

#endif
