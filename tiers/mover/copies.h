/* Copies of values in the cold tier, which demotion and compaction make before they move pointers.
 * Mover thread, except for copies_sync. */
#ifndef TIERS_MOVER_COPIES_H
#define TIERS_MOVER_COPIES_H

#include "cold/cold.h"
#include "mover/rate.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define MOVER_PENDING_MAX (2 * COLD_TOUCHED_MAX)

/* Limits for the items of one transaction of demotion or compaction. */
#define MOVER_BATCH_ITEMS_MAX 16384
#define MOVER_BATCH_BYTES_MAX (8u << 20)

struct mover;
struct warm_read;
struct warm_write;

static inline bool copies_same_place(const struct cold_location *a, const struct cold_location *b)
{
    return a->segment == b->segment && a->offset == b->offset && a->bytes == b->bytes;
}

struct mover_copies {
    struct rate rate;        /* Limit for appends */
    uint64_t appended_bytes; /* Those that this limit has counted */
    uint64_t retry_ms;       /* No demotion or compaction before this time */
    bool one_by_one;         /* Moving pointers has failed: prepare no batches ahead */
    /* Segments that have grown, but whose rows are not yet committed. */
    struct cold_known pending[MOVER_PENDING_MAX];
    size_t n_pending;
};

enum copies_step { COPIES_LOOK_UP, COPIES_APPEND, COPIES_SYNC };

/* How the copies of one batch were made. Belongs to the thread that prepares the batch. */
struct copies {
    struct cold_known touched[COLD_TOUCHED_MAX]; /* Segments that grew */
    size_t n_touched;
    uint64_t appended_bytes; /* cold_appended_bytes afterwards */
    int error;               /* Of the failed step; then there are no pointers to move */
    enum copies_step step;
};

/* Ends the preparing of a batch. Syncs the copies if there are `any` and nothing has failed. */
void copies_sync(struct copies *copies, struct cold *cold, bool any);

void mover_copies_open(struct mover *mover);
/* Whether demotion and compaction pause after a failure. */
bool mover_copies_paused(const struct mover *mover, uint64_t now_ms);
/* Milliseconds until the limit on bandwidth allows further copies. */
uint64_t mover_copies_wait_ms(struct mover *mover, uint64_t now_ms);

/* Texts for a failure of each step. */
struct copies_texts {
    const char *look_up;
    const char *append;
    const char *sync;
};

/* Takes over a prepared batch: remembers the segments that grew, and counts the written bytes. If a
 * step has failed, abandons the copies and reports it. Then pauses the work, or stops the engine,
 * and returns false. */
bool mover_copies_take(struct mover *mover, const struct copies *copies,
                       const struct copies_texts *texts);
/* Ends a transaction that moves pointers. Commits it together with the rows of the segments that
 * grew. If `error` is not 0, aborts it. Returns 0 or the failure. */
int mover_copies_commit(struct mover *mover, struct warm_write *write, int error);
/* Call it when the pointers of a batch have moved, or have failed to (`error`). Reports a failure
 * with `what`, and returns false. */
bool mover_copies_pointed(struct mover *mover, int error, const char *what);
/* The segment is deleted: drops its pending row. */
void mover_copies_forget(struct mover *mover, uint64_t segment);

/* A warm transaction of background work has failed. Pauses demotion and compaction, or stops the
 * engine. */
void mover_index_failed(struct mover *mover, int error, const char *what);

/* 0: an item points to the record. TIERS_NOT_FOUND: it is dead. */
int copies_owner_find(struct warm_read *read, const struct cold_item *record);

#endif
