/* The *backlog* of an import or export with --follow: a buffer for the source store's changes that
 * wait to be written to the target store. One request reads the target's current versions of all
 * buffered keys. So each write can be checked against changes by the target's own clients, and made
 * conditional on the key's revision. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_BACKLOG_H
#define TIERKV_CLIENT_CLI_MIGRATE_BACKLOG_H

#include "client/cli/migrate/target.h"

/* Initialize a backlog to zeros. It owns the keys and values of its rows. */
struct backlog {
    struct tierkv_row changes[CHANGES_MAX]; /* The latest change of each key */
    /* The target's current version of each changed key. Its revision is 0 if the target lacks the
     * key. */
    struct tierkv_row stored[CHANGES_MAX];
    size_t n, bytes;
};

/* Returns whether the backlog must be written before the next change is added. While there is room,
 * the changes of one revision are kept together. */
bool backlog_is_due(const struct backlog *backlog, bool is_between_revisions);
/* Adds a copy of the change, which replaces any earlier change of the same key. backlog_is_due()
 * must be false. Returns an exit code, and prints the error if out of memory. */
int backlog_add(struct backlog *backlog, const struct tierkv_row *change);
void backlog_clear(struct backlog *backlog);

#endif
