/* See backup_folder.h. The order of the names is the order of time. */
#include "cli/backup_folder.h"

#include "cli/cli.h"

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
    return mkdir(folder, 0700) == 0 || errno == EEXIST ? CLI_OK : cli_report_errno(folder);
}

static int is_backup(const struct dirent *entry)
{
    return fnmatch("tierkv-+([0-9])T+([0-9]).+([0-9])Z.backup", entry->d_name, FNM_EXTMATCH) == 0;
}

int backup_folder_prune(const char *folder, const char *path, uint64_t keep)
{
    struct dirent **entries;
    int n = scandir(folder, &entries, is_backup, alphasort), code = CLI_OK;
    if (n < 0) {
        return cli_report_errno(folder);
    }
    for (uint64_t kept = 1; n-- > 0; free(entries[n])) {
        char other[PATH_MAX + NAME_MAX];
        snprintf(other, sizeof(other), "%s%s", folder, entries[n]->d_name);
        if (strcmp(other, path) != 0 && kept++ >= keep && unlink(other) != 0 && errno != ENOENT) {
            code = cli_report_errno(other);
        }
    }
    free(entries);
    return code;
}
