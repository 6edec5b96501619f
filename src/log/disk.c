/* See disk.h. Segments are named NUMBER.log. A thread prepares and removes them; the owner's thread
 * reads, and gives synced writes to the writer.
 *
 * Writes go past the page cache where the file system allows that. So an error belongs to its
 * write, and no later one can hide it. */
#include "log/disk.h"

#include "base/disk.h"
#include "log/files.h"
#include "log/worker.h"
#include "log/writer.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define NAME_BYTES      24 /* 16 digits and the suffix */
#define RECORD_NAME     "vote"
#define ZEROS_BYTES     (1u << 20)
#define XFS_SUPER_MAGIC 0x58465342
/* Segments that were given up, and wait to be used again. */
#define GIVEN_UP_MAX 2

struct log_disk {
    int folder;
    struct log_worker *worker;
    struct log_writer *writer;
    bool overwrites; /* The file system writes a block again in its place */

    int write_fd; /* -1: none */
    uint64_t write_segment;
    int read_fd; /* -1: none */
    uint64_t read_segment;

    struct log_job prepare;
    uint64_t segment; /* To be prepared */
    uint64_t bytes;
    bool preparing;

    /* Only for the worker */
    uint64_t given_up[GIVEN_UP_MAX];
    unsigned n_given_up;
};

struct removal {
    struct log_job job;
    struct log_disk *disk;
    uint64_t segment;
};

static void segment_name(uint64_t segment, char ret_name[NAME_BYTES])
{
    snprintf(ret_name, NAME_BYTES, LOG_DISK_SEGMENT_NAME,
             (unsigned long long)segment % 10000000000000000);
}

/* ---- On the worker: preparing and removing ---- */

static int write_zeros(int fd, uint64_t bytes)
{
    void *zeros;
    if (posix_memalign(&zeros, LOG_BLOCK_BYTES, ZEROS_BYTES) != 0) {
        return -ENOMEM;
    }
    memset(zeros, 0, ZEROS_BYTES);
    int error = 0;
    for (uint64_t at = 0; at < bytes && error == 0;) {
        size_t part = bytes - at < ZEROS_BYTES ? (size_t)(bytes - at) : ZEROS_BYTES;
        ssize_t n = pwrite(fd, zeros, part, (off_t)at);
        if (n > 0) {
            at += (uint64_t)n;
        } else if (n == 0 || errno != EINTR) {
            error = n == 0 ? -ENOSPC : -errno;
        }
    }
    free(zeros);
    return error;
}

static int segment_make(const struct log_disk *disk, const char *name, uint64_t bytes)
{
    int fd = disk_open_direct(disk->folder, name, O_WRONLY | O_CREAT | O_TRUNC, LOG_BLOCK_BYTES);
    if (fd < 0) {
        return fd;
    }
    int error = fallocate(fd, 0, 0, (off_t)bytes) == 0 ? 0 : -errno;
    if (error == -EOPNOTSUPP) {
        error = ftruncate(fd, (off_t)bytes) == 0 ? 0 : -errno;
    }
    if (error == 0 && disk->overwrites) {
        error = write_zeros(fd, bytes);
    }
    if (error == 0 && fsync(fd) != 0) {
        error = -errno;
    }
    close(fd);
    if (error == 0 && fsync(disk->folder) != 0) {
        error = -errno;
    }
    if (error != 0) {
        unlinkat(disk->folder, name, 0);
    }
    return error;
}

/* Uses a segment that was given up, if it is large enough. Its first block names another segment, and all its groups
 * belong to that one. False: there is none. */
static bool segment_reuse(struct log_disk *disk, const char *name, uint64_t bytes)
{
    while (disk->n_given_up > 0) {
        char old[NAME_BYTES];
        struct stat status;
        segment_name(disk->given_up[--disk->n_given_up], old);
        if (fstatat(disk->folder, old, &status, 0) == 0 && (uint64_t)status.st_size >= bytes &&
            renameat(disk->folder, old, disk->folder, name) == 0) {
            if (fsync(disk->folder) == 0) {
                return true;
            }
            unlinkat(disk->folder, name, 0);
        } else {
            unlinkat(disk->folder, old, 0);
        }
    }
    return false;
}

