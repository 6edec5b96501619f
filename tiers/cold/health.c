/* Decides whether the cold disk works (cold/health.h). A check takes these steps:
 *
 * 1. Look for the directory, and for one segment file: a different one each time.
 * 2. Write and read a probe file, so that the check also notices the failure of an idle disk.
 * 3. Consider the errors of recent real reads and writes, because a disk may fail only in parts.
 *
 * A lack of space, memory or descriptors is no failure of the disk.
 */
#include "cold/health.h"

#include "base/clock.h"
#include "base/error_text.h"
#include "base/file.h"
#include "cold/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PROBE_NAME ".probe"
/* A *place* is the byte range of one read in a segment. Unreadable places that are closer than this
 * count as one. */
#define PLACES_APART_BYTES (64u << 10)
/* A failed write makes the check fail for this long. The engine retries the write much sooner, if
 * it still has something to write. */
#define WRITE_FAILED_MS 10000

void cold_health_open(struct cold_health *health)
{
    pthread_mutex_init(&health->lock, NULL);
}

void cold_health_close(struct cold_health *health)
{
    pthread_mutex_destroy(&health->lock);
}

struct cold_health *cold_health_of(struct cold *cold)
{
    return &cold->health;
}

static bool is_failure(int error)
{
    return uring_status(error) == TIERS_IO || uring_status(error) == TIERS_ACCESS;
}

/* ---- Recording the results of real reads and writes ---- */

static bool is_near(const struct cold_place *one, const struct cold_place *other)
{
    return one->segment == other->segment &&
           one->offset < other->offset + other->bytes + PLACES_APART_BYTES &&
           other->offset < one->offset + one->bytes + PLACES_APART_BYTES;
}

/* Records the result of a read. A failure adds its place to the list of bad places, and a success
 * clears the list. But a full list stays until the check can read one of its places again.
 * Otherwise a disk that fails every other read would flap between healthy and failed. */
void cold_health_read(struct cold_health *health, const struct cold_place *place, int error)
{
    if (error == 0) {
        atomic_fetch_add_explicit(&health->reads, 1, memory_order_relaxed);
        if (atomic_load(&health->n_bad) == 0) {
            return;
        }
    } else if (!is_failure(error)) {
        return;
    }
    pthread_mutex_lock(&health->lock);
    unsigned n = atomic_load(&health->n_bad);
    unsigned i = 0;
    while (i < n && !is_near(&health->bad[i], place)) {
        i++;
    }
    if (n < COLD_BAD_PLACES_MAX && error == 0) {
        atomic_store(&health->n_bad, 0);
    } else if (n < COLD_BAD_PLACES_MAX && i == n) {
        health->bad[n] = *place;
        atomic_store(&health->n_bad, n + 1);
    }
    pthread_mutex_unlock(&health->lock);
}

void cold_health_written(struct cold_health *health, int error)
{
    if (error == 0) {
        atomic_fetch_add(&health->writes, 1);
    }
    atomic_store(&health->write_failed_ms, clock_now_ms());
    atomic_store(&health->write_error, is_failure(error) ? error : 0);
}

/* ---- The check. Its steps return 0 or an errno value ---- */

/* Checks that the directory's path still leads to the directory that is open. The descriptor alone
 * proves nothing, because it stays valid after an unmount. */
static int directory_find(const struct cold_files *files)
{
    struct stat opened;
    struct stat named;
    if (fstat(files->directory_fd, &opened) != 0 || stat(files->directory, &named) != 0) {
        return errno == ENOTDIR ? ENOENT : errno;
    }
    return opened.st_dev == named.st_dev && opened.st_ino == named.st_ino ? 0 : ENOENT;
}

/* Checks that the next segment's file exists, cycling through all segments. After a failure, the
 * next call checks the same segment again. With accepts_damage, a missing file is no failure, and
 * its id goes to *ret_missing. */
