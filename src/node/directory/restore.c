/* Restores a backup into a new data directory. The steps:
 *
 * - Write the phase "begun" to the file DIR/restore, the *mark*.
 * - Install the backup's state as the directory's next state (datadir.h), as a state transfer does.
 * - If the backup is of an earlier revision (`as_of`), roll the changed keys back.
 * - Raise the revision, and restore the history if the backup has one.
 * - Make the new state the live one by one rename, and write the phase "done".
 *
 * If a step fails, the restored files are removed. After a crash the mark still says "begun", so no
 * node starts on the partial data.
 */
#include "node/directory/restore.h"

#include "base/array.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "base/damage_site.h"
#include "base/error_text.h"
#include "base/file.h"
#include "base/progress.h"
#include "cluster/replica/replica.h"
#include "core/storage/restore.h"
#include "core/storage/storage.h"
#include "node/directory/datadir.h"
#include "runtime/log.h"
#include "runtime/service.h"
#include "runtime/signals.h"
#include "state/backup/reader.h"
#include "tiers/checkpoint.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TELL_MS 10000
/* Error code of state_read after a stop signal. The value differs from all of the engine's codes.
 */
#define SOURCE_STOPPED -1001

/* ---- The mark: the file DIR/restore says how far a restore has come ---- */

/* The file DIR/restore has four lines: BEGINNING, the phase (see restore.h), the backup's ID, and
 * its cluster's ID. */
#define BEGINNING  "tierkv-restore 1"
#define PATH_BYTES 4200 /* Enough for data_dir plus the longest file name */

enum restore_phase { RESTORE_NONE, RESTORE_WAITS, RESTORE_BEGUN, RESTORE_DONE };

struct restore_mark {
    enum restore_phase phase;
    uint64_t id, cluster_id; /* The IDs of the backup, and of the cluster that made it */
};

static const char *const phase_names[] = {
    [RESTORE_WAITS] = "waits", [RESTORE_BEGUN] = "begun", [RESTORE_DONE] = "done"};

static const char *path_make(const char *data_dir, const char *ending, char ret_path[PATH_BYTES])
{
    snprintf(ret_path, PATH_BYTES, "%s/restore%s", data_dir, ending);
    return ret_path;
}

/* Returns a mark with RESTORE_NONE if the text is damaged. */
static struct restore_mark mark_parse(const char *text)
{
    struct restore_mark mark = {0};
    char name[8];
    if (sscanf(text, BEGINNING " %7s %16" SCNx64 " %16" SCNx64, name, &mark.id, &mark.cluster_id) ==
        3) {
        for (enum restore_phase phase = RESTORE_WAITS; phase <= RESTORE_DONE; phase++) {
            mark.phase = strcmp(name, phase_names[phase]) == 0 ? phase : mark.phase;
        }
    }
    return mark;
}

/* Reads the file DIR/restore. A missing file gives the phase RESTORE_NONE; a damaged file is an
 * error. Returns 0, or -1 with error_text. */
static int restore_mark_read(const char *data_dir, struct restore_mark *ret_mark, char *error_text,
                             size_t error_text_size)
{
    char path[PATH_BYTES], text[128];
    *ret_mark = (struct restore_mark){0};
    if (file_load(AT_FDCWD, path_make(data_dir, "", path), text, sizeof(text)) < 0) {
        return errno == ENOENT ? 0 : file_explain("read", path, error_text, error_text_size);
    }
    *ret_mark = mark_parse(text);
    if (ret_mark->phase == RESTORE_NONE) {
        return error_text_print(
            error_text, error_text_size,
            "%s is damaged. If the node has served since its restore, remove only this file, "
            "and start without --restore",
            path);
    }
    return 0;
}

static void restore_mark_remove(const char *data_dir)
{
    char path[PATH_BYTES];
    (void)file_unlink(AT_FDCWD, path_make(data_dir, "", path));
    /* Also remove the temporary file that file_replace may have left. */
    (void)file_unlink(AT_FDCWD, path_make(data_dir, ".new", path));
}

/* ---- The state and the error reporting of a running restore ---- */

