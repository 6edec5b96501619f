/* A backup consists of a header and numbered parts, each with a checksum. Only complete, verified
 * parts are written. If the connection breaks, the download resumes at the next part. That works as
 * long as the server keeps the snapshot of its data from which it streams the backup.
 *
 * This program then adds the appendix, which has earlier versions of keys.
 */
#include "client/cli/backup/backup_download.h"

#include "base/bytes.h"
#include "base/file.h"
#include "base/progress.h"
#include "client/cli/backup/backup_check.h"
#include "client/cli/backup/backup_rank.h"
#include "client/cli/history/revision_diff.h"
#include "client/cli/options.h"
#include "client/library/call.h"
#include "client/library/row.h"
#include "state/backup/packer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zstd.h>

#define BUFFER_BYTES (BACKUP_PART_HEAD_BYTES + ZSTD_COMPRESSBOUND(BACKUP_PART_BYTES))

/* Maximum number of attempts at a backup. The server streams a backup from a snapshot of its data.
 * If it discards that snapshot before the download is complete, a new attempt starts from the
 * beginning. */
#define ATTEMPTS_MAX 5
#define WAIT_MS_MAX  (24u * 60 * 60 * 1000)

struct download {
    struct backup_order order;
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
    bool is_worse; /* The backup must not replace order.existing, and `fault` says why */
    uint32_t parts;
    uint64_t bytes, plain_bytes;
    /* Error text if this program, not the server, has aborted the download; otherwise NULL. */
    const char *fault;
    int cause; /* errno if `fault` is a failed write, otherwise 0 */
};

static int fault_report(const struct download *download)
{
    if (download->is_worse) {
        return backup_rank_refuse(download->order.name, download->fault);
    }
    return cli_fail(CLI_FAILED, "%s %s%s%s", download->order.name, download->fault,
                    download->cause != 0 ? ": " : "",
                    download->cause != 0 ? strerror(download->cause) : "");
}

/* Returns whether the backup is known to be worse than the one that it is to replace, and then sets
 * the fault. Only the end of the download shows whether values are missing. */
static bool is_known_to_be_worse(struct download *download)
{
    struct backup_head at_best = download->head;
    at_best.may_lack_values = false;
    if (download->order.existing != NULL) {
        download->fault = backup_rank_loss(download->order.existing, &at_best);
        download->is_worse = download->fault != NULL;
    }
    return download->is_worse;
}

static bool code_is(const struct download *download, const char *code)
{
    return strcmp(tierkv_client_error_code(download->order.cli->client), code) == 0;
}

/* Returns whether to retry a failed request: the node answered "backup_waits", and WAIT_MS_MAX has
 * not passed yet. The caller need not sleep, because the failed call has already waited for its
 * whole timeout. */
static bool should_keep_waiting(struct download *download, int status)
{
    const uint64_t now_ms = cli_now_ms(CLOCK_MONOTONIC) + 1;
    if ((status != TIERKV_UNAVAILABLE && status != TIERKV_TIMEOUT) ||
        !code_is(download, "backup_waits")) {
        return false;
    }
    if (download->waits_ms == 0) {
        fprintf(stderr, "tierkv: the backup waits: %s\n",
                tierkv_client_error_text(download->order.cli->client));
        download->waits_ms = now_ms;
    }
    return now_ms - download->waits_ms < WAIT_MS_MAX;
}

/* ---- Receiving, verifying and writing the parts of a backup ---- */

static bool bytes_write(struct download *download, const unsigned char *bytes, size_t n)
{
    if (file_write(download->order.fd, bytes, n, FILE_STREAM) != 0) {
        download->cause = errno;
        download->fault = "cannot be written";
        return false;
    }
    if (download->beside != NULL) {
        backup_check_beside_put(download->beside, bytes, n);
    }
    download->bytes += n;
    return true;
}

/* Returns how many bytes the buffer must collect: the size of the file header, of a part's header,
 * or of the whole part once its header is there. Returns 0 if the part's header is damaged. */
