/* Describes the results of `tierbench simulate` in plain sentences. Single-threaded.
 *
 * Paired samples decide whether one policy's lead over another is significant. The samples are the
 * rounds, if each round has its own trace. Otherwise they are the parts of the one trace. A lead
 * that is small compared with its change from part to part may not hold for the next hour of the
 * same load.
 */
#include "tierbench/simulate/findings.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/simulate/bound.h"
#include "tierbench/sized/sized.h"
#include "tierbench/trace/caveats.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#define NAMES_BYTES           1024
#define REFUSALS_TOLD_DIVISOR 10
/* The report mentions a policy whose missed bytes are more than 5 % below those of the policy with
 * the fewest misses. */
#define BYTES_TOLD_DIVISOR 20
#define CAPACITY_BYTES     128
/* The report describes at most this many capacities: the first, the last, and some between them. */
#define CAPACITIES_TOLD 5

/* A list of names for a sentence. */
struct names {
    const char *each[SIMULATE_POLICIES_MAX];
    size_t n;
    char text[NAMES_BYTES];
};

/* Joins the names as in "a, b and c". Returns names->text. */
static const char *names_text(struct names *names)
{
    names->text[0] = '\0';
    for (size_t i = 0; i < names->n; i++) {
        size_t used = strlen(names->text);
        const char *separator = i == 0 ? "" : i + 1 < names->n ? ", " : " and ";
        text_format(names->text + used, sizeof(names->text) - used, "%s%s", separator,
                    names->each[i]);
    }
    return names->text;
}

static void capacity_text(const struct study *study, size_t c, char text[CAPACITY_BYTES])
{
    static const char *const units[] = {"bytes", "KiB", "MiB", "GiB", "TiB"};
    const struct study_capacity *capacity = &study->capacities[c];
    double amount = (double)capacity->whole, percent = capacity->share * 100;
    size_t unit = 0;
    char share[32];

    snprintf(share, sizeof(share), percent < 9.95 ? "%.2g" : "%.0f", percent);
    for (; amount >= 1024 && unit + 1 < sizeof(units) / sizeof(units[0]); unit++) {
        amount /= 1024;
    }
    if (study->options->by_bytes && unit == 0) {
        snprintf(text, CAPACITY_BYTES, "%s (%s %% of the data)",
                 text_count(capacity->whole, "byte").text, share);
    } else if (study->options->by_bytes) {
        snprintf(text, CAPACITY_BYTES,
                 amount < 1000 ? "%.3g %s (%s %% of the data)" : "%.0f %s (%s %% of the data)",
                 amount, units[unit], share);
    } else {
        snprintf(text, CAPACITY_BYTES, "%s (%s %% of the keys)",
                 text_count(capacity->whole, "object").text, share);
    }
    text_group_digits(text, CAPACITY_BYTES);
}

static bool judged_by_rounds(const struct study *study)
{
    return study->options->trace == NULL && study->rounds > 1;
}

static size_t ratios_by_part(const struct study_cell *cell, double ratios[SIMULATION_PARTS_MAX])
{
    size_t n = 0;

    for (size_t i = 0; i < SIMULATION_PARTS_MAX; i++) {
        const struct simulation_part *part = &cell->sum.parts[i];
        if (part->accesses > 0) {
            ratios[n++] = (double)part->misses / (double)part->accesses;
        }
    }
    return n;
}

/* Tests whether `other` misses significantly more than `best`. Returns VERDICT_HIGHER if so. */
static enum verdict judge_lead(const struct study *study, const struct study_cell *best,
                               const struct study_cell *other)
{
    double a[SIMULATION_PARTS_MAX], b[SIMULATION_PARTS_MAX];
    size_t rounds = study->rounds, n = ratios_by_part(best, a);
    struct interval difference;
    enum verdict by_rounds =
        statistics_compare(best->miss_ratios[STUDY_BY_OBJECTS], rounds,
                           other->miss_ratios[STUDY_BY_OBJECTS], rounds, true, &difference);

    if (judged_by_rounds(study) || by_rounds == VERDICT_NOISE) {
        return by_rounds;
    }
    return statistics_compare(a, n, b, ratios_by_part(other, b), true, &difference);
}

/* Whether policy `p` takes part in the ranking. policy_auto, which runs several policies and
 * follows the best of them, is only a reference that no server can use. So it is ranked only if
 * there is at most one other policy. */
