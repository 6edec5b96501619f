/* tierkv import FILE|DIR: compares the input with the cluster, and collects the puts and deletes
 * for the keys that differ in a change set. The change set is written in one transaction, unless
 * --in-steps allows several. No key is written that has changed since the comparison:
 * see lets_keys_stay().
 *
 * Without options, the output of `tierkv export` is written in steps, with no comparison.
 *
 * A dump or folder may be larger than memory. So its changes go into a "schedule", and into the change set
 * only as long as one transaction may take them.
 */
#include "client/cli/migrate/import.h"
#include "base/key.h"
#include "base/progress.h"
#include "client/cli/changes/change_set.h"
#include "client/cli/files/input.h"
#include "client/cli/files/leftovers.h"
#include "client/cli/files/pace.h"
#include "client/cli/files/pipeline.h"
#include "client/cli/migrate/revisions.h"
#include "client/cli/options.h"
#include "client/cli/prefix.h"
#include "client/cli/rollout/rollout.h"
#include "client/cli/rows.h"
#include "client/cli/rules/document.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define HOTFIXES_NAMED_MAX 20
/* An import that cannot be one transaction stops counting its changes at either limit. */
#define COUNTED_MAX       100000
#define COUNTED_BYTES_MAX (64u << 20)
/* Above the default of max-body-bytes. A larger change set is held only if the server would take
 * it. */
#define HELD_BYTES (5u << 20)

struct comparison {
    const struct input *input;
    struct input_cursor cursor;
    struct change_set *change_set;
    struct schedule *schedule;
    struct leftovers leftovers;
    size_t n, bytes;   /* All changes */
    size_t held_bytes; /* The server is asked again when the change set passes this size */
    bool is_too_large; /* The change set has stopped growing, as no transaction could take it */
    char refusal[CALL_ERROR_TEXT_BYTES]; /* The server's error, if it has said so */
};

/* ---- Collecting the changes ---- */

/* Asks whether the server takes a request of `n` bytes, with a dry run of zeros. These take no
 * memory, since they are never written. */
static int size_try(struct comparison *comparison, size_t n)
{
    struct tierkv_client *client = comparison->change_set->changes->cli->client;
    char *body = calloc(1, n), *answer = NULL;
    if (body == NULL) {
        return cli_no_memory();
    }
    (void)call_text(client,
                    &(struct call){.method = "POST",
                                   .target = "/txn?dry_run",
                                   .body = body,
                                   .body_len = n,
                                   .content_type = "application/json"},
                    &answer);
    free(body);
    free(answer);
    comparison->held_bytes = 2 * n;
    comparison->is_too_large = tierkv_client_status(client) == 413;
    memcpy(comparison->refusal, client->error_text, sizeof(comparison->refusal));
    if (comparison->is_too_large) {
        struct change_set *change_set = comparison->change_set;
        change_set_free(change_set);
        *change_set =
            (struct change_set){.changes = change_set->changes, .in_steps = change_set->in_steps};
    }
    return CLI_OK;
}

/* Reports that the changes are too many or too large for one transaction. */
static int size_refuse(const struct comparison *comparison, bool is_counted)
{
    struct cli *cli = comparison->change_set->changes->cli;
    if (comparison->n > STEP_CHANGES_MAX) {
        return change_set_count_refuse(comparison->n, !is_counted);
    }
    const int code = cli_report(cli, call_fail(cli->client, TIERKV_REFUSED, comparison->refusal));
    change_set_steps_advise(cli);
    return code;
}

