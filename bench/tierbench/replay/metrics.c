/* Fetches and parses the tier counters in the nodes' /metrics. Each request opens its own
 * connection. */
#include "tierbench/replay/metrics.h"

#include <assert.h>
#include <math.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ANSWER_BYTES_MAX ((size_t)1 << 20)
/* Most poll() calls while waiting for one response. */
#define POLLS_MAX    10000
#define PREFIX_BYTES 80

const char *const replay_tier_names[REPLAY_TIERS] = {"hot", "warm", "cold"};

/* Returns the rest of the first line that begins with `prefix`, or NULL. */
static const char *line_after(const char *text, const char *prefix)
{
    size_t length = strlen(prefix);

    for (const char *line = text; line != NULL; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (strncmp(line, prefix, length) == 0) {
            return line + length;
        }
    }
    return NULL;
}

/* Parses a number, multiplies it by `factor`, and rounds it. Returns 0 if `text` is NULL, or if the
 * result is negative, too large or NaN. */
static uint64_t count_in(const char *text, double factor)
{
    double value = text != NULL ? round(strtod(text, NULL) * factor) : 0;

    return value >= 0 && value < 0x1p63 ? (uint64_t)value : 0;
}

static uint64_t value_of(const char *text, const char *name)
{
    char prefix[PREFIX_BYTES];

    snprintf(prefix, sizeof(prefix), "%s ", name);
    return count_in(line_after(text, prefix), 1);
}

/* Parses a tier's Prometheus histogram of read latencies. Its buckets are cumulative: each line has
 * a limit in seconds, and counts all reads up to that limit. */
static void parse_histogram(const char *text, const char *tier, struct replay_histogram *histogram)
{
    char prefix[PREFIX_BYTES];
    size_t bucket = 0;

    *histogram = (struct replay_histogram){0};
    snprintf(prefix, sizeof(prefix), "tierkv_read_latency_seconds_sum{tier=\"%s\"} ", tier);
    histogram->sum_us = count_in(line_after(text, prefix), 1e6);
    snprintf(prefix, sizeof(prefix), "tierkv_read_latency_seconds_bucket{tier=\"%s\",le=\"", tier);
    for (const char *rest = line_after(text, prefix); rest != NULL;
         rest = line_after(rest, prefix)) {
        uint64_t limit_us = count_in(rest, 1e6), count = count_in(strchr(rest, ' '), 1);
        while (bucket + 1 < REPLAY_BUCKETS && UINT64_C(1) << bucket < limit_us) {
            bucket++;
        }
        if (count > histogram->count) {
            histogram->buckets[bucket] += count - histogram->count;
            histogram->count = count;
        }
    }
}

void replay_metrics_parse(const char *text, struct replay_hits *ret_hits)
{
    for (size_t tier = 0; tier < REPLAY_TIERS; tier++) {
        parse_histogram(text, replay_tier_names[tier], &ret_hits->latencies[tier]);
    }
    ret_hits->hot = value_of(text, "tierkv_tiers_hits_hot_total");
    ret_hits->warm = value_of(text, "tierkv_tiers_hits_warm_total");
    ret_hits->cold = value_of(text, "tierkv_tiers_hits_cold_total");
    ret_hits->misses = value_of(text, "tierkv_tiers_misses_total");
    ret_hits->flushed_bytes = value_of(text, "tierkv_tiers_flushed_bytes_total");
    ret_hits->demoted_bytes = value_of(text, "tierkv_tiers_demoted_bytes_total");
    ret_hits->compacted_bytes = value_of(text, "tierkv_tiers_compacted_bytes_total");
}

static void on_metrics(struct h2_request *request)
{
    *(bool *)request->owner = true;
}

/* Reads the text of /metrics, at most ANSWER_BYTES_MAX bytes and a NUL. Returns the status, or 0
 * without an answer. */
static int fetch_metrics(const char *address, unsigned timeout_ms, char *answer)
{
    struct h2_client *client = NULL;
    bool done = false;
    struct h2_request request = {.method = "GET",
                                 .path = "/metrics",
                                 .answer = (unsigned char *)answer,
                                 .answer_max = ANSWER_BYTES_MAX,
                                 .done = on_metrics,
                                 .owner = &done};

    if (h2_client_open(address, timeout_ms, &client) != 0) {
        return 0;
    }
    if (h2_client_submit(client, &request)) {
        for (unsigned polls = 0; polls < POLLS_MAX && h2_client_work(client) && !done; polls++) {
            struct pollfd fd = {.fd = h2_client_fd(client), .events = h2_client_events(client)};
            if (poll(&fd, 1, (int)timeout_ms) == 0) {
                break;
            }
        }
    }
    h2_client_close(client);
    answer[request.answer_bytes < ANSWER_BYTES_MAX ? request.answer_bytes : ANSWER_BYTES_MAX] =
        '\0';
    return request.status;
}

static bool add_growth(uint64_t *sum, uint64_t before, uint64_t after)
{
    *sum += after - before;
    return after >= before;
}

bool replay_hits_add(struct replay_hits *sum, const struct replay_hits *before,
                     const struct replay_hits *after)
{
#define ADD(counter) add_growth(&sum->counter, before->counter, after->counter)
    if (!ADD(hot) || !ADD(warm) || !ADD(cold) || !ADD(misses) || !ADD(flushed_bytes) ||
        !ADD(demoted_bytes) || !ADD(compacted_bytes)) {
        return false;
    }
    for (size_t tier = 0; tier < REPLAY_TIERS; tier++) {
        if (!ADD(latencies[tier].count) || !ADD(latencies[tier].sum_us)) {
            return false;
        }
        for (size_t i = 0; i < REPLAY_BUCKETS; i++) {
            if (!ADD(latencies[tier].buckets[i])) {
                return false;
            }
        }
    }
#undef ADD
    return true;
}

size_t replay_metrics_ask(const struct replay_options *options, double timeout_seconds,
                          struct replay_reading *ret_reading)
{
    char *answer = malloc(ANSWER_BYTES_MAX + 1);
    size_t n = 0;

    memset(ret_reading, 0, sizeof(*ret_reading));
    for (size_t i = 0; answer != NULL && i < options->n_addresses; i++) {
        ret_reading->statuses[i] =
            fetch_metrics(options->addresses[i], (unsigned)(timeout_seconds * 1000), answer);
        if (ret_reading->statuses[i] == 200) {
            replay_metrics_parse(answer, &ret_reading->hits[i]);
            n++;
        }
    }
    free(answer);
    return n;
}

double replay_histogram_mean_us(const struct replay_histogram *histogram)
{
    assert(histogram->count > 0);
    return (double)histogram->sum_us / (double)histogram->count;
}

double replay_histogram_quantile_us(const struct replay_histogram *histogram, double share)
{
    assert(histogram->count > 0 && share > 0);
    double wanted = share * (double)histogram->count;
    int bucket = 0;

    while (bucket + 1 < REPLAY_BUCKETS && wanted > (double)histogram->buckets[bucket]) {
        wanted -= (double)histogram->buckets[bucket++];
    }
    double most_us = ldexp(1, bucket), least_us = bucket > 0 ? most_us / 2 : 0;
    return least_us + (most_us - least_us) * fmin(wanted / (double)histogram->buckets[bucket], 1);
}
