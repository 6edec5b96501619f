/* Describes the comparison of two result files, A and B, in sentences: the outcomes, warnings about
 * unequal conditions, and notes on the method. A row of the comparison holds one measured quantity
 * of one configuration. Its outcome says how B compares with A: better, worse, noise and so on. */
#include "tierbench/compare/findings.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"

#include <math.h>
#include <string.h>

#define TEXT_BYTES 400

/* A JSON member that describes a condition of the measurement, and its name in warnings. */
struct condition {
    const char *member, *words;
};

static const struct condition settings[] = {
    {"ignored", "setting --ignore"},
    {"warmup_requests", "warm-up"},
    {"keys", "number of keys"},
    {"unique_bytes", "number of bytes"},
    {"accesses", "number of accesses"},
    {"sample_share", "sampled share of the keys"},
    {"threads", "number of threads"},
    {"in_flight", "number of requests in flight"},
    {"hot_bytes_max", "hot tier's size in bytes"},
    {"warm_bytes_aim", "warm tier's size in bytes"},
    {"cold", "cold tier"},
    {"level", "level of reads"},
    {"speed", "speed"},
};

static const struct condition tiers_settings[] = {
    {"requests", "number of requests"},
    {"unread_keys", "number of unread keys"},
    {"rate", "rate of requests"},
    {"hot_bytes", "hot tier's size in bytes"},
    {"warm_bytes", "warm tier's size in bytes"},
};

static const struct condition machine_parts[] = {
    {"processor", "machine's processor"},
    {"cores", "machine's number of cores"},
    {"system", "machine's system"},
};

static double relative_change(const struct compare_row *row)
{
    double a = figure_interval(row->figure, &row->a).mean;
    double larger = fmax(a, a + row->difference.mean);

    return larger > 0 ? fabs(row->difference.mean) / larger : 0;
}

/* Counts the rows that have `outcome`, and finds the row with the largest relative change among
 * them. */
static size_t count_rows(const struct comparison *comparison, enum outcome outcome,
                         const struct compare_row **ret_largest)
{
    size_t n = 0;

    for (size_t i = 0; i < comparison->n_rows; i++) {
        const struct compare_row *row = &comparison->rows[i];
        if (row->outcome == outcome &&
            (n++ == 0 || relative_change(row) > relative_change(*ret_largest))) {
            *ret_largest = row;
        }
    }
    return n;
}

static void tell_outcome(const struct comparison *comparison, enum outcome outcome,
                         json_t *findings)
{
    static const char *const openings[OUTCOMES] = {
        [OUTCOME_WORSE] = "B is worse than A",
        [OUTCOME_BETTER] = "B is better than A",
        [OUTCOME_DIFFERS] = "B differs from A, neither for better nor for worse,",
        [OUTCOME_NOISE] = "The difference is noise",
        [OUTCOME_EQUAL] = "A and B are exactly equal",
        [OUTCOME_UNKNOWN] = "One round cannot tell a difference from noise",
    };
    const struct compare_row *row = NULL;
    size_t n = count_rows(comparison, outcome, &row);
    char example[TEXT_BYTES] = "";

    if (row == NULL) {
        return;
    }
    if (outcome != OUTCOME_EQUAL) {
        enum figure_id id = row->figure;
        text_format(example, sizeof(example), " %s the %s of %s: %s in A, %s in B.",
                    n > 1 ? "The largest change is in" : "That is", figures[id].words, row->subject,
                    figure_text(id, figure_interval(id, &row->a).mean).text,
                    figure_text(id, figure_interval(id, &row->b).mean).text);
    }
    results_say(findings, "%s in %zu of %s.%s%s", openings[outcome], n,
                text_count(comparison->n_rows, "figure").text, example,
                outcome == OUTCOME_UNKNOWN ? " Measure both with --rounds 5." : "");
}

static void describe(const json_t *value, char text[TEXT_BYTES])
{
    if (json_is_string(value)) {
        text_format(text, TEXT_BYTES, "\"%s\"", json_string_value(value));
    } else {
        text_format(text, TEXT_BYTES, "%.15g", json_number_value(value));
    }
}

/* Appends a warning for each condition that differs between `a` and `b`. Skips a condition that
 * either object lacks. */
static void warn_of(const json_t *a, const json_t *b, const struct condition *conditions, size_t n,
                    json_t *findings)
{
    for (size_t i = 0; i < n; i++) {
        const json_t *of_a = json_object_get(a, conditions[i].member);
        const json_t *of_b = json_object_get(b, conditions[i].member);
        char text_a[TEXT_BYTES], text_b[TEXT_BYTES];
        describe(of_a, text_a);
        describe(of_b, text_b);
        if (of_a != NULL && of_b != NULL && strcmp(text_a, text_b) != 0) {
            results_say(findings, "Warning: the %s differs: %s in A, %s in B.", conditions[i].words,
                        text_a, text_b);
        }
    }
}

static const char *version_of(const struct compare_side *side)
{
    const char *version = json_string_value(json_object_get(side->about, "version"));

    return version != NULL ? version : "0.1.0";
}

static bool member_differs(const struct comparison *comparison, const char *name)
{
    const json_t *a = json_object_get(comparison->a->root, name);
    const json_t *b = json_object_get(comparison->b->root, name);

    return a != NULL && b != NULL && !json_equal(a, b);
}

/* Appends a warning for each difference in load, settings, prices, machine or version between A and
 * B. */
