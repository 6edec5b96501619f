/* Recommends server settings from the results of `tierbench tiers`. A candidate is a pair of
 * placement and eviction policies, with one size each from --hot-bytes and --warm-bytes. It is
 * rated by the means of its rows over all traces.
 *
 * The fewest cold reads win, first among the policies of each pair of sizes, and then among the
 * sizes. A tie goes to the default placement and to the smaller sizes. If all data fits on the SSD, the
 * rows say nothing about placement policies, and the default stays.
 *
 * result.h defines the terms.
 */
#include "tierbench/tiers/best.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/page/member.h"
#include "tierbench/plugin/plugin.h"
#include "tierbench/tiers/league.h"
#include "tierbench/tiers/trend.h"

#include <assert.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The largest tier size to recommend. It equals the default of the server's setting warm-map-bytes,
 * the hard size limit of the warm tier's file. */
#define SERVER_BYTES_MAX (UINT64_C(1) << 40)

struct candidate {
    /* The candidate's row in the first case; NULL if there is no candidate. */
    const struct placement_row *row;
    size_t hot, warm; /* Indexes into the options' lists of sizes */
    double cold_share, read_mean_us;
};

/* ---- Choosing the best candidate ---- */

/* Whether tierkvd can run the row's policies. A server's eviction policy cannot have parameters,
 * come from a library, or be fifo, lfu or lirs. */
static bool server_can_run(const struct placement_row *row)
{
    if (row->kind != PLACEMENT_ENGINE) {
        return false;
    }
    for (size_t i = 0; policy_at(i) != NULL; i++) {
        if (strcmp(policy_at(i)->name, row->policy) == 0) {
            return true;
        }
    }
    return strcmp(row->policy, "auto") == 0;
}

static bool case_has_sizes(const struct placement_case *of, const struct candidate *candidate)
{
    return of->hot_bytes == of->trace->hot_bytes[candidate->hot] &&
           of->warm_bytes == of->trace->warm_bytes[candidate->warm];
}

/* Fills in the candidate's share of cold reads and its mean latency. Sets `row` to NULL if the
 * measurement failed on a trace, or if no trace has reads. Returns 0, or -1 if out of memory. */
static int candidate_rate(const struct placement_result *result, const json_t *results,
                          struct candidate *candidate)
{
    json_t *rows = json_array();
    bool is_complete = true;
    int error = 0;

    for (size_t i = 0; i < result->n_cases; i++) {
        if (!case_has_sizes(&result->cases[i], candidate)) {
            continue;
        }
        const json_t *row = placement_row_find(results, i, candidate->row->name);
        if (row == NULL) {
            is_complete = false;
        } else if (member_number(row, "reads") > 0) {
            error |= json_array_append_new(rows, json_deep_copy(row));
        }
    }
    if (!is_complete || json_array_size(rows) == 0) {
        candidate->row = NULL;
    }
    candidate->cold_share = placement_league_mean(rows, "cold_share");
    candidate->read_mean_us = placement_league_mean(rows, "read_mean_us");
    json_decref(rows);
    return error;
}

static bool has_better_policies(const struct candidate *one, const struct candidate *other)
{
    if (one->row == NULL || other->row == NULL) {
        return one->row != NULL;
    }
    if (one->cold_share != other->cold_share) {
        return one->cold_share < other->cold_share;
    }
    if ((one->row->rule == NULL) != (other->row->rule == NULL)) {
        return one->row->rule == NULL;
    }
    return one->read_mean_us < other->read_mean_us;
}

static bool has_better_sizes(const struct placement_trace *trace, const struct candidate *one,
                             const struct candidate *other)
{
    if (one->row == NULL || other->row == NULL) {
        return one->row != NULL;
    }
    if (one->cold_share != other->cold_share) {
        return one->cold_share < other->cold_share;
    }
    if (trace->hot_bytes[one->hot] != trace->hot_bytes[other->hot]) {
        return trace->hot_bytes[one->hot] < trace->hot_bytes[other->hot];
    }
    return trace->warm_bytes[one->warm] < trace->warm_bytes[other->warm];
}

