/* Tracks uncertain results while the sole member of a cluster replays its log over a damaged index.
 * Runs on the Raft loop.
 *
 * Clients may have received responses to the replayed commands before the crash. If damage now
 * *hides* a key (makes it unreadable), the replay cannot tell whether a condition on that key held.
 * Such a transaction is *doubtful*. Every key that it would change is hidden too (tiers_hide), so
 * that no client reads a possibly wrong value.
 *
 * A doubtful transaction takes a revision, although it may have taken none originally. This is a
 * *guess*. Later revisions are thus never too low, and too high by at most the number of guesses.
 * If that difference could change the result of a later condition, its transaction is doubtful,
 * too.
 */
#ifndef TIERKV_STATE_MACHINE_REPLAY_DOUBTS_H
#define TIERKV_STATE_MACHINE_REPLAY_DOUBTS_H

#include <stddef.h>
#include <stdint.h>

/* The uncertainties of one replay. Initialise it with zeros. */
struct replay_doubts {
    uint64_t guesses, first_guess; /* Number of guesses, and the revision of the first */
    /* The revisions at which a put has overwritten a hidden key, ascending. Such a key looks newly
     * created, because its true create revision and version are lost. Each replayed command adds at
     * most one element. */
    uint64_t *anew;
    size_t n_anew, anew_capacity;
    bool follows_salvage; /* A salvage has just dropped unreadable keys: see state_salvage_follow */
    /* The revision that the salvage gave to keys whose metadata was lost. */
    uint64_t salvage_revision;
};

/* Frees the memory of `doubts`, and resets it to zeros. */
void replay_doubts_clear(struct replay_doubts *doubts);
void replay_doubts_guess(struct replay_doubts *doubts, uint64_t revision);
/* Records that a put has overwritten a hidden key at `revision`. Returns 0 or TIERS_NO_MEMORY. */
int replay_doubts_anew_add(struct replay_doubts *doubts, uint64_t revision);
bool replay_doubts_is_anew(const struct replay_doubts *doubts, uint64_t create_revision);

/* Whether a change that has `revision` in the replay may originally have had a revision as low as
 * `lower`, given the guesses so far. */
static inline bool replay_doubts_may_reach(const struct replay_doubts *doubts, uint64_t revision,
                                           uint64_t lower)
{
    return doubts->guesses > 0 && lower >= doubts->first_guess && lower < revision &&
           revision - lower <= doubts->guesses;
}

#endif