static void warn(const struct comparison *comparison, json_t *findings)
{
    const struct compare_side *a = comparison->a, *b = comparison->b;
    const struct compare_entry *first_a = comparison->first_a, *first_b = comparison->first_b;

    if (!compare_same_load(first_a->load, first_b->load)) {
        results_say(findings, "Warning: the load differs: \"%.400s\" in A, \"%.400s\" in B.",
                    first_a->load, first_b->load);
    }
    warn_of(first_a->conditions, first_b->conditions, settings,
            sizeof(settings) / sizeof(settings[0]), findings);
    if (a->command == COMPARE_TIERS) {
        warn_of(first_a->conditions, first_b->conditions, tiers_settings,
                sizeof(tiers_settings) / sizeof(tiers_settings[0]), findings);
        if (member_differs(comparison, "latencies_us")) {
            results_say(findings, "Warning: the devices differ, and with them the latencies.");
        }
    }
    if (member_differs(comparison, "prices")) {
        results_say(findings, "Warning: the prices differ, and with them the costs.");
    }
    /* Compare the machines only for real measurements. A simulation does not depend on the machine.
     */
    if (a->command == COMPARE_RUN || a->command == COMPARE_REPLAY) {
        warn_of(json_object_get(a->about, "machine"), json_object_get(b->about, "machine"),
                machine_parts, sizeof(machine_parts) / sizeof(machine_parts[0]), findings);
    }
    if (strcmp(version_of(a), version_of(b)) != 0) {
        results_say(findings, "Warning: the version of tierbench differs: %.40s in A, %.40s in B.",
                    version_of(a), version_of(b));
    }
}

/* Appends warnings about the failed requests and rounds of one file. Results of release 0.1.0 have
 * no member "failures", only the count "errors" of their single round. */
static void warn_of_failures(const struct compare_side *side, const char *name, json_t *findings)
{
    const json_t *failures = json_object_get(side->root, "failures");
    double failed = json_number_value(failures != NULL ? json_object_get(failures, "failed")
                                                       : json_object_get(side->root, "errors"));
    double requests = json_number_value(json_object_get(failures, "requests"));
    double rounds = json_number_value(json_object_get(failures, "rounds_unanswered"));
    const char *ended_by = json_string_value(json_object_get(failures, "ended_by"));

    if (failed > 0) {
        char all[TEXT_BYTES] = "";
        if (requests >= failed) {
            text_format(all, sizeof(all), " of %.15g", requests);
        }
        results_say(findings,
                    "Warning: %.15g%s request%s failed in %s. Its figures leave them out.", failed,
                    all, fmax(failed, requests) > 1 ? "s" : "", name);
    }
    if (rounds > 0) {
        results_say(findings, "Warning: no request succeeded in %.15g round%s of %s.", rounds,
                    rounds > 1 ? "s" : "", name);
    }
    if (ended_by != NULL) {
        results_say(findings, "Warning: %s ended early: %s", name, ended_by);
    }
}

void compare_findings(const struct comparison *comparison, json_t *findings)
{
    const struct compare_row *row = NULL;
    size_t n_before = json_array_size(findings);

    warn_of_failures(comparison->a, "A", findings);
    warn_of_failures(comparison->b, "B", findings);
    size_t n_alike =
        count_rows(comparison, OUTCOME_NOISE, &row) + count_rows(comparison, OUTCOME_EQUAL, &row);
    if (n_alike == comparison->n_rows && json_array_size(findings) == n_before) {
        results_say(findings, "No difference between A and B is larger than noise.");
    }
    for (enum outcome outcome = 0; outcome < OUTCOMES; outcome++) {
        tell_outcome(comparison, outcome, findings);
    }
    warn(comparison, findings);
}

static bool counts_by_hash(const struct compare_side *side)
{
    for (size_t i = 0; i < side->n_entries; i++) {
        if (strcmp(side->entries[i].policy, "wtinylfu") == 0) {
            return true;
        }
    }
    return false;
}

void compare_notes(const struct comparison *comparison, json_t *notes)
{
    size_t only_a = comparison->a->n_entries - comparison->n_matched;
    size_t only_b = comparison->b->n_entries - comparison->n_matched;

    if (comparison->a->command == COMPARE_TIERS) {
        results_say(notes, "Each difference is exact for these traces. But any small change of a "
                           "size or a trace can move a share by a few tenths of a point.");
    } else if (comparison->a->exact && comparison->b->exact) {
        results_say(notes, "Nothing in these simulations was random, so that each difference is "
                           "exact for these traces.");
        if (counts_by_hash(comparison->a) || counts_by_hash(comparison->b)) {
            results_say(notes, "wtinylfu counts keys by their hashes, so that other names for the "
                               "same keys change its figures. Simulate with --rounds 5 to tell "
                               "this luck from a real difference.");
        }
    } else if (comparison->n_tests > 0) {
        results_say(notes, "Intervals have 95 %% confidence. %s",
                    comparison->paired
                        ? "Both sides had the same seeds and are compared round by round."
                        : "The rounds of A and B are compared as two groups (Welch's test).");
    }
    if (comparison->n_tests > 1) {
        results_say(notes,
                    "Among %zu differences, some would look real by chance. Their intervals are "
                    "therefore wider (Bonferroni): the chance of any false alarm is at most 5 %%. "
                    "More rounds show smaller differences.",
                    comparison->n_tests);
    }
    if (comparison->n_tests > 0 && comparison->a->command != COMPARE_SIMULATE) {
        results_say(notes, "A and B ran at different times. Other work on the machine during one "
                           "of them looks like a real difference.");
    }
    if (only_a + only_b > 0) {
        results_say(notes,
                    "Results without a partner in the other file are left out: %zu of A and %zu "
                    "of B.",
                    only_a, only_b);
    }
}
