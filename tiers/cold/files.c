/* The registry of the cold tier's segment files, and their descriptors: see cold/files.h.
 *
 * A segment can be deleted while others read it. cold_files_delete removes it from the registry and
 * unlinks its file, so that nobody finds it any more. Readers that acquired it before keep the
 * descriptor. After the last reader, the mover (the engine's background thread) closes the file,
 * and the file system frees the space.
 *
 * Freeing may make the file system discard blocks on the disk, and wait. The disk may do nothing
 * else meanwhile. So no reader closes a deleted file, and the mover truncates large files step by
 * step. Other threads can use the disk between two steps.
 */
#include "cold/files.h"

#include "base/array.h"
#include "base/file.h"
#include "uring/uring.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Large files are truncated in steps of this size. On a disk that frees 5 GB/s, one step blocks
 * other I/O for a few milliseconds. */
#define CUT_BYTES ((uint64_t)16 << 20)

/* ---- The in-memory lists of segment files ---- */

static bool is_below(const void *item, const void *id)
{
    return (*(struct cold_file *const *)item)->id < *(const uint64_t *)id;
}

/* The index of the first item whose id is not below `id`. */
static size_t items_find(const struct cold_files *files, uint64_t id)
{
    return array_count_before_sized(files->items, files->n, sizeof(struct cold_file *), is_below,
                                    &id);
}

static int items_append(struct cold_files *files, struct cold_file *file)
{
    assert(files->n == 0 || files->items[files->n - 1]->id < file->id);
    if (!array_reserve(&files->items, &files->capacity, files->n + 1)) {
        return TIERS_NO_MEMORY;
    }
    files->items[files->n++] = file;
    atomic_store(&files->count, files->n);
    return 0;
}

static struct cold_file *file_new(uint64_t id, uint64_t bytes)
{
    struct cold_file *file = calloc(1, sizeof(*file));
    if (file == NULL) {
        return NULL;
    }
    file->id = id;
    file->bytes = bytes;
    file->fd = -1;
    file->cut_fd = -1;
    return file;
}

static void file_free(struct cold_file *file)
{
    assert(file->users == 0);
    if (file->fd != -1) {
        (void)close(file->fd);
    }
    if (file->cut_fd != -1) {
        (void)close(file->cut_fd);
    }
    free(file);
}

/* Frees the disk space of an unlinked file, or of a shortened segment's tail, in steps. Then frees
 * `file`. */
static void file_remove(struct cold_file *file)
{
    uint64_t bytes = file->bytes;
    while (file->cut_fd != -1 && bytes > file->kept_bytes + CUT_BYTES) {
        bytes -= CUT_BYTES;
        /* If a step fails, the code below frees all the remaining space at once. */
        if (file_truncate(file->cut_fd, bytes) != 0) {
            break;
        }
    }
    if (file->cut_fd != -1 && file->kept_bytes > 0) {
        (void)file_truncate(file->cut_fd, file->kept_bytes);
    }
    file_free(file);
}

static void idle_file_remove(struct cold_files *files, struct cold_file *file)
{
    assert(files->n_idle > 0 && file->fd != -1);
    TAILQ_REMOVE(&files->idle, file, in_idle);
    files->n_idle--;
}

static void removable_add(struct cold_files *files, struct cold_file *file)
{
    file->next_removable = files->removable;
    files->removable = file;
}

int cold_files_add(struct cold_files *files, uint64_t id, uint64_t bytes)
{
    struct cold_file *file = file_new(id, bytes);
    if (file == NULL) {
        return TIERS_NO_MEMORY;
    }
    int status = items_append(files, file);
    if (status != 0) {
        free(file);
        return status;
    }
    atomic_fetch_add(&files->bytes, bytes);
    return 0;
}

bool cold_files_has(const struct cold_files *files, uint64_t id)
{
    size_t i = items_find(files, id);
    return i < files->n && files->items[i]->id == id;
}

