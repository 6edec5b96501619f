/* tierkv backup: downloads the state of the cluster into a file.
 *
 * A backup consists of a header and numbered parts, each with a checksum. Only complete, verified
 * parts are written, first to FILE.partial. At the end that file is synced and renamed to FILE. If
 * the connection breaks, the download resumes at the next part. That works as long as the server
 * keeps the snapshot of its data from which it streams the backup.
 *
 * A run never resumes the partial file of another, whose snapshot lacks the writes since then. All
 * backups into a folder use the same partial file, so that killed runs leave at most one behind.
 *
 * An existing FILE is replaced only by a verified backup that is as good (backup_rank.h).
 */
#include "base/bytes.h"
#include "base/file.h"
#include "base/progress.h"
#include "client/cli/backup_check.h"
#include "client/cli/backup_folder.h"
#include "client/cli/backup_rank.h"
#include "client/cli/options.h"
#include "client/cli/revision_diff.h"
#include "client/library/call.h"
#include "client/library/row.h"
#include "state/backup/packer.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#define MAGIC_BYTES  8
#define BUFFER_BYTES (BACKUP_PART_HEAD_BYTES + ZSTD_COMPRESSBOUND(BACKUP_PART_BYTES))

/* Maximum number of attempts at a backup. The server streams a backup from a snapshot of its data.
 * If it discards that snapshot before the download is complete, a new attempt starts from the
 * beginning. */
#define ATTEMPTS_MAX 5
#define WAIT_MS_MAX  (24u * 60 * 60 * 1000)

struct backup {
    struct cli *cli;
    const char *name;   /* Name of the output, for messages */
    const char *folder; /* Target folder; NULL for a file or standard output */
    int fd; /* The output file, to which the header and the verified parts are written */
    /* The `n` bytes received so far of the file header or of the next part. */
    unsigned char *buffer;
    size_t n;
    /* `has_head`: the backup's header has been read. `ended`: the empty part that marks the end of
     * the cluster's data has arrived. `fresh`: the current HTTP request has delivered at least one
     * valid header or part. */
    bool has_head, ended, fresh;
    /* Monotonic time at which the server first answered with the error "backup_waits" (try again
     * later); 0 if it has not. */
    uint64_t waits_ms;
    /* Thread that verifies a copy of all written bytes; may be NULL. */
    struct backup_check_beside *beside;
    bool wants_history, history_is_damaged;
    struct backup_head head;
    /* `replaces`: the output's name belongs to an existing backup, whose header is `existing`.
     * `is_worse`: the new backup must not replace it, and `fault` says why. */
    bool replaces, is_worse;
    struct backup_head existing;
    uint32_t parts;
    uint64_t bytes, plain_bytes;
    /* Error text if this program, not the server, has aborted the download; otherwise NULL. */
    const char *fault;
    int cause; /* errno if `fault` is a failed write, otherwise 0 */
};

static int replacement_refuse(const char *path, const char *cause)
{
    fprintf(stderr,
            "tierkv: %s %s, so it is not replaced. Name another file, or first run: "
            "mv -i '%s' '%s.old'\n",
            path, cause, path, path);
    return CLI_FAILED;
}

/* Returns whether a backup with this header may take the output's name. If not, sets the fault. */
static bool may_replace(struct backup *backup, const struct backup_head *head)
{
    if (backup->replaces) {
        backup->fault = backup_rank_loss(&backup->existing, head);
        backup->is_worse = backup->fault != NULL;
    }
    return !backup->is_worse;
}

static int fault_report(const struct backup *backup)
{
    if (backup->is_worse) {
        return replacement_refuse(backup->name, backup->fault);
    }
    fprintf(stderr, "tierkv: %s %s%s%s\n", backup->name, backup->fault,
            backup->cause != 0 ? ": " : "", backup->cause != 0 ? strerror(backup->cause) : "");
    return CLI_FAILED;
}

static bool code_is(const struct backup *backup, const char *code)
{
    return strcmp(tierkv_client_error_code(backup->cli->client), code) == 0;
}

