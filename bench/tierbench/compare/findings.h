/* Puts a comparison into plain sentences. Both functions append to a JSON array. */
#ifndef TIERKV_BENCH_TIERBENCH_COMPARE_FINDINGS_H
#define TIERKV_BENCH_TIERBENCH_COMPARE_FINDINGS_H

#include "tierbench/compare/rows.h"

/* A sentence for each kind of outcome, then warnings where the sides were not measured alike. */
void compare_findings(const struct comparison *comparison, json_t *findings);

/* The method, and what was left out. */
void compare_notes(const struct comparison *comparison, json_t *notes);

#endif
