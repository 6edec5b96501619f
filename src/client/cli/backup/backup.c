/* tierkv backup: stores the state of the cluster in a file.
 *
 * The download (backup_download.h) goes to FILE.partial. At the end that file is synced and renamed
 * to FILE. An existing FILE is replaced only by a verified backup that is as good (backup_rank.h).
 *
 * A run never resumes the partial file of another, whose snapshot lacks the writes since then. All
 * backups into a folder use the same partial file, so that killed runs leave at most one behind.
 */
#include "base/file.h"
#include "client/cli/backup/backup_check.h"
#include "client/cli/backup/backup_download.h"
#include "client/cli/backup/backup_folder.h"
#include "client/cli/backup/backup_rank.h"
#include "client/cli/options.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAGIC_BYTES 8

struct backup {
    struct cli *cli;
    const char *name;   /* Path of the finished backup */
    const char *folder; /* Target folder; NULL for a file */
    int fd;             /* The partial file */
    /* Whether `name` belongs to an existing backup, whose header is `existing`. */
    bool replaces;
    struct backup_head existing;
    struct backup_result made;
};

static int backup_done(const struct backup *backup)
{
    const uint64_t revision = backup_rank_revision(&backup->made.head);
    if (backup->cli->json) {
        printf("{\"revision\":%" PRIu64 ",\"bytes\":%" PRIu64, revision, backup->made.bytes);
        if (backup->folder != NULL) {
            printf(",\"name\":\"%s\"", backup->name + strlen(backup->folder));
        }
        puts(backup->made.head.lacks_versions ? ",\"lacks_versions\":true}" : "}");
    } else if (backup->folder != NULL) {
        printf("revision %" PRIu64 " in %s\n", revision, backup->name);
    } else {
        printf("revision %" PRIu64 "\n", revision);
    }
    return cli_print_finish();
}

/* Verifies the new backup if it is going to replace others, and with --skip-damaged, to name the
 * missing values. Returns an exit code. */
static int partial_verify(struct backup *backup, const char *partial)
{
    uint64_t n_lost = 0;
    if (!backup->replaces && cli_backup_options.keep == 0 && !cli_backup_options.skip_damaged) {
        return CLI_OK;
    }
    int code;
    if (lseek(backup->fd, 0, SEEK_SET) == 0) {
        code = backup_check_new(backup->fd, backup->name, &n_lost);
    } else {
        code = cli_report_errno(partial);
    }
    backup->made.head.may_lack_values = n_lost > 0 || backup->made.head.lacks_hidden;
    return code;
}

/* Rewrites the header, syncs the partial file and renames it to `path`. The header records whether
 * data is missing, which is known only at the end. */
static int partial_finish(const struct backup *backup, const char *partial, const char *path)
{
    unsigned char head[BACKUP_HEAD_BYTES];
    backup_head_encode(&backup->made.head, head);
    if (file_write(backup->fd, head, sizeof(head), 0) != 0 || file_sync(backup->fd) != 0) {
        return cli_report_errno(partial);
    }
    if (file_publish(partial, path) != 0) {
        return cli_report_errno(path);
    }
    return CLI_OK;
}

/* Locks the partial file, and checks that it still has this name. The previous holder of the lock
 * may have renamed it to a finished backup after `fd` was opened. */
static bool partial_lock(int fd, const char *partial)
{
    struct stat opened, named;
    return flock(fd, LOCK_EX | LOCK_NB) == 0 && fstat(fd, &opened) == 0 &&
           stat(partial, &named) == 0 && opened.st_ino == named.st_ino;
}

/* Returns whether the partial file may be overwritten: it is empty, or begins like a backup. Zeros
 * are accepted too, because a power cut may leave them in place of the header. */
static bool partial_is_own(int fd)
{
    static const unsigned char zeros[BACKUP_HEAD_BYTES];
    unsigned char found[BACKUP_HEAD_BYTES], any[BACKUP_HEAD_BYTES];
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode) || status.st_nlink != 1) {
        return false;
    }
    backup_head_encode(&(struct backup_head){0}, any);
    const ssize_t n = file_read(fd, found, sizeof(found), 0);
    return n >= 0 && (memcmp(found, zeros, (size_t)n) == 0 ||
                      memcmp(found, any, n < MAGIC_BYTES ? (size_t)n : MAGIC_BYTES) == 0);
}

/* Reads the header of the file that the backup would replace. An empty file, as from mktemp, holds
 * nothing to lose. Returns an exit code. */
static int existing_read(struct backup *backup, const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0) {
        return errno == ENOENT ? CLI_OK : cli_report_errno(path);
    }
    if (status.st_size == 0) {
        return CLI_OK;
    }
    const char *fault = backup_rank_read(path, 0, &backup->existing);
    if (fault != NULL) {
        return backup_rank_refuse(path, fault);
    }
    backup->replaces = true;
    return CLI_OK;
}

