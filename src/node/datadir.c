/* Opens a data directory. Runs on the main thread at start.
 *
 * A new directory gets state/CURRENT last, by a rename. If CURRENT exists, the layout is complete.
 * If a start was interrupted, the next one simply repeats it.
 *
 * An existing state needs its own cold directory. If that is empty or missing, for example because
 * a disk is not mounted, the start fails. In the same way, a new state needs an empty cold
 * directory.
 */
#include "node/datadir.h"

#include "base/clock.h"
#include "base/file_exists.h"
#include "base/file_replace.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define CURRENT_MAGIC "tierkv-state "
/* In version 2 the number stands there twice. In version 3 the version follows again: see datadir_upgrade. */
#define CURRENT_VERSION          2
#define CURRENT_VERSION_UPGRADED 3

/* A result beside 0 and -1. */
#define COLD_HAS_FILES 1

/* State while opening. `datadir` is complete at the end. */
struct opening {
    struct datadir datadir;
    const char *directory;
    char *cold_directory;
    char *state_directory;
    char *current_path;
    char *error_text;
    size_t error_text_size;
};

__attribute__((format(printf, 2, 3))) static int fail(const struct opening *opening,
                                                      const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(opening->error_text, opening->error_text_size, format, arguments);
    va_end(arguments);
    return -1;
}

static int fail_errno(const struct opening *opening, const char *action, const char *path)
{
    return file_explain(action, path, opening->error_text, opening->error_text_size);
}

/* The caller must free() the path. Returns NULL if out of memory, and sets the error text. */
__attribute__((format(printf, 2, 3))) static char *path_make(const struct opening *opening,
                                                             const char *format, ...)
{
    char *path = NULL;
    va_list arguments;
    va_start(arguments, format);
    int n = vasprintf(&path, format, arguments);
    va_end(arguments);
    if (n >= 0) {
        return path;
    }
    fail(opening, "out of memory");
    return NULL;
}

/* ---------------------------------------------------------------------------------- file system */

static int directory_sync(const struct opening *opening, const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return fail_errno(opening, "open", path);
    }
    int result = fsync(fd) == 0 ? 0 : fail_errno(opening, "sync", path);
    close(fd);
    return result;
}

static int parent_sync(const struct opening *opening, const char *path)
{
    char *copy = strdup(path);
    if (copy == NULL) {
        return fail(opening, "out of memory");
    }
    int result = directory_sync(opening, dirname(copy));
    free(copy);
    return result;
}

/* Creates the directory if it does not exist. */
static int directory_make(const struct opening *opening, const char *path)
{
    if (mkdir(path, 0700) == 0) {
        return parent_sync(opening, path);
    }
    if (errno != EEXIST) {
        return fail_errno(opening, "create the directory", path);
    }
    struct stat status;
    if (stat(path, &status) != 0) {
        return fail_errno(opening, "open", path);
    }
    return S_ISDIR(status.st_mode) ? 0 : fail(opening, "%s is not a directory", path);
}

/* Returns 1, 0, or -1 after a failure. */
static int exists(const struct opening *opening, const char *path)
{
    return file_exists(path, opening->error_text, opening->error_text_size);
}

static int lock_take(const struct opening *opening, const char *directory, int *ret_fd)
{
    char *path = path_make(opening, "%s/lock", directory);
    if (path == NULL) {
        return -1;
    }
    int result = 0;
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0) {
        result = fail_errno(opening, "write to", path);
    } else if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        result =
            errno == EWOULDBLOCK
                ? fail(opening, "%s is in use by another process (it holds %s)", directory, path)
                : fail_errno(opening, "lock", path);
    }
    if (result == 0) {
        *ret_fd = fd;
    } else if (fd >= 0) {
        close(fd);
    }
    free(path);
    return result;
}

/* Calls `visit` with the path and the name of each entry that is not hidden, until it fails. */
static int directory_each(const struct opening *opening, const char *directory,
                          int (*visit)(const struct opening *, const char *path, const char *name))
{
    DIR *stream = opendir(directory);
    if (stream == NULL) {
        return fail_errno(opening, "read", directory);
    }
    int result = 0;
    while (result == 0) {
        errno = 0;
        const struct dirent *entry = readdir(stream);
        if (entry == NULL) {
            result = errno != 0 ? fail_errno(opening, "read", directory) : 0;
            break;
        }
        if (entry->d_name[0] != '.') {
            char *path = path_make(opening, "%s/%s", directory, entry->d_name);
            result = path != NULL ? visit(opening, path, entry->d_name) : -1;
            free(path);
        }
    }
    closedir(stream);
    return result;
}