static int change_add(struct comparison *comparison, const struct tierkv_operation *operation,
                      uint64_t present)
{
    struct change_set *change_set = comparison->change_set;
    const struct cli *cli = change_set->changes->cli;
    comparison->n++;
    comparison->bytes += operation->key_len + operation->value_len;
    if (!input_is_streamed(comparison->input)) {
        return change_set_add(change_set, *operation, present);
    }
    if (change_set->in_steps &&
        schedule_add(comparison->schedule, &comparison->cursor, operation, present) != CLI_OK) {
        return CLI_FAILED;
    }
    const size_t bytes = change_set->bytes + operation->key_len + operation->value_len;
    comparison->is_too_large |= comparison->n > STEP_CHANGES_MAX;
    if (!comparison->is_too_large && bytes > comparison->held_bytes &&
        size_try(comparison, bytes) != CLI_OK) {
        return CLI_FAILED;
    }
    if (!comparison->is_too_large) {
        return change_set_add(change_set, *operation, present);
    }
    if (!change_set->in_steps && !cli->dry_run &&
        (comparison->n == COUNTED_MAX || comparison->bytes > COUNTED_BYTES_MAX)) {
        return size_refuse(comparison, false);
    }
    return CLI_OK;
}

/* Adds the put or delete of one differing key to the change set, and prints it in a dry run. `own`
 * is the key in the input, and `stored` the key in the cluster; either may be NULL. */
static int difference_add(void *context, const struct tierkv_row *own,
                          const struct tierkv_row *stored)
{
    struct comparison *comparison = context;
    const struct input *input = comparison->input;
    struct change_set *change_set = comparison->change_set;
    struct cli *cli = change_set->changes->cli;
    const struct tierkv_row *row = own != NULL ? own : stored;
    assert(row != NULL);
    struct transients *transients = &change_set->changes->transients;
    struct tierkv_operation operation;
    leftovers_note(&comparison->leftovers, own, stored);
    if ((own == NULL && !cli->delete) ||
        transients_block(cli, transients, own, stored, input->is_export, cli_copy_options.skip) ||
        !transients_operation(cli, transients, own, stored, &operation)) {
        return CLI_OK;
    }
    if (own == NULL && input->may_be_page && !cli->force &&
        (input->n == 0 || row_compare(stored, &input->ends[0]) < 0)) {
        return cli_fail(
            CLI_FAILED,
            "--delete is refused: the file may be the last page of a list, and lacks the earlier "
            "key %s. Use tierkv export, or add --force if the list is complete",
            cli_line(row->key, row->key_len, 200).text);
    }
    if (own != NULL) {
        operation.flags = input_flags(input, own, stored);
    }
    if (cli->dry_run) {
        change_set_change_print(change_set->changes, stored, own, &operation);
    }
    if (cli->dry_run && operation.ttl_ms != 0 && operation.ttl_ms != CALL_PERMANENT) {
        printf("~ %s\texpires in %" PRIu64 " s\n", cli_line(row->key, row->key_len, SIZE_MAX).text,
               (operation.ttl_ms + 999) / 1000);
    }
    return change_add(comparison, &operation, stored != NULL ? stored->revision : 0);
}

/* ---- Checking the input and writing the changes ---- */

static int keys_check(const char *path, const struct input *input)
{
    char previous[TIERKV_LONG_KEY_BYTES_MAX];
    size_t previous_len = 0;
    struct input_cursor cursor;
    int code = CLI_OK;
    for (input_cursor_open_keys(&cursor, input); cursor.row != NULL && code == CLI_OK;
         input_cursor_next(&cursor)) {
        const struct tierkv_row *row = cursor.row;
        if (row->key_len == 0 || row->key_len > TIERKV_LONG_KEY_BYTES_MAX) {
            code = cli_file_fail(path, "a key has 1 to %d bytes, but \"%.60s\" has %zu",
                                 TIERKV_LONG_KEY_BYTES_MAX, row->key, row->key_len);
        } else if (key_compare(previous, previous_len, row->key, row->key_len) == 0) {
            code = cli_file_fail(path, "has the key \"%s\" twice", row->key);
        } else {
            previous_len = row->key_len;
            memcpy(previous, row->key, previous_len);
        }
    }
    return input_cursor_close(&cursor, code);
}

