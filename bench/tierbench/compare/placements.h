/* Which rows of two results of `tierbench tiers` belong together. They have the same trace, sizes,
 * rule and policy. A trait of which each side has only one is free: it is what the user compares. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_PLACEMENTS_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_PLACEMENTS_H

#include "tierbench/compare/side.h"

/* Returns a bit for each trait of which the side has several. */
unsigned compare_placements_varied(const struct compare_side *side);

/* `varied` has the bits of both sides. */
bool compare_placements_match(const struct compare_entry *a, const struct compare_entry *b,
                              unsigned varied);

void compare_placements_name(const struct compare_entry *a, const struct compare_entry *b,
                             unsigned varied, char *text, size_t size);

#endif
