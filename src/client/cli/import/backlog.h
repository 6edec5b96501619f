/* Changes of the source that wait to be written. One request reads what the target has for all of them, so that
 * each write can be judged and guarded as in a comparison. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_BACKLOG_H
#define TIERKV_CLIENT_CLI_IMPORT_BACKLOG_H

#include "client/cli/import/target.h"

/* Begins as zeros. It owns the bytes of its rows. */
struct backlog {
    struct tierkv_row changes[CHANGES_MAX]; /* The last one of each key */
    struct tierkv_row stored[CHANGES_MAX];  /* Revision 0: the target lacks the key */
    size_t n, bytes;
};

/* Functions return an exit code, and report their failures. */

/* Whether to write the backlog before the next change. It waits for the end of a revision while it can. */
bool backlog_is_due(const struct backlog *backlog, bool is_between_revisions);
/* Copies the change. The backlog must not be due. */
int backlog_add(struct backlog *backlog, const struct tierkv_row *change);
void backlog_clear(struct backlog *backlog);

#endif
