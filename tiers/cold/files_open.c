/* Opens the directory of segment files: see cold_files_open in cold/files.h.
 *
 * 1. Register the segments that the index knows.
 * 2. Check that each file exists and is long enough, and check the newest headers.
 * 3. Truncate any bytes that a crash has left beyond a segment's recorded end.
 * 4. Delete the files that the index does not know. The caller has verified that the directory
 *    belongs to this index (cold_owner.h).
 *
 * If a check fails, no segment is changed, and the message is one sentence that names the file.
 * Opening runs before any other thread starts. A purge, which erases old values from disk, later
 * repeats steps 3 and 4 on the engine's background thread.
 */
#include "cold/files.h"

#include "base/file.h"
#include "uring/uring.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file system may allocate this much beyond a file's end for its own purposes. */
#define ALLOCATED_SLACK (256u << 10)

/* The headers of this many of the newest segments are checked at open. Opening every file of a
 * large disk would make a restart slow. Scans check the other headers, and reads check their own
 * records. */
#define HEADERS_CHECKED_MAX 64

static int open_fail(char *error_text, size_t error_text_size, int error, const char *what,
                     const char *directory, const char *name)
{
    snprintf(error_text, error_text_size, "cannot %s %s%s%s: %s", what, directory,
             name[0] == '\0' ? "" : "/", name, strerror(error));
    return uring_status(error);
}

/* Opens the directory. Creates it durably if it is absent. */
static int directory_open(struct cold_files *files, char *error_text, size_t error_text_size)
{
    bool made = file_folder_make(AT_FDCWD, files->directory, 0750) == 0;
    if (!made && errno != EEXIST) {
        return open_fail(error_text, error_text_size, errno, "create", files->directory, "");
    }
    files->directory_fd = file_open(AT_FDCWD, files->directory, O_RDONLY | O_DIRECTORY, 0);
    if (files->directory_fd == -1) {
        return open_fail(error_text, error_text_size, errno, "open", files->directory, "");
    }
    if (!made) {
        return 0;
    }

    if (file_parent_sync(files->directory) != 0) {
        return open_fail(error_text, error_text_size, errno, "make durable", files->directory, "");
    }
    return 0;
}

