/* Compaction of the cold tier does two jobs. It frees the space of dead records, which no key
 * points to any more. It also merges segments in key order, so that neighbouring keys need fewer
 * seeks. Only the mover thread calls these functions. */
#ifndef TIERS_MOVER_COMPACT_H
#define TIERS_MOVER_COMPACT_H

#include "base/rate.h"

#include <stddef.h>
#include <stdint.h>

struct mover;
struct warm_segment;

/* State of a thorough compaction, which runs on request and also rewrites segments with few dead
 * records. */
struct compact_thorough {
    /* Only segments with a lower id are rewritten. 0 if no thorough compaction is running. */
    uint64_t id_end;
    uint64_t id_converted; /* No segment up to this id is still to be converted to packs */
    int failure;           /* The last error, or 0 */
    unsigned n_failures;
};

/* Describes the last compaction for which the disk was too full to copy even the last records of
 * its segment. It is retried only after the segment's live bytes have changed, or the free space
 * (`room_bytes`) has grown. */
struct compact_cramped {
    uint64_t until_ms; /* Earliest time for a retry; 0 if the last attempt had room */
    uint64_t segment, live_bytes, room_bytes;
};

/* State of merging segments in key order. */
struct compact_order {
    /* The running pass, or NULL. A pass plans which segments to merge, and then merges them. */
    struct compact_pass *pass;
    /* How many passes this merge may still make, including the running pass. */
    unsigned passes_left;
    bool is_asked;
    bool has_begun; /* A merge has begun since the engine was opened */
    /* The counter of bytes moved from the warm to the cold tier, as it stood when the last merge
     * began. */
    uint64_t demoted_bytes;
    uint64_t check_ms; /* Earliest start of an automatic merge */
    uint64_t rest_ms;  /* The merge pauses between its steps; the current pause ends at this time */
    int failure;       /* The last error of this merge, or 0 */
};

struct mover_compaction {
    struct compaction *current; /* The running compaction of a segment, or NULL */
    struct rate rate;           /* Rate limit for bytes read and written */
    uint64_t check_ms;          /* Earliest time to search for a segment again */
    uint64_t retry_ms;          /* After a failure, the time when work resumes */
    bool tail_is_dropped;       /* A segment was shortened, and the space may not be free yet */
    /* Id of a segment that must be rewritten however little of it is dead (mover_compact_want), or
     * 0. */
    uint64_t wanted;
    struct compact_thorough thorough;
    struct compact_cramped cramped;
    struct compact_order order;
};

void mover_compact_open(struct mover *mover);
/* Abandons the current compaction. This loses nothing. */
void mover_compact_abandon(struct mover *mover);

/* Does one step of compaction, within the rate limits. A step deletes a segment without live
 * records, or copies records out of a mostly dead or damaged segment, or works on a merge in key
 * order. Returns true if there may be more to do. */
bool mover_compact_step(struct mover *mover);
/* Makes the next step look for a segment at once. */
void mover_compact_soon(struct mover *mover);
/* Returns the milliseconds until the rate limit allows the next step. */
uint64_t mover_compact_wait_ms(struct mover *mover, uint64_t now_ms);
bool mover_compact_is_unlimited(const struct mover *mover);

/* Requests that the sealed segment `id` be rewritten next, however little of it is dead. An `id` of
 * 0 cancels the request. */
void mover_compact_want(struct mover *mover, uint64_t id);

/* Thorough compaction. After `begin`, mover_compact_step also rewrites each existing segment of
 * which at least a tenth is dead, or which is older than packs. `status` returns TIERS_PENDING until that work has finished or
 * was given up, and then 0 or the error. */
void mover_compact_thorough_begin(struct mover *mover);
[[nodiscard]] int mover_compact_thorough_status(const struct mover *mover);
void mover_compact_thorough_end(struct mover *mover);

/* Merging in key order on request (compact_order.c). After `ask`, mover_compact_step merges all
 * scattered segments for which the disk has room. `status` returns TIERS_PENDING until then, and
 * afterwards 0 or the error. Call `end` at last; calling it early cancels the merge without losing
 * data. */
void mover_order_ask(struct mover *mover);
[[nodiscard]] int mover_order_status(const struct mover *mover);
void mover_order_end(struct mover *mover);
/* Ends the merge, and stores `error` for mover_order_status. TIERS_NO_SPACE is not stored. */
void mover_order_fail(struct mover *mover, int error);
/* Does one step of the merge, for mover_compact_step. Returns false if there was nothing to do now.
 */
bool mover_order_step(struct mover *mover);
/* Returns the milliseconds until the merge may do its next step. */
uint64_t mover_order_wait_ms(const struct mover *mover, uint64_t now_ms);
/* Whether a merge is about to empty the segment. */
bool mover_order_has(const struct mover *mover, uint64_t id);

/* These functions free disk space (compact_drop.c), and return 0 or an error of the index.
 * mover_segment_drop deletes a segment, but sets *ret_dropped to false if it has live records.
 * mover_tail_drop cuts off the records from `offset` on, which must all be dead. */
[[nodiscard]] int mover_segment_drop(struct mover *mover, uint64_t id, bool *ret_dropped);
[[nodiscard]] int mover_tail_drop(struct mover *mover, uint64_t id, uint64_t offset);

/* Returns the index of the segment to compact next, or `n` for none (compact_choice.c). If the
 * segment that takes new records needs compaction, seals it first, which closes it for appends. */
size_t mover_compact_next(struct mover *mover, const struct warm_segment *segments, size_t n);
/* Returns the index of the segment with the smallest share of live bytes, among those that are less
 * than half alive and not excluded. Returns `n` if there is none. Has no side effects. */
size_t mover_compact_choose(const struct warm_segment *segments, size_t n,
                            bool (*excluded)(const void *context, uint64_t id),
                            const void *context);

#endif