/* Whether this is the name of a state's directory. */
static bool state_name_parse(const char *name, uint64_t *ret_state)
{
    char *end;
    errno = 0;
    *ret_state = strtoull(name, &end, 10);
    return isdigit((unsigned char)name[0]) && *end == '\0' && errno == 0;
}

/* -------------------------------------------------------------------------------------- CURRENT */

/* Reads decimal digits and the newline after them. Returns false if there is anything else. */
static bool number_read(const char **at, uint64_t *ret_number)
{
    char *end;
    errno = 0;
    uint64_t number = strtoull(*at, &end, 10);
    if (!isdigit((unsigned char)**at) || errno != 0 || *end != '\n') {
        return false;
    }
    *at = end + 1;
    *ret_number = number;
    return true;
}

static int current_parse(struct opening *opening, const char *text)
{
    uint64_t version;
    const char *at = text + sizeof(CURRENT_MAGIC) - 1;
    if (strncmp(text, CURRENT_MAGIC, sizeof(CURRENT_MAGIC) - 1) != 0 ||
        !number_read(&at, &version)) {
        return fail(opening, "%s is damaged", opening->current_path);
    }
    if (version == 0 || version > CURRENT_VERSION_UPGRADED) {
        return fail(opening, "%s has format version %" PRIu64 ", which this program does not know",
                    opening->current_path, version);
    }
    uint64_t state;
    uint64_t again;
    opening->datadir.is_upgraded = version == CURRENT_VERSION_UPGRADED;
    if (!number_read(&at, &state) || state == 0 ||
        (version > 1 && (!number_read(&at, &again) || again != state)) ||
        strcmp(at, opening->datadir.is_upgraded ? "3\n" : "") != 0) {
        return fail(opening, "%s is damaged", opening->current_path);
    }
    opening->datadir.state = state;
    return 0;
}

static int current_read(struct opening *opening)
{
    FILE *in = fopen(opening->current_path, "re");
    if (in == NULL) {
        return fail_errno(opening, "read", opening->current_path);
    }
    char text[128];
    size_t n = fread(text, 1, sizeof(text) - 1, in);
    text[n] = '\0';
    int result = ferror(in) ? fail_errno(opening, "read", opening->current_path)
                            : current_parse(opening, text);
    fclose(in);
    return result;
}

static int bytes_write(int fd, const char *bytes, size_t n)
{
    while (n > 0) {
        ssize_t written = write(fd, bytes, n);
        if (written < 0 && errno == EINTR) {
            continue;
        }
        if (written < 0) {
            return -1;
        }
        bytes += written;
        n -= (size_t)written;
    }
    return 0;
}

static int current_write(struct opening *opening)
{
    char *temporary = path_make(opening, "%s.new", opening->current_path);
    if (temporary == NULL) {
        return -1;
    }
    char text[128];
    const struct datadir *datadir = &opening->datadir;
    int n = snprintf(text, sizeof(text), CURRENT_MAGIC "%u\n%" PRIu64 "\n%" PRIu64 "\n%s",
                     datadir->is_upgraded ? CURRENT_VERSION_UPGRADED : CURRENT_VERSION,
                     datadir->state, datadir->state, datadir->is_upgraded ? "3\n" : "");
    int result = -1;
    int fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || bytes_write(fd, text, (size_t)n) != 0) {
        result = fail_errno(opening, "write", temporary);
    } else if (fsync(fd) != 0) {
        result = fail_errno(opening, "sync", temporary);
    } else if (rename(temporary, opening->current_path) != 0) {
        result = fail_errno(opening, "rename", temporary);
    } else {
        result = directory_sync(opening, opening->state_directory);
    }
    if (fd >= 0) {
        close(fd);
    }
    free(temporary);
    return result;
}

/* ---------------------------------------------------------------------------------------- opening
 */

static int state_paths_make(struct opening *opening)
{
    struct datadir *datadir = &opening->datadir;
    datadir->warm_path =
        path_make(opening, "%s/%" PRIu64 "/warm", opening->state_directory, datadir->state);
    datadir->manifest_path =
        path_make(opening, "%s/%" PRIu64 "/manifest", opening->state_directory, datadir->state);
    datadir->cold_path = path_make(opening, "%s/%" PRIu64, opening->cold_directory, datadir->state);
    return datadir->warm_path != NULL && datadir->cold_path != NULL &&
                   datadir->manifest_path != NULL
               ? 0
               : -1;
}