struct restore {
    const char *file; /* The backup's file name, for messages */
    const char *data_dir, *cold_dir;
    struct restore_mark mark; /* The content of DIR/restore before this attempt */
    bool founds;              /* This node is about to create the cluster of initial_cluster */
    bool takes_damage;
    uint64_t map_bytes; /* As in struct tiers_options */
    uint64_t n_lost;    /* The values that the backup lacks */
    struct backup_reader reader;
    uint64_t told_ms;
    /* Buffer for the current item: a key to roll back with its value, or a piece of the history. */
    char *item;
    char *error_text;
    size_t error_text_size;
};

/* Sets the error text like printf(), and returns -1. */
#define fail(restore, ...)                                                                         \
    error_text_print((restore)->error_text, (restore)->error_text_size, __VA_ARGS__)

static int mark_write(const struct restore *restore, enum restore_phase phase)
{
    const struct backup_head *head = &restore->reader.head;
    char path[PATH_BYTES], text[128];
    const int n = snprintf(text, sizeof(text), BEGINNING "\n%s\n%016" PRIx64 "\n%016" PRIx64 "\n",
                           phase_names[phase], head->id, head->cluster_id);
    if (file_replace(path_make(restore->data_dir, "", path), text, (size_t)n) != 0) {
        return file_explain("write", path, restore->error_text, restore->error_text_size);
    }
    return 0;
}

int restore_source(const char *data_dir, uint64_t *ret_cluster_id, char *error_text,
                   size_t error_text_size)
{
    struct restore_mark mark;
    if (restore_mark_read(data_dir, &mark, error_text, error_text_size) != 0) {
        return -1;
    }
    if (mark.phase == RESTORE_BEGUN) {
        return error_text_print(
            error_text, error_text_size,
            "%s has a part of a backup: its restore was interrupted. Start with --restore again, "
            "or empty data-dir and cold-dir",
            data_dir);
    }
    *ret_cluster_id = mark.cluster_id;
    return 0;
}

/* ---- Installing the state and the history ---- */

/* Reads the next `n` bytes of the backup, and reports the progress. Returns 0,
 * BACKUP_READER_FAILED, or SOURCE_STOPPED if a signal asks to stop. */
static int state_read(void *context, void *bytes, size_t n)
{
    struct restore *restore = context;
    uint64_t now = clock_now_ms();
    if (now - restore->told_ms >= TELL_MS) {
        service_notify("EXTEND_TIMEOUT_USEC=60000000\nSTATUS=Restoring %s", restore->file);
        if (restore->told_ms == 0) {
            log_info("backup is being restored", LOG_TEXT("file", restore->file));
        } else {
            log_info("backup is still being restored", LOG_TEXT("file", restore->file),
                     LOG_U64("read_bytes", restore->reader.bytes));
        }
        restore->told_ms = now;
    }
    progress_show(restore->reader.plain_bytes, restore->reader.head.expected_bytes,
                  "restore: %.1f MiB", PROGRESS_MIB(restore->reader.bytes));
    if (restore->reader.at == restore->reader.n && signals_wait(0) == SIGNALS_STOP) {
        return SOURCE_STOPPED;
    }
    return backup_reader_source(&restore->reader, bytes, n);
}

static int lost_count(void *context, const struct tiers_damaged *)
{
    ((struct restore *)context)->n_lost++;
    return 0;
}

static int state_install(struct restore *restore, const struct replica_state_paths *next)
{
    struct backup_reader *reader = &restore->reader;
    struct tiers_position position = {0};
    char reason[400] = "";
    const struct tiers_checkpoint_choices choices = {.lost =
                                                         restore->takes_damage ? NULL : lost_count,
                                                     .takes_damage = restore->takes_damage,
                                                     .warm_map_bytes = restore->map_bytes};
    const int error = tiers_checkpoint_install(next->warm, next->cold, state_read, restore,
                                               &choices, &position, reason, sizeof(reason));
    if (error == SOURCE_STOPPED) {
        return fail(restore, "the restore was stopped by a signal");
    }
    if (error == BACKUP_READER_FAILED || (error == 0 && backup_reader_next(reader) != 0)) {
        return fail(restore, "%s %s", restore->file,
                    *reader->error_text != '\0' ? reader->error_text : "is damaged at its end");
    }
    if (error == TIERS_VERSION) {
        return fail(restore, "%s was made by a later release of TierKV: %s", restore->file, reason);
    }
    if (error != 0) {
        return fail(restore, "%s cannot be restored: %s%s", restore->file, reason,
                    error == TIERS_CORRUPT && !restore->takes_damage
                        ? ". tierkv backup --check names damaged values, and --restore-damaged "
                          "restores all the rest"
                        : "");
    }
    if (restore->n_lost > 0) {
        log_warning("the backup lacks values: reads of their keys fail until they are written or "
                    "deleted",
                    LOG_U64("values", restore->n_lost));
    }
    if (position.index != reader->head.index || position.revision != reader->head.revision) {
        return fail(restore, "%s is damaged: its state is not the one that it names",
                    restore->file);
    }
    return 0;
}