static size_t piece_bytes(const struct download *download, struct backup_part_head *ret_part)
{
    if (!download->has_head) {
        return BACKUP_HEAD_BYTES;
    }
    if (download->n < BACKUP_PART_HEAD_BYTES) {
        return BACKUP_PART_HEAD_BYTES;
    }
    return backup_part_decode(download->buffer, download->parts, ret_part)
               ? BACKUP_PART_HEAD_BYTES + ret_part->stored_bytes
               : 0;
}

/* Verifies the complete file header or part in the buffer, writes it to the output, and empties the
 * buffer. On failure, sets download->fault and returns false. */
static bool piece_take(struct download *download, const struct backup_part_head *part)
{
    bool good = true;
    if (!download->has_head) {
        download->fault = backup_head_decode(download->buffer, &download->head);
        if (download->fault == NULL && download->head.revision < download->order.cli->revision) {
            download->fault = "cannot be made: the cluster has not reached that revision";
        }
        download->head.as_of = download->order.cli->revision;
        download->head.has_history = download->wants_history;
        download->head.lacks_versions = download->history_is_damaged;
        good = download->fault == NULL && !is_known_to_be_worse(download);
        download->has_head = good;
        backup_head_encode(&download->head, download->buffer);
    } else if (!backup_part_holds(download->head.id, part,
                                  download->buffer + BACKUP_PART_HEAD_BYTES)) {
        download->fault = "arrived damaged";
        good = false;
    } else {
        download->ended = part->plain_bytes == 0;
        download->parts += download->ended ? 0 : 1;
        download->plain_bytes += part->plain_bytes;
    }
    if (good) {
        good = bytes_write(download, download->buffer, download->n);
    }
    download->n = 0;
    download->fresh = download->fresh || good;
    progress_show(download->plain_bytes, download->head.expected_bytes, "backup: %.1f MiB",
                  PROGRESS_MIB(download->bytes));
    return good;
}

/* Callback for the bytes of the download. Collects them in the buffer, and writes each header or
 * part once it is complete. Returns -1 to abort the download. */
static int stream_take(void *context, const void *bytes, size_t n)
{
    struct download *download = context;
    const unsigned char *from = bytes;
    while (n > 0) {
        struct backup_part_head part = {0};
        size_t wanted = piece_bytes(download, &part);
        if (wanted == 0 || download->ended) {
            download->fault = "arrived damaged";
            return -1;
        }
        size_t piece = wanted - download->n < n ? wanted - download->n : n;
        memcpy(download->buffer + download->n, from, piece);
        download->n += piece;
        from += piece;
        n -= piece;
        /* Compute the size again: a part's header that has just become complete reveals the size of
         * the whole part. */
        if (download->n == wanted && piece_bytes(download, &part) == wanted &&
            !piece_take(download, &part)) {
            return -1;
        }
    }
    return 0;
}

/* ---- Writing the appendix: old versions of keys, which may follow the current data ---- */

static int part_write(void *context, unsigned char *bytes, size_t n)
{
    struct download *download = context;
    bool good = bytes_write(download, bytes, n);
    free(bytes);
    return good ? 0 : -1;
}

/* Converts a result of a backup_packer function, which packs the appendix into parts, to an exit
 * code. Records a lack of memory in download->fault; part_write() has already recorded a write error.
 */
