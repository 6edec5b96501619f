/* Describes the comparison of two result files, A and B, in plain sentences. Both functions append
 * to a JSON array. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_FINDINGS_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_FINDINGS_H

#include "tierbench/compare/rows.h"

/* Appends sentences that say how often B is worse, better, equal or within the noise. Adds warnings
 * if requests failed or the conditions of the two measurements differ. */
void compare_findings(const struct comparison *comparison, json_t *findings);

/* Appends notes on the statistical method, and on results that were not compared because only one
 * file has them. */
void compare_notes(const struct comparison *comparison, json_t *notes);

#endif
