/* Decides whether one backup may take the place of another, by their headers. */
#ifndef TIERKV_CLIENT_CLI_BACKUP_BACKUP_RANK_H
#define TIERKV_CLIENT_CLI_BACKUP_BACKUP_RANK_H

#include "state/backup/format.h"

/* Reads the header of the file at `path`, which is opened with the additional `open_flags`. Returns
 * NULL, or an error text to print after the name of the file. */
const char *backup_rank_read(const char *path, int open_flags, struct backup_head *ret_head);

/* Returns the revision whose keys a restore of the backup yields. */
uint64_t backup_rank_revision(const struct backup_head *head);

/* Returns what would be lost if `successor` took the place of `existing`, as a text to print after
 * the name of `existing`. Returns NULL if nothing would be lost. */
const char *backup_rank_loss(const struct backup_head *existing,
                             const struct backup_head *successor);

/* Reports that the file at `path` is not replaced, and how to go on. `cause` is a text from above.
 * Returns an exit code. */
int backup_rank_refuse(const char *path, const char *cause);

#endif
