/* Says in plain sentences which of several contenders is ahead in a figure, and where a difference
 * is noise. All contenders had the same load in the same round. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_RANKING_H
#define TIERKV_BENCH_TIERBENCH_BASE_RANKING_H

#include "tierbench/base/figure.h"

#define RANKING_CONTENDERS_MAX 16

struct contender {
    const char *name;
    const struct figure_values *figures; /* FIGURES_N of them */
};

/* Appends the sentences to the JSON array `findings`. They cover the hot share, the rate and the
 * p99 of reads, or of writes if nothing was read. A single contender gets its figures told. With
 * one round, the last sentence says that nothing is sure. */
void ranking_tell(json_t *findings, const struct contender *contenders, size_t n, size_t rounds);

/* Appends to the JSON array `notes` what several rounds mean. `same_requests`: all replayed one
 * trace. */
void ranking_explain(json_t *notes, size_t rounds, bool same_requests);

#endif
