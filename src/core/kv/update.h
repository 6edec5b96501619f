/* Replaces the value of a key by one that is made of it. Flags, lease and expiry stay. As the functions of kv.h. */
#ifndef TIERKV_CORE_KV_UPDATE_H
#define TIERKV_CORE_KV_UPDATE_H

#include "core/kv/call.h"

enum kv_update_outcome {
    KV_UPDATE_DONE,
    KV_UPDATE_ABSENT,
    KV_UPDATE_UNFIT, /* No value can be made of this one */
    KV_UPDATE_TOO_LARGE,
    KV_UPDATE_GUARDED, /* One of the caller's guards does not hold */
};

struct kv_update {
    /* Question */
    struct kv_bytes key;
    struct kv_write write;
    bool is_dry;
    /* Called for each attempt. Replaces *value by bytes in call->work, or by NULL if that has no room. Returns
     * KV_UPDATE_DONE, KV_UPDATE_UNFIT or KV_UPDATE_TOO_LARGE */
    enum kv_update_outcome (*edit)(struct kv_call *call, struct kv_bytes *value);

    /* Answer. A repeated request gets its first one, whatever `edit` says now */
    enum kv_update_outcome outcome;
    size_t guard;     /* Of KV_UPDATE_GUARDED: its number */
    uint64_t present; /* And the revision of its key */
};

/* Tries again after a conflict, until the request's time is over -> call->revision, and the answer. Needs RIGHT_READ
 * and RIGHT_WRITE. Borrows `update` as call->context. */
void kv_update(struct kv_call *call, struct kv_update *update);

#endif
