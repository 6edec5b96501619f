/* Tracks which revisions are uncertain while a single node replays its log over a damaged index.
 * replay_doubts.h explains why they are. */
#include "state/machine/replay_doubts.h"

#include "base/array.h"
#include "tiers/tiers.h"

#include <stdlib.h>

void doubts_clear(struct doubts *doubts)
{
    free(doubts->anew);
    *doubts = (struct doubts){0};
}

void doubts_guess(struct doubts *doubts, uint64_t revision)
{
    doubts->first_guess = doubts->guesses++ == 0 ? revision : doubts->first_guess;
}

int doubts_anew_add(struct doubts *doubts, uint64_t revision)
{
    if (doubts_is_anew(doubts, revision)) {
        return 0;
    }
    if (!array_reserve(&doubts->anew, &doubts->anew_capacity, doubts->n_anew + 1)) {
        return TIERS_NO_MEMORY;
    }
    doubts->anew[doubts->n_anew++] = revision;
    return 0;
}

static int revisions_compare(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

bool doubts_is_anew(const struct doubts *doubts, uint64_t create_revision)
{
    return doubts->n_anew > 0 && bsearch(&create_revision, doubts->anew, doubts->n_anew,
                                         sizeof(*doubts->anew), revisions_compare) != NULL;
}