static int input_check(const struct cli *cli, const char *path, const struct input *input)
{
    if (cli->delete &&input->prefix_len == 0 && (input->prefix == NULL || !cli->force)) {
        return cli_usage_error("--delete needs --into PREFIX; for all keys, --into '' --force", "");
    }
    const int scope_code = cli->delete ? prefix_of_dump_check(cli, input->prefix) : CLI_OK;
    if (scope_code != CLI_OK) {
        return scope_code;
    }
    if (cli->delete &&input->doubt != NULL) {
        return cli_file_fail(path, "--delete is refused: %s", input->doubt);
    }
    if (input->n == 0 && !cli->allow_empty) {
        return cli_file_fail(path, "has no keys. If that is right, add --allow-empty");
    }
    return keys_check(path, input);
}

struct hotfixes {
    const struct cli *cli;
    size_t n;
};

static int hotfix_name(void *context, const struct tierkv_row *own, const struct tierkv_row *stored)
{
    struct hotfixes *hotfixes = context;
    const struct tierkv_row *row = own != NULL ? own : stored;
    assert(row != NULL);
    if ((own != NULL || hotfixes->cli->delete) && transient_kind(row) == NULL &&
        ++hotfixes->n <= HOTFIXES_NAMED_MAX) {
        fprintf(stderr,
                "tierkv: warning: another client's write stays, and differs from the file: %s\n",
                cli_line(row->key, row->key_len, 200).text);
    }
    return CLI_OK;
}

/* Warns about keys that differ from the file because another client wrote them during a rollout. A
 * rollout tests the changes on some hosts first, and then writes only the keys that differed at its
 * start. If the comparison fails, this function only warns, and the keys stay written. */
static void hotfixes_warn(struct cli *cli, const struct input *input)
{
    struct hotfixes hotfixes = {.cli = cli};
    if (input_compare(cli, input, hotfix_name, &hotfixes) != CLI_OK ||
        hotfixes.n > HOTFIXES_NAMED_MAX) {
        fputs(
            "tierkv: warning: the change is promoted, but other keys may differ; see tierkv diff\n",
            stderr);
    }
}

/* Fills the change set with the differences between the input and the cluster. */
static int differences_collect(const struct input *input, struct change_set *change_set,
                               struct schedule *schedule)
{
    struct comparison comparison = {
        .input = input, .change_set = change_set, .schedule = schedule, .held_bytes = HELD_BYTES};
    leftovers_begin(&comparison.leftovers, input);
    input_cursor_open(&comparison.cursor, input);
    int code = input_cursor_compare(change_set->changes->cli, &comparison.cursor, difference_add,
                                    &comparison);
    code = input_cursor_close(&comparison.cursor, code);
    if (code != CLI_OK) {
        return code;
    }
    /* Flush the printed differences, so that they appear before any error message. */
    code = cli_print_finish();
    if (code == CLI_OK) {
        code = transients_blocking_refuse(&change_set->changes->transients);
    }
    if (code == CLI_OK && !change_set->changes->cli->delete) {
        code = leftovers_check(&comparison.leftovers);
    }
    if (code != CLI_OK) {
        return code;
    }
    if (comparison.is_too_large && !change_set->in_steps) {
        return size_refuse(&comparison, true);
    }
    if (comparison.is_too_large) {
        pipeline_attach(change_set, schedule);
    }
    return CLI_OK;
}

/* Checks the input, fills `change_set` with its differences from the cluster, and writes the change
 * set. */
static int compare_and_write(struct cli *cli, const char *path, const struct input *input,
                             struct rollout_outset *outset, struct change_set *change_set,
                             struct schedule *schedule)
{
    int code = input_check(cli, path, input);
    if (code != CLI_OK) {
        return code;
    }
    code = rollout_outset_read(outset);
    if (code != CLI_OK) {
        return code;
    }
    code = document_check(cli, input);
    if (code != CLI_OK) {
        return code;
    }
    code = differences_collect(input, change_set, schedule);
    if (code != CLI_OK) {
        return code;
    }
    return rollout_write(change_set, outset, input->prefix);
}