/* Returns whether to retry a failed request: the node answered "backup_waits", and WAIT_MS_MAX has
 * not passed yet. The caller need not sleep, because the failed call has already waited for its
 * whole timeout. */
static bool should_keep_waiting(struct backup *backup, int status)
{
    const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC) + 1;
    if ((status != TIERKV_UNAVAILABLE && status != TIERKV_TIMEOUT) ||
        !code_is(backup, "backup_waits")) {
        return false;
    }
    if (backup->waits_ms == 0) {
        fprintf(stderr, "tierkv: the backup waits: %s\n",
                tierkv_client_error_text(backup->cli->client));
        backup->waits_ms = now_ms;
    }
    return now_ms - backup->waits_ms < WAIT_MS_MAX;
}

/* ---- Receiving, verifying and writing the parts of a backup ---- */

static bool bytes_write(struct backup *backup, const unsigned char *bytes, size_t n)
{
    if (file_write(backup->fd, bytes, n, FILE_STREAM) != 0) {
        backup->cause = errno;
        backup->fault = "cannot be written";
        return false;
    }
    if (backup->beside != NULL) {
        backup_check_beside_put(backup->beside, bytes, n);
    }
    backup->bytes += n;
    return true;
}

/* Returns how many bytes the buffer must collect: the size of the file header, of a part's header,
 * or of the whole part once its header is there. Returns 0 if the part's header is damaged. */
static size_t piece_bytes(const struct backup *backup, struct backup_part_head *ret_part)
{
    if (!backup->has_head) {
        return BACKUP_HEAD_BYTES;
    }
    if (backup->n < BACKUP_PART_HEAD_BYTES) {
        return BACKUP_PART_HEAD_BYTES;
    }
    return backup_part_decode(backup->buffer, backup->parts, ret_part)
               ? BACKUP_PART_HEAD_BYTES + ret_part->stored_bytes
               : 0;
}

/* Verifies the complete file header or part in the buffer, writes it to the output, and empties the
 * buffer. On failure, sets backup->fault and returns false. */
static bool piece_take(struct backup *backup, const struct backup_part_head *part)
{
    bool good = true;
    if (!backup->has_head) {
        backup->fault = backup_head_decode(backup->buffer, &backup->head);
        if (backup->fault == NULL && backup->head.revision < backup->cli->revision) {
            backup->fault = "cannot be made: the cluster has not reached that revision";
        }
        backup->head.as_of = backup->cli->revision;
        backup->head.has_history = backup->wants_history;
        backup->head.lacks_versions = backup->history_is_damaged;
        /* Refuse before the download if possible. Only its end shows whether values are missing. */
        struct backup_head at_best = backup->head;
        at_best.may_lack_values = false;
        good = backup->fault == NULL && may_replace(backup, &at_best);
        backup->has_head = good;
        backup_head_encode(&backup->head, backup->buffer);
    } else if (!backup_part_holds(backup->head.id, part, backup->buffer + BACKUP_PART_HEAD_BYTES)) {
        backup->fault = "arrived damaged";
        good = false;
    } else {
        backup->ended = part->plain_bytes == 0;
        backup->parts += backup->ended ? 0 : 1;
        backup->plain_bytes += part->plain_bytes;
    }
    if (good) {
        good = bytes_write(backup, backup->buffer, backup->n);
    }
    backup->n = 0;
    backup->fresh = backup->fresh || good;
    progress_show(backup->plain_bytes, backup->head.expected_bytes, "backup: %.1f MiB",
                  PROGRESS_MIB(backup->bytes));
    return good;
}

/* Callback for the bytes of the download. Collects them in the buffer, and writes each header or
 * part once it is complete. Returns -1 to abort the download. */
