/* Compaction: frees the space of cold records that no key points to any more, and brings neighbouring keys
 * together. Mover thread. */
#ifndef TIERS_MOVER_COMPACT_H
#define TIERS_MOVER_COMPACT_H

#include "mover/rate.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct mover;
struct warm_segment;

/* Compaction that also takes small gains, on request. */
struct compact_thorough {
    uint64_t id_end; /* It covers the segments below this id. 0: it has ended */
    int failure;     /* The last one since it began */
    unsigned n_failures;
};

/* Not even a tail of the chosen segment has fitted on the disk. Another try needs a change. */
struct compact_cramped {
    uint64_t until_ms; /* No try before this time. 0: the last one has fitted */
    uint64_t segment, live_bytes, room_bytes;
};

/* Compaction in key order. */
struct compact_order {
    struct compact_pass *pass; /* NULL: none */
    unsigned passes_left;      /* With that one */
    bool is_asked;
    bool has_begun;         /* Ever, since the start */
    uint64_t demoted_bytes; /* The counter at the last beginning */
    uint64_t check_ms;      /* It does not begin unasked before this time */
    uint64_t rest_ms;       /* No step before this time */
    int failure;            /* The last one since it began */
};

struct mover_compaction {
    struct compaction *current; /* NULL: none */
    struct rate rate;           /* Limit for reads and writes */
    uint64_t check_ms;          /* Nothing to compact: do not look again before this time */
    uint64_t retry_ms;          /* It has failed: no work before this time */
    bool tail_is_dropped;       /* And its space may not be free yet */
    uint64_t wanted;            /* See mover_compact_want */
    struct compact_thorough thorough;
    struct compact_cramped cramped;
    struct compact_order order;
};

void mover_compact_open(struct mover *mover);
/* Abandons the current compaction. This loses nothing. */
void mover_compact_abandon(struct mover *mover);

/* Does one step within the bandwidth limits. It deletes a segment without live records, begins to
 * rewrite a segment that is mostly dead or damaged, or continues with that. Or it merges scattered segments by key.
 * True: call it again, there may be more to do. */
bool mover_compact_step(struct mover *mover);
/* Makes the next step look for a segment at once. */
void mover_compact_soon(struct mover *mover);
/* Milliseconds until the limit on bandwidth allows the next step. */
uint64_t mover_compact_wait_ms(struct mover *mover, uint64_t now_ms);
bool mover_compact_is_unlimited(const struct mover *mover);

/* The steps rewrite this sealed segment next, however little of it is dead. 0: none. */
void mover_compact_want(struct mover *mover, uint64_t id);

/* From `begin` on, the steps also rewrite the present segments of which a tenth is dead. The status is
 * TIERS_PENDING until they have, or have given up; then 0 or the failure. */
void mover_compact_thorough_begin(struct mover *mover);
int mover_compact_thorough_status(const struct mover *mover);
void mover_compact_thorough_end(struct mover *mover);

/* compact_order.c. From `ask` on, the steps merge all scattered segments for which the disk has room. The status is
 * TIERS_PENDING until they have; then 0 or the failure. Call `end` then, or earlier: that loses nothing. */
void mover_order_ask(struct mover *mover);
int mover_order_status(const struct mover *mover);
void mover_order_end(struct mover *mover);
/* Ends it with this status. */
void mover_order_fail(struct mover *mover, int error);
/* For mover_compact_step. False: there was nothing to do now. */
bool mover_order_step(struct mover *mover);
/* Milliseconds until its rest ends. */
uint64_t mover_order_wait_ms(const struct mover *mover, uint64_t now_ms);
/* Whether a merge is about to empty the segment. */
bool mover_order_has(const struct mover *mover, uint64_t id);

/* compact_drop.c. Both return 0 or a failure of the index. The first deletes a segment; *ret_dropped is false
 * if it has live records. The second cuts off the records from `offset` on, which must all be dead. */
int mover_segment_drop(struct mover *mover, uint64_t id, bool *ret_dropped);
int mover_tail_drop(struct mover *mover, uint64_t id, uint64_t offset);

/* compact_choice.c. Chooses among all segments; n: none. Seals the active one if it deserves compaction. */
size_t mover_compact_next(struct mover *mover, const struct warm_segment *segments, size_t n);
/* Pure. Chooses the segment with the smallest live share, if less than half of it is alive and it
 * is not excluded. n: none. */
size_t mover_compact_choose(const struct warm_segment *segments, size_t n,
                            bool (*excluded)(const void *context, uint64_t id),
                            const void *context);

#endif