void cold_files_close(struct cold_files *files)
{
    cold_files_sweep(files);
    for (size_t i = 0; i < files->n; i++) {
        file_free(files->items[i]);
    }
    free(files->items);
    if (files->directory_fd != -1) {
        (void)close(files->directory_fd);
    }
    free(files->directory);
    pthread_mutex_destroy(&files->lock);
}

/* ---- Creating, shortening and deleting files, on the mover's thread ---- */

/* Opens a segment file, without O_DIRECT if the file system refuses that flag. Returns the
 * descriptor, or -1 with errno set. */
static int open_maybe_direct(struct cold_files *files, const char *name, int flags)
{
    if (atomic_load(&files->direct)) {
        int fd = file_open(files->directory_fd, name, flags | O_DIRECT, 0640);
        if (fd != -1 && !file_direct_fits(fd, COLD_BLOCK_BYTES)) {
            cold_files_refuse_direct(files, fd);
        }
        if (fd != -1 || errno != EINVAL) {
            return fd;
        }
        atomic_store(&files->direct, false);
        /* open(2) may have made the file before it refused the flag. */
        flags &= ~O_EXCL;
    }
    return file_open(files->directory_fd, name, flags, 0640);
}

int cold_files_descriptor(const struct cold_files *files, uint64_t id, int flags)
{
    return file_open(files->directory_fd, cold_name_of(id).text, flags, 0);
}

int cold_files_create(struct cold_files *files, uint64_t id, struct cold_file **ret_file,
                      int *ret_fd)
{
    const struct cold_name name = cold_name_of(id);
    struct cold_file *file = file_new(id, 0);
    if (file == NULL) {
        return TIERS_NO_MEMORY;
    }
    int status;
    int fd = open_maybe_direct(files, name.text, O_WRONLY | O_CREAT | O_EXCL);
    if (fd == -1) {
        status = uring_status(errno);
        goto fail;
    }
    pthread_mutex_lock(&files->lock);
    status = items_append(files, file);
    pthread_mutex_unlock(&files->lock);
    if (status != 0) {
        goto fail;
    }
    *ret_file = file;
    *ret_fd = fd;
    return 0;

fail:
    if (fd != -1) {
        (void)close(fd);
        (void)file_unlink(files->directory_fd, name.text);
    }
    file_free(file);
    return status;
}

void cold_files_publish(struct cold_files *files, struct cold_file *file, uint64_t bytes)
{
    pthread_mutex_lock(&files->lock);
    assert(bytes >= file->bytes);
    atomic_fetch_add(&files->bytes, bytes - file->bytes);
    file->bytes = bytes;
    pthread_mutex_unlock(&files->lock);
}

/* Marks a file that has left the registry as deleted, and queues it for cold_files_sweep if it has
 * no user. Its first `kept_bytes` stay on disk. The caller holds the lock. */
static void file_drop(struct cold_files *files, struct cold_file *file, uint64_t kept_bytes)
{
    assert(!file->deleted && kept_bytes <= file->bytes);
    atomic_fetch_sub(&files->bytes, file->bytes - kept_bytes);
    atomic_fetch_add(&files->dropped_bytes, file->bytes - kept_bytes);
    file->deleted = true;
    file->kept_bytes = kept_bytes;
    if (file->users == 0) {
        if (file->fd != -1) {
            idle_file_remove(files, file);
        }
        removable_add(files, file);
    }
}

void cold_files_shorten(struct cold_files *files, uint64_t id, uint64_t bytes)
{
    struct cold_file *shorter = file_new(id, bytes);
    if (shorter == NULL) {
        return;
    }
    shorter->shortened = true;
    pthread_mutex_lock(&files->lock);
    size_t i = items_find(files, id);
    assert(i < files->n && files->items[i]->id == id && files->items[i]->bytes > bytes);
    struct cold_file *file = files->items[i];
    files->items[i] = shorter;
    file_drop(files, file, bytes);
    pthread_mutex_unlock(&files->lock);

    file->cut_fd = cold_files_descriptor(files, id, O_WRONLY);
    cold_files_sweep(files);
}