/* Finds the best candidate with these sizes. Returns 0, or -1 if out of memory. */
static int winner_find(const struct placement_result *result, const json_t *results, size_t hot,
                       size_t warm, struct candidate *ret_winner)
{
    struct candidate winner = {0};

    for (size_t i = 0; i < result->n_rows_each; i++) {
        struct candidate candidate = {.row = &result->rows[i], .hot = hot, .warm = warm};
        if (!server_can_run(candidate.row)) {
            continue;
        }
        if (candidate_rate(result, results, &candidate) != 0) {
            return -1;
        }
        if (has_better_policies(&candidate, &winner)) {
            winner = candidate;
        }
    }
    *ret_winner = winner;
    return 0;
}

/* ---- Writing the server's settings ---- */

/* The recommended size of one tier of the server. */
struct server_size {
    const char *option;
    uint64_t bytes;           /* 0 until size_include() has recorded a size */
    const char *why_left_out; /* Why the command line omits this size, or NULL */
};

/* Records the size that the tier had on one trace, scaled from the sampled keys to all keys. Sets
 * `why_left_out` if the size is too large or differs between traces. */
static void size_include(struct server_size *size, uint64_t bytes, double sample_share)
{
    double scaled = round((double)bytes / sample_share);

    if (scaled > (double)SERVER_BYTES_MAX) {
        size->why_left_out = "a server would need more than 1 TiB";
    } else if (size->bytes != 0 && size->bytes != (uint64_t)scaled) {
        size->why_left_out = "the bytes differ between the traces";
    } else {
        size->bytes = (uint64_t)scaled;
    }
}

/* Writes the option with the largest unit that keeps the size exact. */
static void size_write(FILE *out, const struct server_size *size)
{
    static const char *const units[] = {"", "KiB", "MiB", "GiB", "TiB"};
    uint64_t count = size->bytes;
    size_t unit = 0;

    if (size->why_left_out != NULL) {
        return;
    }
    assert(count >= PLACEMENT_BYTES_MIN);
    while (count % 1024 == 0 && unit + 1 < sizeof(units) / sizeof(*units)) {
        count /= 1024;
        unit++;
    }
    fprintf(out, " %s %" PRIu64 "%s", size->option, count, units[unit]);
}

static json_t *size_json(const struct server_size *size)
{
    if (size->why_left_out != NULL) {
        return json_null();
    }
    return json_integer((json_int_t)size->bytes);
}

static void size_explain(const struct server_size *size, const struct placement_size *given,
                         json_t *advice)
{
    if (size->why_left_out == NULL) {
        return;
    }
    struct number word = number_text(given->bytes > 0 ? (double)given->bytes : given->share,
                                     given->bytes > 0 ? NUMBER_BYTES : NUMBER_SHARE);
    results_say(advice, "The best row has %s %s. The command leaves it out, because %s.",
                size->option, word.text, size->why_left_out);
}

static json_t *command_json(const char *placement, const char *policy,
                            const struct server_size *hot, const struct server_size *warm)
{
    char *text = NULL;
    size_t length = 0;
    json_t *command = NULL;
    FILE *out = open_memstream(&text, &length);

    if (out == NULL) {
        return NULL;
    }
    fputs("tierkvd --placement ", out);
    text_write_shell_word(out, placement);
    fprintf(out, " --policy %s", policy);
    size_write(out, hot);
    size_write(out, warm);
    if (fclose(out) == 0) {
        command = results_text(text);
    }
    free(text);
    return command;
}

/* Appends a warning to `advice` for each trace that is too short for the candidate. */
static void short_traces_explain(const struct placement_result *result,
                                 const struct candidate *best, json_t *advice)
{
    /* All cases have their rows in the same order. */
    const ptrdiff_t row_index = best->row - result->rows;

    for (size_t i = 0; i < result->n_cases; i++) {
        const struct placement_case *of = &result->cases[i];
        if (case_has_sizes(of, best)) {
            placement_trend_tell(of->trace->title, &of->rows[row_index].figures, advice);
        }
    }
}