static bool competes(const struct study *study, size_t p)
{
    return study->options->policies[p].type != &policy_auto || study->options->n_policies <= 2;
}

static size_t best_at(const struct study *study, size_t c)
{
    size_t best = competes(study, 0) ? 0 : 1;

    for (size_t p = 1; p < study->options->n_policies; p++) {
        if (competes(study, p) &&
            study_cell(study, c, p)->sum.misses < study_cell(study, c, best)->sum.misses) {
            best = p;
        }
    }
    return best;
}

/* Returns the index of the policy against which gains are reported: lru, or else the first policy.
 */
static size_t baseline_of(const struct study *study)
{
    for (size_t p = 0; p < study->options->n_policies; p++) {
        if (strcmp(study->options->policies[p].name, "lru") == 0) {
            return p;
        }
    }
    return 0;
}

static void ratio_text(const struct study *study, const struct study_cell *cell, char *text,
                       size_t size)
{
    struct interval ratio = study_miss_ratio(study, cell, STUDY_BY_OBJECTS);

    if (ratio.high - ratio.low >= 0.00005) {
        snprintf(text, size, "%.2f %% (%.2f to %.2f)", ratio.mean * 100, ratio.low * 100,
                 ratio.high * 100);
    } else {
        snprintf(text, size, "%.2f %%", ratio.mean * 100);
    }
}

/* Writes a remark to `text` if another policy misses clearly fewer bytes than the winner at
 * capacity `c`. Otherwise leaves `text` unchanged. A policy that prefers small objects can win by
 * accesses and lose by bytes. */
static void bytes_text(const struct study *study, size_t c, char *text, size_t size)
{
    size_t best = best_at(study, c), leanest = best;

    for (size_t p = 0; p < study->options->n_policies; p++) {
        if (competes(study, p) && study_cell(study, c, p)->sum.missed_bytes <
                                      study_cell(study, c, leanest)->sum.missed_bytes) {
            leanest = p;
        }
    }
    const struct study_cell *own = study_cell(study, c, best),
                            *other = study_cell(study, c, leanest);
    if (own->sum.missed_bytes - other->sum.missed_bytes >
        own->sum.missed_bytes / BYTES_TOLD_DIVISOR) {
        text_format(text, size, " But %s misses fewer bytes: %.2f %%, against %.2f %% for %s.",
                    study->options->policies[leanest].name,
                    study_miss_ratio(study, other, STUDY_BY_BYTES).mean * 100,
                    study_miss_ratio(study, own, STUDY_BY_BYTES).mean * 100,
                    study->options->policies[best].name);
    }
}

/* Reports which policies miss least at capacity `c`, their gain over the baseline, and whether
 * their lead is significant. */
static void tell_capacity(const struct study *study, size_t c, json_t *findings)
{
    const struct simulate_options *options = study->options;
    const struct study_cell *best = study_cell(study, c, best_at(study, c));
    size_t baseline = baseline_of(study);
    uint64_t baseline_misses = study_cell(study, c, baseline)->sum.misses;
    struct names winners = {0}, near = {0};
    size_t n_competing = 0;
    bool known = true;
    char capacity[CAPACITY_BYTES], ratio[64], gain[96] = "", lead[NAMES_BYTES + 96] = "";
    char bytes[160] = "";

    for (size_t p = 0; p < options->n_policies; p++) {
        const struct study_cell *cell = study_cell(study, c, p);
        enum verdict verdict = judge_lead(study, best, cell);
        if (!competes(study, p)) {
            continue;
        }
        n_competing++;
        if (cell->sum.misses == best->sum.misses) {
            winners.each[winners.n++] = options->policies[p].name;
        } else if (verdict == VERDICT_UNKNOWN) {
            known = false;
        } else if (verdict != VERDICT_HIGHER) {
            near.each[near.n++] = options->policies[p].name;
        }
    }
    capacity_text(study, c, capacity);
    ratio_text(study, best, ratio, sizeof(ratio));
    if (winners.n == n_competing) {
        results_say(findings, "At %s, %s %s of the accesses.", capacity,
                    winners.n > 1 ? "all policies miss" : "it misses", ratio);
        return;
    }
    if (baseline_misses > best->sum.misses) {
        snprintf(gain, sizeof(gain), ", or %.1f %% fewer misses than %s",
                 100 - 100 * (double)best->sum.misses / (double)baseline_misses,
                 options->policies[baseline].name);
    }
    if (near.n > 0) {
        snprintf(lead, sizeof(lead), " The lead over %s is noise: it varies too much between %s.",
                 names_text(&near), judged_by_rounds(study) ? "the seeds" : "parts of the trace");
    } else if (known) {
        snprintf(lead, sizeof(lead), " The lead holds.");
    }
    bytes_text(study, c, bytes, sizeof(bytes));
    results_say(findings, "At %s, %s miss%s least: %s of the accesses%s.%s%s", capacity,
                names_text(&winners), winners.n > 1 ? "" : "es", ratio, gain, lead, bytes);
}