static int prepare(struct log_job *job)
{
    struct log_disk *disk = (struct log_disk *)((char *)job - offsetof(struct log_disk, prepare));
    char name[NAME_BYTES];
    segment_name(disk->segment, name);
    return segment_reuse(disk, name, disk->bytes) ? 0 : segment_make(disk, name, disk->bytes);
}

static int remove_segment(struct log_job *job)
{
    struct removal *removal = (struct removal *)job;
    struct log_disk *disk = removal->disk;
    char name[NAME_BYTES];
    if (disk->n_given_up < GIVEN_UP_MAX) {
        disk->given_up[disk->n_given_up++] = removal->segment;
        return 0;
    }
    segment_name(removal->segment, name);
    unlinkat(disk->folder, name, 0);
    return 0;
}

static void removal_free(struct log_job *job)
{
    free((struct removal *)job);
}

/* ---- Open and close ---- */

static int folder_open(const char *directory, int *ret_fd)
{
    bool is_new = mkdir(directory, 0700) == 0;
    if (!is_new && errno != EEXIST) {
        return -errno;
    }
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return -errno;
    }
    if (is_new) {
        int parent = openat(fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        int error = parent < 0 || fsync(parent) != 0 ? -errno : 0;
        if (parent >= 0) {
            close(parent);
        }
        if (error != 0) {
            close(fd);
            return error;
        }
    }
    *ret_fd = fd;
    return 0;
}

int log_disk_open(const char *directory, int event_fd, struct log_disk **ret_disk)
{
    struct log_disk *disk = calloc(1, sizeof(*disk));
    if (disk == NULL) {
        return -ENOMEM;
    }
    disk->read_fd = disk->write_fd = -1;
    disk->prepare.run = prepare;
    int error = folder_open(directory, &disk->folder);
    if (error != 0) {
        free(disk);
        return error;
    }
    struct statfs status;
    disk->overwrites = fstatfs(disk->folder, &status) == 0 &&
                       (status.f_type == EXT4_SUPER_MAGIC || status.f_type == XFS_SUPER_MAGIC);
    disk->worker = log_worker_new("log files", event_fd);
    disk->writer = log_writer_new(event_fd);
    if (disk->worker == NULL || disk->writer == NULL) {
        log_disk_close(disk);
        return -ENOMEM;
    }
    *ret_disk = disk;
    return 0;
}

static void close_if_open(int *fd)
{
    if (*fd >= 0) {
        close(*fd);
    }
    *fd = -1;
}

void log_disk_close(struct log_disk *disk)
{
    log_writer_free(disk->writer);
    log_worker_free(disk->worker);
    close_if_open(&disk->write_fd);
    close_if_open(&disk->read_fd);
    close(disk->folder);
    free(disk);
}

/* ---- Reading ---- */

int log_disk_list(struct log_disk *disk, uint64_t **ret_numbers, size_t *ret_n)
{
    return log_files_list(disk->folder, ".log", ret_numbers, ret_n);
}

static int reader(struct log_disk *disk, uint64_t segment)
{
    if (disk->read_fd >= 0 && disk->read_segment == segment) {
        return 0;
    }
    char name[NAME_BYTES];
    close_if_open(&disk->read_fd);
    segment_name(segment, name);
    disk->read_fd = openat(disk->folder, name, O_RDONLY | O_CLOEXEC);
    disk->read_segment = segment;
    return disk->read_fd < 0 ? -errno : 0;
}

int log_disk_size(struct log_disk *disk, uint64_t segment, uint64_t *ret_bytes)
{
    struct stat status;
    int error = reader(disk, segment);
    if (error == 0 && fstat(disk->read_fd, &status) != 0) {
        error = -errno;
    }
    if (error == 0) {
        *ret_bytes = (uint64_t)status.st_size;
    }
    return error;
}

