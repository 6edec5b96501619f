/* Ranks the rules and policies of `tierbench tiers` over all cases. */
#ifndef TIERKV_BENCH_TIERBENCH_TIERS_LEAGUE_H
#define TIERKV_BENCH_TIERBENCH_TIERS_LEAGUE_H

#include <jansson.h>

/* Adds the members "league" and "findings" to results that have their cases and rows. The league has
 * an entry for each name that has a row in every case, the best first. Returns 0, or -1 if out of
 * memory. */
int placement_league_add(json_t *results);

/* The mean of a member, over the rows that have it. NAN if none has. */
double placement_league_mean(const json_t *rows, const char *member);

/* The league ranks by this score, the highest first. If the gap is NAN, fewer cold reads are better. */
double placement_league_score(double gap_closed, double cold_share);

#endif
