/* Samples the counters of the storage engine and the server. A ring buffer keeps one sample per
 * second for five minutes, from which rates are computed. */
#include "core/monitor/totals.h"

#include "base/clock.h"
#include "runtime/metrics.h"

#define SPACING_MS 1000
#define KEPT_MAX   302

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct totals ring[KEPT_MAX];
static size_t n_added;

struct totals totals_now(struct tiers *tiers)
{
    static const enum metrics_histogram histograms[] = {
        METRIC_READ_LATENCY_HOT, METRIC_READ_LATENCY_WARM, METRIC_READ_LATENCY_COLD};
    struct tiers_stats stats;
    struct tiers_position applied;

    tiers_stats(tiers, &stats);
    tiers_position_applied(tiers, &applied);
    struct totals totals = {{
        [TOTAL_MS] = clock_now_ms(),
        [TOTAL_WRITES] = applied.revision,
        [TOTAL_FLUSHED_BYTES] = stats.flushed_bytes,
        [TOTAL_ADMITTED_KEYS] = stats.promoted_hot_keys,
        [TOTAL_DEMOTED_BYTES] = stats.demoted_bytes,
        [TOTAL_PROMOTED_BYTES] = stats.promoted_warm_bytes,
        [TOTAL_READS + TIERS_TIER_HOT] = stats.hits_hot,
        [TOTAL_READS + TIERS_TIER_WARM] = stats.hits_warm,
        [TOTAL_READS + TIERS_TIER_COLD] = stats.hits_cold,
    }};
    for (size_t tier = 0; tier <= TIERS_TIER_COLD; tier++) {
        const struct metrics_latencies latencies = metrics_latencies(histograms[tier]);
        totals.of[TOTAL_TIMED_READS + tier] = latencies.n;
        totals.of[TOTAL_TIMED_US + tier] = latencies.sum_us;
    }
    return totals;
}

struct totals totals_minus(const struct totals *later, const struct totals *earlier)
{
    struct totals growth;

    for (size_t i = 0; i < TOTALS_N; i++) {
        growth.of[i] = later->of[i] > earlier->of[i] ? later->of[i] - earlier->of[i] : 0;
    }
    return growth;
}

/* Returns the i-th most recent sample; 0 is the newest. */
static const struct totals *kept(size_t i)
{
    return &ring[(n_added - 1 - i) % KEPT_MAX];
}

void totals_keep(const struct totals *totals)
{
    pthread_mutex_lock(&mutex);
    if (n_added == 0 || totals->of[TOTAL_MS] >= kept(0)->of[TOTAL_MS] + SPACING_MS) {
        ring[n_added++ % KEPT_MAX] = *totals;
    }
    pthread_mutex_unlock(&mutex);
}

void totals_forget(void)
{
    pthread_mutex_lock(&mutex);
    n_added = 0;
    pthread_mutex_unlock(&mutex);
}

struct totals totals_growth(const struct totals *now, uint64_t span_ms)
{
    const struct totals *from = now;

    pthread_mutex_lock(&mutex);
    for (size_t i = 0; i < n_added && i < KEPT_MAX; i++) {
        from = kept(i);
        if (from->of[TOTAL_MS] + span_ms <= now->of[TOTAL_MS] + SPACING_MS / 2) {
            break;
        }
    }
    const struct totals growth = totals_minus(now, from);
    pthread_mutex_unlock(&mutex);
    return growth;
}