bool cold_files_delete(struct cold_files *files, uint64_t id)
{
    pthread_mutex_lock(&files->lock);
    size_t i = items_find(files, id);
    /* `file` stays valid after the unlock, because only this thread frees a struct cold_file. */
    struct cold_file *file = NULL;
    if (i < files->n && files->items[i]->id == id) {
        file = files->items[i];
        files->n--;
        memmove(files->items + i, files->items + i + 1,
                (files->n - i) * sizeof(struct cold_file *));
        atomic_store(&files->count, files->n);
        file_drop(files, file, 0);
    }
    pthread_mutex_unlock(&files->lock);
    if (file == NULL) {
        return false;
    }

    const struct cold_name name = cold_name_of(id);
    if (file->bytes > CUT_BYTES) {
        file->cut_fd = file_open(files->directory_fd, name.text, O_WRONLY, 0);
    }
    /* If unlink fails, the file is deleted as a leftover when the cold tier is next opened. */
    (void)file_unlink(files->directory_fd, name.text);
    cold_files_sweep(files);
    return true;
}

void cold_files_sweep(struct cold_files *files)
{
    pthread_mutex_lock(&files->lock);
    struct cold_file *file = files->removable;
    files->removable = NULL;
    pthread_mutex_unlock(&files->lock);
    while (file != NULL) {
        struct cold_file *next = file->next_removable;
        uint64_t bytes = file->bytes - file->kept_bytes;
        file_remove(file);
        atomic_fetch_sub(&files->dropped_bytes, bytes);
        file = next;
    }
}

bool cold_files_deleted(struct cold_files *files, const struct cold_file *file)
{
    pthread_mutex_lock(&files->lock);
    bool deleted = file->deleted;
    pthread_mutex_unlock(&files->lock);
    return deleted;
}

uint64_t cold_files_after(struct cold_files *files, uint64_t id, uint64_t but)
{
    pthread_mutex_lock(&files->lock);
    uint64_t found = 0;
    for (size_t i = items_find(files, id + 1); i < files->n && found == 0; i++) {
        if (files->items[i]->bytes > 0 && files->items[i]->id != but) {
            found = files->items[i]->id;
        }
    }
    pthread_mutex_unlock(&files->lock);
    return found;
}

/* Reopens the segment if its name now refers to another file of full size, such as a restored copy.
 * Segments are deleted by name. Without this, damage found in the old file would get the good copy
 * deleted. */
void cold_files_follow(struct cold_files *files, const struct cold_file *file)
{
    struct stat opened, named;
    const struct cold_name name = cold_name_of(file->id);
    if (fstat(file->fd, &opened) != 0 || fstatat(files->directory_fd, name.text, &named, 0) != 0 ||
        opened.st_ino == named.st_ino || (uint64_t)named.st_size < file->bytes) {
        return;
    }
    const int fd = open_maybe_direct(files, name.text, O_RDONLY);
    if (fd != -1) {
        (void)dup3(fd, file->fd, O_CLOEXEC);
        (void)close(fd);
    }
}

void cold_files_cut(struct cold_files *files, const struct cold_file *file)
{
    const int fd = cold_files_descriptor(files, file->id, O_WRONLY);
    if (fd == -1) {
        return;
    }
    /* A failure only wastes space: nobody reads beyond the durable size. */
    (void)file_truncate(fd, file->bytes);
    (void)close(fd);
}

/* ---- Acquiring and reading files, on any thread ---- */