/* Appends a sentence that names the best all-round policy: the one whose largest distance from the
 * lowest miss ratio, over all cache capacities, is smallest. */
static void tell_overall(const struct study *study, json_t *findings)
{
    double nearest = 2, farthest = 0;
    size_t chosen = 0;

    for (size_t p = 0; p < study->options->n_policies; p++) {
        double behind = 0;
        if (!competes(study, p)) {
            continue;
        }
        for (size_t c = 0; c < study->n_capacities; c++) {
            const struct simulation_result *own = &study_cell(study, c, p)->sum;
            uint64_t more = own->misses - study_cell(study, c, best_at(study, c))->sum.misses;
            double gap = more > 0 ? (double)more / (double)own->accesses : 0;
            behind = gap > behind ? gap : behind;
        }
        if (behind < nearest) {
            nearest = behind;
            chosen = p;
        }
        farthest = behind > farthest ? behind : farthest;
    }
    const char *name = study->options->policies[chosen].name;
    if (farthest == 0) {
        results_say(findings, "The policies do not differ at these capacities.");
    } else if (nearest == 0) {
        results_say(findings, "No policy misses less than %s at any of these capacities.", name);
    } else {
        results_say(findings,
                    "No policy is best at all capacities. %s stays nearest: its miss ratio is at "
                    "most %.2f percentage points above the best.",
                    name, ceil(nearest * 10000) / 100);
    }
}

static void tell_refusals(const struct study *study, json_t *findings)
{
    struct names names = {0};

    for (size_t p = 0; p < study->options->n_policies; p++) {
        bool matters = false;
        for (size_t c = 0; c < study->n_capacities; c++) {
            const struct simulation_result *sum = &study_cell(study, c, p)->sum;
            matters |= sum->refused > sum->misses / REFUSALS_TOLD_DIVISOR;
        }
        if (matters) {
            names.each[names.n++] = study->options->policies[p].name;
        }
    }
    if (names.n > 0) {
        results_say(findings,
                    "At some capacity, %s did not admit objects that are large for it. This "
                    "concerns more than a tenth of the misses there.",
                    names_text(&names));
    }
}

json_t *simulate_findings(const struct study *study)
{
    json_t *findings = json_array();

    results_tell_interruption(findings, study->rounds, study->options->rounds);
    if (study->options->n_policies > 1 && study->n_capacities > 1) {
        tell_overall(study, findings);
    }
    size_t n = study->n_capacities < CAPACITIES_TOLD ? study->n_capacities : CAPACITIES_TOLD;
    for (size_t i = 0; i < n; i++) {
        tell_capacity(study, n > 1 ? i * (study->n_capacities - 1) / (n - 1) : 0, findings);
    }
    tell_refusals(study, findings);
    return findings;
}

static void tell_method(const struct study *study, json_t *notes)
{
    const struct simulate_options *options = study->options;
    size_t parts = study->n_parts;

    if (judged_by_rounds(study)) {
        results_say(notes,
                    "Each of the %zu rounds has a trace with another seed. Intervals are 95 %%. A "
                    "lead is noise if the interval of its difference contains zero.",
                    study->rounds);
        return;
    }
    if (options->trace == NULL) {
        results_say(notes, "The figures are exact for one seed. --rounds 5 gives intervals.");
    } else if (study->rounds > 1) {
        results_say(notes,
                    "The %zu rounds replay the same requests with other hashes of the keys. Only "
                    "policies that count by hash vary. Intervals are 95 %%.",
                    study->rounds);
    } else if (study->trace.traits.sample_share == 1) {
        results_say(notes, "The figures are exact for this trace.");
    }
    if (options->n_policies > 1 && parts > 1) {
        results_say(notes,
                    "Leads are judged on %zu equal parts of the trace. A lead is noise if "
                    "the 95 %% interval of its difference contains zero.",
                    parts);
    } else if (options->n_policies > 1) {
        results_say(notes, "The trace is too short to tell a lead from noise.");
    }
}