static int segment_find(struct cold *cold, struct cold_name *ret_name, uint64_t *ret_missing)
{
    uint64_t *found = &cold->health.segment_found;
    uint64_t id = cold_files_after(&cold->files, *found, 0);
    if (id == 0) {
        id = cold_files_after(&cold->files, 0, 0);
    }
    *ret_name = cold_name_of(id);
    struct stat status;
    int error =
        id == 0 || fstatat(cold->files.directory_fd, ret_name->text, &status, 0) == 0 ? 0 : errno;
    /* Ignore the error if the engine itself has deleted the segment meanwhile. */
    if (error != 0 && cold_files_after(&cold->files, id - 1, 0) == id) {
        if (error != ENOENT || !cold->files.accepts_damage) {
            return error;
        }
        *ret_missing = id;
    }
    *found = id;
    return 0;
}

/* Writes the probe file, and reads it back. It overwrites a single block, which costs the disk
 * least. After a failure, *ret_what names the failed step. */
static int probe_try(struct cold *cold, const char **ret_what)
{
    unsigned char block[COLD_BLOCK_BYTES] = {0};
    int fd = file_open(cold->files.directory_fd, PROBE_NAME, O_RDWR | O_CREAT | O_DSYNC, 0640);
    int error = fd == -1 || file_write(fd, block, sizeof(block), 0) != 0 ? errno : 0;
    *ret_what = "write";
    if (error == 0) {
        atomic_fetch_add(&cold->health.writes, 1);
        (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* The read must reach the disk */
        error = file_read(fd, block, sizeof(block), 0) < 0 ? errno : 0;
        *ret_what = "read";
    }
    if (fd != -1) {
        (void)close(fd);
    }
    return error;
}

static int place_read(struct cold *cold, const struct cold_place *place)
{
    struct cold_file *file = NULL;
    uint64_t file_bytes = 0;
    int status = cold_files_acquire(&cold->files, place->segment, &file, &file_bytes);
    if (status != 0) {
        return status == TIERS_IO ? EIO : status == TIERS_ACCESS ? EACCES : 0;
    }
    void *bytes = aligned_alloc(COLD_BLOCK_BYTES, place->bytes);
    int error = 0;
    if (bytes == NULL) {
        error = ENOMEM;
    } else if (file_read(file->fd, bytes, place->bytes, place->offset) < 0) {
        error = errno;
    }
    free(bytes);
    cold_files_release(&cold->files, file);
    return error;
}

/* If the list of bad places is full, reads them again, and clears the list at the first success.
 * Reading the list needs no lock, because no other thread changes a full list. */
static int bad_places_try(struct cold *cold)
{
    struct cold_health *health = &cold->health;
    int error = 0;
    if (atomic_load(&health->n_bad) < COLD_BAD_PLACES_MAX) {
        return 0;
    }
    for (size_t i = 0; i < COLD_BAD_PLACES_MAX; i++) {
        error = place_read(cold, &health->bad[i]);
        if (error == 0) {
            pthread_mutex_lock(&health->lock);
            atomic_store(&health->n_bad, 0);
            pthread_mutex_unlock(&health->lock);
            break;
        }
    }
    return error;
}

int cold_health_check(struct cold *cold, bool writes, uint64_t *ret_missing, char *error_text,
                      size_t error_text_size)
{
    const struct cold_health *health = &cold->health;
    struct cold_name name = {0};
    const char *what = "read";
    int error = directory_find(&cold->files);
    if (error == 0) {
        error = segment_find(cold, &name, ret_missing);
    }
    if (error == ENOENT) {
        error_text_print(error_text, error_text_size,
                         "is gone: %s%s%s was unmounted, removed or replaced",
                         cold->files.directory, name.text[0] != '\0' ? "/" : "", name.text);
        return TIERS_NOT_FOUND;
    }
    if (!is_failure(error) && writes) {
        error = probe_try(cold, &what);
    }
    if (!is_failure(error)) {
        what = "read";
        error = bad_places_try(cold);
    }
    uint64_t failed_ms = atomic_load(&health->write_failed_ms);
    if (!is_failure(error) && clock_now_ms() - failed_ms < WRITE_FAILED_MS) {
        what = "write";
        error = atomic_load(&health->write_error);
    }
    if (!is_failure(error)) {
        return 0;
    }
    error_text_print(error_text, error_text_size, "fails: cannot %s %s: %s", what,
                     cold->files.directory, strerror(error));
    return TIERS_IO;
}
