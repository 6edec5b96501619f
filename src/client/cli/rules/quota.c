/* Checks that a change set stays within the quotas when it is written in several transactions, its
 * "steps". The cluster's rules define the quotas, each for a key prefix.
 *
 * 1. List the stored keys under a quota, and compute how much each change adds to or takes from the
 *    usage.
 * 2. Add these amounts to the current usage of each matching rule, step by step.
 * 3. Compare the peaks with the limits.
 *
 * If the change set does not fit, the check is repeated with the deletes first. If the user may not
 * list the keys, the rule is skipped with a warning.
 */
#include "client/cli/rules/quota.h"

#include "base/key.h"
#include "base/number.h"
#include "client/cli/rows.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>

struct amount {
    int64_t bytes, keys;
};

/* The usage of one rule's quota, as the steps go by. */
struct tally {
    struct amount used;
    struct amount before; /* The usage before the current step */
    /* The highest usage after a step that raises it. Any other step passes even above a limit. */
    struct amount peak;
    size_t step;     /* The last step that has changed `used`, counted from 1 */
    size_t part;     /* The last part whose keys were listed for the rule, counted from 1 */
    bool is_skipped; /* The user may not list its keys */
};

struct counting {
    struct cli *cli;
    struct tally *tallies; /* One for each rule */
    int round;             /* See change_set_round() */
    size_t step, part;
    bool is_quiet; /* Print no error, because another order of the steps will be tried */
    bool is_summed;
};

static bool has_quota(const json_t *rule)
{
    return row_number(rule, "bytes") != 0 || row_number(rule, "keys") != 0;
}

static bool is_matched(const json_t *rule, const struct tierkv_operation *operation)
{
    return rulebook_matches(rule, operation->key, operation->key_len);
}

/* ---- Finding how much each change adds ---- */

/* `stored` is the key that the operation replaces, or NULL. */
static struct amount growth_of(const struct tierkv_operation *operation,
                               const struct tierkv_row *stored)
{
    struct amount growth = {0};
    if (stored != NULL) {
        growth.bytes -= (int64_t)rulebook_charge(operation->key_len, stored->size);
        growth.keys--;
    }
    if (operation->change == TIERKV_CHANGE_PUT) {
        growth.bytes += (int64_t)rulebook_charge(operation->key_len, operation->value_len);
        growth.keys++;
    }
    return growth;
}

/* Sets the `growths` of the `n` operations, by comparing them with `rows`. */
static int growths_compare(struct rows *rows, const struct tierkv_operation *operations, size_t n,
                           struct amount *growths)
{
    const struct tierkv_row *stored = NULL;
    int code = rows_next_if_allowed(rows, &stored);
    for (size_t i = 0; i < n && code == CLI_OK; i++) {
        int order = 1;
        while (code == CLI_OK && stored != NULL &&
               (order = key_compare(stored->key, stored->key_len, operations[i].key,
                                    operations[i].key_len)) < 0) {
            code = rows_next_if_allowed(rows, &stored);
        }
        if (code == CLI_OK) {
            growths[i] = growth_of(&operations[i], order == 0 ? stored : NULL);
        }
    }
    return code;
}

/* Sets the `growths` of the part's operations that match a rule. `first` is the first of them. If
 * the user may not list the keys, prints a warning, skips the rule and returns CLI_OK. */
static int growths_find(struct counting *counting, const struct rule_index_search *found,
                        const struct change_set *part, size_t first, struct amount *growths)
{
    struct cli *cli = counting->cli;
    size_t end = change_set_seek(part, row_text(found->rule, "prefix"), true);
    while (!is_matched(found->rule, &part->operations[end - 1])) {
        end--;
    }
    const struct tierkv_operation *low = &part->operations[first];
    const struct tierkv_operation *high = &part->operations[end - 1];
    struct rows rows;
    rows_open(&rows, cli, low->key,
              key_shared(low->key, high->key, number_min(low->key_len, high->key_len)), 0);
    rows.options.keys_only = rows.options.details = 1;
    rows.silent = true;
    int code = growths_compare(&rows, low, end - first, &growths[first]);
    if (rows.status == TIERKV_REFUSED) {
        fprintf(stderr, "tierkv: warning: the steps are not summed against the rule \"%s\": %s\n",
                row_text(found->rule, "name"), tierkv_client_error_text(cli->client));
        counting->tallies[found->number].is_skipped = true;
        counting->is_summed = false;
        code = CLI_OK;
    } else if (rows.status != 0) {
        code = cli_report(cli, rows.status);
    }
    rows_close(&rows);
    return code;
}

/* ---- Adding up the steps ---- */

static int64_t peak_after(int64_t peak, int64_t before, int64_t after)
{
    return after > before && after > peak ? after : peak;
}

static void step_finish(struct tally *tally)
{
    tally->peak.bytes = peak_after(tally->peak.bytes, tally->before.bytes, tally->used.bytes);
    tally->peak.keys = peak_after(tally->peak.keys, tally->before.keys, tally->used.keys);
    tally->before = tally->used;
}