static int stream_take(void *context, const void *bytes, size_t n)
{
    struct backup *backup = context;
    const unsigned char *from = bytes;
    while (n > 0) {
        struct backup_part_head part = {0};
        size_t wanted = piece_bytes(backup, &part);
        if (wanted == 0 || backup->ended) {
            backup->fault = "arrived damaged";
            return -1;
        }
        size_t piece = wanted - backup->n < n ? wanted - backup->n : n;
        memcpy(backup->buffer + backup->n, from, piece);
        backup->n += piece;
        from += piece;
        n -= piece;
        /* Compute the size again: a part's header that has just become complete reveals the size of
         * the whole part. */
        if (backup->n == wanted && piece_bytes(backup, &part) == wanted &&
            !piece_take(backup, &part)) {
            return -1;
        }
    }
    return 0;
}

/* ---- Writing the appendix: old versions of keys, which may follow the current data ---- */

static int part_write(void *context, unsigned char *bytes, size_t n)
{
    struct backup *backup = context;
    bool good = bytes_write(backup, bytes, n);
    free(bytes);
    return good ? 0 : -1;
}

/* Converts a result of a backup_packer function, which packs the appendix into parts, to an exit
 * code. Records a lack of memory in backup->fault; part_write() has already recorded a write error.
 */
static int packer_result(struct backup *backup, int error)
{
    if (error == BACKUP_PACKER_NO_MEMORY) {
        backup->fault = "cannot be made: out of memory";
    }
    return error == 0 ? CLI_OK : CLI_FAILED;
}

/* Sets *lease to 0 if that lease has ended, because a restore omits a key whose lease no longer
 * exists. Returns an exit code. */
static int clear_ended_lease(struct cli *cli, uint64_t *lease)
{
    char *text = NULL;
    if (*lease == 0) {
        return CLI_OK;
    }
    const int status = tierkv_lease_get(cli->client, *lease, &text);
    free(text);
    if (status == TIERKV_NOT_FOUND) {
        *lease = 0;
    } else if (status != 0) {
        return cli_report(cli, status);
    }
    return CLI_OK;
}

/* Appends one key to the backup, in the version that it had at the revision given by --revision.
 * revision_diff_compare() calls this for each key that has changed since that revision. `before` is
 * the old version, or NULL if the key did not exist then. Returns an exit code. */
static int former_write(void *context, const struct tierkv_row *before,
                        const struct tierkv_row *after)
{
    struct backup_packer *packer = context;
    struct backup_former former = {.key_len = (uint32_t)after->key_len};
    unsigned char head[BACKUP_FORMER_BYTES];
    if (before != NULL) {
        former.value = before->value;
        former.value_len = (uint32_t)before->value_len;
        former.revision = before->revision;
        former.created = before->created;
        former.version = before->version;
        former.flags = before->flags;
        former.expires_ms = before->expires_ms;
        former.lease = before->lease;
        former.holder = before->holder;
        former.token = before->token;
    }
    struct cli *cli = ((struct backup *)packer->context)->cli;
    if (cli->include_transient) {
        int code = clear_ended_lease(cli, &former.lease);
        if (code != CLI_OK) {
            return code;
        }
        code = clear_ended_lease(cli, &former.holder);
        if (code != CLI_OK) {
            return code;
        }
        former.token = former.holder != 0 ? former.token : 0;
    }
    backup_former_encode(&former, head);
    int error = backup_packer_put(packer, head, sizeof(head));
    if (error != 0) {
        return packer_result(packer->context, error);
    }
    error = backup_packer_put(packer, after->key, after->key_len);
    if (error != 0) {
        return packer_result(packer->context, error);
    }
    error = backup_packer_put(packer, former.value, former.value_len);
    return packer_result(packer->context, error);
}

static int history_piece_write(void *context, const void *bytes, size_t n)
{
    struct backup_packer *packer = context;
    struct backup *backup = packer->context;
    unsigned char head[BACKUP_PIECE_HEAD_BYTES];
    bytes_little_endian_put(head, n, sizeof(head));
    const int error = backup_packer_put(packer, head, sizeof(head));
    progress_show(0, 0, "backup: %.1f MiB with the history", PROGRESS_MIB(backup->bytes));
    if (error != 0) {
        return packer_result(backup, error);
    }
    return packer_result(backup, backup_packer_put(packer, bytes, n));
}