static int cold_file_refuse(const struct opening *opening, const char *path, const char *name)
{
    (void)name;
    (void)fail(opening,
               "%s belongs to another data directory: %s has no data. Is its disk mounted? If that "
               "data is lost or given up, empty %s, too",
               path, opening->directory, opening->cold_directory);
    return COLD_HAS_FILES;
}

/* A new state would remove the cold values of any other state, and take over its history. */
static int cold_entry_check(const struct opening *opening, const char *path, const char *name)
{
    uint64_t state;
    return state_name_parse(name, &state) || strcmp(path, opening->datadir.history_path) == 0
               ? directory_each(opening, path, cold_file_refuse)
               : 0;
}

/* The same for its warm tier. */
static int state_entry_check(const struct opening *opening, const char *path, const char *name)
{
    uint64_t state;
    if (!state_name_parse(name, &state)) {
        return 0;
    }
    char *warm = path_make(opening, "%s/warm", path);
    int result = warm != NULL ? exists(opening, warm) : -1;
    if (result > 0) {
        result = fail(opening, "%s is missing, but %s exists", opening->current_path, warm);
    }
    free(warm);
    return result;
}

static int state_create(struct opening *opening, uint64_t state)
{
    struct datadir *datadir = &opening->datadir;
    int result = -1;
    datadir->state = state;
    char *number = path_make(opening, "%s/%" PRIu64, opening->state_directory, datadir->state);
    if (number != NULL && state_paths_make(opening) == 0 &&
        directory_each(opening, opening->state_directory, state_entry_check) == 0 &&
        directory_each(opening, opening->cold_directory, cold_entry_check) == 0 &&
        directory_make(opening, datadir->cold_path) == 0 && directory_make(opening, number) == 0) {
        result = current_write(opening);
    }
    free(number);
    return result;
}

/* ---- Directories of other states ---- */

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *where)
{
    (void)status;
    (void)type;
    (void)where;
    return remove(path);
}

/* Removes a directory with its content. It may be absent. */
static int tree_remove(const struct opening *opening, const char *path)
{
    if (nftw(path, remove_one, 8, FTW_DEPTH | FTW_PHYS) == 0 || errno == ENOENT) {
        return 0;
    }
    return fail_errno(opening, "remove", path);
}

static int other_remove(const struct opening *opening, const char *path, const char *name)
{
    uint64_t state;
    return state_name_parse(name, &state) && state != opening->datadir.state
               ? tree_remove(opening, path)
               : 0;
}

/* Removes the directories of all other states. */
static int others_remove(const struct opening *opening, const char *directory)
{
    return directory_each(opening, directory, other_remove);
}

static int state_find(struct opening *opening)
{
    if (current_read(opening) != 0 || state_paths_make(opening) != 0) {
        return -1;
    }
    const int has_cold = exists(opening, opening->datadir.cold_path);
    if (has_cold < 0) {
        return -1;
    }
    if (has_cold == 0) {
        return fail(
            opening,
            "%s is missing, but holds the cold values of %s: is its disk mounted? "
            "After a change of cold_dir, move the former one's files there. If they are lost, "
            "--rejoin gets all data from the other nodes",
            opening->datadir.cold_path, opening->directory);
    }
    return others_remove(opening, opening->state_directory) == 0 &&
                   others_remove(opening, opening->cold_directory) == 0
               ? 0
               : -1;
}

static int fixed_paths_make(struct opening *opening, const char *cold_directory)
{
    struct datadir *datadir = &opening->datadir;
    const char *directory = opening->directory;
    const bool cold_inside = *cold_directory == '\0';
    datadir->log_path = path_make(opening, "%s/log", directory);
    datadir->former_log_path = path_make(opening, "%s/raft", directory);
    datadir->identity_path = path_make(opening, "%s/node", directory);
    opening->state_directory = path_make(opening, "%s/state", directory);
    opening->current_path = path_make(opening, "%s/state/CURRENT", directory);
    opening->cold_directory = path_make(opening, "%s%s", cold_inside ? directory : cold_directory,
                                        cold_inside ? "/cold" : "");
    if (opening->cold_directory != NULL) {
        datadir->history_path = path_make(opening, "%s/history", opening->cold_directory);
    }
    return datadir->log_path != NULL && datadir->former_log_path != NULL &&
                   datadir->identity_path != NULL && opening->state_directory != NULL &&
                   opening->current_path != NULL && datadir->history_path != NULL
               ? 0
               : -1;
}

