/* Finds the keys that have changed since an earlier revision, and provides the old and the new
 * version of each. `tierkv diff` and `backup` use this. revision_diff.c describes the
 * steps. */
#ifndef TIERKV_CLIENT_CLI_HISTORY_REVISION_DIFF_H
#define TIERKV_CLIENT_CLI_HISTORY_REVISION_DIFF_H

#include "client/cli/cli.h"

/* Callback for one changed key. `before` is the key at the earlier revision, or NULL if it did not
 * exist. `after` is its last change, with `deleted` set if the key is gone. Returns an exit code;
 * any but CLI_OK ends the comparison. */
typedef int (*revision_diff)(void *context, const struct tierkv_row *before,
                             const struct tierkv_row *after);

/* Selects the keys with `prefix` that were changed after `revision`, up to `upto`. An `upto` of 0
 * means the current revision. */
struct revision_diff_range {
    const char *prefix;
    uint64_t revision, upto;
    bool keys_only; /* If set, the callback gets `after` without the key's value */
    /* If the user may not read an old secret value, pass a placeholder instead of failing. */
    bool masks;
};

/* Calls `differs` for each changed key of the range, in key order. Returns an exit code; failures
 * are reported. */
int revision_diff_compare(struct cli *cli, const struct revision_diff_range *range,
                          revision_diff differs, void *context);

/* Whether the last request has failed because the user may not read a secret key's old value. */
bool revision_diff_is_withheld(const struct cli *cli);
/* Reports such a failure with the TIERKV_ code `status`, names the key of `row`, and says what the
 * user can do. Returns an exit code. */
int revision_diff_secret_report(const struct cli *cli, const struct tierkv_row *row, int status);

#endif