static void tell_trace(const struct study *study, json_t *notes)
{
    const struct trace *trace = &study->trace;
    uint64_t deletes = trace->n_requests - trace->n_accesses;

    if (!trace->traits.sizes) {
        results_say(notes, "The trace has no sizes: each object counts as one byte.");
    } else if ((study->ignores & SIMULATE_RESIZES) != 0) {
        results_say(notes, "Each key keeps the size of its first request.");
    }
    if (deletes > 0) {
        results_say(notes, "Deletes (%" PRIu64 ") %s.", deletes,
                    (study->ignores & SIMULATE_DELETES) != 0
                        ? "were skipped; --ignore none applies them"
                        : "remove their key, and are no accesses");
    }
    if (trace->traits.ttls && (study->ignores & SIMULATE_TTL) != 0) {
        results_say(notes, "TTLs were ignored.");
    } else if (trace->traits.ttls) {
        results_say(notes, trace->traits.times
                               ? "Entries expire by their TTL, on the clock of the trace."
                               : "No entry expires: the trace has TTLs, but no time passes in it.");
    }
    if (trace->traits.sample_share < 1) {
        results_say(notes,
                    "The trace follows %g %% of the keys. Capacities are those for all keys; the "
                    "simulated caches are smaller by this share. The figures are estimates, and a "
                    "few popular keys can tilt them.",
                    trace->traits.sample_share * 100);
    }
}

static void tell_bound(const struct study *study, json_t *sentences)
{
    if (study->bounds != NULL) {
        bool expires = study->trace.traits.ttls && (study->ignores & SIMULATE_TTL) == 0;
        results_say(
            sentences, SIMULATE_BELADY " knows all future requests%s: no policy can miss less.%s",
            expires ? ", and ignores TTLs" : "",
            study->options->by_bytes ? " By bytes it is a lower bound that may be out of reach."
                                     : "");
    } else if (study->trace.n_requests > bound_requests_max(study)) {
        results_say(sentences, SIMULATE_BELADY " is left out: the trace has more than %s.%s",
                    text_count(bound_requests_max(study), "request").text,
                    study->options->belady_named
                        ? ""
                        : " Name it in --policies to give it up to 28 bytes for each request.");
    }
}

json_t *simulate_notes(const struct study *study)
{
    json_t *notes = json_array();

    tell_method(study, notes);
    if (study->warmup > 0) {
        results_say(notes, "The warm-up of %s only filled the cache.",
                    text_count(study->warmup, "request").text);
    }
    tell_trace(study, notes);
    tell_bound(study, notes);
    for (size_t p = 0; p < study->options->n_policies; p++) {
        if (!competes(study, p)) {
            results_say(notes, "The findings leave out the ensemble: it is a yardstick only.");
        }
        const struct policy_type *type = study->options->policies[p].type;
        if (type == &sized_gdsf || type == &sized_lhd) {
            results_say(notes, "A server does not have %s%s.", type->name,
                        study->options->by_bytes ? ""
                                                 : ", which weighs sizes only with --by bytes");
        }
    }
    return notes;
}

json_t *simulate_warnings(const struct study *study)
{
    const struct trace *trace = &study->trace;
    json_t *warnings = json_array();

    for (size_t c = 0; c < study->n_capacities; c++) {
        char capacity[CAPACITY_BYTES];
        if (study->capacities[c].share > 1) {
            capacity_text(study, c, capacity);
            results_say(warnings, "The capacity of %s is larger than the trace: all keys fit.",
                        capacity);
        }
    }
    if (study->options->belady_named && study->bounds == NULL) {
        tell_bound(study, warnings);
    }
    trace_tell_caveats(trace, warnings);
    if (!study->options->ignores_given && (study->ignores & SIMULATE_DELETES) != 0 &&
        trace->n_accesses < trace->n_requests && study->options->format == SIMULATE_CSV) {
        results_say(warnings, "Deletes in a plain trace are skipped; --ignore none applies them.");
    }
    return warnings;
}