static int is_segment(const struct dirent *entry)
{
    uint64_t id;
    return cold_name_parse(entry->d_name, &id);
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

/* Registers a segment file that the index does not know, with its size on disk. Ignores a file that
 * is not regular, or is shorter than a block. Returns 0 or an errno value. */
static int register_unknown_file(struct cold_files *files, uint64_t id, const char *name)
{
    struct stat status;
    if (fstatat(files->directory_fd, name, &status, 0) != 0) {
        return errno;
    }
    const uint64_t bytes = cold_align_down((uint64_t)status.st_size);
    if (bytes == 0 || !S_ISREG(status.st_mode)) {
        return 0;
    }
    return cold_files_add(files, id, bytes) == 0 ? 0 : ENOMEM;
}

/* Deletes the segment files that the index does not know. If `takes` is true, it registers them
 * instead. */
static int handle_unknown_files(struct cold_files *files, bool takes, char *error_text,
                                size_t error_text_size)
{
    struct dirent **entries;
    const int n = scandirat(files->directory_fd, ".", &entries, is_segment, by_name);
    if (n < 0) {
        return open_fail(error_text, error_text_size, errno, "list", files->directory, "");
    }
    int status = 0;
    bool deleted = false;
    for (int i = 0; i < n; i++) {
        const char *name = entries[i]->d_name;
        uint64_t id;
        if (status == 0 && cold_name_parse(name, &id) && !cold_files_has(files, id)) {
            int error = 0;
            if (takes) {
                error = register_unknown_file(files, id, name);
            } else if (file_unlink(files->directory_fd, name) != 0) {
                error = errno;
            }
            if (error != 0) {
                status = open_fail(error_text, error_text_size, error, takes ? "read" : "delete",
                                   files->directory, name);
            }
            deleted = !takes;
        }
        free(entries[i]);
    }
    free(entries);
    if (status != 0) {
        return status;
    }
    if (deleted && file_sync(files->directory_fd) != 0) {
        return open_fail(error_text, error_text_size, errno, "delete unused segments in",
                         files->directory, "");
    }
    return 0;
}

/* Checks the size of a known segment. If `cuts` is true, it also truncates any bytes that a crash
 * has left beyond that size. */
static int known_check_size(struct cold_files *files, const struct cold_file *file, bool cuts,
                            char *error_text, size_t error_text_size)
{
    const struct cold_name name = cold_name_of(file->id);
    struct stat status;
    if (fstatat(files->directory_fd, name.text, &status, AT_SYMLINK_NOFOLLOW) != 0) {
        int error = errno;
        int code =
            open_fail(error_text, error_text_size, error, "find", files->directory, name.text);
        return error == ENOENT ? TIERS_CORRUPT : code;
    }
    if (file->bytes == 0 || file->bytes % COLD_BLOCK_BYTES != 0) {
        snprintf(error_text, error_text_size,
                 "%s/%s: the index names an impossible size of %" PRIu64 " bytes", files->directory,
                 name.text, file->bytes);
        return TIERS_CORRUPT;
    }
    uint64_t size = (uint64_t)status.st_size;
    if (!S_ISREG(status.st_mode) || size < file->bytes) {
        snprintf(error_text, error_text_size,
                 "%s/%s has %" PRIu64 " bytes, but the index expects %" PRIu64, files->directory,
                 name.text, size, file->bytes);
        return TIERS_CORRUPT;
    }
    /* Check the allocated size, too: blocks that were preallocated before a crash may lie beyond
     * the file's end. */
    uint64_t allocated = (uint64_t)status.st_blocks * 512;
    if (!cuts || (size == file->bytes && allocated <= file->bytes + ALLOCATED_SLACK)) {
        return 0;
    }
    int fd = file_open(files->directory_fd, name.text, O_WRONLY, 0);
    int error = fd == -1 || file_truncate(fd, file->bytes) != 0 ? errno : 0;
    if (fd != -1) {
        (void)close(fd);
    }
    if (error != 0) {
        return open_fail(error_text, error_text_size, error, "cut", files->directory, name.text);
    }
    return 0;
}

static int tails_cut(struct cold_files *files, const struct cold_file *active, char *error_text,
                     size_t error_text_size)
{
    for (size_t i = 0; i < files->n; i++) {
        if (files->items[i] == active || files->items[i]->bytes == 0) {
            continue;
        }
        const int status =
            known_check_size(files, files->items[i], true, error_text, error_text_size);
        const bool is_tolerated = status == TIERS_CORRUPT && files->accepts_damage;
        if (status != 0 && !is_tolerated) {
            return status;
        }
    }
    return 0;
}

int cold_files_tidy(struct cold_files *files, const struct cold_file *active, char *error_text,
                    size_t error_text_size)
{
    const int status = tails_cut(files, active, error_text, error_text_size);
    if (status != 0) {
        return status;
    }
    return handle_unknown_files(files, false, error_text, error_text_size);
}

static int known_check_header(struct cold_files *files, const struct cold_file *file,
                              char *error_text, size_t error_text_size)
{
    const struct cold_name name = cold_name_of(file->id);
    int fd = file_open(files->directory_fd, name.text, O_RDONLY, 0);
    if (fd == -1) {
        return open_fail(error_text, error_text_size, errno, "open", files->directory, name.text);
    }

    unsigned char block[COLD_BLOCK_BYTES] = {0};
    ssize_t n = file_read(fd, block, sizeof(block), 0);
    int error = n < 0 ? errno : 0;
    (void)close(fd);
    if (error != 0) {
        return open_fail(error_text, error_text_size, error, "read", files->directory, name.text);
    }

    struct cold_header header;
    int status = cold_header_read(file->id, block, &header);
    if (status == TIERS_VERSION) {
        snprintf(error_text, error_text_size,
                 "%s/%s has format version %u, but this program reads versions %d to %d",
                 files->directory, name.text, cold_header_version(block),
                 COLD_SEGMENT_FORMAT_OLDEST, COLD_SEGMENT_FORMAT);
    } else if (status != 0) {
        snprintf(error_text, error_text_size, "%s/%s has a damaged segment header",
                 files->directory, name.text);
    }
    return status;
}

/* Checks the sizes of all known segments, and the headers of the newest ones. Changes no file. */
static int known_check_all(struct cold_files *files, char *error_text, size_t error_text_size)
{
    for (size_t i = 0; i < files->n; i++) {
        int status = known_check_size(files, files->items[i], false, error_text, error_text_size);
        if (status == 0 && files->n - i <= HEADERS_CHECKED_MAX) {
            status = known_check_header(files, files->items[i], error_text, error_text_size);
            /* Tolerate a read error here. Later scans find out whether it is a bad sector or
             * temporary. */
            if (status == TIERS_IO && files->accepts_damage) {
                continue;
            }
        }
        const bool is_tolerated = status == TIERS_CORRUPT && files->accepts_damage;
        if (status != 0 && !is_tolerated) {
            return status;
        }
    }
    return 0;
}

/* Returns true if at least one known segment has its file, or if the index knows no segment. */
static bool has_any(const struct cold_files *files)
{
    for (size_t i = 0; i < files->n; i++) {
        if (faccessat(files->directory_fd, cold_name_of(files->items[i]->id).text, F_OK, 0) == 0) {
            return true;
        }
    }
    return files->n == 0;
}

static int known_compare(const void *a, const void *b)
{
    uint64_t left = ((const struct cold_known *)a)->id;
    uint64_t right = ((const struct cold_known *)b)->id;
    return left < right ? -1 : left > right;
}

static int known_add(struct cold_files *files, const struct cold_known *known, size_t n_known)
{
    if (n_known == 0) {
        return 0;
    }
    struct cold_known *sorted = malloc(n_known * sizeof(*sorted));
    if (sorted == NULL) {
        return TIERS_NO_MEMORY;
    }
    memcpy(sorted, known, n_known * sizeof(*sorted));
    qsort(sorted, n_known, sizeof(*sorted), known_compare);

    int status = 0;
    for (size_t i = 0; i < n_known; i++) {
        if (i > 0 && sorted[i].id == sorted[i - 1].id) {
            status = TIERS_INVALID;
            break;
        }
        status = cold_files_add(files, sorted[i].id, sorted[i].bytes);
        if (status != 0) {
            break;
        }
    }
    free(sorted);
    return status;
}

int cold_files_open(struct cold_files *files, const struct cold_options *options,
                    const struct cold_known *known, size_t n_known, char *error_text,
                    size_t error_text_size)
{
    const char *directory = options->directory;
    memset(files, 0, sizeof(*files));
    files->directory_fd = -1;
    TAILQ_INIT(&files->idle);
    atomic_init(&files->direct, options->direct_io);
    pthread_mutex_init(&files->lock, NULL);

    files->directory = strdup(directory);
    int status = TIERS_NO_MEMORY;
    if (files->directory != NULL) {
        status = known_add(files, known, n_known);
    }
    if (status != 0) {
        snprintf(error_text, error_text_size, "cannot list the cold segments of %s: %s", directory,
                 status == TIERS_INVALID ? "the index names one twice" : "out of memory");
        goto fail;
    }
    status = directory_open(files, error_text, error_text_size);
    if (status != 0) {
        goto fail;
    }
    files->accepts_damage = options->accepts_damage && has_any(files);
    status = known_check_all(files, error_text, error_text_size);
    if (status != 0) {
        goto fail;
    }
    /* Truncate and delete files only after all checks, so that a refused open changes nothing. */
    status = tails_cut(files, NULL, error_text, error_text_size);
    if (status != 0) {
        goto fail;
    }
    status = handle_unknown_files(files, options->as_found, error_text, error_text_size);
    if (status != 0) {
        goto fail;
    }
    return 0;

fail:
    cold_files_close(files);
    return status;
}