/* Reads the header of the next item that follows the state in the backup. Returns 1 on success, 0
 * if no item is left, or an error of state_read. */
static int item_begin(struct restore *restore, void *head, size_t bytes)
{
    struct backup_reader *reader = &restore->reader;
    if (reader->at >= reader->n) {
        const int more = backup_reader_next(reader);
        if (more <= 0) {
            return more == 0 ? 0 : BACKUP_READER_FAILED;
        }
    }
    const int error = state_read(restore, head, bytes);
    return error == 0 ? 1 : error;
}

/* Turns the result of a restore step into 0, or into -1 with an error text. `cause` describes
 * `error` if that is not one of the codes of state_read. */
static int report_step_result(const struct restore *restore, int error, const char *cause)
{
    switch (error) {
    case 0:
        return 0;
    case SOURCE_STOPPED:
        return fail(restore, "the restore was stopped by a signal");
    case BACKUP_READER_FAILED:
        return fail(restore, "%s %s", restore->file, restore->reader.error_text);
    default:
        return fail(restore, "%s cannot be restored: %s", restore->file, cause);
    }
}

/* Reads the next key to roll back, with the value that it had at the backup's revision `as_of`.
 * Returns 1 on success, 0 at the end, or a negative error code. */
static int rollback_next(void *context, struct backup_former *ret_key)
{
    struct restore *restore = context;
    unsigned char head[BACKUP_FORMER_BYTES];
    bool exists;
    const int more = item_begin(restore, head, sizeof(head));
    if (more <= 0) {
        return more;
    }
    backup_former_decode(head, ret_key, &exists);
    size_t n = (size_t)ret_key->key_len + ret_key->value_len;
    if (ret_key->key_len > TIERS_LONG_KEY_BYTES_MAX || ret_key->value_len > TIERS_VALUE_BYTES_MAX) {
        return TIERS_CORRUPT;
    }
    if (!array_resize(&restore->item, n + 1)) {
        return TIERS_NO_MEMORY;
    }
    char *bytes = restore->item;
    ret_key->key = bytes;
    ret_key->value = exists ? bytes + ret_key->key_len : NULL;
    int error = state_read(restore, bytes, n);
    return error == 0 ? 1 : error;
}

static int state_rollback(struct restore *restore, const struct replica_state_paths *next)
{
    if (restore->reader.head.as_of == 0) {
        return 0;
    }
    backup_reader_appendix(&restore->reader);
    int error =
        storage_rollback(next->warm, next->cold, restore->map_bytes, rollback_next, restore);
    return report_step_result(restore, error, tiers_strerror(error));
}

static int piece_next(void *context, const void **ret_bytes, size_t *ret_n)
{
    struct restore *restore = context;
    unsigned char head[BACKUP_PIECE_HEAD_BYTES];
    const int more = item_begin(restore, head, sizeof(head));
    if (more <= 0) {
        return more;
    }
    *ret_n = bytes_little_endian_get(head, sizeof(head));
    if (!array_resize(&restore->item, *ret_n + 1)) {
        return -ENOMEM;
    }
    *ret_bytes = restore->item;
    const int error = state_read(restore, restore->item, *ret_n);
    return error == 0 ? 1 : error;
}

/* Raises the state's revision, so that new changes come after every revision that clients may have
 * seen. Then restores the history, or begins an empty one, so that it has the new log from its
 * first entry on. */
