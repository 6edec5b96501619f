/* Names new backups in a folder, and removes old ones. The names contain the time, so alphabetical
 * order is chronological order. */
#include "client/cli/backup_folder.h"

#include "base/file.h"
#include "client/cli/cli.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int backup_folder_prepare(const char *folder, char ret_path[PATH_MAX])
{
    const uint64_t now_ms = cli_now_ms(CLOCK_REALTIME);
    const time_t seconds = (time_t)(now_ms / 1000);
    char when[32];
    struct tm utc;
    strftime(when, sizeof(when), "%Y%m%dT%H%M%S", gmtime_r(&seconds, &utc));
    if (snprintf(ret_path, PATH_MAX, "%stierkv-%s.%03dZ.backup", folder, when,
                 (int)(now_ms % 1000)) >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return cli_report_errno(folder);
    }
    if (file_folder_make(AT_FDCWD, folder, 0700) != 0 && errno != EEXIST) {
        return cli_report_errno(folder);
    }
    return CLI_OK;
}

static int is_backup(const struct dirent *entry)
{
    return fnmatch("tierkv-+([0-9])T+([0-9]).+([0-9])Z.backup", entry->d_name, FNM_EXTMATCH) == 0;
}

static bool is_of_cluster(const char *path, uint64_t cluster_id, struct backup_head *ret_head)
{
    unsigned char bytes[BACKUP_HEAD_BYTES];
    const int fd = file_open(AT_FDCWD, path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, 0);
    const bool is_own =
        fd >= 0 && file_read(fd, bytes, sizeof(bytes), 0) == (ssize_t)sizeof(bytes) &&
        backup_head_decode(bytes, ret_head) == NULL && ret_head->cluster_id == cluster_id;
    if (fd >= 0) {
        close(fd);
    }
    return is_own;
}

int backup_folder_prune(const char *folder, const char *path, const struct backup_head *head,
                        uint64_t keep)
{
    struct dirent **entries;
    size_t n_foreign = 0;
    bool has_complete = !head->may_lack_values;
    int n = scandir(folder, &entries, is_backup, alphasort), code = CLI_OK;
    if (n < 0) {
        return cli_report_errno(folder);
    }
    for (uint64_t kept = 1; n-- > 0; free(entries[n])) {
        struct backup_head found;
        char other[PATH_MAX + NAME_MAX];
        snprintf(other, sizeof(other), "%s%s", folder, entries[n]->d_name);
        if (strcmp(other, path) == 0) {
            continue;
        }
        if (!is_of_cluster(other, head->cluster_id, &found)) {
            n_foreign++;
        } else if (!has_complete && !found.may_lack_values) {
            has_complete = true;
            if (kept++ >= keep) {
                fprintf(stderr, "tierkv: note: --keep leaves %s, the last complete backup\n",
                        other);
            }
        } else if (kept++ >= keep && file_unlink(AT_FDCWD, other) != 0 && errno != ENOENT) {
            code = cli_report_errno(other);
        }
    }
    free(entries);
    if (n_foreign > 0) {
        fprintf(
            stderr,
            "tierkv: note: --keep leaves files in %s that are no backups of this cluster: %zu\n",
            folder, n_foreign);
    }
    return code;
}
