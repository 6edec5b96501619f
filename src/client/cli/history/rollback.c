/* tierkv rollback: gives one key, or all keys with a prefix, the values of an earlier revision. */
#include "client/cli/history/undo.h"
#include "client/cli/history/when.h"
#include "client/cli/prefix.h"
#include "client/cli/rollout/rivals.h"

#include <string.h>

static int key_rollback(const struct undo *undo, struct changes *changes)
{
    const int code = undo_run(undo, changes);
    if (code != CLI_OK) {
        return code;
    }
    if (changes->cli->dry_run) {
        return changes_report(changes);
    }
    return cli_print_revision(changes->revision, changes->cli->json);
}

/* Rolls the prefix back, and then aborts the rollouts that would change it again. Returns
 * RIVALS_AGAIN if one of them may have been promoted meanwhile. */
static int prefix_try(const struct undo *undo, struct changes *changes, struct rivals *rivals)
{
    int code = rivals_read(rivals);
    if (code != CLI_OK) {
        return code;
    }
    changes->n_stayed = changes->n_puts = changes->n_deletes = 0;
    changes->transients = (struct transients){0};
    code = undo_run(undo, changes);
    if (code != CLI_OK) {
        return code;
    }
    return rivals_abort_in_scope(rivals);
}

static int prefix_rollback(const struct undo *undo, struct changes *changes)
{
    struct rivals rivals = {.cli = changes->cli, .scope.prefix = undo->prefix};
    int code;
    do {
        code = prefix_try(undo, changes, &rivals);
    } while (code == RIVALS_AGAIN);
    rivals_free(&rivals);
    if (code != CLI_OK) {
        return code;
    }
    /* A mistyped prefix must not look like a finished rollback. */
    if (changes->total == 0 && !rivals.has_displaced &&
        prefix_is_unknown(changes->cli, undo->prefix)) {
        return cli_fail(CLI_NO,
                        "neither the store nor its history has a key that begins with \"%s\"",
                        cli_line_of(undo->prefix).text);
    }
    return changes_report(changes);
}

int cli_run_rollback(struct cli *cli, char **arguments, int)
{
    static struct changes changes;
    struct undo undo = {.kind = UNDO_TO};
    changes.cli = cli;
    int code = cli->prefix ? undo_prefix_check(cli, arguments[0]) : CLI_OK;
    if (code != CLI_OK) {
        return code;
    }
    code = cli_when_resolve_state(cli, "REVISION", arguments[1], &undo.revision);
    if (code != CLI_OK) {
        return code;
    }
    if (cli->prefix) {
        undo.prefix = arguments[0];
        return prefix_rollback(&undo, &changes);
    }
    undo.key = arguments[0];
    return key_rollback(&undo, &changes);
}
