/* Compares two result files, A and B. An entry is one measured configuration in a file, and a
 * figure is a measured quantity, such as the miss ratio. The comparison pairs the entries, makes a
 * row for each figure that both entries have, and tests each difference. Fails if the files have
 * nothing in common.
 *
 * Entries match by policy and cache capacity. An entry's "share" is its capacity relative to the
 * trace's data. For traces of different sizes, the same share gives different capacities. Entries
 * are then matched by share, if that gives more pairs.
 */
#include "tierbench/compare/rows.h"

#include "tierbench/base/text.h"
#include "tierbench/compare/placements.h"

#include <errno.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* Relative tolerance for matching shares, which are inexact because capacities are whole numbers.
 */
#define SHARE_TOLERANCE 0.02
#define NO_PARTNER      SIZE_MAX
#define NUMBER_BYTES    32

const char *const compare_outcome_names[OUTCOMES] = {"worse", "better", "differs",
                                                     "noise", "equal",  "unknown"};

struct matching {
    bool any_policy; /* Each file has only one policy, so the names need not match */
    bool by_share;
    /* For `tierbench tiers`: mask of the settings that vary within a file, and so must be equal in
     * matching entries. */
    unsigned varied;
    size_t n;
    /* For each entry of A, the index of its match in B, or NO_PARTNER. */
    size_t partners[COMPARE_ENTRIES_MAX];
};

/* Returns the canonical name of the entry's policy. In the simulator, "auto" is an alias of
 * "ensemble". */
static const char *policy_of(const struct compare_side *side, const struct compare_entry *entry)
{
    bool alias = side->command == COMPARE_SIMULATE && strcmp(entry->policy, "auto") == 0;

    return alias ? "ensemble" : entry->policy;
}

static bool has_one_policy(const struct compare_side *side)
{
    for (size_t i = 1; i < side->n_entries; i++) {
        if (strcmp(side->entries[i].policy, side->entries[0].policy) != 0) {
            return false;
        }
    }
    return true;
}

static bool entries_match(const struct compare_side *side, const struct matching *matching,
                          const struct compare_entry *left, const struct compare_entry *right)
{
    if (side->command == COMPARE_TIERS) {
        return compare_placements_match(left, right, matching->varied);
    }
    bool size = matching->by_share
                    ? fabs(left->share - right->share) <= left->share * SHARE_TOLERANCE
                    : left->capacity == right->capacity;
    return size &&
           (matching->any_policy || strcmp(policy_of(side, left), policy_of(side, right)) == 0);
}

static void match(const struct compare_side *a, const struct compare_side *b,
                  struct matching *matching)
{
    bool taken[COMPARE_ENTRIES_MAX] = {false};

    matching->n = 0;
    for (size_t i = 0; i < a->n_entries; i++) {
        matching->partners[i] = NO_PARTNER;
        for (size_t j = 0; j < b->n_entries; j++) {
            if (!taken[j] && entries_match(a, matching, &a->entries[i], &b->entries[j])) {
                taken[j] = true;
                matching->partners[i] = j;
                matching->n++;
                break;
            }
        }
    }
}

static bool same_member(const json_t *a, const json_t *b, const char *name)
{
    return json_equal(json_object_get(a, name), json_object_get(b, name)) != 0;
}

static void match_best(const struct compare_side *a, const struct compare_side *b,
                       struct matching *matching)
{
    size_t n_by_share = 0;

    matching->any_policy = has_one_policy(a) && has_one_policy(b);
    matching->varied = a->command == COMPARE_TIERS
                           ? compare_placements_varied(a) | compare_placements_varied(b)
                           : 0;
    if (a->command == COMPARE_SIMULATE &&
        !(same_member(a->root, b->root, "keys") && same_member(a->root, b->root, "unique_bytes"))) {
        matching->by_share = true;
        match(a, b, matching);
        n_by_share = matching->n;
    }
    matching->by_share = false;
    match(a, b, matching);
    if (n_by_share > matching->n) {
        matching->by_share = true;
        match(a, b, matching);
    }
}

/* Formats a whole number with thousands separators: "1,000". */
static void group_digits(double number, char text[NUMBER_BYTES])
{
    char digits[NUMBER_BYTES];
    int n = snprintf(digits, sizeof(digits), "%" PRIu64, (uint64_t)number);

    for (int i = 0; i < n; i++) {
        if (i > 0 && (n - i) % 3 == 0) {
            *text++ = ',';
        }
        *text++ = digits[i];
    }
    *text = '\0';
}

static const char *unit_of(const struct compare_side *side)
{
    return json_string_value(json_object_get(side->root, "unit"));
}

static void name_subject(const struct comparison *comparison, const struct compare_entry *a,
                         const struct compare_entry *b, struct compare_row *row)
{
    char policy[96], capacity_a[NUMBER_BYTES], capacity_b[NUMBER_BYTES];

    if (comparison->a->command == COMPARE_TIERS) {
        compare_placements_name(a, b, comparison->varied, row->subject, sizeof(row->subject));
        return;
    }
    if (strcmp(policy_of(comparison->a, a), policy_of(comparison->b, b)) == 0) {
        text_format(policy, sizeof(policy), "%s", b->policy);
    } else {
        text_format(policy, sizeof(policy), "%s (A) and %s (B)", a->policy, b->policy);
    }
    group_digits(a->capacity, capacity_a);
    group_digits(b->capacity, capacity_b);
    if (comparison->a->command != COMPARE_SIMULATE) {
        text_format(row->subject, sizeof(row->subject), "%s", policy);
    } else if (a->capacity == 1 && b->capacity == 1) {
        text_format(row->subject, sizeof(row->subject), "%s at 1 %s", policy,
                    strcmp(unit_of(comparison->a), "bytes") == 0 ? "byte" : "object");
    } else if (a->capacity == b->capacity) {
        text_format(row->subject, sizeof(row->subject), "%s at %s %s", policy, capacity_a,
                    unit_of(comparison->a));
    } else {
        text_format(row->subject, sizeof(row->subject), "%s at %s and %s %s", policy, capacity_a,
                    capacity_b, unit_of(comparison->a));
    }
    text_make_printable(row->subject);
}