/* Fills the locked partial file with a backup that may take the name `path`. Returns an exit code.
 */
static int partial_fill(struct backup *backup, const char *partial, const char *path)
{
    int code = existing_read(backup, path);
    if (code != CLI_OK) {
        return code;
    }
    const struct backup_order order = {.cli = backup->cli,
                                       .name = path,
                                       .fd = backup->fd,
                                       .existing = backup->replaces ? &backup->existing : NULL};
    code = backup_download_to_file(&order, &backup->made);
    if (code != CLI_OK) {
        return code;
    }
    code = partial_verify(backup, partial);
    if (code != CLI_OK || !backup->replaces) {
        return code;
    }
    const char *loss = backup_rank_loss(&backup->existing, &backup->made.head);
    return loss != NULL ? backup_rank_refuse(path, loss) : CLI_OK;
}

/* Downloads the backup into the open partial file, and renames that file to `path`. A failed
 * download leaves no partial file. Returns an exit code. */
static int backup_to_partial(struct backup *backup, const char *partial, const char *path)
{
    if (!partial_lock(backup->fd, partial)) {
        return cli_fail(CLI_FAILED, "another command writes %s", partial);
    }
    if (!partial_is_own(backup->fd)) {
        return cli_fail(CLI_FAILED, "%s is in the way, and is no interrupted backup: move it",
                        partial);
    }
    int code = partial_fill(backup, partial, path);
    if (code != CLI_OK) {
        (void)file_unlink(AT_FDCWD, partial);
        return code;
    }
    code = partial_finish(backup, partial, path);
    if (code != CLI_OK) {
        return code;
    }
    return backup_done(backup);
}

/* Returns what to name instead of a file of this type. */
static const char *way_on(mode_t mode)
{
    if (S_ISLNK(mode)) {
        return "name the target of this link, or - for standard output";
    }
    return S_ISDIR(mode) ? "end a folder with a slash" : "- stands for standard output";
}

static int backup_to_file(struct backup *backup, const char *path)
{
    struct stat status;
    char *partial = NULL;
    /* The final rename replaces whatever is at `path`, so refuse anything but a regular file. A link
     * would be replaced too, and its target would keep an old backup for ever. */
    if (lstat(path, &status) == 0 && !S_ISREG(status.st_mode)) {
        return cli_fail(CLI_FAILED, "%s is no regular file; %s", path, way_on(status.st_mode));
    }
    if (asprintf(&partial, "%s.partial", backup->folder != NULL ? backup->folder : path) < 0) {
        return cli_no_memory();
    }
    int code;
    backup->fd = file_open(AT_FDCWD, partial, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
    if (backup->fd < 0) {
        code = cli_report_errno(partial);
    } else {
        code = backup_to_partial(backup, partial, path);
        close(backup->fd);
    }
    free(partial);
    return code;
}

static int backup_to_folder(struct backup *backup)
{
    static char path[PATH_MAX];
    backup->name = path;
    int code = backup_folder_prepare(backup->folder, path);
    if (code != CLI_OK) {
        return code;
    }
    code = backup_to_file(backup, path);
    if (code != CLI_OK || cli_backup_options.keep == 0) {
        return code;
    }
    return backup_folder_prune(backup->folder, path, &backup->made.head, cli_backup_options.keep);
}

int cli_run_backup(struct cli *cli, char **arguments, int)
{
    struct backup backup = {.cli = cli, .name = arguments[0]};
    const char *slash = strrchr(arguments[0], '/');
    backup.folder = slash != NULL && slash[1] == '\0' ? arguments[0] : NULL;
    if (cli_backup_options.keep != 0 && backup.folder == NULL) {
        return cli_usage_error("backup takes --keep only with a FOLDER/, which ends with a slash",
                               "");
    }
    if (cli_backup_options.check) {
        return backup_check_run(cli, arguments[0]);
    }
    if (cli_backup_options.history && cli->revision != 0) {
        return cli_usage_error("a backup has either --history or --revision: with the history, "
                               "roll back after the restore",
                               "");
    }
    if (cli->level == TIERKV_LEVEL_CONSISTENT) {
        return cli_usage_error("backup takes the level default, which has all writes, or stale",
                               "");
    }
    if (strcmp(arguments[0], "-") == 0) {
        return backup_download_to_stream(
            &(struct backup_order){.cli = cli, .name = "standard output", .fd = STDOUT_FILENO});
    }
    return backup.folder != NULL ? backup_to_folder(&backup)
                                 : backup_to_file(&backup, arguments[0]);
}
