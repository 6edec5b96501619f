/* Collects the results of one eviction policy over all rounds (repetitions of the measurement) of
 * `tierbench run`. A round without reads adds no read latencies, and no shares of reads per tier. A
 * round without writes adds no write latency and no write amplification. */
#include "tierbench/run/outcome.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static void add_figures(struct figure_values *all, const struct run_result *result,
                        const struct latency *reads, const struct run_cost *cost)
{
    static const enum figure_id shares[RUN_CALLS_READ] = {FIGURE_share_hot, FIGURE_share_warm,
                                                          FIGURE_share_cold};
    const struct latency *writes = &result->latencies[RUN_CALL_WRITE];

    figure_add(&all[FIGURE_reads_per_second], (double)reads->count / result->seconds);
    figure_add(&all[FIGURE_writes_per_second], (double)writes->count / result->seconds);
    figure_add(&all[FIGURE_cost], cost->tiered);
    if (reads->count > 0) {
        for (size_t tier = 0; tier < RUN_CALLS_READ; tier++) {
            figure_add(&all[shares[tier]],
                       (double)result->latencies[tier].count / (double)reads->count);
        }
        figure_add(&all[FIGURE_read_mean_us], latency_mean_us(reads));
        figure_add(&all[FIGURE_read_p50_us], latency_quantile_us(reads, 0.5));
        figure_add(&all[FIGURE_read_p99_us], latency_quantile_us(reads, 0.99));
    }
    if (writes->count > 0) {
        figure_add(&all[FIGURE_write_p99_us], latency_quantile_us(writes, 0.99));
        figure_add(&all[FIGURE_write_amplification],
                   run_write_amplification(result->running.disk_bytes, result->running.put_bytes));
    }
}

static void count_round(struct run_outcome *outcome, const struct run_result *result,
                        const struct run_cost *cost)
{
    struct latency reads = {0};

    for (size_t call = 0; call < RUN_CALLS; call++) {
        latency_merge(&outcome->latencies[call], &result->latencies[call]);
        if (call < RUN_CALLS_READ) {
            latency_merge(&reads, &result->latencies[call]);
        }
    }
    latency_merge(&outcome->reads, &reads);
    outcome->seconds += result->seconds;
    add_figures(outcome->figures, result, &reads, cost);
}

int run_outcome_add(struct run_outcome *outcome, const struct run_result *result,
                    const struct run_cost *cost)
{
    assert(result->complete && outcome->n_rounds < STATISTICS_ROUNDS_MAX);
    size_t n_samples = outcome->n_rounds == 0 ? result->n_samples : 0;
    size_t bytes = sizeof(*result) + n_samples * sizeof(result->samples[0]);
    struct run_result *copy = malloc(bytes);

    if (copy == NULL) {
        return TIERS_NO_MEMORY;
    }
    memcpy(copy, result, bytes);
    copy->n_samples = n_samples;
    outcome->costs[outcome->n_rounds] = *cost;
    outcome->rounds[outcome->n_rounds++] = copy;
    count_round(outcome, result, cost);
    return 0;
}

void run_outcome_keep(struct run_outcome *outcome, size_t n_rounds)
{
    while (outcome->n_rounds > n_rounds) {
        free(outcome->rounds[--outcome->n_rounds]);
    }
    memset(outcome->figures, 0, sizeof(outcome->figures));
    memset(outcome->latencies, 0, sizeof(outcome->latencies));
    memset(&outcome->reads, 0, sizeof(outcome->reads));
    outcome->seconds = 0;
    for (size_t i = 0; i < outcome->n_rounds; i++) {
        count_round(outcome, outcome->rounds[i], &outcome->costs[i]);
    }
}

void run_outcome_clear(struct run_outcome *outcome)
{
    for (size_t i = 0; i < outcome->n_rounds; i++) {
        free(outcome->rounds[i]);
    }
    memset(outcome, 0, sizeof(*outcome));
}

double run_outcome_mean(const struct run_outcome *outcome, enum figure_id id)
{
    return outcome->figures[id].n > 0 ? figure_interval(id, &outcome->figures[id]).mean : 0;
}