int log_disk_read(struct log_disk *disk, uint64_t segment, uint64_t offset, void *buffer,
                  size_t bytes, size_t *ret_n)
{
    int error = reader(disk, segment);
    return error == 0 ? log_file_read(disk->read_fd, offset, buffer, bytes, ret_n) : error;
}

int log_disk_sync(struct log_disk *disk, uint64_t segment)
{
    int error = reader(disk, segment);
    return error != 0 || fdatasync(disk->read_fd) == 0 ? error : -errno;
}

/* ---- Writing ---- */

int log_disk_write(struct log_disk *disk, uint64_t segment, uint64_t offset, const void *buffer,
                   size_t bytes)
{
    if (disk->write_fd < 0 || disk->write_segment != segment) {
        char name[NAME_BYTES];
        close_if_open(&disk->write_fd);
        segment_name(segment, name);
        int fd = disk_open_direct(disk->folder, name, O_WRONLY | O_DSYNC, LOG_BLOCK_BYTES);
        if (fd < 0) {
            return fd;
        }
        disk->write_fd = fd;
        disk->write_segment = segment;
    }
    return log_writer_begin(disk->writer, disk->write_fd, offset, buffer, bytes);
}

int log_disk_written(struct log_disk *disk, bool wait)
{
    return log_writer_result(disk->writer, wait);
}

int log_disk_prepare(struct log_disk *disk, uint64_t segment, uint64_t bytes)
{
    assert(!disk->preparing);
    disk->segment = segment;
    disk->bytes = bytes;
    disk->preparing = true;
    log_worker_begin(disk->worker, &disk->prepare);
    return 0;
}

int log_disk_prepared(struct log_disk *disk, bool wait)
{
    assert(disk->preparing);
    int error = log_worker_result(disk->worker, &disk->prepare, wait);
    disk->preparing = error == -EINPROGRESS;
    return error;
}

static struct log_job *removal_new(struct log_disk *disk, uint64_t segment)
{
    struct removal *removal = calloc(1, sizeof(*removal));
    if (removal == NULL) {
        return NULL;
    }
    removal->job.run = remove_segment;
    removal->job.done = removal_free;
    removal->disk = disk;
    removal->segment = segment;
    return &removal->job;
}

void log_disk_remove(struct log_disk *disk, uint64_t segment)
{
    if (disk->read_segment == segment) {
        close_if_open(&disk->read_fd);
    }
    struct log_job *removal = removal_new(disk, segment);
    if (removal != NULL) { /* Else the segment stays until the next start */
        log_worker_begin(disk->worker, removal);
    }
}

/* ---- Term and vote ---- */

int log_disk_record_read(struct log_disk *disk, unsigned copy, void *ret_block)
{
    assert(copy < LOG_DISK_COPIES);
    memset(ret_block, 0, LOG_BLOCK_BYTES);
    int fd = openat(disk->folder, RECORD_NAME, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return errno == ENOENT ? 0 : -errno;
    }
    ssize_t n = pread(fd, ret_block, LOG_BLOCK_BYTES, (off_t)copy * LOG_BLOCK_BYTES);
    int error = n < 0 ? -errno : 0;
    close(fd);
    return error;
}

int log_disk_record_write(struct log_disk *disk, unsigned copy, const void *block)
{
    assert(copy < LOG_DISK_COPIES);
    bool is_new = faccessat(disk->folder, RECORD_NAME, F_OK, 0) != 0;
    int fd = openat(disk->folder, RECORD_NAME, O_WRONLY | O_CREAT | O_DSYNC | O_CLOEXEC, 0600);
    if (fd < 0) {
        return -errno;
    }
    ssize_t n = pwrite(fd, block, LOG_BLOCK_BYTES, (off_t)copy * LOG_BLOCK_BYTES);
    int error = n == (ssize_t)LOG_BLOCK_BYTES ? 0 : n < 0 ? -errno : -ENOSPC;
    if (error == 0 && is_new && fsync(disk->folder) != 0) {
        error = -errno;
    }
    close(fd);
    return error;
}
