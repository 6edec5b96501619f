/* A folder of backups that are named by their time: tierkv-20260102T030405.678Z.backup.
 *
 * `folder` ends with a slash. The functions return an exit code, and report their failures. */
#ifndef TIERKV_CLIENT_CLI_BACKUP_BACKUP_FOLDER_H
#define TIERKV_CLIENT_CLI_BACKUP_BACKUP_FOLDER_H

#include "state/backup/format.h"

#include <limits.h>

/* Creates the folder if it is missing, and writes the path for a new backup with the current time
 * to `ret_path`. */
int backup_folder_prepare(const char *folder, char ret_path[PATH_MAX]);
/* Removes the oldest backups of this cluster until `keep` are left. `path` and `head` are the path
 * and header of the new backup. These files are never removed:
 *
 * - the new backup, even if the clock was set back;
 * - a backup that is better than each one that stays (backup_rank.h);
 * - files that are not backups of this cluster, whatever their names.
 */
int backup_folder_prune(const char *folder, const char *path, const struct backup_head *head,
                        uint64_t keep);

#endif