/* Asks the node that answered last whether it keeps a history, and whether that is damaged. Returns
 * 0 or a TIERKV_ code. */
static int history_ask(const struct cli *cli, bool *ret_is_kept, bool *ret_is_damaged)
{
    char *text = NULL;
    const int error = tierkv_status(cli->client, &text);
    if (error != 0) {
        return error;
    }
    json_t *status = json_loads(text, 0, NULL);
    *ret_is_kept = json_is_object(json_object_get(status, "history"));
    *ret_is_damaged = row_number(json_object_get(status, "damage"), "history_files") > 0;
    json_decref(status);
    free(text);
    return 0;
}

/* Returns whether no member keeps a history. A node without one passes the question on to the other
 * members. The key does not matter. */
static bool cluster_lacks_history(const struct backup *backup)
{
    const struct call call = {
        .method = "GET", .target = "/history/backup?level=stale&limit=1", .anywhere = true};
    struct exchange_answer answer;
    if (call_run(backup->cli->client, &call, &answer) == 0) {
        exchange_answer_free(&answer);
        return false;
    }
    return code_is(backup, "no_history");
}

static int damaged_history_refuse(void)
{
    fputs(
        "tierkv: the node's history is damaged, so a backup may lack earlier versions: see tierkv "
        "health. --skip-damaged backs up all the rest\n",
        stderr);
    return CLI_UNAVAILABLE;
}

/* Decides whether the backup gets the history. That must be known before the download, because the
 * header records it, and cannot be corrected on standard output. Returns an exit code. */
static int history_plan(struct backup *backup)
{
    bool is_kept = true;
    if (cli_backup_options.no_history || backup->cli->revision != 0) {
        return CLI_OK;
    }
    const int error = history_ask(backup->cli, &is_kept, &backup->history_is_damaged);
    /* The download reports a lack of rights better: it names the right that a backup needs. */
    if (error != 0 && error != TIERKV_REFUSED) {
        return cli_report(backup->cli, error);
    }
    if (backup->history_is_damaged && !cli_backup_options.skip_damaged) {
        return damaged_history_refuse();
    }
    backup->wants_history = is_kept || cli_backup_options.history || !cluster_lacks_history(backup);
    return CLI_OK;
}

/* Downloads the history (the old versions of keys), and appends it to the backup. Returns an exit
 * code. The server omits damaged versions that it cannot repair, and may discover the damage only
 * during this download. So the server's status is read afterwards, to learn whether versions may be
 * missing. */
static int history_write(struct backup *backup, struct backup_packer *packer)
{
    bool is_kept;
    int status;
    do {
        status = tierkv_backup_history(backup->cli->client, backup->head.revision,
                                       history_piece_write, packer);
    } while (should_keep_waiting(backup, status));
    if (backup->fault != NULL) {
        return CLI_FAILED;
    }
    if (status == 0) {
        status = history_ask(backup->cli, &is_kept, &backup->head.lacks_versions);
    }
    if (status != 0) {
        const int code = cli_report(backup->cli, status);
        fputs("tierkv: the history cannot be backed up. Name another member with --endpoints, or "
              "add --no-history\n",
              stderr);
        return code;
    }
    if (!backup->head.lacks_versions) {
        return CLI_OK;
    }
    if (!cli_backup_options.skip_damaged) {
        return damaged_history_refuse();
    }
    fprintf(stderr,
            "tierkv: %s may lack earlier versions: the node's history is damaged. See tierkv "
            "health\n",
            backup->name);
    return CLI_OK;
}

/* Writes the appendix, if the backup has one: the history, or with --revision the keys that changed
 * after that revision, as they were then. Returns an exit code. */