static int state_finish(struct restore *restore, const struct replica_state_paths *next,
                        const char *history_path)
{
    const struct backup_head *head = &restore->reader.head;
    struct history_restore history = {
        .directory = history_path, .revision = head->revision, .context = restore};
    struct tiers_position position;
    int error = storage_bump_revision(next->warm, next->cold, restore->map_bytes, head->revision,
                                      &position, &history.erased);
    if (error != 0) {
        return report_step_result(restore, error, tiers_strerror(error));
    }
    history.place = (struct history_place){
        .index = position.index, .revision = position.revision, .cluster_id = head->cluster_id};
    if (head->has_history) {
        backup_reader_appendix(&restore->reader);
        history.next = piece_next;
    }
    /* The location of the last damage found is remembered for error messages. Clear it, so that the
     * message below does not name damage that an earlier step has skipped. */
    damage_site_clear();
    error = replica_history_restore(&history);
    if (error == -EBADMSG) {
        char cause[128];
        snprintf(cause, sizeof(cause), "its history is damaged%s", damage_site_take().text);
        return report_step_result(restore, error, cause);
    }
    return report_step_result(restore, error, strerror(-error));
}

/* Reads the backup to its end, and builds the next state and the history from it. */
static int unpack_backup(struct restore *restore, const struct replica_state_paths *next,
                         const char *history_path)
{
    if (state_install(restore, next) != 0) {
        return -1;
    }
    if (state_rollback(restore, next) != 0) {
        return -1;
    }
    if (state_finish(restore, next, history_path) != 0) {
        return -1;
    }
    if (backup_reader_finish(&restore->reader) != 0) {
        return fail(restore, "%s %s", restore->file, restore->reader.error_text);
    }
    return 0;
}

static int state_restore(struct restore *restore, struct datadir *datadir)
{
    struct replica_state_paths next;
    if (datadir_next(datadir, &next, restore->error_text, restore->error_text_size) != 0) {
        return -1;
    }
    const int rv = unpack_backup(restore, &next, datadir->history_path);
    progress_clear();
    free(restore->item);
    if (rv != 0) {
        return rv;
    }
    return datadir_next_commit(datadir, restore->error_text, restore->error_text_size);
}

/* ---- Preparing the data directory ---- */

static bool is_absent(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

/* Fails if a node has already used the directory. There are two exceptions: an interrupted restore,
 * and a node that has only run without data while it waited to create the cluster. */
static int directory_check(const struct restore *restore, const struct datadir *datadir)
{
    const char *const paths[] = {datadir->identity_path, datadir->log_path,
                                 datadir->former_log_path};
    /* Read the mark again, because the directory was not yet locked at the first read. */
    struct restore_mark mark;
    if (restore_mark_read(restore->data_dir, &mark, restore->error_text,
                          restore->error_text_size) != 0) {
        return -1;
    }
    if (mark.phase == RESTORE_BEGUN || restore->founds) {
        return 0;
    }
    int found = 0;
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]) && found == 0; i++) {
        found = file_exists(paths[i], restore->error_text, restore->error_text_size);
    }
    if (found <= 0) {
        return found;
    }
    return fail(restore,
                "%s belongs to a node already, or has another file named node, log or "
                "raft: start without --restore, or restore into "
                "another data-dir and cold-dir",
                restore->data_dir);
}

static int directory_open(const struct restore *restore, struct datadir *ret_datadir)
{
    if (datadir_open(restore->data_dir, restore->cold_dir, ret_datadir, restore->error_text,
                     restore->error_text_size) != 0) {
        return -1;
    }
    if (directory_check(restore, ret_datadir) != 0 ||
        datadir_adopt(ret_datadir, restore->error_text, restore->error_text_size) != 0) {
        datadir_close(ret_datadir);
        return -1;
    }
    return 0;
}

/* Restores the opened backup into the directories. If that fails, removes the restored files, and
 * the directories that this call has created. */
static int directory_restore(struct restore *restore)
{
    struct datadir datadir;
    const bool makes_data_dir = is_absent(restore->data_dir);
    const bool makes_cold_dir = *restore->cold_dir == '\0' || is_absent(restore->cold_dir);
    if (directory_open(restore, &datadir) != 0) {
        return -1;
    }
    if ((restore->founds || restore->mark.phase == RESTORE_BEGUN) &&
        datadir_node_remove(&datadir, restore->error_text, restore->error_text_size) != 0) {
        datadir_close(&datadir);
        return -1;
    }
    if (mark_write(restore, RESTORE_BEGUN) == 0 && state_restore(restore, &datadir) == 0 &&
        mark_write(restore, RESTORE_DONE) == 0) {
        datadir_close(&datadir);
        return 0;
    }
    char *cold = strdup(datadir.cold_directory);
    datadir_discard(&datadir);
    restore_mark_remove(restore->data_dir);
    if (cold != NULL && makes_cold_dir) {
        (void)file_folder_remove(cold);
    }
    if (makes_data_dir) {
        (void)file_folder_remove(restore->data_dir);
    }
    free(cold);
    return -1;
}

