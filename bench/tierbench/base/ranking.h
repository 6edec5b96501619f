/* Says in plain sentences which of several contenders is ahead in a figure, and where a difference
 * is noise. All contenders had the same load in the same round. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_RANKING_H
#define TIERKV_BENCH_TIERBENCH_BASE_RANKING_H

#include "tierbench/base/figure.h"

#define RANKING_CONTENDERS_MAX 16

struct contender {
    const char *name;
    const struct figure_values *figures; /* Array of FIGURES_N entries */
};

/* Appends sentences that rank the contenders to the JSON array `findings`. They cover the share of
 * reads from the hot tier, and the rate and p99 of reads (of writes, if nothing was read). For a
 * single contender they only state its figures. With one round, a last sentence warns that
 * differences may be noise. */
void ranking_tell(json_t *findings, const struct contender *contenders, size_t n, size_t rounds);

/* Appends to the JSON array `notes` how to read figures from several rounds. `same_requests` says
 * that all rounds replayed the same trace. */
void ranking_explain(json_t *notes, size_t rounds, bool same_requests);

#endif
