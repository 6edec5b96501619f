/* Demotion: moves the coldest values from the warm to the cold tier. Mover thread. */
#ifndef TIERS_MOVER_DEMOTE_H
#define TIERS_MOVER_DEMOTE_H

#include <stdbool.h>
#include <stdint.h>

struct mover;
struct warm_usage;

/* A round begins and ends at the first key. */
struct mover_demotion {
    bool active;       /* Set above the budget, cleared a little below it */
    bool joined_round; /* It became active in the middle of this round */
    uint64_t rounds;
    bool in_window;           /* It took values in this window of the controller */
    unsigned rank_taken;      /* The highest of the last batch that took values */
    uint64_t round_keys;      /* Demoted in this round of the hand */
    uint64_t round_room;      /* That they have freed */
    uint64_t round_can_leave; /* Values of this round that could leave, whatever their heat */
    unsigned rounds_in_vain;  /* See controller_input */
    uint64_t exhausted_bytes; /* The load when nothing was left to demote; 0: something is */
};

/* Bytes that the warm tier may use. */
uint64_t mover_warm_budget(struct mover *mover);
/* The used bytes that count against that. No value leaves for garbage that a merge will remove, nor for an
 * index beyond its share. */
uint64_t mover_warm_load(struct mover *mover, const struct warm_usage *usage);
/* Whether the warm tier is so far over its budget that no limit on bandwidth holds.
 * `leaving_bytes`: bytes that prepared batches are about to free. */
bool mover_demote_urgent(struct mover *mover, uint64_t leaving_bytes);
bool mover_demote_due(struct mover *mover);
/* Whether demotion is due, and its limit on bandwidth allows it. */
bool mover_demote_allowed(struct mover *mover);
/* Demotes one batch, or several in a row if demotion is urgent. Returns their number. */
unsigned mover_demote(struct mover *mover);

/* Begins a window of the controller. Returns whether demotion took values in the last one. */
bool mover_demote_window_next(struct mover *mover);

#endif
