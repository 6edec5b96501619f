/* The state of the mover, the thread that does the engine's background writes. Each of its jobs has
 * a struct here. Only the job's own files write that struct; other files read it, or call the job's
 * functions.
 *
 * Everything belongs to the mover thread, except where the header of a job says otherwise.
 */
#ifndef TIERS_MOVER_PRIVATE_H
#define TIERS_MOVER_PRIVATE_H

#include "base/thread.h"
#include "kept/mover_kept.h"
#include "mover/cold_copies.h"
#include "mover/compact.h"
#include "mover/compress.h"
#include "mover/control.h"
#include "mover/defragment.h"
#include "mover/demote.h"
#include "mover/demote_batch.h"
#include "mover/flush.h"
#include "mover/flush_hold.h"
#include "mover/merge.h"
#include "mover/mover.h"
#include "mover/passing.h"
#include "mover/placer.h"
#include "mover/promote.h"
#include "mover/purge.h"
#include "mover/requests.h"
#include "mover/scrub.h"
#include "mover/scrub_warm.h"
#include "mover/standby_flusher.h"
#include "repair/damaged_segments.h"
#include "repair/mover_repair.h"
#include "warm/lmdb/written.h"

struct mover {
    struct tiers *tiers;
    /* The mutex in `thread` is "the mover's mutex". It guards `requests`, `damaged_segments`, the
     * promotion queue, and the requests for defragmentation and purges. */
    struct thread thread;

    /* True if the mover runs on its own thread. mover.c maintains this field and the next three. */
    bool threaded;
    unsigned batches_since_compaction;
    unsigned steps_since_scrub;
    /* End of the simulated sleep in mover_simulate; 0 outside simulations. */
    uint64_t asleep_until_ms;

    struct mover_standby standby;
    struct mover_requests requests;
    struct mover_flushes flushes;
    struct flush_hold flush_hold;
    struct mover_kept kept;
    struct mover_merges merges;
    struct mover_demotion demotion;
    struct demote_hand hand;
    struct mover_promotion promotion;
    struct mover_control control;
    struct mover_placer placer;
    struct mover_passing passing;
    struct mover_copies copies;
    struct mover_compaction compaction;
    struct mover_defragment defragment;
    struct mover_purge purge;
    struct mover_compression compression;
    struct damaged_segments damaged_segments;
    struct mover_repair repair;
    struct mover_scrub scrub;
    struct mover_scrub_warm scrub_warm;
};

/* Returns the bytes that the warm tier may use: warm_bytes, but at most half of the LMDB map. */
static inline uint64_t mover_warm_budget(struct mover *mover)
{
    struct warm_usage usage;
    warm_usage(mover->tiers->warm, &usage);
    /* Use at most half of the LMDB map, because even the transactions that free space need room in
     * it. */
    uint64_t limit = usage.map_bytes / 2;
    return mover->tiers->budgets.warm_bytes < limit ? mover->tiers->budgets.warm_bytes : limit;
}

/* Flushes if a flush is due, and flushes everything if a caller waits in tiers_flush. With
 * `yields`, skips a due flush if urgent demotion should go first. Returns whether it attempted a
 * flush. */
bool mover_flush_step(struct mover *mover, bool yields);

#endif