/* Adds a row for each figure that both entries have. Returns 0, or -1 if out of memory. */
static int add_rows(struct comparison *comparison, const struct compare_entry *a,
                    const struct compare_entry *b)
{
    if (comparison->first_a == NULL) {
        comparison->first_a = a;
        comparison->first_b = b;
    }
    for (enum figure_id id = 0; id < FIGURES_N; id++) {
        struct compare_row row = {.figure = id};
        compare_side_values(comparison->a, a, id, &row.a);
        compare_side_values(comparison->b, b, id, &row.b);
        if (row.a.n == 0 || row.b.n == 0) {
            continue;
        }
        name_subject(comparison, a, b, &row);
        size_t n = comparison->n_rows;
        if ((n & (n - 1)) == 0) { /* Double the array whenever its length reaches a power of two. */
            struct compare_row *rows = reallocarray(comparison->rows, 2 * n + 1, sizeof(row));
            if (rows == NULL) {
                return -1;
            }
            comparison->rows = rows;
        }
        comparison->rows[comparison->n_rows++] = row;
    }
    return 0;
}

static bool all_rounds_equal(const struct compare_row *row)
{
    for (size_t i = 0; i < row->a.n; i++) {
        if (row->a.n != row->b.n || row->a.values[i] != row->b.values[i]) {
            return false;
        }
    }
    return true;
}

/* Duplicates the single value of a deterministic simulation, because the t-test needs two rounds
 * (repetitions of the measurement). A second round would give the same value. */
static struct figure_values repeated_if_exact(const struct compare_side *side,
                                              struct figure_values values)
{
    if (side->exact && values.n == 1) {
        figure_add(&values, values.values[0]);
    }
    return values;
}

static bool needs_test(const struct comparison *comparison, const struct compare_row *row)
{
    bool exact_a = comparison->a->exact, exact_b = comparison->b->exact;

    return !(exact_a && exact_b) && (exact_a || row->a.n > 1) && (exact_b || row->b.n > 1) &&
           !all_rounds_equal(row);
}

/* Tests the difference between B and A in one row, and sets the row's difference and outcome. */
static void judge(const struct comparison *comparison, struct compare_row *row)
{
    if (all_rounds_equal(row)) {
        row->outcome = OUTCOME_EQUAL;
        return;
    }
    struct figure_values a = repeated_if_exact(comparison->a, row->a);
    struct figure_values b = repeated_if_exact(comparison->b, row->b);
    enum figure_better better = figures[row->figure].better;
    enum verdict verdict =
        figure_compare(row->figure, &a, &b, comparison->paired && a.n == b.n,
                       comparison->n_tests > 0 ? comparison->n_tests : 1, &row->difference);
    if (verdict == VERDICT_UNKNOWN) {
        row->outcome = OUTCOME_UNKNOWN;
    } else if (verdict == VERDICT_NOISE) {
        row->outcome = OUTCOME_NOISE;
    } else if (better == BETTER_NEITHER) {
        row->outcome = OUTCOME_DIFFERS;
    } else {
        bool lower = verdict == VERDICT_LOWER;
        row->outcome = lower == (better == BETTER_LOWER) ? OUTCOME_BETTER : OUTCOME_WORSE;
    }
}

static int refuse_unmatched(const struct compare_side *a, const struct compare_side *b,
                            const char *why)
{
    char text[2048];

    text_format(text, sizeof(text), "%.600s and %.600s have nothing in common: %s", a->file,
                b->file, why);
    text_make_printable(text);
    fprintf(stderr, "tierbench: %s\n", text);
    return -1;
}

int compare_rows(const struct compare_side *a, const struct compare_side *b,
                 struct comparison *ret_comparison)
{
    bool simulated = a->command == COMPARE_SIMULATE;
    struct comparison comparison = {.a = a, .b = b};
    struct matching matching;

    if (simulated && strcmp(unit_of(a), unit_of(b)) != 0) {
        return refuse_unmatched(a, b, "one counts capacities in objects, the other in bytes");
    }
    match_best(a, b, &matching);
    if (matching.n == 0) {
        const char *why = a->command == COMPARE_TIERS
                              ? "no row is in both with the same trace, sizes, rule and policy"
                              : "no policy is in both";
        return refuse_unmatched(a, b,
                                simulated ? "no policy is in both with the same capacity" : why);
    }
    comparison.varied = matching.varied;
    for (size_t i = 0; i < a->n_entries; i++) {
        if (matching.partners[i] != NO_PARTNER &&
            add_rows(&comparison, &a->entries[i], &b->entries[matching.partners[i]]) != 0) {
            free(comparison.rows);
            fprintf(stderr, "tierbench: %s\n", strerror(ENOMEM));
            return -1;
        }
    }
    if (comparison.n_rows == 0) {
        return refuse_unmatched(a, b, "no figure is in both");
    }
    comparison.n_matched = matching.n;
    comparison.paired = simulated && compare_same_load(a->load, b->load) &&
                        same_member(a->about, b->about, "seeds");
    for (size_t i = 0; i < comparison.n_rows; i++) {
        comparison.n_tests += needs_test(&comparison, &comparison.rows[i]);
    }
    for (size_t i = 0; i < comparison.n_rows; i++) {
        judge(&comparison, &comparison.rows[i]);
    }
    *ret_comparison = comparison;
    return 0;
}
