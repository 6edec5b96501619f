/* Puts a comparison into plain sentences. Both functions append to a JSON array. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_FINDINGS_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_FINDINGS_H

#include "tierbench/compare/rows.h"

/* Appends a sentence for each kind of outcome, and warnings if requests failed or the conditions of
 * the two measurements differ. */
void compare_findings(const struct comparison *comparison, json_t *findings);

/* Appends notes on the statistical method, and on results that were left out. */
void compare_notes(const struct comparison *comparison, json_t *notes);

#endif