static int appendix_write(struct backup *backup)
{
    const struct revision_diff_range range = {.prefix = "",
                                              .revision = backup->head.as_of,
                                              .upto = backup->head.revision,
                                              .keys_only = true};
    struct backup_packer packer;
    if (backup->head.as_of == 0 && !backup->head.has_history) {
        return CLI_OK;
    }
    int code = packer_result(backup, backup_packer_open(&packer, backup->head.id, backup->parts + 1,
                                                        part_write, backup));
    if (code != CLI_OK) {
        goto done;
    }
    if (backup->head.has_history) {
        code = history_write(backup, &packer);
    } else {
        code = revision_diff_compare(backup->cli, &range, former_write, &packer);
    }
    if (code != CLI_OK) {
        goto done;
    }
    code = packer_result(backup, backup_packer_end(&packer));
done:
    backup_packer_close(&packer);
    if (backup->fault != NULL) {
        fault_report(backup);
    }
    return code;
}

/* ---- Downloading, and resuming after a broken connection ---- */

/* Downloads the rest of the backup and its appendix, and resumes whenever the connection breaks.
 * Returns an exit code (failures are reported), or -1 if the node has dropped the snapshot. */
static int backup_fetch(struct backup *backup)
{
    struct cli *cli = backup->cli;
    struct tierkv_backup_options request = {.level = cli->level,
                                            .sink = stream_take,
                                            .context = backup,
                                            .skips_damaged = cli_backup_options.skip_damaged};
    for (;;) {
        backup->n = 0;
        backup->fresh = false;
        request.id = backup->has_head ? backup->head.id : 0;
        request.part = backup->parts;
        int status = tierkv_backup(cli->client, &request);
        if (backup->ended && backup->fault == NULL) {
            return appendix_write(backup);
        }
        if (backup->fault != NULL) {
            return fault_report(backup);
        }
        if (status == TIERKV_GONE) {
            return -1;
        }
        if (!backup->fresh && !should_keep_waiting(backup, status)) {
            return cli_report(cli, status != 0 ? status : TIERKV_PROTOCOL);
        }
    }
}

static const char *loss_cause(const struct backup *backup)
{
    return code_is(backup, "backup_repairs")
               ? tierkv_client_error_text(backup->cli->client)
               : "the server no longer has the snapshot of the interrupted backup";
}

static void backup_forget(struct backup *backup)
{
    backup->has_head = false;
    backup->parts = 0;
    backup->bytes = backup->plain_bytes = 0;
}

static int backup_done(const struct backup *backup)
{
    const uint64_t revision = backup_rank_revision(&backup->head);
    if (backup->cli->json) {
        printf("{\"revision\":%" PRIu64 ",\"bytes\":%" PRIu64, revision, backup->bytes);
        if (backup->folder != NULL) {
            printf(",\"name\":\"%s\"", backup->name + strlen(backup->folder));
        }
        puts(backup->head.lacks_versions ? ",\"lacks_versions\":true}" : "}");
    } else if (backup->folder != NULL) {
        printf("revision %" PRIu64 " in %s\n", revision, backup->name);
    } else {
        printf("revision %" PRIu64 "\n", revision);
    }
    return cli_print_finish();
}

static int backup_to_output(struct backup *backup)
{
    backup->fd = STDOUT_FILENO;
    if (cli_backup_options.skip_damaged && (backup->beside = backup_check_beside_begin()) == NULL) {
        return cli_report_errno("the check of the backup");
    }
    int code = backup_fetch(backup);
    for (int n = 1; code < 0 && !backup->has_head && n < ATTEMPTS_MAX; n++) {
        code = backup_fetch(backup);
    }
    if (code < 0) {
        fprintf(stderr, "tierkv: the backup is incomplete: %s. Run the command again\n",
                code_is(backup, "backup_repairs")
                    ? loss_cause(backup)
                    : "it was interrupted, and the server no longer has its snapshot");
        code = CLI_UNAVAILABLE;
    }
    int checked = CLI_OK;
    if (backup->beside != NULL) {
        checked = backup_check_beside_end(backup->beside);
    }
    return code != CLI_OK ? code : checked;
}

/* ---- Writing to FILE.partial, and renaming it when the backup is complete ---- */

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
    backup->head.may_lack_values = n_lost > 0 || backup->head.lacks_hidden;
    return code;
}

