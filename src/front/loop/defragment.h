/* Serves a defragment request: asks this node's storage engine to release unused disk space, and
 * waits until it has finished. No leader is needed. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_DEFRAGMENT_H
#define TIERKV_FRONT_LOOP_DEFRAGMENT_H

#include "front/loop/runner.h"

/* Bytes that the tiers occupy on their disks, and how many of them are in use. */
struct disk_usage {
    uint64_t warm_bytes, cold_bytes, in_use_bytes;
};

struct disk_usage disk_usage_of(struct tiers *tiers);

/* Starts the defragmentation for `call`, which must belong to a runner (runner.h). At the end,
 * `ended` is called with the result of tiers_defragment_status() in call->status. There is no
 * timeout. If the client disconnects or the server stops, the call fails with KV_REPLICA, but the
 * engine keeps defragmenting until it is closed. */
void defragment_begin(struct kv_call *call, kv_resume *ended);

#endif
