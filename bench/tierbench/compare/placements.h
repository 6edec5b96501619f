/* Matches the rows of two results of `tierbench tiers`. Matching rows have the same "traits":
 * trace, sizes, placement rule and eviction policy. A trait that is constant within each file may
 * differ between the files, because that is the difference which the user compares. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_PLACEMENTS_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_PLACEMENTS_H

#include "tierbench/compare/side.h"

/* Returns a bit mask of the traits that vary among the rows of one file. */
unsigned compare_placements_varied(const struct compare_side *side);

/* Whether two rows match. `varied` is the union of compare_placements_varied() for both files. */
bool compare_placements_match(const struct compare_entry *a, const struct compare_entry *b,
                              unsigned varied);

void compare_placements_name(const struct compare_entry *a, const struct compare_entry *b,
                             unsigned varied, char *text, size_t size);

#endif
