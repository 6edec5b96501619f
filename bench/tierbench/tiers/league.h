/* Ranks the policies of `tierbench tiers` over all cases. A case is one trace with one size of each
 * tier, and a row is one policy's result in a case. The ranking is called the league. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_LEAGUE_H
#define TIERKV_BENCH_TIERBENCH_TIERS_LEAGUE_H

#include <jansson.h>

/* Adds the members "league" and "findings" (summary sentences) to `results`, which must already
 * have "cases" and "rows". The league has an entry for each policy that has a row in every case,
 * the fewest cold reads first. Returns 0, or -1 if out of memory. */
int placement_league_add(json_t *results);

/* Returns the mean of a JSON field over the rows that have it, or NAN if no row has it. */
double placement_league_mean(const json_t *rows, const char *member);

#endif
