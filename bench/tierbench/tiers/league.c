/* Builds the league: the ranking of the policies over all cases (traces and tier sizes), by their
 * mean share of cold reads. Each case has the same weight, however long its trace is. The mean of
 * the gap closed would not do: a case with a tiny gap would outweigh all others.
 *
 * A policy's figures are means over the cases that have them. The exception is the SSD bytes
 * written per read, which are a ratio of totals. */
#include "tierbench/tiers/league.h"

#include "tierbench/base/results.h"
#include "tierbench/page/member.h"
#include "tierbench/tiers/json_results.h"

#include <math.h>
#include <string.h>

/* A lead is noise unless it has LEAD_ERRORS_MIN standard errors, which rules out chance among few
 * reads, and is LEAD_SHARE_MIN of the follower's cold reads. A small change in the order of the
 * engine's moves can change them by that much. */
#define LEAD_ERRORS_MIN 3
#define LEAD_SHARE_MIN  0.02

static const char *const averaged[] = {"gap_closed",         "cold_share",    "read_mean_us",
                                       "read_p99_us",        "cost",          "warm_written_bytes",
                                       "cold_written_bytes", "promoted_bytes"};

double placement_league_mean(const json_t *rows, const char *member)
{
    double sum = 0, n = 0;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const double value = member_number(row, member);
        /* A case without reads has no share of cold reads, although its row says 0. */
        const bool is_void = strcmp(member, "cold_share") == 0 && member_number(row, "reads") == 0;
        if (!isnan(value) && !is_void) {
            sum += value;
            n++;
        }
    }
    return n > 0 ? sum / n : NAN;
}

/* Returns the standard error of the rows' mean share of cold reads. */
static double cold_share_error(const json_t *rows)
{
    double variances = 0;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const double share = member_number(row, "cold_share");
        variances += share * (1 - share) / fmax(member_number(row, "reads"), 1);
    }
    return sqrt(variances) / (double)json_array_size(rows);
}

/* Builds the ranking's entry for one policy. `rows` is a JSON array with that policy's result in
 * each case. */
static json_t *entry_of(const json_t *rows)
{
    json_t *entry = json_pack("{ss}", "name", placement_row_name(json_array_get(rows, 0)));
    double least = NAN;
    int error = 0;

    for (size_t i = 0; i < sizeof(averaged) / sizeof(*averaged); i++) {
        error |= json_object_set_new(entry, averaged[i],
                                     results_number(placement_league_mean(rows, averaged[i])));
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        least = fmin(least, member_number(json_array_get(rows, i), "gap_closed"));
    }
    /* Calculate the SSD bytes written per read as mean bytes divided by mean reads. In a mean of
     * the cases' own ratios, one trace with many writes and few reads would outweigh all others. */
    const double bytes_per_read =
        placement_league_mean(rows, "warm_written_bytes") / placement_league_mean(rows, "reads");
    error |=
        json_object_set_new(entry, "warm_written_bytes_per_read", results_number(bytes_per_read));
    error |= json_object_set_new(entry, "gap_closed_min", results_number(least));
    error |= json_object_set_new(entry, "cold_share_error", results_number(cold_share_error(rows)));
    return results_unless(error, entry);
}

static double cold_share_of(const json_t *entry)
{
    return member_number(entry, "cold_share");
}

/* Inserts the entry in order of cold reads, and takes ownership of it. Fails if `entry` is NULL. */
static int league_insert(json_t *league, json_t *entry)
{
    size_t at = json_array_size(league);

    while (at > 0 && cold_share_of(entry) < cold_share_of(json_array_get(league, at - 1))) {
        at--;
    }
    return json_array_insert_new(league, at, entry);
}

static json_t *league_of(const json_t *results)
{
    const json_t *rows = json_object_get(results, "rows");
    json_t *by_name = json_object(), *league = json_array();
    int error = 0;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        const char *name = placement_row_name(row);
        if (json_object_get(by_name, name) == NULL) {
            error |= json_object_set_new(by_name, name, json_array());
        }
        error |= json_array_append(json_object_get(by_name, name), row);
    }
    for (void *at = json_object_iter(by_name); at != NULL;
         at = json_object_iter_next(by_name, at)) {
        const json_t *of_name = json_object_iter_value(at);
        if (json_array_size(of_name) == placement_n_cases(results)) {
            error |= league_insert(league, entry_of(of_name));
        }
    }
    json_decref(by_name);
    return results_unless(error, league);
}

static bool lead_is_clear(const json_t *first, const json_t *second)
{
    const double lead = cold_share_of(second) - cold_share_of(first);
    const double error =
        hypot(member_number(first, "cold_share_error"), member_number(second, "cold_share_error"));

    return lead > LEAD_ERRORS_MIN * error && lead > LEAD_SHARE_MIN * cold_share_of(second);
}

static void tell_leader(const json_t *results, json_t *findings)
{
    const json_t *league = json_object_get(results, "league"), *best[2] = {NULL, NULL};
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(league) && n < 2; i++) {
        const json_t *entry = json_array_get(league, i);
        if (strcmp(placement_row_name(entry), "belady") != 0) {
            best[n++] = entry;
        }
    }
    if (n < 2 || !(cold_share_of(best[1]) > 0)) {
        return;
    }
    results_say(findings, "%s comes first, with %.2f %% cold reads%s. %s follows with %.2f %%.%s",
                placement_row_name(best[0]), 100 * cold_share_of(best[0]),
                placement_n_cases(results) > 1 ? " on average" : "", placement_row_name(best[1]),
                100 * cold_share_of(best[1]),
                lead_is_clear(best[0], best[1]) ? "" : " This lead is within the noise.");
}

static void tell_overload(const json_t *rows, json_t *findings)
{
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        n += member_number(json_array_get(rows, i), "hdd_busy") > 1;
    }
    if (n > 0) {
        results_say(findings,
                    "In %zu of the rows one hard disk could not keep up with this rate of "
                    "requests. Real reads would take longer than the model says.",
                    n);
    }
}

int placement_league_add(json_t *results)
{
    json_t *findings = json_array();
    int error = json_object_set_new(results, "league", league_of(results));

    tell_leader(results, findings);
    tell_overload(json_object_get(results, "rows"), findings);
    return json_object_set_new(results, "findings", findings) | error;
}