static int open_all(struct opening *opening, const char *cold_directory)
{
    struct datadir *datadir = &opening->datadir;
    const char *directory = opening->directory;
    if (fixed_paths_make(opening, cold_directory) != 0) {
        return -1;
    }
    if (directory_make(opening, directory) != 0 ||
        lock_take(opening, directory, &datadir->lock_fd) != 0) {
        return -1;
    }
    const int old = exists(opening, opening->current_path);
    if (old < 0 || directory_make(opening, opening->state_directory) != 0 ||
        directory_make(opening, opening->cold_directory) != 0 ||
        lock_take(opening, opening->cold_directory, &datadir->cold_lock_fd) != 0) {
        return -1;
    }
    return old ? state_find(opening) : state_create(opening, 1);
}

int datadir_open(const char *directory, const char *cold_directory, struct datadir *ret_datadir,
                 char *error_text, size_t error_text_size)
{
    struct opening opening = {.datadir = {.lock_fd = -1, .cold_lock_fd = -1},
                              .directory = directory,
                              .error_text = error_text,
                              .error_text_size = error_text_size};
    int result = open_all(&opening, cold_directory);
    opening.datadir.state_directory = opening.state_directory;
    opening.datadir.cold_directory = opening.cold_directory;
    if (result == 0) {
        *ret_datadir = opening.datadir;
    } else {
        datadir_close(&opening.datadir);
    }
    free(opening.current_path);
    return result;
}

/* Prepares `ret_opening` for the functions that replace the state, as if the directory were being
 * opened. Returns false if out of memory. */
static bool datadir_reopen(const struct datadir *datadir, struct opening *ret_opening,
                           char *error_text, size_t error_text_size)
{
    *ret_opening = (struct opening){
        .datadir = {.state = datadir->state + 1, .is_upgraded = datadir->is_upgraded},
        .cold_directory = datadir->cold_directory,
        .state_directory = datadir->state_directory,
        .error_text = error_text,
        .error_text_size = error_text_size};
    ret_opening->current_path = path_make(ret_opening, "%s/CURRENT", datadir->state_directory);
    return ret_opening->current_path != NULL;
}

int datadir_next(const struct datadir *datadir, struct datadir_next *ret_next, char *error_text,
                 size_t error_text_size)
{
    struct opening opening;
    if (!datadir_reopen(datadir, &opening, error_text, error_text_size)) {
        return -1;
    }
    char *number =
        path_make(&opening, "%s/%" PRIu64, opening.state_directory, opening.datadir.state);
    int result = -1;
    if (number != NULL && state_paths_make(&opening) == 0 && tree_remove(&opening, number) == 0 &&
        tree_remove(&opening, opening.datadir.cold_path) == 0) {
        result = directory_make(&opening, number);
    }
    struct datadir_next next = {.warm_path = opening.datadir.warm_path,
                                .cold_path = opening.datadir.cold_path,
                                .manifest_path = opening.datadir.manifest_path};
    if (result == 0) {
        *ret_next = next;
    } else {
        datadir_next_free(&next);
    }
    free(number);
    free(opening.current_path);
    return result;
}

void datadir_next_free(struct datadir_next *next)
{
    free(next->warm_path);
    free(next->cold_path);
    free(next->manifest_path);
}

int datadir_next_commit(const struct datadir *datadir, char *error_text, size_t error_text_size)
{
    struct opening opening;
    if (!datadir_reopen(datadir, &opening, error_text, error_text_size)) {
        return -1;
    }
    int result = current_write(&opening);
    free(opening.current_path);
    return result;
}

int datadir_upgrade(struct datadir *datadir, char *error_text, size_t error_text_size)
{
    struct opening opening;
    if (datadir->is_upgraded) {
        return 0;
    }
    if (!datadir_reopen(datadir, &opening, error_text, error_text_size)) {
        return -1;
    }
    opening.datadir.state = datadir->state;
    opening.datadir.is_upgraded = datadir->is_upgraded = true;
    int result = current_write(&opening);
    free(opening.current_path);
    return result;
}

int datadir_node_remove(const struct datadir *datadir, char *error_text, size_t error_text_size)
{
    const struct opening opening = {.error_text = error_text, .error_text_size = error_text_size};
    return tree_remove(&opening, datadir->history_path) == 0 &&
                   tree_remove(&opening, datadir->log_path) == 0 &&
                   tree_remove(&opening, datadir->identity_path) == 0 &&
                   directory_sync(&opening, datadir->cold_directory) == 0
               ? parent_sync(&opening, datadir->state_directory)
               : -1;
}

static void lock_remove(const struct opening *opening, const char *directory)
{
    char *path = path_make(opening, "%s/lock", directory);
    if (path != NULL) {
        unlink(path);
    }
    free(path);
}

