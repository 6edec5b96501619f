/* Builds the league: the ranking of the policies over all cases (traces and tier sizes). Each case
 * has the same weight, however long its trace is. A policy's figures, such as its share of cold
 * reads, are means over the cases that have them. The exception is the SSD bytes written per read,
 * which are a ratio of totals. */
#include "tierbench/tiers/league.h"

#include "tierbench/base/results.h"
#include "tierbench/page/member.h"
#include "tierbench/tiers/json_results.h"

#include <math.h>
#include <string.h>

static const char *const averaged[] = {"gap_closed",         "cold_share",    "read_mean_us",
                                       "read_p99_us",        "cost",          "warm_written_bytes",
                                       "cold_written_bytes", "promoted_bytes"};

double placement_league_mean(const json_t *rows, const char *member)
{
    double sum = 0, n = 0;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        double value = member_number(json_array_get(rows, i), member);
        if (!isnan(value)) {
            sum += value;
            n++;
        }
    }
    return n > 0 ? sum / n : NAN;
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
    return results_unless(error, entry);
}

double placement_league_score(double gap_closed, double cold_share)
{
    return isnan(gap_closed) ? -cold_share : gap_closed;
}

static double score_of(const json_t *entry)
{
    return placement_league_score(member_number(entry, "gap_closed"),
                                  member_number(entry, "cold_share"));
}

/* Inserts the entry in order of descending score, and takes ownership of it. Fails if `entry` is
 * NULL. */
static int league_insert(json_t *league, json_t *entry)
{
    size_t at = json_array_size(league);

    while (at > 0 && score_of(entry) > score_of(json_array_get(league, at - 1))) {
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

static void tell_leader(const json_t *results, json_t *findings)
{
    const json_t *league = json_object_get(results, "league"), *best[2] = {NULL, NULL};
    size_t n = 0;

    for (size_t i = 0; i < json_array_size(league) && n < 2; i++) {
        const json_t *entry = json_array_get(league, i);
        if (strcmp(placement_row_name(entry), "belady") != 0 &&
            !isnan(member_number(entry, "gap_closed"))) {
            best[n++] = entry;
        }
    }
    if (n == 2) {
        results_say(findings,
                    "%s comes first: it closes %.1f %% of the gap from LRU to Belady%s. "
                    "%s follows with %.1f %%.",
                    member_text(best[0], "name"), 100 * member_number(best[0], "gap_closed"),
                    placement_n_cases(results) > 1 ? ", on average" : "",
                    member_text(best[1], "name"), 100 * member_number(best[1], "gap_closed"));
    }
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
