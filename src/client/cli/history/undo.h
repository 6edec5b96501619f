/* Runs an undo, which the server computes and writes: POST /undo. `tierkv revert` and `tierkv
 * rollback` choose what to take back, and this module does the rest. Functions return an exit code,
 * and print their errors. */
#ifndef TIERKV_CLIENT_CLI_HISTORY_UNDO_H
#define TIERKV_CLIENT_CLI_HISTORY_UNDO_H

#include "client/cli/changes/changes.h"

enum undo_kind {
    UNDO_REVISION, /* Takes back the changes of `revision` */
    UNDO_SINCE,    /* Takes back the changes after `revision` */
    UNDO_TO,       /* Returns to the state at `revision` */
};

struct undo {
    enum undo_kind kind;
    uint64_t revision;
    const uint64_t *until;    /* The last revision to take back. NULL: the present one */
    const char *key, *prefix; /* At most one is set. With neither, the undo covers all keys */
    const char *author;       /* If set, only the changes of this user or author */
};

/* Sends the undo page by page, and adds its results to `changes`. Names the keys that stay or are
 * left out. With --dry-run it prints each change, and writes nothing. Returns CLI_NO if a revert
 * finds no change to take back. */
int undo_run(const struct undo *undo, struct changes *changes);
/* Refuses an empty prefix, or one that ends within a name, unless --force is given. */
int undo_prefix_check(const struct cli *cli, const char *prefix);

#endif
