/* tierkv diff and rollback: what differs between two states of the keys, and how one becomes the other. */
#include "cli/changes.h"
#include "cli/files/input.h"
#include "cli/options.h"
#include "cli/past.h"

#include <string.h>
#include <unistd.h>

/* ---- diff ---- */

struct diff {
    struct input input; /* Empty with --revision */
    bool differs;
};

static int difference_print(void *context, const struct tierkv_row *before,
                            const struct tierkv_row *after)
{
    struct diff *diff = context;
    diff->differs = true;
    input_difference_print(&diff->input, before, after);
    return CLI_OK;
}

static int past_print(void *context, const struct tierkv_row *before,
                      const struct tierkv_row *after)
{
    after = after->deleted ? NULL : after;
    return before != NULL && after != NULL && row_equal(before, after, true)
               ? CLI_OK
               : difference_print(context, before, after);
}

static int file_diff(struct cli *cli, const char *path, struct diff *diff)
{
    int code = input_read(cli, path, &diff->input);
    code = code == CLI_OK ? input_compare(cli, &diff->input, difference_print, diff) : code;
    input_free(&diff->input);
    return code;
}

int cli_run_diff(struct cli *cli, char **arguments, int n)
{
    struct diff diff = {0};
    if (cli->revision == 0 && n == 0) {
        return cli_usage_error("diff needs a file, or --revision", "");
    }
    if (cli->revision == 0 && strcmp(arguments[0], "-") != 0 && access(arguments[0], F_OK) != 0) {
        return cli_usage_error("diff needs --revision with a prefix; there is no file ",
                               arguments[0]);
    }
    if (cli->revision != 0 && (cli->into != NULL || cli->format != NULL)) {
        return cli_usage_error("--into and --format need a file, not --revision", "");
    }
    const struct past_range range = {.prefix = n > 0 ? arguments[0] : "",
                                     .revision = cli->revision};
    int code = cli->revision != 0 ? past_compare(cli, &range, past_print, &diff)
                                  : file_diff(cli, arguments[0], &diff);
    if (code == CLI_OK) {
        code = cli_print_finish();
    }
    return code == CLI_OK && diff.differs ? CLI_NO : code;
}

/* ---- rollback ---- */

static int difference_undo(void *context, const struct tierkv_row *before,
                           const struct tierkv_row *after)
{
    uint64_t present = after->deleted ? 0 : after->revision;
    struct tierkv_operation operation = {
        .change = TIERKV_CHANGE_DELETE, .key = after->key, .key_len = after->key_len};
    if (before != NULL && !after->deleted && row_equal(before, after, true)) {
        return CLI_OK;
    }
    if (before != NULL) {
        operation.change = TIERKV_CHANGE_PUT;
        operation.value = before->value;
        operation.value_len = before->value_len;
        operation.flags = before->flags;
    }
    return changes_add(context, &operation, &present);
}

static int prefix_rollback(struct cli *cli, const char *prefix, uint64_t revision)
{
    static struct changes changes;
    changes = (struct changes){.cli = cli};
    /* Its own writes may push the revision out of the history. */
    const struct past_range range = {.prefix = prefix, .revision = revision, .reads_first = true};
    int code = past_compare(cli, &range, difference_undo, &changes);
    code = code == CLI_OK ? changes_finish(&changes) : code;
    changes_close(&changes);
    return code == CLI_OK ? changes_report(&changes) : code;
}

int cli_run_rollback(struct cli *cli, char **arguments, int n)
{
    uint64_t revision;
    (void)n;
    if (!cli_number_read(arguments[1], &revision)) {
        return cli_usage_error("rollback needs a revision, not ", arguments[1]);
    }
    if (cli->prefix) {
        return prefix_rollback(cli, arguments[0], revision);
    }
    int status =
        tierkv_rollback(cli->client, arguments[0], strlen(arguments[0]), revision, &revision);
    return status != 0 ? cli_report(cli, status) : cli_print_revision(revision, cli->json);
}
