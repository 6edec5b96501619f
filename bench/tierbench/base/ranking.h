/* Says in plain sentences which of several measured configurations ("contenders") is best in a
 * measured quantity ("figure"), and where a difference is noise. Within each repetition of the
 * measurement ("round"), all contenders had the same load. */
#ifndef TIERKV_BENCH_TIERBENCH_BASE_RANKING_H
#define TIERKV_BENCH_TIERBENCH_BASE_RANKING_H

#include "tierbench/base/figure.h"

#define RANKING_CONTENDERS_MAX 16

struct contender {
    const char *name;
    /* The measured values: FIGURES_N entries, indexed by enum figure_id. */
    const struct figure_values *figures;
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
