/* Decides when the warm tier merges its runs (warm/merge.h), and when it gives free pages back (warm/holes.h).
 * Mover thread. */
#ifndef TIERS_MOVER_MERGE_H
#define TIERS_MOVER_MERGE_H

#include "tiers/tiers.h"

#include <stdbool.h>
#include <stdint.h>

struct mover;
struct warm_span;
struct warm_usage;

struct mover_merges {
    uint64_t retry_ms;      /* None before this time */
    unsigned halvings;      /* Of a step, since the disk has refused larger ones */
    uint64_t busy_until_ms; /* Flushes move it ahead */
    uint64_t flushed_seen;
    uint64_t flood_until_ms; /* Large flushes move it ahead */
    bool has_lists;          /* Many came before the last large flush */
    bool is_calm;            /* Few writes came at the last step */
    unsigned steps;          /* So that minor and major merges take turns */
    bool has_met_damage;     /* No major merge runs any more */
    bool is_migrating;
    bool is_punching;
    uint64_t holes_hand;
    uint64_t free_bytes_left; /* What the last punching could not give back */
    unsigned char moved_key[TIERS_LONG_KEY_BYTES_MAX]; /* See mover_merge_follow */
    size_t moved_key_len;
    /* See mover_merge_all. */
    unsigned rounds_asked;
    bool are_holes_asked;
    bool is_punching_asked; /* It has begun after those rounds */
    int asked_error;
};

/* The garbage that no merge is worth. Demotion leaves room for it. */
uint64_t mover_garbage_tolerated(const struct warm_usage *usage);

/* Moves have left garbage up to this user key. At rest, a step of the major merge ends there. */
void mover_merge_follow(struct mover *mover, const void *key, size_t key_len);

/* One step, if any is due. True: it has done one. */
bool mover_merge_step(struct mover *mover);
/* True: space has run out, and demotion must leave the last free pages to the merges. It frees none itself. */
bool mover_merge_goes_first(const struct mover *mover);
/* Call it before a flush of this size. If the merges are far behind, they get a share that lets them keep up.
 * So writers slow down before runs and garbage pile up. */
void mover_merge_catch_up(struct mover *mover, uint64_t flush_bytes);

/* One step of a span (warm/merge.h). False: it must wait, or has failed, which is handled. */
bool mover_merge_span(struct mover *mover, struct warm_span *span, bool *ret_is_done);

/* Asks the next steps to merge everything into the base, and to give all free pages back. */
void mover_merge_all(struct mover *mover);
/* TIERS_PENDING, 0, or the failure that has ended it. */
int mover_merge_all_status(const struct mover *mover);

#endif