/* Adds operation `i` of a part to the usage of each quota that it matches. */
static int change_count(struct counting *counting, const struct change_set *part, size_t i,
                        struct amount *growths)
{
    const struct tierkv_operation *operation = &part->operations[i];
    struct rule_index_search search =
        rulebook_search(counting->cli, operation->key, operation->key_len);
    while (rule_index_next(&search)) {
        struct tally *tally = &counting->tallies[search.number];
        if (tally->is_skipped || !has_quota(search.rule) || !is_matched(search.rule, operation)) {
            continue;
        }
        if (tally->part != counting->part) {
            tally->part = counting->part;
            const int code = growths_find(counting, &search, part, i, growths);
            if (code != CLI_OK) {
                return code;
            }
        }
        if (tally->is_skipped) {
            continue;
        }
        if (tally->step != counting->step) {
            tally->step = counting->step;
            step_finish(tally);
        }
        tally->used.bytes += growths[i].bytes;
        tally->used.keys += growths[i].keys;
    }
    return CLI_OK;
}

/* Groups the part's operations of the current round into steps, and counts them. */
static int part_count(void *context, const struct change_set *part)
{
    struct counting *counting = context;
    struct amount *growths = calloc(part->n + 1, sizeof(*growths));
    int code = CLI_OK;
    if (growths == NULL) {
        return cli_no_memory();
    }
    counting->part++;
    counting->step++;
    for (size_t i = 0, n = 0, bytes = 0; i < part->n && code == CLI_OK; i++) {
        const struct tierkv_operation *operation = &part->operations[i];
        if (change_set_round(part, i) != counting->round) {
            continue;
        }
        if (changes_lack_room(n, bytes, operation)) {
            counting->step++;
            n = 0;
            bytes = 0;
        }
        n++;
        bytes += operation->key_len + operation->value_len;
        code = change_count(counting, part, i, growths);
    }
    free(growths);
    return code;
}

/* ---- Judging the sums ---- */

/* Returns true, and prints an error unless `is_quiet`, if `peak` is above the rule's `limit`
 * ("bytes" or "keys"). */
static bool exceeds(const json_t *rule, const char *limit, int64_t peak, bool is_quiet)
{
    const int64_t most = (int64_t)row_number(rule, limit);
    if (most == 0 || peak <= most) {
        return false;
    }
    if (is_quiet) {
        return true;
    }
    fprintf(stderr,
            "tierkv: the changes exceed the quota of rule \"%s\": they reach %" PRId64
            " %s of %" PRId64 "\n",
            row_text(rule, "name"), peak, limit, most);
    return true;
}

static int peaks_judge(const struct counting *counting, const json_t *rules)
{
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        struct tally *tally = &counting->tallies[i];
        step_finish(tally);
        const bool lacks_bytes = exceeds(rule, "bytes", tally->peak.bytes, counting->is_quiet);
        const bool lacks_keys = exceeds(rule, "keys", tally->peak.keys, counting->is_quiet);
        if (lacks_bytes || lacks_keys) {
            return CLI_REFUSED;
        }
    }
    return CLI_OK;
}

/* Checks the change set against all quotas, with one pass for each round. Clears *is_summed if a
 * rule was skipped. */
static int rules_check(const struct change_set *change_set, const json_t *rules, bool is_quiet,
                       bool *is_summed)
{
    struct counting counting = {.cli = change_set->changes->cli,
                                .tallies = calloc(json_array_size(rules) + 1, sizeof(struct tally)),
                                .is_quiet = is_quiet,
                                .is_summed = *is_summed};
    bool has_any = false;
    int code = CLI_OK;
    if (counting.tallies == NULL) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        const json_t *usage = json_object_get(rule, "usage");
        const struct amount used = {(int64_t)row_number(usage, "bytes"),
                                    (int64_t)row_number(usage, "keys")};
        counting.tallies[i] = (struct tally){.used = used, .before = used};
        has_any |= has_quota(rule);
    }
    for (; has_any && counting.round < 2 && code == CLI_OK; counting.round++) {
        code = change_set_each(change_set, CHANGE_SET_LOOK, counting.round, part_count, &counting);
    }
    if (code == CLI_OK) {
        code = peaks_judge(&counting, rules);
    }
    *is_summed = counting.is_summed;
    free(counting.tallies);
    return code;
}

int quota_check(const struct change_set *change_set, bool lacks_room)
{
    const json_t *rules = rulebook_read(change_set->changes->cli);
    const bool has_deletes = change_set_has_deletes(change_set);
    bool is_summed = rules != NULL;
    int code = rules_check(change_set, rules, has_deletes, &is_summed);
    if (code == CLI_REFUSED && has_deletes) {
        change_set->changes->deletes_first = true;
        code = rules_check(change_set, rules, false, &is_summed);
        if (code == CLI_OK) {
            fputs("tierkv: note: a quota is short of room, so the deletes come first\n", stderr);
        }
    }
    if (code == CLI_OK && lacks_room && !is_summed) {
        fputs("tierkv: one of the steps alone exceeds the quota of a rule\n", stderr);
        return CLI_REFUSED;
    }
    return code;
}
