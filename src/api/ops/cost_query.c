/* Parses the query of GET /tiers/cost. Numbers are plain decimals, so that they need no
 * percent-encoding. */
#include "api/ops/cost_query.h"

#include "base/number.h"
#include "front/http/parameters.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_BYTES_MAX 32
#define TIER_BYTES_MAX   0x1p50

struct figure {
    const char *name;
    size_t offset; /* Offset of the parameter's double in struct cost_query */
};

static const struct figure figures[] = {
    {"memory", offsetof(struct cost_query, input.prices.memory)},
    {"ssd", offsetof(struct cost_query, input.prices.ssd)},
    {"hdd", offsetof(struct cost_query, input.prices.hdd)},
    {"memory_us", offsetof(struct cost_query, input.latencies.memory)},
    {"ssd_us", offsetof(struct cost_query, input.latencies.ssd)},
    {"hdd_us", offsetof(struct cost_query, input.latencies.hdd)},
    {"latency_us", offsetof(struct cost_query, input.target_us)},
    {"quantile", offsetof(struct cost_query, input.quantile)},
    {"hot_bytes", offsetof(struct cost_query, hot_bytes)},
    {"warm_bytes", offsetof(struct cost_query, warm_bytes)},
};

static double *figure_of(const char *name, size_t n, struct cost_query *query)
{
    for (size_t i = 0; i < sizeof(figures) / sizeof(figures[0]); i++) {
        if (strlen(figures[i].name) == n && memcmp(figures[i].name, name, n) == 0) {
            return (double *)(void *)((char *)query + figures[i].offset);
        }
    }
    return NULL;
}

static bool number_parse(const char *text, size_t n, double *ret_number)
{
    char copy[NUMBER_BYTES_MAX], *end = NULL;

    if (n == 0 || n >= sizeof(copy)) {
        return false;
    }
    memcpy(copy, text, n);
    copy[n] = '\0';
    if (strspn(copy, "0123456789.") != n) {
        return false;
    }
    *ret_number = strtod(copy, &end);
    return end == copy + n;
}

/* Parses "policy=NAME", and returns false for any other parameter. A name that is too long is
 * truncated, and then matches no policy. */
static bool policy_parse(const char *text, size_t n, struct cost_query *query)
{
    static const char name[] = "policy=";
    const size_t at = sizeof(name) - 1;

    if (n <= at || memcmp(text, name, at) != 0) {
        return false;
    }
    snprintf(query->policy, sizeof(query->policy), "%.*s", (int)(n - at), text + at);
    return true;
}

const char *cost_query_parse(const char *text, size_t n, struct cost_query *query)
{
    const struct tiers_cost_input *input = &query->input;
    const char *end = text + n;

    if (!parameters_agree(text, n, NULL, query->refusal)) {
        return query->refusal;
    }
    while (text < end) {
        const char *next = memchr(text, '&', (size_t)(end - text));
        const char *stop = next != NULL ? next : end;
        const char *equals = memchr(text, '=', (size_t)(stop - text));
        double *figure = equals != NULL ? figure_of(text, (size_t)(equals - text), query) : NULL;

        if (figure == NULL && !policy_parse(text, (size_t)(stop - text), query)) {
            snprintf(query->refusal, sizeof(query->refusal),
                     "unknown parameter \"%.*s\": known are memory, ssd, hdd (prices per GB and "
                     "month), memory_us, ssd_us, hdd_us (latencies), latency_us (the target), "
                     "quantile, hot_bytes, warm_bytes, policy and node",
                     (int)number_min((size_t)(stop - text), 48), text);
            return query->refusal;
        }
        if (figure != NULL && !number_parse(equals + 1, (size_t)(stop - equals - 1), figure)) {
            return figure == &query->hot_bytes || figure == &query->warm_bytes
                       ? "hot_bytes and warm_bytes are plain numbers of bytes, such as 2097152"
                       : "prices, latencies and quantile are decimal numbers without a unit, such "
                         "as 0.08";
        }
        text = stop + 1;
    }
    if (query->hot_bytes > TIER_BYTES_MAX || query->warm_bytes > TIER_BYTES_MAX) {
        return "hot_bytes and warm_bytes must not exceed 1024 TiB";
    }
    if (input->latencies.memory > input->latencies.ssd ||
        input->latencies.ssd > input->latencies.hdd) {
        return "latencies must rise from memory to SSD to HDD";
    }
    if (input->quantile >= 1) {
        return "quantile must be below 1, such as 0.99";
    }
    return NULL;
}
