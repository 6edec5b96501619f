/* Demotion: moves the least useful values from the warm to the cold tier while the warm tier is
 * over its budget. Only for the mover, the engine's thread for background writes. */
#ifndef TIERS_MOVER_DEMOTE_H
#define TIERS_MOVER_DEMOTE_H

#include <stdint.h>

/* Demotion is urgent if the warm tier exceeds its budget by more than an eighth. */
#define MOVER_DEMOTE_URGENT_SHARE 8

struct mover;
struct warm_usage;

/* State of demotion. It scans the keys in *rounds*, each from the first key to the last. */
struct mover_demotion {
    bool active; /* Demotion is running. Set above the budget, and cleared a little below it */
    /* This round does not add to rounds_in_vain, even if it frees little. Set if demotion began or
     * its settings changed in mid-round, and for the first round after startup. */
    bool joined_round;
    uint64_t rounds;
    bool in_window; /* Values were demoted since the last call of mover_demote_window_next. */
    /* The highest rank (priority for staying warm) among the values of the last batch that demoted
     * any. */
    unsigned rank_taken;
    uint64_t round_keys; /* Values demoted in this round */
    uint64_t round_room; /* Bytes of the warm tier freed in this round */
    /* Movable values that this round has left, because their rank was too high or their size too
     * small. */
    uint64_t round_can_leave;
    unsigned rounds_in_vain; /* Number of recent rounds that freed little */
    /* If a whole round has found nothing to demote: the warm tier's used bytes at that time, from
     * mover_warm_load. Otherwise 0. */
    uint64_t exhausted_bytes;
};

/* Returns the used bytes of the warm tier that count against its budget. Two things do not count,
 * and so cause no demotion: replaced or deleted entries whose space will be reclaimed anyway, and
 * the part of the key index beyond three quarters of the budget. */
uint64_t mover_warm_load(struct mover *mover, const struct warm_usage *usage);
uint64_t mover_warm_load_now(struct mover *mover);
/* Returns the part of mover_warm_load that is not values. */
uint64_t mover_warm_index_load(struct mover *mover, const struct warm_usage *usage);
/* Whether the warm tier is so far over its budget that demotion ignores its rate limit.
 * `leaving_bytes` is the space that prepared batches are about to free. */
bool mover_demote_urgent(struct mover *mover, uint64_t leaving_bytes);
bool mover_demote_due(struct mover *mover);
/* Whether demotion is due, and its rate limit allows a batch now. */
bool mover_demote_allowed(struct mover *mover);
/* Demotes one batch, or several in a row if demotion is urgent. Returns their number. */
unsigned mover_demote(struct mover *mover);

/* Starts a new time window of the controller (controller.h). Returns whether values were demoted in
 * the previous window. */
bool mover_demote_window_next(struct mover *mover);

#endif
