/* Checks a change set with dry runs, before anything is written.
 *
 * - Each transaction of the change set, called a step, is sent to the server as a dry run.
 * - The server names only one bad value of a transaction. So a refused step is halved recursively
 *   until each bad value is sent alone.
 * - A step that the server finds too slow to check is halved too, and so are all later steps.
 * - The server checks quotas against the current usage, which is right only for the first step. So
 *   the client adds up the usage of all steps itself.
 * - Any other refusal ends the check.
 *
 * The server refuses dry runs from a user who may only read. In that case the client checks the
 * rules itself.
 */
#include "client/cli/changes/dry_run.h"

#include "base/progress.h"
#include "client/cli/rules/quota.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"
#include "client/library/row.h"
#include "document/tree/time_limit.h"

#include <stdlib.h>
#include <string.h>

/* The check stops after this many refused values. */
#define REFUSED_MAX 1000
/* Ends the visits of a change set's parts, but is no failure. */
#define ENOUGH (-1)

struct dry_run {
    const struct change_set *whole;
    const struct change_set *change_set; /* The part of `whole` that is being sent */
    struct cli *cli;
    size_t n_refused;
    bool lacks_right;
    bool is_one_step; /* One transaction takes the whole change set */
    /* The server refused a part of the change set for exceeding a quota. That is not final, because
     * other changes of the change set may free enough room. */
    bool lacks_room;
};

bool dry_run_lacks_right(const struct cli *cli)
{
    return cli->dry_run && !cli->need_write && strcmp(cli->client->code, "forbidden") == 0;
}

/* Sends `n` operations of the change set, from the index `first`, as a dry run. Returns 0 or a
 * TIERKV_ code. */
static int part_send(const struct dry_run *dry_run, size_t first, size_t n)
{
    static struct tierkv_condition conditions[CHANGES_MAX];
    const struct change_set *change_set = dry_run->change_set;
    const struct tierkv_operation *operations = &change_set->operations[first];
    const unsigned options =
        CALL_DRY | (change_set->changes->transients.n_kept > 0 ? CALL_KEEPS : 0);
    size_t n_conditions = 0;
    for (size_t i = first; i < first + n; i++) {
        if (change_set->conditions[i].number != CHANGE_SET_UNGUARDED) {
            conditions[n_conditions++] = change_set->conditions[i];
        }
    }
    struct step step = {.operations = operations,
                        .conditions = conditions,
                        .n = n,
                        .n_conditions = n_conditions,
                        .options = options,
                        .is_plain_put =
                            operations->key_len + operations->value_len > CHANGES_BYTES_MAX,
                        .lets_keys_stay = change_set->changes->lets_keys_stay};
    return step_send(dry_run->cli->client, &step);
}

static void size_tell(const struct tierkv_operation *put)
{
    fputs("tierkv: the value of ", stderr);
    cli_write_line(stderr, put->key, put->key_len, SIZE_MAX);
    fprintf(stderr, " has %zu bytes\n", put->value_len);
}

/* Makes a dry run of `n` operations from the index `first`, and bisects them to find each refused
 * value. Refused values are printed and counted, but the result is still CLI_OK. Other failures
 * return their exit code. */
static int part_try(struct dry_run *dry_run, size_t first, size_t n)
{
    struct cli *cli = dry_run->cli;
    const struct tierkv_operation *operations = &dry_run->change_set->operations[first];
    if (dry_run->n_refused >= REFUSED_MAX) {
        return CLI_OK;
    }
    const int status = part_send(dry_run, first, n);
    if (status == 0) {
        return CLI_OK;
    }
    if (dry_run_lacks_right(cli)) {
        dry_run->lacks_right = true;
        return CLI_OK;
    }
    if (status == TIERKV_REFUSED && strcmp(cli->client->code, "quota_exceeded") == 0 &&
        (dry_run->change_set->n_before + first > 0 ||
         n < change_set_step_end(dry_run->change_set, 0) ||
         (n < change_set_size(dry_run->whole) && change_set_has_deletes(dry_run->whole)))) {
        dry_run->lacks_room = true;
        return CLI_OK;
    }
    progress_clear();
    const bool breaks_rule = strcmp(cli->client->code, "rule_violated") == 0;
    const bool is_too_large = tierkv_client_status(cli->client) == 413 &&
                              (n == 1 || strcmp(cli->client->code, "value_too_large") == 0);
    const bool is_too_slow = changes_step_halve(dry_run->change_set->changes, status, n);
    if (!is_too_slow && (status != TIERKV_REFUSED || (!breaks_rule && !is_too_large))) {
        return changes_fail(cli, status, operations, n);
    }
    if (n > 1) {
        const int code = part_try(dry_run, first, n / 2);
        if (code != CLI_OK) {
            return code;
        }
        return part_try(dry_run, first + n / 2, n - n / 2);
    }
    if (is_too_large) {
        size_tell(operations);
    }
    dry_run->n_refused++;
    dry_run->change_set->changes->breaks_rule |= breaks_rule;
    (void)cli_report(cli, status);
    return CLI_OK;
}

