/* tierkv revert: takes back chosen changes, and leaves all others.
 *
 * It need not look for rollouts. It only writes keys, and a write ends any rollout of that key. */
#include "client/cli/history/undo.h"
#include "client/cli/history/when.h"
#include "client/cli/options.h"

/* Reads --since and --until into `undo`, which then points to *ret_until. */
static int period_read(struct cli *cli, struct undo *undo, uint64_t *ret_until)
{
    const char *until = cli_item(cli, "until");
    undo->kind = UNDO_SINCE;
    const int code = cli_when_resolve(cli, "--since", cli_item(cli, "since"), &undo->revision);
    if (code != CLI_OK || until == NULL) {
        return code;
    }
    undo->until = ret_until;
    return cli_when_resolve(cli, "--until", until, ret_until);
}

int cli_run_revert(struct cli *cli, char **arguments, int n)
{
    static struct changes changes;
    struct undo undo = {
        .kind = UNDO_REVISION, .prefix = cli_item(cli, "prefix"), .author = cli->author};
    uint64_t until;
    changes.cli = cli;
    if ((n > 0) == (cli_item(cli, "since") != NULL)) {
        return cli_usage_error("revert takes either a REVISION, or --prefix and --since", "");
    }
    if (undo.author != NULL && *undo.author == '\0') {
        return cli_usage_error("--author needs a name", "");
    }
    /* A time stands for the last revision before it, so "revert 10m" would hit some other change. */
    if (n > 0 && !cli_number_read(arguments[0], &undo.revision)) {
        return cli_usage_error("REVISION must be a number. For the changes after a time, use "
                               "--prefix PREFIX --since ",
                               arguments[0]);
    }
    int code = undo.prefix != NULL ? undo_prefix_check(cli, undo.prefix) : CLI_OK;
    if (code != CLI_OK) {
        return code;
    }
    if (n == 0) {
        code = period_read(cli, &undo, &until);
    }
    if (code != CLI_OK) {
        return code;
    }
    code = undo_run(&undo, &changes);
    if (code != CLI_OK) {
        return code;
    }
    return changes_report(&changes);
}
