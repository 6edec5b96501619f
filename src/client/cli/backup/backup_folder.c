/* Names new backups in a folder, and removes old ones. The names contain the time, so alphabetical
 * order is chronological order. */
#include "client/cli/backup/backup_folder.h"

#include "base/file.h"
#include "client/cli/backup/backup_rank.h"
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

/* A pass over the backups of a folder, from the newest to the oldest. */
struct pruning {
    uint64_t keep;
    struct backup_head *kept; /* The backups that stay. The first is the new one */
    size_t n_kept, n_foreign;
};

static bool is_covered(const struct pruning *pruning, const struct backup_head *head)
{
    for (size_t i = 0; i < pruning->n_kept; i++) {
        if (backup_rank_loss(head, &pruning->kept[i]) == NULL) {
            return true;
        }
    }
    return false;
}

/* Keeps or removes one file. Returns an exit code. */
static int file_prune(struct pruning *pruning, const char *path)
{
    struct backup_head head;
    if (backup_rank_read(path, O_NOFOLLOW, &head) != NULL ||
        head.cluster_id != pruning->kept[0].cluster_id) {
        pruning->n_foreign++;
        return CLI_OK;
    }
    if (pruning->n_kept < pruning->keep) {
        pruning->kept[pruning->n_kept++] = head;
    } else if (!is_covered(pruning, &head)) {
        fprintf(stderr, "tierkv: note: --keep leaves %s: it %s\n", path,
                backup_rank_loss(&head, &pruning->kept[0]));
        pruning->kept[pruning->n_kept++] = head;
    } else if (file_unlink(AT_FDCWD, path) != 0 && errno != ENOENT) {
        return cli_report_errno(path);
    }
    return CLI_OK;
}

int backup_folder_prune(const char *folder, const char *path, const struct backup_head *head,
                        uint64_t keep)
{
    struct dirent **entries;
    const int n = scandir(folder, &entries, is_backup, alphasort);
    if (n < 0) {
        return cli_report_errno(folder);
    }
    int code = CLI_OK;
    struct pruning pruning = {.keep = keep, .kept = calloc((size_t)n + 1, sizeof(*head))};
    if (pruning.kept == NULL) {
        code = cli_no_memory();
        goto done;
    }
    pruning.kept[pruning.n_kept++] = *head;
    for (int i = n - 1; i >= 0; i--) {
        char other[PATH_MAX + NAME_MAX];
        snprintf(other, sizeof(other), "%s%s", folder, entries[i]->d_name);
        if (strcmp(other, path) != 0 && file_prune(&pruning, other) != CLI_OK) {
            code = CLI_FAILED;
        }
    }
    if (pruning.n_foreign > 0) {
        fprintf(
            stderr,
            "tierkv: note: --keep leaves files in %s that are no backups of this cluster: %zu\n",
            folder, pruning.n_foreign);
    }
done:
    for (int i = 0; i < n; i++) {
        free(entries[i]);
    }
    free(entries);
    free(pruning.kept);
    return code;
}