static int refusals_report(const struct change_set *change_set, size_t n_refused)
{
    fprintf(stderr, "tierkv: nothing was written: %s%zu of %zu changes %s refused\n",
            n_refused == REFUSED_MAX ? "at least " : "", n_refused, change_set_size(change_set),
            n_refused == 1 ? "is" : "are");
    return CLI_REFUSED;
}

/* Checks the change set's values against one validation rule, on the client. A rule prescribes a
 * format, and perhaps a JSON Schema, for the values below a key prefix. Prints each violation,
 * marks it in `is_refused` and counts it. Returns an exit code, which is CLI_OK even after
 * violations. */
static int form_try(const struct change_set *change_set, const json_t *rule, bool *is_refused,
                    size_t *n_refused)
{
    struct document_rule form = {0};
    struct rulebook_store store = {.cli = change_set->changes->cli};
    int code = CLI_OK;
    const char *prefix = row_text(rule, "prefix");
    const size_t end = change_set_seek(change_set, prefix, true);
    (void)time_limit_open(NULL);
    for (size_t i = change_set_seek(change_set, prefix, false);
         i < end && code == CLI_OK && *n_refused < REFUSED_MAX; i++) {
        const struct tierkv_operation *put = &change_set->operations[i];
        const struct document_key key = {.key = put->key,
                                         .key_len = put->key_len,
                                         .value = put->value,
                                         .value_len = put->value_len,
                                         .flags = put->flags};
        struct document_fault fault;
        if (is_refused[i] || put->change != TIERKV_CHANGE_PUT ||
            !rulebook_may_check(rule, put->key, put->key_len)) {
            continue;
        }
        if (form.syntax == DOCUMENT_NONE) {
            code = rulebook_form_read(rule, &form);
        }
        form.takes_files = store.cli->client->writes_files;
        rulebook_store_attach(&store, &form);
        if (code != CLI_OK) {
            break;
        }
        const enum document_result result = document_rule_check_in_time(&form, &key, &fault);
        if (result == DOCUMENT_NO_MEMORY) {
            code = cli_no_memory();
        } else if (result == DOCUMENT_BROKEN) {
            fputs("tierkv: key \"", stderr);
            cli_write_line(stderr, put->key, put->key_len, SIZE_MAX);
            fprintf(stderr, "\" breaks rule \"%s\"", row_text(rule, "name"));
            rulebook_fault_write(stderr, &fault);
            is_refused[i] = change_set->changes->breaks_rule = true;
            ++*n_refused;
        }
    }
    time_limit_close();
    document_schema_free(form.schema);
    return code;
}

/* Checks the change set's largest value against the server's size limit, with a dry run. This works
 * without the right to write, because in a transaction the server checks sizes before rights. */
static int largest_try(void *context, const struct change_set *change_set)
{
    size_t *largest_tried = context;
    struct cli *cli = change_set->changes->cli;
    const struct tierkv_operation *largest = change_set->operations;
    uint64_t revision;
    for (size_t i = 1; i < change_set->n; i++) {
        largest = change_set->operations[i].value_len > largest->value_len
                      ? &change_set->operations[i]
                      : largest;
    }
    if (change_set->n_before > 0 && largest->value_len <= *largest_tried) {
        return CLI_OK;
    }
    *largest_tried = largest->value_len;
    const int status = call_txn(cli->client, NULL, 0, largest, 1, CALL_DRY, &revision);
    if (status == 0 || strcmp(cli->client->code, "value_too_large") != 0) {
        return CLI_OK;
    }
    size_tell(largest);
    return cli_report(cli, status);
}

