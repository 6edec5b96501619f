/* Verifies a backup without restoring it. The storage engine verifies the saved state
 * (include/tiers/checkpoint.h). For the data after the state, such as the history, only the
 * checksums of the parts are verified. */
#include "client/cli/backup/backup_check.h"

#include "base/file.h"
#include "base/progress.h"
#include "base/thread.h"
#include "base/when.h"
#include "client/cli/backup/backup_rank.h"
#include "state/backup/reader.h"
#include "tiers/checkpoint.h"

#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct check {
    const char *name;
    bool is_quiet; /* If true, no progress line is shown */
    struct backup_reader reader;
    uint64_t n_lost, n_damaged;
};

static void key_tell(const struct check *check, const char *what, const struct tiers_damaged *value)
{
    fprintf(stderr, "tierkv: %s %s value of %s%s\n", check->name, what,
            value->space == TIERS_SPACE_USER ? "" : "the internal key ",
            cli_line(value->key, value->key_len, SIZE_MAX).text);
}

static int lost_tell(void *context, const struct tiers_damaged *value)
{
    struct check *check = context;
    check->n_lost++;
    key_tell(check, "lacks the", value);
    return 0;
}

static int damaged_tell(void *context, const struct tiers_damaged *value)
{
    struct check *check = context;
    check->n_damaged++;
    key_tell(check, "has a damaged", value);
    return 0;
}

static void progress_tell(const struct check *check)
{
    if (!check->is_quiet) {
        progress_show(check->reader.plain_bytes, check->reader.head.expected_bytes,
                      "check: %.1f MiB", PROGRESS_MIB(check->reader.bytes));
    }
}

static int state_read(void *context, void *bytes, size_t n)
{
    struct check *check = context;
    progress_tell(check);
    return backup_reader_source(&check->reader, bytes, n);
}

/* Chooses a folder for temporary files: $TMPDIR, or else the first writable one of /var/tmp, the
 * folder of `path`, and /tmp. /tmp is last because it may be in memory. The result may point into
 * `own`. */
static const char *temporary_folder(const char *path, char own[PATH_MAX])
{
    snprintf(own, PATH_MAX, "%s", path);
    const char *const folders[] = {"/var/tmp", dirname(own), "/tmp"};
    size_t i = 0;
    while (i < 2 && access(folders[i], W_OK) != 0) {
        i++;
    }
    return cli_variable("TMPDIR", folders[i]);
}

static bool fail(const struct check *check, const char *text, const char *reason)
{
    fprintf(stderr, "tierkv: %s %s%s\n", check->name, text, reason);
    return false;
}

/* Verifies the saved state, and that its log index and revision match the file header. Reports a
 * failure and returns false. */
static bool state_check(struct check *check)
{
    struct backup_reader *reader = &check->reader;
    const struct tiers_checkpoint_findings findings = {lost_tell, damaged_tell, check};
    struct tiers_position position = {0};
    char reason[400] = "", folder[PATH_MAX];
    const int error =
        tiers_checkpoint_verify(state_read, check, temporary_folder(check->name, folder), &findings,
                                &position, reason, sizeof(reason));
    if (error == BACKUP_READER_FAILED || (error == 0 && backup_reader_next(reader) != 0)) {
        return fail(check,
                    *reader->error_text != '\0' ? reader->error_text : "is damaged at its end", "");
    }
    if (check->n_damaged > 0) {
        snprintf(reason, sizeof(reason), "%" PRIu64, check->n_damaged);
        return fail(check, "is damaged. Values that do not fit their digests: ", reason);
    }
    if (error != 0) {
        return fail(check,
                    error == TIERS_CORRUPT   ? "is damaged: "
                    : error == TIERS_VERSION ? "was made by a later release of TierKV: "
                                             : "cannot be checked: ",
                    reason);
    }
    if (position.index != reader->head.index || position.revision != reader->head.revision) {
        return fail(check, "is damaged: ", "its state is not the one that it names");
    }
    return true;
}

static bool rest_check(struct check *check)
{
    struct backup_reader *reader = &check->reader;
    if (reader->head.as_of != 0 || reader->head.has_history) {
        backup_reader_appendix(reader);
    }
    while (backup_reader_next(reader) > 0) {
        progress_tell(check);
    }
    if (!reader->ended || backup_reader_finish(reader) != 0) {
        return fail(check, reader->error_text, "");
    }
    return true;
}

