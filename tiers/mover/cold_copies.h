/* Code shared by demotion (moving values from the warm to the cold tier) and compaction (rewriting
 * cold segments). Both first *prepare* a batch: they append copies of values to the cold tier, and
 * sync them. Then they move the pointers in the index to the copies. Mover thread only, except for
 * the functions whose names begin with cold_copies. */
#ifndef TIERS_MOVER_COLD_COPIES_H
#define TIERS_MOVER_COLD_COPIES_H

#include "base/rate.h"
#include "cold/cold.h"

#include <stddef.h>
#include <stdint.h>

#define MOVER_PENDING_MAX (2 * COLD_TOUCHED_MAX)

/* Limits for the items of one transaction of demotion or compaction. */
#define MOVER_BATCH_ITEMS_MAX 16384
#define MOVER_BATCH_BYTES_MAX (8u << 20)

struct mover;
struct warm_read;
struct warm_write;

static inline bool cold_copies_same_place(const struct cold_location *a,
                                          const struct cold_location *b)
{
    return a->segment == b->segment && a->offset == b->offset && a->bytes == b->bytes;
}

struct mover_copies {
    struct rate rate;        /* Rate limit for appends to the cold tier */
    uint64_t appended_bytes; /* Total bytes charged to `rate` so far */
    uint64_t retry_ms;       /* After a failure, the time when demotion resumes */
    /* The last index update has failed, so finish each batch before preparing the next. */
    bool one_by_one;
    /* Segments that have grown, but whose new sizes are not yet committed to the index. */
    struct cold_known pending[MOVER_PENDING_MAX];
    size_t n_pending;
};

enum cold_copies_step { COLD_COPIES_LOOK_UP, COLD_COPIES_APPEND, COLD_COPIES_SYNC };

/* The result of preparing one batch. Belongs to the thread that prepares the batch. */
struct cold_copies {
    struct cold_known touched[COLD_TOUCHED_MAX]; /* Segments that grew */
    size_t n_touched;
    uint64_t appended_bytes; /* Value of cold_appended_bytes() after the batch */
    /* 0, or the error with which preparing has failed; `step` then says in which step. After an
     * error, the index must not be pointed to the copies. */
    int error;
    enum cold_copies_step step;
};

/* Finishes preparing a batch. Syncs its copies, unless there are none (`any` is false) or an
 * earlier step has failed. */
void cold_copies_sync(struct cold_copies *copies, struct cold *cold, bool any);

void mover_copies_open(struct mover *mover);
/* Whether demotion (moving values to the cold tier) must pause: shortly after a failure, or while
 * use of the cold disk is suspended. */
bool mover_copies_paused(const struct mover *mover, uint64_t now_ms);
/* Returns the milliseconds until the rate limit allows further copies. */
uint64_t mover_copies_wait_ms(struct mover *mover, uint64_t now_ms);

/* The message to log if a step of preparing fails, for each step. */
struct cold_copies_texts {
    const char *look_up;
    const char *append;
    const char *sync;
};

/* Accounts for a prepared batch: remembers the segments that grew, and charges the written bytes to
 * the rate limit. If preparing has failed, reports that, pauses the work or stops the engine, and
 * returns false. */
bool mover_copies_take(struct mover *mover, const struct cold_copies *copies,
                       const struct cold_copies_texts *texts);
/* Ends a transaction that moves pointers. If `error` is 0, adds the new sizes of the segments that
 * grew, and commits. Otherwise aborts. Returns 0 or the error. */
[[nodiscard]] int mover_copies_commit(struct mover *mover, struct warm_write *write, int error);
/* Records the result of moving a batch's pointers. If `error` is not 0, reports it with the message
 * `what`, and returns false. */
bool mover_copies_pointed(struct mover *mover, int error, const char *what);
/* Removes a segment from mover_copies.pending, so that its outdated size is not written to the
 * index. Call it after the segment was deleted or shortened. */
void mover_copies_forget(struct mover *mover, uint64_t segment);

/* Handles an error of the index in background work, with the message `what`. A temporary error or
 * tolerated damage pauses demotion for a while. Any other error stops the engine. */
void mover_index_failed(struct mover *mover, int error, const char *what);

/* Checks whether any item of the index points to this cold record. Returns 0 if so, TIERS_NOT_FOUND
 * if the record is dead, or the error of the lookup. */
[[nodiscard]] int cold_copies_owner_find(struct warm_read *read, const struct cold_item *record);

#endif
