/* Lists the revisions that have changed keys under a prefix, newest first. kv_revisions() starts a
 * call like the functions of kv.h. */
#ifndef TIERKV_CORE_KV_REVISIONS_H
#define TIERKV_CORE_KV_REVISIONS_H

#include "core/kv/call.h"

struct kv_revisions {
    struct kv_bytes prefix;
    struct kv_bytes start;  /* Keys before this one are omitted. Empty, or it has the prefix */
    struct kv_bytes except; /* If not empty, keys with this prefix are omitted */
    struct kv_bytes author; /* As in struct kv_versions */
    uint64_t before;        /* List only revisions below this one; UINT64_MAX for all */
    size_t limit;           /* Most revisions to list; at least 1 */
    bool values;
    /* Encodes the response. The revisions are in found->back. */
    void (*encode)(struct text *text, const struct history_changes *found);
};

/* Lists the revisions, and stores the encoded response in call->page.blob. Omits the keys that the
 * caller may not read, and the revisions that changed only such keys. Reads only the history, so no
 * value moves between tiers. Borrows `asked` as call->context. */
void kv_revisions(struct kv_call *call, struct kv_revisions *asked);

#endif
