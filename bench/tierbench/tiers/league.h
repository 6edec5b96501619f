/* Ranks the policies of `tierbench tiers` over all cases. A case is one trace with one size of each
 * tier, and a row is one policy's result in a case. The ranking is called the league. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_LEAGUE_H
#define TIERKV_BENCH_TIERBENCH_TIERS_LEAGUE_H

#include <jansson.h>

/* Adds the members "league" and "findings" (summary sentences) to `results`, which must already
 * have "cases" and "rows". The league has an entry for each policy that has a row in every case,
 * the best first. Returns 0, or -1 if out of memory. */
int placement_league_add(json_t *results);

/* Returns the mean of a JSON field over the rows that have it, or NAN if no row has it. */
double placement_league_mean(const json_t *rows, const char *member);

/* Returns a policy's score for the ranking; higher is better. The score is `gap_closed`, which is 0
 * for as many reads of the cold tier as with LRU, and 1 for as few as with Belady's optimal
 * algorithm. If `gap_closed` is NAN, a lower `cold_share` gives a higher score. */
double placement_league_score(double gap_closed, double cold_share);

#endif
