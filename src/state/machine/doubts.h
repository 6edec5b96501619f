/* What a replay cannot know on a sole member with a damaged index. Raft loop.
 *
 * The commands of a replay may have been answered before the crash. If damage now hides a key of a condition, nothing tells
 * whether that held. Such a transaction is *doubtful*: every key that it would change is hidden too (tiers_hide), so neither
 * result is taken for the truth. It takes a revision, which it may not have taken the first time. So later revisions are
 * never too low, and too high by at most the number of these *guesses*. A condition that this could turn is doubtful, too. */
#ifndef TIERKV_STATE_MACHINE_DOUBTS_H
#define TIERKV_STATE_MACHINE_DOUBTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Begins as zeros. */
struct doubts {
    uint64_t guesses, first_guess; /* The second is a revision */
    /* Revisions at which a put has met a hidden key, ascending. That key has lost its creation and its count. At most one for each
     * command of the replay */
    uint64_t *anew;
    size_t n_anew, anew_capacity;
    bool follows_salvage;      /* See state_salvage_follow */
    uint64_t salvage_revision; /* The salvage has given it to the keys whose metadata is lost */
};

/* Leaves it as it began. */
void doubts_clear(struct doubts *doubts);
void doubts_guess(struct doubts *doubts, uint64_t revision);
/* 0 or TIERS_NO_MEMORY. */
int doubts_anew_add(struct doubts *doubts, uint64_t revision);
bool doubts_is_anew(const struct doubts *doubts, uint64_t create_revision);

/* Whether the change that has `revision` now may have had `lower` or less. */
static inline bool doubts_may_reach(const struct doubts *doubts, uint64_t revision, uint64_t lower)
{
    return doubts->guesses > 0 && lower >= doubts->first_guess && lower < revision &&
           revision - lower <= doubts->guesses;
}

#endif
