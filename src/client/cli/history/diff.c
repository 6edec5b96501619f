/* tierkv diff: shows how the stored keys differ from a file, or from an earlier revision. For two
 * prefixes, see prefix_diff.c. */
#include "base/progress.h"
#include "client/cli/files/import_flags.h"
#include "client/cli/files/input.h"
#include "client/cli/history/prefix_diff.h"
#include "client/cli/history/revision_diff.h"
#include "client/cli/options.h"
#include "client/cli/rollout/rivals.h"

#include <string.h>
#include <unistd.h>

struct diff {
    struct cli *cli;
    struct input input; /* The keys of the file; empty with --revision */
    bool differs;
};

static int difference_print(void *context, const struct tierkv_row *before,
                            const struct tierkv_row *after)
{
    struct diff *diff = context;
    diff->differs = true;
    progress_clear();
    input_difference_print(diff->cli, before, after);
    return CLI_OK;
}

static int past_print(void *context, const struct tierkv_row *before,
                      const struct tierkv_row *after)
{
    after = after->deleted ? NULL : after;
    if (before != NULL && after != NULL && row_equal(before, after, true)) {
        return CLI_OK;
    }
    return difference_print(context, before, after);
}

/* Prints how a key of the file (`own`) differs from the key stored in the cluster. `tierkv import`
 * records each key's position in the file in the key's flags. If the only difference is that the
 * stored key has no such record, nothing is printed: that key has no position that could differ.
 */
static int file_print(void *context, const struct tierkv_row *own, const struct tierkv_row *stored)
{
    const struct diff *diff = context;
    if (own != NULL && stored != NULL && diff->input.has_shapes &&
        import_flags_lack_only_place(own, stored)) {
        return CLI_OK;
    }
    return difference_print(context, own, stored);
}

static int file_diff(struct cli *cli, const char *path, struct diff *diff)
{
    int code = input_read(cli, path, &diff->input);
    if (code == CLI_OK) {
        code = input_compare(cli, &diff->input, file_print, diff);
    }
    struct rivals rivals = {.cli = cli, .scope = input_scope(&diff->input)};
    rivals.scope.prefix = diff->input.prefix;
    if (code == CLI_OK && rivals_read(&rivals) == CLI_OK) {
        rivals_mention(&rivals, &(struct change_set){0});
    }
    rivals_free(&rivals);
    input_free(&diff->input);
    return code;
}

int cli_run_diff(struct cli *cli, char **arguments, int n)
{
    struct diff diff = {.cli = cli};
    if (n == 2 && (cli_import_options.into != NULL || cli->format != NULL)) {
        return cli_usage_error(
            "diff takes --into and --format only with a file, not with two prefixes", "");
    }
    if (n == 2 && (cli_copy_options.skip || cli_item(cli, "include-hidden") != NULL ||
                   cli_item(cli, "include-links") != NULL)) {
        return cli_usage_error(
            "diff takes --skip, --include-hidden and --include-links only with a directory", "");
    }
    if (n == 2) {
        return prefix_diff(cli, arguments[0], arguments[1]);
    }
    if (cli->revision == 0 && n == 0) {
        return cli_usage_error("diff needs a file, two prefixes, or --revision", "");
    }
    if (cli->revision == 0 && strcmp(arguments[0], "-") != 0 && access(arguments[0], F_OK) != 0) {
        return cli_usage_error(
            "diff needs --revision with a prefix, or a second prefix; there is no file ",
            arguments[0]);
    }
    const struct revision_diff_range range = {
        .prefix = n > 0 ? arguments[0] : "", .revision = cli->revision, .masks = true};
    int code;
    if (cli->revision != 0) {
        code = revision_diff_compare(cli, &range, past_print, &diff);
    } else {
        code = file_diff(cli, arguments[0], &diff);
    }
    if (code == CLI_OK) {
        code = cli_print_finish();
    }
    return code == CLI_OK && diff.differs ? CLI_NO : code;
}
