/* What has changed since a revision: from the changes that the cluster still knows, and what these keys were then.
 * That is read in pages, unless the changed keys lie far apart. If the changes are gone: from the lists of both revisions. */
#ifndef TIERKV_CLIENT_CLI_PAST_H
#define TIERKV_CLIENT_CLI_PAST_H

#include "client/cli/cli.h"

/* A key as it was at that revision (NULL: it did not exist), and after its last change. That one is
 * `deleted` if the key is gone. An exit code. */
typedef int (*past_difference)(void *context, const struct tierkv_row *before,
                               const struct tierkv_row *after);

struct past_range {
    const char *prefix;
    uint64_t revision,
        upto;       /* Keys that were changed after `revision`, up to `upto`; 0: up to now */
    bool keys_only; /* `after` has no value */
    bool masks;     /* An earlier secret that the user may not read is a mask, and no failure */
};

/* Calls `differs` for each of these keys, in their order. An exit code; failures are reported. */
int past_compare(struct cli *cli, const struct past_range *range, past_difference differs,
                 void *context);

#endif