static int differences_write(struct cli *cli, const char *path, const struct input *input,
                             struct rollout_outset *outset, struct changes *changes)
{
    struct change_set change_set = {.changes = changes,
                                    .in_steps = cli_import_options.in_steps,
                                    .copies_values = input_is_streamed(input)};
    struct schedule schedule = {.input = input};
    /* Compare with a linearizable read, because the transaction has no conditions on the keys that
     * seem unchanged. */
    cli->level = TIERKV_LEVEL_CONSISTENT;
    cli->compares_ttls = true;
    const int code = compare_and_write(cli, path, input, outset, &change_set, &schedule);
    rivals_free(&outset->rivals);
    if (code == CLI_OK && change_set_size(&change_set) > 0 && !cli->dry_run &&
        cli_item(cli, "rollout") != NULL) {
        hotfixes_warn(cli, input);
    }
    if (changes->breaks_rule) {
        document_explain(input);
    }
    change_set_free(&change_set);
    schedule_close(&schedule);
    return code;
}

/* Schedules the put of the exported key at the cursor. `is_blind` means that the user has no right to see
 * whether the key exists. */
static int row_schedule(struct changes *changes, struct schedule *schedule,
                        const struct input_cursor *cursor, const struct tierkv_row *stored,
                        bool is_blind)
{
    struct cli *cli = changes->cli;
    const struct tierkv_row wanted = rulebook_unmarked(cli, cursor->row);
    struct tierkv_operation put;
    if (transients_block(cli, &changes->transients, &wanted, stored, true, cli_copy_options.skip) ||
        !transients_operation(cli, &changes->transients, &wanted, stored, &put)) {
        return CLI_OK;
    }
    if (is_blind && !cli->keep_ttl) {
        put.ttl_ms = put.ttl_ms != 0 ? put.ttl_ms : CALL_PERMANENT;
        return schedule_add(schedule, cursor, &put, CHANGE_SET_UNGUARDED);
    }
    /* If the put creates a key with a TTL, require that the key is still absent. A key that another
     * client creates meanwhile must not get the TTL. */
    const bool must_be_absent = stored == NULL && put.ttl_ms != 0 && !cli->include_transient;
    return schedule_add(schedule, cursor, &put, must_be_absent ? 0 : CHANGE_SET_UNGUARDED);
}

/* Schedules a put for each key of an export. Lists the stored keys alongside, if the user may, to
 * learn their leases, locks and TTLs. */
static int all_schedule(struct changes *changes, struct schedule *schedule)
{
    struct cli *cli = changes->cli;
    const struct input *input = schedule->input;
    struct pace pace = pace_begin("compare", 0);
    struct input_cursor cursor;
    const struct tierkv_row *stored = NULL;
    struct rows rows;
    int code = CLI_OK;
    rows_open(&rows, cli, input->prefix, input->prefix_len, 0);
    rows.options.keys_only = 1;
    rows.options.level = TIERKV_LEVEL_DEFAULT;
    rows.silent = true;
    bool has_stored =
        input->n > 0 && rows_next_if_allowed(&rows, &stored) == CLI_OK && stored != NULL;
    for (input_cursor_open(&cursor, input); cursor.row != NULL && code == CLI_OK;
         input_cursor_next(&cursor)) {
        const struct tierkv_row *own = cursor.row;
        pace_show(&pace, cursor.index, cursor.index, input->n);
        while (has_stored && row_compare(stored, own) < 0) {
            has_stored = rows_next(&rows, &stored) == CLI_OK && stored != NULL;
        }
        if (rows.status != 0 && rows.status != TIERKV_REFUSED && rows.status != TIERKV_GONE) {
            code = cli_report(cli, rows.status);
            break;
        }
        code = row_schedule(changes, schedule, &cursor,
                            has_stored && row_compare(stored, own) == 0 ? stored : NULL,
                            rows.status == TIERKV_REFUSED);
        if (code == CLI_OK && !has_stored && !input->dump.keys.has_special) {
            /* Nothing tells the further keys from this one. */
            schedule_add_rest(schedule);
            break;
        }
    }
    progress_clear();
    rows_close(&rows);
    return input_cursor_close(&cursor, code);
}

