/* The earlier versions of one key. As the functions of kv.h. */
#ifndef TIERKV_CORE_KV_VERSIONS_H
#define TIERKV_CORE_KV_VERSIONS_H

#include "core/kv/call.h"

struct kv_versions {
    /* Question */
    struct kv_bytes key;
    uint64_t before; /* Only versions before this revision; 0: all */
    size_t limit;    /* At least 1 */
    bool values;

    /* Answer. The caller frees it with history_versions_free(), however the call ends */
    struct history_versions found;
    bool lacks_delete; /* The key is gone, although the newest version is no delete */
    /* The versions before this revision are secret, and have no value here. 0: none is */
    uint64_t secret_before;

    unsigned repeats; /* For versions.c */
};

/* As new as call->freshness says. Needs RIGHT_READ. Borrows `versions` as call->context. */
void kv_versions(struct kv_call *call, struct kv_versions *versions);

#endif