/* Whether the candidate has kept every value off the hard disk, on all traces. */
static bool all_data_fits(const struct placement_result *result, const struct candidate *best)
{
    const ptrdiff_t row_index = best->row - result->rows;

    for (size_t i = 0; i < result->n_cases; i++) {
        const struct placement_case *of = &result->cases[i];
        const struct placement_figures *figures = &of->rows[row_index].figures;
        if (case_has_sizes(of, best) && (figures->cold_used_bytes > 0 || figures->cold_reads > 0)) {
            return false;
        }
    }
    return true;
}

/* Returns the value for the server's setting `placement`. May append an explanation to `advice`. */
static const char *placement_choose(const struct placement_result *result,
                                    const struct candidate *best, json_t *advice)
{
    if (all_data_fits(result, best)) {
        results_say(advice, "All data fits into memory or on the SSD, so the placement policy had "
                            "nothing to decide, and none is recommended over the default. To "
                            "compare policies, lower --warm-bytes or raise --value-bytes.");
        return "default";
    }
    const char *path = plugin_rule_path(best->row->rule);
    return path != NULL ? path : best->row->placement;
}

/* Returns the recommended settings as the JSON value for "server", or NULL if out of memory.
 * Appends explanations for the user to `advice`. */
static json_t *server_json(const struct placement_result *result, const struct candidate *best,
                           json_t *advice)
{
    struct server_size hot = {.option = "--hot-bytes"}, warm = {.option = "--warm-bytes"};
    bool is_scaled = false;

    if (best->row == NULL) {
        results_say(
            advice,
            "There are no settings for a server. Either the traces have no reads, or a server "
            "lacks the policies of all rows. It has those of --placement default --policy lru.");
        return json_null();
    }
    for (size_t i = 0; i < result->n_traces; i++) {
        const struct placement_trace *trace = &result->traces[i];
        double sample_share = trace->source.trace.traits.sample_share;
        size_include(&hot, trace->hot_bytes[best->hot], sample_share);
        size_include(&warm, trace->warm_bytes[best->warm], sample_share);
        is_scaled |= sample_share < 1;
    }
    if (is_scaled) {
        results_say(
            advice,
            "A trace has only a sample of the keys. The server's sizes are scaled to all keys.");
    }
    size_explain(&hot, &result->options->hot.sizes[best->hot], advice);
    size_explain(&warm, &result->options->warm.sizes[best->warm], advice);
    short_traces_explain(result, best, advice);
    const char *placement = placement_choose(result, best, advice);
    results_say(advice, "The best row that a server can run predicts %.2f %% cold reads%s:",
                100 * best->cold_share, result->n_traces > 1 ? ", on average" : "");

    return json_pack("{so so ss so so sf so}", "name", results_text(best->row->name), "placement",
                     results_text(placement), "policy", best->row->policy, "hot_bytes",
                     size_json(&hot), "warm_bytes", size_json(&warm), "cold_share",
                     best->cold_share, "command",
                     command_json(placement, best->row->policy, &hot, &warm));
}

int placement_best_add(const struct placement_result *result, json_t *results)
{
    struct candidate best = {0};

    for (size_t hot = 0; hot < result->options->hot.n; hot++) {
        for (size_t warm = 0; warm < result->options->warm.n; warm++) {
            struct candidate winner;
            if (winner_find(result, results, hot, warm, &winner) != 0) {
                return -1;
            }
            if (has_better_sizes(&result->traces[0], &winner, &best)) {
                best = winner;
            }
        }
    }
    json_t *advice = json_array();
    int error = json_object_set_new(results, "server", server_json(result, &best, advice));
    return json_object_set_new(results, "server_advice", advice) | error;
}