/* Writes all keys of an export in steps, without comparing values. So the export may have any
 * size, and the user needs no right to read. Used if no option asks for a comparison. */
static int all_write(const struct input *input, struct changes *changes)
{
    struct change_set change_set = {.changes = changes};
    struct schedule schedule = {.input = input};
    int code = all_schedule(changes, &schedule);
    if (code == CLI_OK) {
        code = transients_blocking_refuse(&changes->transients);
    }
    if (code == CLI_OK) {
        pipeline_attach(&change_set, &schedule);
        code = change_set_write(&change_set);
    }
    schedule_close(&schedule);
    return code;
}

/* ---- Checking the options and running tierkv import ---- */

static bool has_file_options(const struct cli *cli)
{
    return cli_import_options.into != NULL || cli->format != NULL || cli->delete ||
           cli_import_options.in_steps || cli->allow_empty || rollout_is_asked(cli);
}

/* Whether a key that another client changes meanwhile stays, while the others are written. A file
 * of settings or a folder is written whole or not at all, unless the user allows steps. Otherwise two
 * imports at once could publish a mixture of both. A rollout aborts if one of its keys changes. */
static bool lets_keys_stay(const struct cli *cli, const struct input *input)
{
    return (input->is_dump || cli_import_options.in_steps) && cli_item(cli, "rollout") == NULL &&
           cli_item(cli, "hosts") == NULL;
}

static int file_import(struct cli *cli, const char *path)
{
    static struct changes changes;
    struct input input;
    int code = input_read(cli, path, &input);
    cli->is_patient = code == CLI_OK && pipeline_is_long(&input, input.n);
    cli->client->writes_files = code == CLI_OK && document_has_files(cli, &input);
    struct rollout_outset outset = {.rivals = {.cli = cli, .scope = input_scope(&input)},
                                    .is_import = true};
    outset.rivals.scope.prefix = cli->delete ? input.prefix : NULL;
    outset.rivals.scope.into = input.prefix;
    const bool is_plain = input.is_export && !has_file_options(cli);
    if (is_plain && cli->dry_run) {
        /* A dry run must compare, to print the changes. It allows what all_write() allows. */
        cli_import_options.in_steps = cli->allow_empty = true;
    }
    for (bool is_due = code == CLI_OK; is_due; is_due = code == RIVALS_AGAIN) {
        changes = (struct changes){.cli = cli, .lets_keys_stay = lets_keys_stay(cli, &input)};
        if (is_plain && !cli->dry_run) {
            code = all_write(&input, &changes);
        } else {
            code = differences_write(cli, path, &input, &outset, &changes);
        }
    }
    input_free(&input);
    if (code != CLI_OK) {
        return code;
    }
    return rollout_report(&changes);
}

int cli_run_import(struct cli *cli, char **arguments, int n)
{
    const int n_sources =
        n + (cli_copy_options.from_etcd != NULL) + (cli_copy_options.from_consul != NULL);
    if (cli_copy_options.abort) {
        if (n > 0) {
            return cli_usage_error("import --abort takes no file", "");
        }
        return revisions_abort(cli);
    }
    const char *revisions = cli_copy_options.revisions;
    if (revisions != NULL && strcmp(revisions, "keep") != 0 && strcmp(revisions, "raise") != 0) {
        return cli_usage_error("--revisions is keep or raise, not ", revisions);
    }
    if (n_sources != 1) {
        return cli_usage_error("import needs one of FILE, --from-etcd and --from-consul", "");
    }
    if (n == 0 && cli->force && !cli->follow && !cli->delete) {
        return cli_usage_error(
            "import from etcd or Consul takes --force only with --follow or --delete", "");
    }
    if (transients_options_check(cli) != CLI_OK ||
        rollout_options_read(cli, &(struct rollout_options){0}) != CLI_OK) {
        return CLI_USAGE;
    }
    if (n == 0) {
        return import_copy(cli);
    }
    return file_import(cli, arguments[0]);
}
