/* A call that has this node's engine give back unused disk space, and waits for the end. It needs no
 * leader. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_DEFRAGMENT_H
#define TIERKV_FRONT_LOOP_DEFRAGMENT_H

#include "front/loop/runner.h"

/* Bytes that the tiers occupy on their disks, and how many of them are in use. */
struct disk_usage {
    uint64_t warm_bytes, cold_bytes, in_use_bytes;
};

struct disk_usage disk_usage_of(struct tiers *tiers);

/* Begins a call that has a runner. `ended` finds the result of tiers_defragment_status() in call->status.
 * There is no timeout. If the client goes away or the server stops, the call fails with KV_REPLICA, and
 * the engine goes on for as long as it is open. */
void defragment_begin(struct kv_call *call, kv_resume *ended);

#endif