/* Postpones the restore: discards an interrupted attempt, and writes the phase "waits". The node
 * then starts without data, and finds out whether it has to create the cluster. */
static int postpone_restore(const struct restore *restore)
{
    struct datadir datadir;
    if (restore->mark.phase == RESTORE_BEGUN) {
        if (directory_open(restore, &datadir) != 0) {
            return -1;
        }
        if (datadir_node_remove(&datadir, restore->error_text, restore->error_text_size) != 0) {
            datadir_close(&datadir);
            return -1;
        }
        datadir_discard(&datadir);
    }
    if (restore->mark.phase != RESTORE_WAITS) {
        if (directory_open(restore, &datadir) != 0) {
            return -1;
        }
        const int rv = mark_write(restore, RESTORE_WAITS);
        datadir_close(&datadir);
        if (rv != 0) {
            return -1;
        }
    }
    log_info("restore is left to the node that founds the cluster of initial_cluster",
             LOG_TEXT("file", restore->file));
    return 0;
}

/* ---- Opening the backup file ---- */

static void warn_restore_ignored(const struct restore *restore)
{
    log_warning("restore is ignored: the data directory comes from this backup already",
                LOG_TEXT("file", restore->file), LOG_TEXT("remedy", "remove the setting"));
}

static int file_restore(struct restore *restore, int fd)
{
    const struct backup_head *head = &restore->reader.head;
    if (backup_reader_open(&restore->reader, fd) != 0) {
        return fail(restore, "%s %s", restore->file, restore->reader.error_text);
    }
    if (restore->mark.phase == RESTORE_DONE && head->id != restore->mark.id) {
        return fail(
            restore,
            "%s comes from another backup than %s: start without --restore, or restore into "
            "another data-dir and cold-dir",
            restore->data_dir, restore->file);
    }
    if (restore->mark.phase == RESTORE_DONE) {
        warn_restore_ignored(restore);
        return 0;
    }
    if (storage_clock_check(restore->error_text, restore->error_text_size) != 0) {
        return -1;
    }
    if (directory_restore(restore) != 0) {
        return -1;
    }
    log_info("backup restored", LOG_TEXT("file", restore->file),
             LOG_U64("bytes", restore->reader.bytes), LOG_U64("revision", head->revision),
             LOG_U64("as_of", head->as_of), LOG_TEXT("made_by", head->node));
    return 0;
}

int restore_run(const struct config *config, bool founds, char *error_text, size_t error_text_size)
{
    const bool is_input = strcmp(config->restore, "-") == 0;
    struct restore restore = {.file = is_input ? "standard input" : config->restore,
                              .takes_damage = config->restore_damaged,
                              .map_bytes = storage_map_bytes(config),
                              .data_dir = config->data_dir,
                              .cold_dir = config->cold_dir,
                              .founds = founds,
                              .error_text = error_text,
                              .error_text_size = error_text_size};
    if (restore_mark_read(config->data_dir, &restore.mark, error_text, error_text_size) != 0) {
        return -1;
    }
    const bool is_done = restore.mark.phase == RESTORE_DONE;
    if (!is_done && !founds && *config->initial_cluster != '\0') {
        return postpone_restore(&restore);
    }
    int fd = STDIN_FILENO;
    if (!is_input) {
        fd = file_open(AT_FDCWD, config->restore, O_RDONLY, 0);
    }
    /* After a finished restore, a missing backup is no error: the file may have been deleted since.
     */
    if (is_done && (is_input || fd < 0)) {
        warn_restore_ignored(&restore);
        return 0;
    }
    if (fd < 0) {
        return fail(&restore, "%s cannot be read: %s", restore.file, strerror(errno));
    }
    const int rv = file_restore(&restore, fd);
    backup_reader_close(&restore.reader);
    if (!is_input) {
        close(fd);
    }
    return rv;
}