void datadir_discard(struct datadir *datadir)
{
    char ignored[512], *directory = strdup(datadir->state_directory);
    const struct opening opening = {.error_text = ignored, .error_text_size = sizeof(ignored)};
    (void)others_remove(&opening, datadir->cold_directory);
    (void)tree_remove(&opening, datadir->state_directory);
    lock_remove(&opening, datadir->cold_directory);
    if (directory != NULL) {
        lock_remove(&opening, dirname(directory));
    }
    free(directory);
    datadir_close(datadir);
}

/* ---- Data that is of no use ---- */

static void opening_close(struct opening *opening)
{
    datadir_close(&opening->datadir);
    free(opening->state_directory);
    free(opening->cold_directory);
    free(opening->current_path);
}

static const char *loss_find(struct opening *opening, const char *mark_path)
{
    if (exists(opening, mark_path) > 0) {
        return "data_dir does not have the data that the cluster expects";
    }
    if (exists(opening, opening->current_path) == 0) {
        return directory_each(opening, opening->cold_directory, cold_entry_check) == COLD_HAS_FILES
                   ? "the data of data_dir is lost, or its disk is not mounted"
                   : NULL;
    }
    return current_read(opening) == 0 && state_paths_make(opening) == 0 &&
                   exists(opening, opening->datadir.cold_path) == 0
               ? "the data of cold_dir is lost, or its disk is not mounted"
               : NULL;
}

const char *datadir_loss(const char *directory, const char *cold_directory)
{
    struct opening opening = {.datadir = {.lock_fd = -1, .cold_lock_fd = -1},
                              .directory = directory};
    char *mark_path = path_make(&opening, "%s/node.wrong", directory);
    const char *loss = mark_path != NULL && fixed_paths_make(&opening, cold_directory) == 0
                           ? loss_find(&opening, mark_path)
                           : NULL;
    free(mark_path);
    opening_close(&opening);
    return loss;
}

static int all_remove(const struct opening *opening)
{
    static const char *const names[] = {"state", "log", "raft", "restore", "node"};
    int result = others_remove(opening, opening->cold_directory) == 0 &&
                         tree_remove(opening, opening->datadir.history_path) == 0
                     ? directory_sync(opening, opening->cold_directory)
                     : -1;
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && result == 0; i++) {
        char *path = path_make(opening, "%s/%s", opening->directory, names[i]);
        result = path != NULL && tree_remove(opening, path) == 0
                     ? directory_sync(opening, opening->directory)
                     : -1;
        free(path);
    }
    return result;
}

/* The new state gets a number that no earlier one had. If the disk was only unmounted and returns, its files are
 * then not taken for those of this state. The mark goes last. */
static int state_renew(struct opening *opening, const char *mark_path)
{
    return all_remove(opening) == 0 && directory_make(opening, opening->state_directory) == 0 &&
                   state_create(opening, clock_wall_ms()) == 0 &&
                   tree_remove(opening, mark_path) == 0
               ? directory_sync(opening, opening->directory)
               : -1;
}

int datadir_empty(const char *directory, const char *cold_directory, char *error_text,
                  size_t error_text_size)
{
    static const char mark[] = "it was stopped while it deleted its data. Start it with --rejoin";
    struct opening opening = {.datadir = {.lock_fd = -1, .cold_lock_fd = -1},
                              .directory = directory,
                              .error_text = error_text,
                              .error_text_size = error_text_size};
    char *mark_path = path_make(&opening, "%s/node.wrong", directory);
    int result = -1;
    if (mark_path != NULL && fixed_paths_make(&opening, cold_directory) == 0 &&
        directory_make(&opening, directory) == 0 &&
        lock_take(&opening, directory, &opening.datadir.lock_fd) == 0 &&
        directory_make(&opening, opening.cold_directory) == 0 &&
        lock_take(&opening, opening.cold_directory, &opening.datadir.cold_lock_fd) == 0) {
        result = file_replace(mark_path, mark, strlen(mark)) == 0
                     ? state_renew(&opening, mark_path)
                     : fail_errno(&opening, "write", mark_path);
    }
    free(mark_path);
    opening_close(&opening);
    return result;
}

void datadir_close(struct datadir *datadir)
{
    if (datadir->cold_lock_fd >= 0) {
        close(datadir->cold_lock_fd);
    }
    if (datadir->lock_fd >= 0) {
        close(datadir->lock_fd);
    }
    free(datadir->history_path);
    free(datadir->log_path);
    free(datadir->former_log_path);
    free(datadir->identity_path);
    free(datadir->warm_path);
    free(datadir->cold_path);
    free(datadir->manifest_path);
    free(datadir->state_directory);
    free(datadir->cold_directory);
}