/* Rewrites the header, syncs the partial file and renames it to `path`. The header records whether
 * data is missing, which is known only at the end. */
static int partial_finish(const struct backup *backup, const char *partial, const char *path)
{
    unsigned char head[BACKUP_HEAD_BYTES];
    backup_head_encode(&backup->head, head);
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
        return replacement_refuse(path, fault);
    }
    backup->replaces = true;
    return CLI_OK;
}

/* Downloads the backup into the partial file, and begins again if the node drops its snapshot.
 * Returns an exit code. */
static int partial_download(struct backup *backup, const char *partial)
{
    for (int attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
        backup_forget(backup);
        if (file_truncate(backup->fd, 0) != 0 || lseek(backup->fd, 0, SEEK_SET) != 0) {
            return cli_report_errno(partial);
        }
        const int code = backup_fetch(backup);
        if (code >= 0) {
            return code;
        }
        fprintf(stderr, "tierkv: %s: %s\n", loss_cause(backup),
                attempt < ATTEMPTS_MAX ? "it begins again" : "it is given up");
    }
    return CLI_UNAVAILABLE;
}

/* Fills the locked partial file with a backup that may take the name `path`. Returns an exit code.
 */
static int partial_fill(struct backup *backup, const char *partial, const char *path)
{
    int code = existing_read(backup, path);
    if (code != CLI_OK) {
        return code;
    }
    code = partial_download(backup, partial);
    if (code != CLI_OK) {
        return code;
    }
    code = partial_verify(backup, partial);
    if (code != CLI_OK) {
        return code;
    }
    if (!may_replace(backup, &backup->head)) {
        return fault_report(backup);
    }
    return CLI_OK;
}

/* Downloads the backup into the open partial file, and renames that file to `path`. A failed
 * download leaves no partial file. Returns an exit code. */
static int backup_to_partial(struct backup *backup, const char *partial, const char *path)
{
    if (!partial_lock(backup->fd, partial)) {
        fprintf(stderr, "tierkv: another command writes %s\n", partial);
        return CLI_FAILED;
    }
    if (!partial_is_own(backup->fd)) {
        fprintf(stderr, "tierkv: %s is in the way, and is no interrupted backup: move it\n",
                partial);
        return CLI_FAILED;
    }
    int code = partial_fill(backup, partial, path);
    if (code != CLI_OK) {
        file_unlink(AT_FDCWD, partial);
        return code;
    }
    code = partial_finish(backup, partial, path);
    if (code != CLI_OK) {
        return code;
    }
    return backup_done(backup);
}

static int backup_to_file(struct backup *backup, const char *path)
{
    struct stat status;
    char *partial = NULL;
    /* The final rename replaces whatever is at `path`, so refuse anything but a regular file, such
     * as a device or a pipe. */
    if (stat(path, &status) == 0 && !S_ISREG(status.st_mode)) {
        fprintf(stderr, "tierkv: %s is no regular file; %s\n", path,
                S_ISDIR(status.st_mode) ? "end a folder with a slash"
                                        : "- stands for standard output");
        return CLI_FAILED;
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
    return backup_folder_prune(backup->folder, path, &backup->head, cli_backup_options.keep);
}

int cli_run_backup(struct cli *cli, char **arguments, int n)
{
    struct backup backup = {.cli = cli, .name = arguments[0]};
    const char *slash = strrchr(arguments[0], '/');
    backup.folder = slash != NULL && slash[1] == '\0' ? arguments[0] : NULL;
    (void)n;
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
    int code = history_plan(&backup);
    if (code != CLI_OK) {
        return code;
    }
    backup.buffer = malloc(BUFFER_BYTES);
    if (backup.buffer == NULL) {
        return cli_no_memory();
    }
    if (strcmp(arguments[0], "-") == 0) {
        backup.name = "standard output";
        code = backup_to_output(&backup);
    } else if (backup.folder != NULL) {
        code = backup_to_folder(&backup);
    } else {
        code = backup_to_file(&backup, arguments[0]);
    }
    free(backup.buffer);
    return code;
}