static int backup_check(struct check *check, int fd)
{
    bool is_good;
    if (backup_reader_open(&check->reader, fd) == 0) {
        is_good = state_check(check) && rest_check(check);
    } else {
        is_good = fail(check, check->reader.error_text, "");
    }
    backup_reader_close(&check->reader);
    return is_good ? CLI_OK : CLI_FAILED;
}

static int verdict_print(const struct cli *cli, const struct check *check)
{
    const struct backup_head *head = &check->reader.head;
    const uint64_t revision = backup_rank_revision(head);
    char lacks[96] = "";
    if (check->n_lost > 0) {
        snprintf(lacks, sizeof(lacks),
                 cli->json ? ",\"lost_values\":%" PRIu64
                           : "intact, but lacks lost values: %" PRIu64,
                 check->n_lost);
    }
    if (head->lacks_hidden) {
        snprintf(lacks + strlen(lacks), sizeof(lacks) - strlen(lacks), "%s",
                 cli->json        ? ",\"lacks_hidden\":true"
                 : *lacks != '\0' ? ", and what a damaged index hid"
                                  : "intact, but lacks what a damaged index hid");
    }
    if (cli->json) {
        printf("{\"revision\":%" PRIu64 ",\"bytes\":%" PRIu64 ",\"time_ms\":%" PRIu64
               ",\"node\":\"%s\",\"version\":\"%s\",\"cluster_id\":\"%016" PRIx64 "\"%s%s}\n",
               revision, check->reader.bytes, head->time_ms, head->node, head->version,
               head->cluster_id,
               head->lacks_versions ? ",\"history\":true,\"lacks_versions\":true"
               : head->has_history  ? ",\"history\":true"
                                    : "",
               lacks);
        return cli_print_finish();
    }
    printf("revision %" PRIu64 " of %s, made by %s (%s): %s%s\n", revision,
           when_format(head->time_ms, WHEN_LOCAL).text, head->node, head->version,
           *lacks != '\0'         ? lacks
           : head->lacks_versions ? "intact"
                                  : "complete",
           head->lacks_versions ? ", but its history may lack versions"
           : head->has_history  ? ", with the history"
                                : "");
    return cli_print_finish();
}

int backup_check_run(const struct cli *cli, const char *path)
{
    const bool is_input = strcmp(path, "-") == 0;
    struct check check = {.name = is_input ? "standard input" : path};
    int fd = STDIN_FILENO;
    if (!is_input) {
        fd = file_open(AT_FDCWD, path, O_RDONLY, 0);
    }
    if (fd < 0) {
        return cli_report_errno(path);
    }
    const int code = backup_check(&check, fd);
    if (!is_input) {
        close(fd);
    }
    if (code != CLI_OK) {
        return code;
    }
    return verdict_print(cli, &check);
}

int backup_check_new(int fd, const char *path, uint64_t *ret_n_lost)
{
    struct check check = {.name = path};
    const int code = backup_check(&check, fd);
    if (code == CLI_OK && check.reader.head.lacks_hidden) {
        fprintf(stderr,
                "tierkv: %s lacks what the damaged index hides: see tierkv health, and the node's "
                "log\n",
                path);
    }
    *ret_n_lost = check.n_lost;
    return code;
}

/* ---- Verifying on a thread while the backup is written ---- */

struct backup_check_beside {
    struct thread thread;
    int pipe[2];
    int code;
};

static void beside_run(void *context)
{
    struct backup_check_beside *beside = context;
    char rest[4096];
    beside->code =
        backup_check(&(struct check){.name = "the backup", .is_quiet = true}, beside->pipe[0]);
    while (file_read(beside->pipe[0], rest, sizeof(rest), FILE_STREAM) > 0) {
    }
}

struct backup_check_beside *backup_check_beside_begin(void)
{
    struct backup_check_beside *beside = calloc(1, sizeof(*beside));
    if (beside != NULL && pipe2(beside->pipe, O_CLOEXEC) == 0) {
        if (thread_start(&beside->thread, "check", beside_run, beside) == 0) {
            return beside;
        }
        close(beside->pipe[0]);
        close(beside->pipe[1]);
    }
    free(beside);
    return NULL;
}

/* Passes bytes to the verifying thread. A write error is ignored, because the thread then finds the
 * backup truncated. */
void backup_check_beside_put(struct backup_check_beside *beside, const void *bytes, size_t n)
{
    (void)file_write(beside->pipe[1], bytes, n, FILE_STREAM);
}

int backup_check_beside_end(struct backup_check_beside *beside)
{
    close(beside->pipe[1]);
    thread_join(&beside->thread);
    close(beside->pipe[0]);
    const int code = beside->code;
    free(beside);
    return code;
}