int cold_files_acquire(struct cold_files *files, uint64_t id, struct cold_file **ret_file,
                       uint64_t *ret_bytes)
{
    pthread_mutex_lock(&files->lock);
    size_t i = items_find(files, id);
    if (i == files->n || files->items[i]->id != id) {
        pthread_mutex_unlock(&files->lock);
        return TIERS_STALE;
    }
    struct cold_file *file = files->items[i];
    if (file->users++ == 0 && file->fd != -1) {
        idle_file_remove(files, file);
    }
    bool open_needed = file->fd == -1;
    uint64_t bytes = file->bytes;
    pthread_mutex_unlock(&files->lock);

    if (open_needed) {
        int fd = open_maybe_direct(files, cold_name_of(id).text, O_RDONLY);
        int error = fd == -1 ? errno : 0;
        /* Turn off read-ahead, so that the page cache does not read beyond a record when direct I/O
         * is off. Scans read large pieces anyway. */
        if (error == 0) {
            (void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
        }

        /* Another thread may have opened or deleted the file meanwhile. */
        pthread_mutex_lock(&files->lock);
        bool deleted = file->deleted;
        bool open_here = error == 0 && file->fd == -1;
        if (open_here) {
            file->fd = fd;
        }
        bool open_now = file->fd != -1;
        pthread_mutex_unlock(&files->lock);
        if (error == 0 && !open_here) {
            (void)close(fd);
        }
        if (!open_now) {
            cold_files_release(files, file);
            if (error != ENOENT) {
                return uring_status(error);
            }
            return deleted ? TIERS_STALE : TIERS_CORRUPT;
        }
    }
    *ret_file = file;
    *ret_bytes = bytes;
    return 0;
}

void cold_files_release(struct cold_files *files, struct cold_file *file)
{
    int fd_unused = -1;
    pthread_mutex_lock(&files->lock);
    assert(file->users > 0);
    file->users--;
    if (file->users == 0 && file->deleted) {
        removable_add(files, file);
    } else if (file->users == 0 && file->fd != -1) {
        TAILQ_INSERT_TAIL(&files->idle, file, in_idle);
        files->n_idle++;
        if (files->n_idle > COLD_DESCRIPTORS_MAX) {
            struct cold_file *oldest = TAILQ_FIRST(&files->idle);
            idle_file_remove(files, oldest);
            fd_unused = oldest->fd;
            oldest->fd = -1;
        }
    }
    pthread_mutex_unlock(&files->lock);
    if (fd_unused != -1) {
        (void)close(fd_unused);
    }
}

bool cold_files_is_open(struct cold_files *files, uint64_t id, uint32_t *ret_dictionary)
{
    pthread_mutex_lock(&files->lock);
    size_t i = items_find(files, id);
    const struct cold_file *file =
        i < files->n && files->items[i]->id == id ? files->items[i] : NULL;
    bool is_open = file == NULL || (file->fd != -1 && file->dictionary_known);
    *ret_dictionary = file != NULL ? file->dictionary : 0;
    pthread_mutex_unlock(&files->lock);
    return is_open;
}

void cold_files_dictionary_note(struct cold_files *files, struct cold_file *file,
                                uint32_t dictionary)
{
    pthread_mutex_lock(&files->lock);
    file->dictionary_known = true;
    file->dictionary = dictionary;
    pthread_mutex_unlock(&files->lock);
}

void cold_files_refuse_direct(struct cold_files *files, int fd)
{
    int flags = fcntl(fd, F_GETFL);
    if (flags == -1 || (flags & O_DIRECT) == 0) {
        return;
    }
    atomic_store(&files->direct, false);
    (void)fcntl(fd, F_SETFL, flags & ~O_DIRECT);
}

int cold_files_read(struct cold_files *files, const struct cold_file *file, void *bytes,
                    size_t n_bytes, uint64_t offset)
{
    ssize_t n = file_read(file->fd, bytes, n_bytes, offset);
    if (n < 0 && errno == EINVAL) {
        cold_files_refuse_direct(files, file->fd);
        n = file_read(file->fd, bytes, n_bytes, offset);
    }
    if (n < 0) {
        return uring_status(errno);
    }
    return (size_t)n < n_bytes ? TIERS_CORRUPT : 0;
}