static int packer_result(struct download *download, int error)
{
    if (error == BACKUP_PACKER_NO_MEMORY) {
        download->fault = "cannot be made: out of memory";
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
    struct cli *cli = ((struct download *)packer->context)->order.cli;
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
    struct download *download = packer->context;
    unsigned char head[BACKUP_PIECE_HEAD_BYTES];
    bytes_little_endian_put(head, n, sizeof(head));
    const int error = backup_packer_put(packer, head, sizeof(head));
    progress_show(0, 0, "backup: %.1f MiB with the history", PROGRESS_MIB(download->bytes));
    if (error != 0) {
        return packer_result(download, error);
    }
    return packer_result(download, backup_packer_put(packer, bytes, n));
}

/* Asks the node that answered last whether it keeps a history, and whether that is damaged. Returns
 * 0 or a TIERKV_ code. */
static int history_ask(const struct cli *cli, bool *ret_is_kept, bool *ret_is_damaged)
{
    json_t *status = NULL;

    const int error =
        call_write(cli->client,
                   &(struct call){.method = "GET", .target = "/status", .anywhere = true}, &status);
    if (error != 0) {
        return error;
    }

    *ret_is_kept = json_is_object(json_object_get(status, "history"));
    *ret_is_damaged = row_number(json_object_get(status, "damage"), "history_files") > 0;
    json_decref(status);
    return 0;
}

/* Returns whether no member keeps a history. A node without one passes the question on to the other
 * members. The key does not matter. */
static bool cluster_lacks_history(const struct download *download)
{
    const struct call call = {
        .method = "GET", .target = "/history/backup?level=stale&limit=1", .anywhere = true};
    struct exchange_answer answer;
    if (call_run(download->order.cli->client, &call, &answer) == 0) {
        exchange_answer_free(&answer);
        return false;
    }
    return code_is(download, "no_history");
}

static int damaged_history_refuse(void)
{
    return cli_fail(CLI_UNAVAILABLE,
                    "the node's history is damaged, so a backup may lack earlier versions: see "
                    "tierkv health. --skip-damaged backs up all the rest");
}

/* Decides whether the backup gets the history. That must be known before the download, because the
 * header records it, and cannot be corrected on standard output. Returns an exit code. */
static int history_plan(struct download *download)
{
    bool is_kept = true;
    if (cli_backup_options.no_history || download->order.cli->revision != 0) {
        return CLI_OK;
    }
    const int error = history_ask(download->order.cli, &is_kept, &download->history_is_damaged);
    /* The download reports a lack of rights better: it names the right that a backup needs. */
    if (error != 0 && error != TIERKV_REFUSED) {
        return cli_report(download->order.cli, error);
    }
    if (download->history_is_damaged && !cli_backup_options.skip_damaged) {
        return damaged_history_refuse();
    }
    download->wants_history =
        is_kept || cli_backup_options.history || !cluster_lacks_history(download);
    return CLI_OK;
}

/* Downloads the history (the old versions of keys), and appends it to the backup. Returns an exit
 * code. The server omits damaged versions that it cannot repair, and may discover the damage only
 * during this download. So the server's status is read afterwards, to learn whether versions may be
 * missing. */
static int history_write(struct download *download, struct backup_packer *packer)
{
    bool is_kept;
    int status;
    do {
        status = tierkv_backup_history(download->order.cli->client, download->head.revision,
                                       history_piece_write, packer);
    } while (should_keep_waiting(download, status));
    if (download->fault != NULL) {
        return CLI_FAILED;
    }
    if (status == 0) {
        status = history_ask(download->order.cli, &is_kept, &download->head.lacks_versions);
    }
    if (status != 0) {
        const int code = cli_report(download->order.cli, status);
        fputs("tierkv: the history cannot be backed up. Name another member with --endpoints, or "
              "add --no-history\n",
              stderr);
        return code;
    }
    if (!download->head.lacks_versions) {
        return CLI_OK;
    }
    if (!cli_backup_options.skip_damaged) {
        return damaged_history_refuse();
    }
    fprintf(stderr,
            "tierkv: %s may lack earlier versions: the node's history is damaged. See tierkv "
            "health\n",
            download->order.name);
    return CLI_OK;
}

/* Writes the appendix, if the backup has one: the history, or with --revision the keys that changed
 * after that revision, as they were then. Returns an exit code. */
static int appendix_write(struct download *download)
{
    const struct revision_diff_range range = {.prefix = "",
                                              .revision = download->head.as_of,
                                              .upto = download->head.revision,
                                              .keys_only = true};
    struct backup_packer packer;
    if (download->head.as_of == 0 && !download->head.has_history) {
        return CLI_OK;
    }
    int code =
        packer_result(download, backup_packer_open(&packer, download->head.id, download->parts + 1,
                                                   part_write, download));
    if (code != CLI_OK) {
        goto done;
    }
    if (download->head.has_history) {
        code = history_write(download, &packer);
    } else {
        code = revision_diff_compare(download->order.cli, &range, former_write, &packer);
    }
    if (code != CLI_OK) {
        goto done;
    }
    code = packer_result(download, backup_packer_end(&packer));
done:
    backup_packer_close(&packer);
    if (download->fault != NULL) {
        fault_report(download);
    }
    return code;
}

/* ---- Downloading, and resuming after a broken connection ---- */

/* Downloads the rest of the backup and its appendix, and resumes whenever the connection breaks.
 * Returns an exit code (failures are reported), or -1 if the node has dropped the snapshot. */
static int download_run(struct download *download)
{
    struct cli *cli = download->order.cli;
    struct tierkv_backup_options request = {.level = cli->level,
                                            .sink = stream_take,
                                            .context = download,
                                            .skips_damaged = cli_backup_options.skip_damaged};
    for (;;) {
        download->n = 0;
        download->fresh = false;
        request.id = download->has_head ? download->head.id : 0;
        request.part = download->parts;
        int status = tierkv_backup(cli->client, &request);
        if (download->ended && download->fault == NULL) {
            return appendix_write(download);
        }
        if (download->fault != NULL) {
            return fault_report(download);
        }
        if (status == TIERKV_GONE) {
            return -1;
        }
        if (!download->fresh && !should_keep_waiting(download, status)) {
            return cli_report(cli, status != 0 ? status : TIERKV_PROTOCOL);
        }
    }
}

static const char *loss_cause(const struct download *download)
{
    return code_is(download, "backup_repairs")
               ? tierkv_client_error_text(download->order.cli->client)
               : "the server no longer has the snapshot of the interrupted backup";
}

/* The caller frees the `buffer`, even after a failure. Returns an exit code. */
static int download_open(const struct backup_order *order, struct download *ret_download)
{
    *ret_download = (struct download){.order = *order, .buffer = malloc(BUFFER_BYTES)};
    return ret_download->buffer != NULL ? history_plan(ret_download) : cli_no_memory();
}

static int stream_fill(struct download *download)
{
    if (cli_backup_options.skip_damaged &&
        (download->beside = backup_check_beside_begin()) == NULL) {
        return cli_report_errno("the check of the backup");
    }
    int code = download_run(download);
    for (int n = 1; code < 0 && !download->has_head && n < ATTEMPTS_MAX; n++) {
        code = download_run(download);
    }
    if (code < 0) {
        code = cli_fail(CLI_UNAVAILABLE, "the backup is incomplete: %s. Run the command again",
                        code_is(download, "backup_repairs")
                            ? loss_cause(download)
                            : "it was interrupted, and the server no longer has its snapshot");
    }
    int checked = CLI_OK;
    if (download->beside != NULL) {
        checked = backup_check_beside_end(download->beside);
    }
    return code != CLI_OK ? code : checked;
}

int backup_download_to_stream(const struct backup_order *order)
{
    struct download download;
    int code = download_open(order, &download);
    if (code == CLI_OK) {
        code = stream_fill(&download);
    }
    free(download.buffer);
    return code;
}

static int file_fill(struct download *download)
{
    for (int attempt = 1; attempt <= ATTEMPTS_MAX; attempt++) {
        download->has_head = false;
        download->parts = 0;
        download->bytes = download->plain_bytes = 0;
        if (file_truncate(download->order.fd, 0) != 0 ||
            lseek(download->order.fd, 0, SEEK_SET) != 0) {
            return cli_report_errno(download->order.name);
        }
        const int code = download_run(download);
        if (code >= 0) {
            return code;
        }
        fprintf(stderr, "tierkv: %s: %s\n", loss_cause(download),
                attempt < ATTEMPTS_MAX ? "it begins again" : "it is given up");
    }
    return CLI_UNAVAILABLE;
}

int backup_download_to_file(const struct backup_order *order, struct backup_result *ret_result)
{
    struct download download;
    int code = download_open(order, &download);
    if (code == CLI_OK) {
        code = file_fill(&download);
    }
    if (code == CLI_OK) {
        *ret_result = (struct backup_result){.head = download.head, .bytes = download.bytes};
    }
    free(download.buffer);
    return code;
}