/* Checks a part of a change set against all formats and schemas. `context` counts the refused
 * values. */
static int forms_try(void *context, const struct change_set *part)
{
    const json_t *rules = rulebook_read(part->changes->cli);
    bool *is_refused = calloc(part->n, sizeof(*is_refused));
    bool *is_tried = calloc(json_array_size(rules) + 1, sizeof(*is_tried));
    int code = CLI_OK;
    if (is_refused == NULL || is_tried == NULL) {
        code = cli_no_memory();
        goto done;
    }
    for (size_t i = 0; i < part->n && code == CLI_OK; i++) {
        const struct tierkv_operation *operation = &part->operations[i];
        struct rule_index_search search =
            rulebook_search(part->changes->cli, operation->key, operation->key_len);
        while (code == CLI_OK && rule_index_next(&search)) {
            if (!is_tried[search.number] && rulebook_form(search.rule).syntax != DOCUMENT_NONE) {
                code = form_try(part, search.rule, is_refused, context);
            }
            is_tried[search.number] = true;
        }
    }
done:
    free(is_tried);
    free(is_refused);
    return code;
}

int dry_run_send_alone(const struct change_set *change_set)
{
    struct cli *cli = change_set->changes->cli;
    size_t largest_tried = 0, n_refused = 0;
    fprintf(stderr,
            "tierkv: warning: the server has not checked the changes: %s\n"
            "tierkv: this command checks formats, schemas and quotas itself. It does not check the "
            "rights of the writer, or the limits of a request\n",
            tierkv_client_error_text(cli->client));
    (void)rulebook_read(cli);
    int code = change_set_each(change_set, CHANGE_SET_LOOK, 0, largest_try, &largest_tried);
    if (code != CLI_OK) {
        return code;
    }
    code = change_set_each(change_set, CHANGE_SET_LOOK, 0, forms_try, &n_refused);
    if (code != CLI_OK) {
        return code;
    }
    if (n_refused > 0) {
        return refusals_report(change_set, n_refused);
    }
    return quota_check(change_set, false);
}

static int steps_try(void *context, const struct change_set *part)
{
    struct dry_run *dry_run = context;
    dry_run->change_set = part;
    for (size_t first = 0, end; first < part->n; first = end) {
        end = change_set_step_end(part, first);
        if (part == dry_run->whole) {
            progress_show(end, part->n, "server check: key %zu of %zu", end, part->n);
        }
        dry_run->is_one_step = end - first == change_set_size(dry_run->whole);
        const int code = part_try(dry_run, first, end - first);
        if (code != CLI_OK) {
            return code;
        }
        if (dry_run->lacks_right || dry_run->n_refused >= REFUSED_MAX) {
            return ENOUGH;
        }
    }
    return CLI_OK;
}

int dry_run_send(const struct change_set *change_set)
{
    struct dry_run dry_run = {.whole = change_set, .cli = change_set->changes->cli};
    /* An earlier check may have set this. */
    change_set->changes->deletes_first = false;
    int code = change_set_each(change_set, CHANGE_SET_REHEARSE, 0, steps_try, &dry_run);
    if (code == ENOUGH) {
        code = CLI_OK;
    }
    progress_clear();
    if (dry_run.n_refused > 0) {
        return refusals_report(change_set, dry_run.n_refused);
    }
    if (dry_run.lacks_right) {
        return dry_run_send_alone(change_set);
    }
    if (code == CLI_REFUSED && !dry_run.is_one_step &&
        strcmp(dry_run.cli->client->code, "quota_exceeded") == 0) {
        /* The server has named only the need of the first step. */
        (void)quota_check(change_set, false);
    }
    if (code == CLI_OK && change_set_size(change_set) > 0 &&
        (!dry_run.is_one_step || change_set_step_end(change_set, 0) < change_set->n)) {
        code = quota_check(change_set, dry_run.lacks_room);
    }
    if (code != CLI_OK) {
        fputs("tierkv: nothing was written\n", stderr);
    }
    return code;
}
