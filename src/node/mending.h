/* What a node does at its start about a damaged index, if no other member can give it a state. Main thread; blocks.
 *
 * A salvage makes lost keys look absent or new, so a replayed condition could get another result than its client was
 * told. So the node first applies its log to the damaged index, where state/machine/doubts.h holds, and flushes. */
#ifndef TIERKV_NODE_MENDING_H
#define TIERKV_NODE_MENDING_H

#include "node/damage_note.h"
#include "runtime/settings/config.h"

struct replica;
struct tiers;

/* Of a step of the start, beside 0 and -1. After -1 the log has the cause. */
enum {
    START_DAMAGED = 1, /* The damage note says why */
    START_STOPPED      /* A signal has asked the node to stop */
};

/* Pointers are borrowed. */
struct mending {
    const struct config *config;
    const struct datadir *datadir;
    struct damage_note *damage;
    /* Opens the engine and the replica, but no client port. 0, -1 or START_DAMAGED */
    int (*state_open)(void *context, struct tiers **ret_tiers, struct replica **ret_replica);
    void (*state_close)(void *context); /* Also after a failure */
    void *context;
};

/* Mends LMDB's pages. 0: the index is new. START_DAMAGED: they were sound. -1. */
int mending_reindex(const struct mending *mending);
/* Carries out the setting `salvage`, which is not "off". 0, START_STOPPED or -1; a preview always ends the start.
 * *ret_doubts: keys are lost, and the log may still have writes from before. */
int mending_salvage(const struct mending *mending, bool *ret_doubts);
/* Adds what to do about damage that no rebuild can mend. The text lasts until the next call. */
const char *mending_advice(const char *reason, bool may_salvage);

#endif
