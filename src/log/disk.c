/* The log's file operations on a real disk. See disk.h.
 *
 * The log is stored in segment files, named NUMBER.log. A worker thread prepares and removes them.
 * The calling thread reads them, and passes synced writes to writer.c. A "purge" deletes all old
 * segment files, so that none of their bytes stay in a reused file. The "receipt" is a record that
 * names the last durable entry.
 *
 * Writes bypass the page cache where the file system allows that. So each write reports its own
 * error, and a later write cannot hide it.
 */
#include "log/disk.h"

#include "base/container.h"
#include "base/disk.h"
#include "base/file.h"
#include "base/worker.h"
#include "log/files.h"
#include "log/receipt_writer.h"
#include "log/writer.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#define PURGED_NAME     "purged" /* File with the last purge's serial number, as text */
#define XFS_SUPER_MAGIC 0x58465342
/* How many discarded segment files are normally kept for reuse. */
#define DISCARDED_MIN 2
/* Up to DISCARDED_MAX discarded files are kept for reuse while writes arrive and the disk has
 * PLENTY_BYTES free. A flush of the node's state discards several segments at once, and reusing
 * them saves filling new files with zeros. */
#define DISCARDED_MAX 8
#define PLENTY_BYTES  (1ull << 30)
/* The limit on removals in the worker's queue. It is far above the number of segments in a log. */
#define REMOVALS_MAX (1u << 20)

struct log_disk {
    int folder;
    const char *directory;
    struct worker *worker;
    struct log_writer *writer;
    struct receipt_writer *receipts;
    bool overwrites; /* The file system overwrites blocks in place (no copy-on-write) */

    int write_fd; /* The open file of write_segment, or -1 */
    uint64_t write_segment;
    int read_fd; /* The open file of read_segment, or -1 */
    uint64_t read_segment;

    struct worker_job prepare;
    uint64_t segment; /* The number of the segment to prepare */
    uint64_t bytes;
    bool preparing;
    bool has_removed; /* A segment was discarded since log_disk_rest() last deleted spare files. */

    struct worker_job purge;
    uint64_t purge_serial;
    _Atomic uint64_t reuse_from;

    /* The discarded segments that are kept for reuse. Only the worker thread uses these fields. */
    uint64_t discarded[DISCARDED_MAX + 1];
    unsigned n_discarded;
};

struct removal {
    struct worker_job job;
    struct log_disk *disk;
    uint64_t segment;
};

/* ---- On the worker: preparing and removing ---- */

/* Gives an open segment file its size and its blocks, and syncs it. */
static int segment_allocate(const struct log_disk *disk, int fd, uint64_t bytes)
{
    int error = file_allocate(fd, 0, 0, bytes) == 0 ? 0 : -errno;
    if (error == -EOPNOTSUPP) {
        error = file_truncate(fd, bytes) == 0 ? 0 : -errno;
    }
    if (error != 0) {
        return error;
    }
    if (disk->overwrites && file_write_zeros(fd, bytes, 0) != 0) {
        return -errno;
    }
    return file_sync(fd) == 0 ? 0 : -errno;
}

/* Creates a segment file, allocates its blocks, and syncs the file and its folder. Removes the file
 * on failure. */
static int segment_make(const struct log_disk *disk, const char *name, uint64_t bytes)
{
    int fd = file_open_direct(disk->folder, name, O_WRONLY | O_CREAT | O_TRUNC, LOG_BLOCK_BYTES);
    if (fd < 0) {
        return -errno;
    }
    int error = segment_allocate(disk, fd, bytes);
    close(fd);
    if (error == 0 && file_sync(disk->folder) != 0) {
        error = -errno;
    }
    if (error != 0) {
        (void)file_unlink(disk->folder, name);
    }
    return error;
}

/* Renames a discarded segment file of at least `bytes` to `name`, and deletes the unsuitable files
 * that it meets. Returns false if no file could be reused. The old contents do no harm: the header
 * and the checksums are valid only for the old segment number. */
static bool segment_reuse(struct log_disk *disk, const char *name, uint64_t bytes)
{
    while (disk->n_discarded > 0) {
        struct stat status;
        const uint64_t segment = disk->discarded[--disk->n_discarded];
        const struct file_path old = log_files_name(segment);
        if (segment >= atomic_load(&disk->reuse_from) &&
            fstatat(disk->folder, old.text, &status, 0) == 0 && (uint64_t)status.st_size >= bytes &&
            file_rename(disk->folder, old.text, name) == 0) {
            if (file_sync(disk->folder) == 0) {
                return true;
            }
            (void)file_unlink(disk->folder, name);
        } else {
            (void)file_unlink(disk->folder, old.text);
        }
    }
    return false;
}

static unsigned discarded_max(const struct log_disk *disk)
{
    struct statvfs fs;
    return disk->overwrites && fstatvfs(disk->folder, &fs) == 0 &&
                   disk_free_bytes(&fs) >= PLENTY_BYTES
               ? DISCARDED_MAX
               : DISCARDED_MIN;
}

static void discarded_trim(struct log_disk *disk, unsigned n_max)
{
    while (disk->n_discarded > n_max) {
        (void)file_unlink(disk->folder, log_files_name(disk->discarded[--disk->n_discarded]).text);
    }
}

static int prepare(struct worker_job *job)
{
    struct log_disk *disk = container_of(job, struct log_disk, prepare);
    const struct file_path name = log_files_name(disk->segment);
    if (segment_reuse(disk, name.text, disk->bytes)) {
        return 0;
    }
    return segment_make(disk, name.text, disk->bytes);
}

static int remove_segment(struct worker_job *job)
{
    struct removal *removal = container_of(job, struct removal, job);
    struct log_disk *disk = removal->disk;
    disk->discarded[disk->n_discarded++] = removal->segment;
    discarded_trim(disk, discarded_max(disk));
    free(removal);
    return 0;
}

static int remove_surplus(struct worker_job *job)
{
    struct removal *removal = container_of(job, struct removal, job);
    discarded_trim(removal->disk, DISCARDED_MIN);
    free(removal);
    return 0;
}

/* Durably deletes all segment files with a number below `reuse_from`, and then stores the purge's
 * serial number. It lists the folder to find the files, since an earlier removal may have failed.
 */
static int purge(struct worker_job *job)
{
    struct log_disk *disk = container_of(job, struct log_disk, purge);
    uint64_t *numbers = NULL;
    size_t n = 0;
    char text[24];
    discarded_trim(disk, 0);
    int error = log_disk_list(disk, &numbers, &n);
    for (size_t i = 0; error == 0 && i < n && numbers[i] < atomic_load(&disk->reuse_from); i++) {
        error = file_unlink(disk->folder, log_files_name(numbers[i]).text) == 0 ? 0 : -errno;
    }
    free(numbers);
    if (error != 0) {
        return error;
    }
    if (file_sync(disk->folder) != 0) {
        return -errno;
    }
    const struct file_path path = file_path_of("%s/" PURGED_NAME, disk->directory);
    const int bytes = snprintf(text, sizeof(text), "%" PRIu64 "\n", disk->purge_serial);
    return file_replace(path.text, text, (size_t)bytes) == 0 ? 0 : -errno;
}

/* ---- Open and close ---- */

int log_disk_open(const char *directory, int event_fd, struct log_disk **ret_disk)
{
    struct log_disk *disk = calloc(1, sizeof(*disk));
    if (disk == NULL) {
        return -ENOMEM;
    }
    disk->read_fd = disk->write_fd = -1;
    disk->prepare.run = prepare;
    disk->purge.run = purge;
    disk->directory = directory;
    disk->folder = file_folder_open(directory);
    if (disk->folder < 0) {
        int error = -errno;
        free(disk);
        return error;
    }
    struct statfs status;
    disk->overwrites = fstatfs(disk->folder, &status) == 0 &&
                       (status.f_type == EXT4_SUPER_MAGIC || status.f_type == XFS_SUPER_MAGIC);
    disk->worker = worker_new("log files", event_fd, REMOVALS_MAX);
    disk->writer = log_writer_new(event_fd);
    disk->receipts = receipt_writer_new(disk->folder, LOG_RECORD_NAME,
                                        (uint64_t)LOG_DISK_COPIES * LOG_BLOCK_BYTES);
    if (disk->worker == NULL || disk->writer == NULL || disk->receipts == NULL) {
        log_disk_close(disk);
        return -ENOMEM;
    }
    *ret_disk = disk;
    return 0;
}

void log_disk_close(struct log_disk *disk)
{
    log_writer_free(disk->writer);
    receipt_writer_free(disk->receipts);
    worker_free(disk->worker);
    file_release(&disk->write_fd);
    file_release(&disk->read_fd);
    close(disk->folder);
    free(disk);
}

/* ---- Reading ---- */

int log_disk_list(struct log_disk *disk, uint64_t **ret_numbers, size_t *ret_n)
{
    return log_files_list(disk->folder, ".log", ret_numbers, ret_n);
}

/* Opens the segment's file as `read_fd`, unless it is open already. */
static int open_for_reading(struct log_disk *disk, uint64_t segment)
{
    if (disk->read_fd >= 0 && disk->read_segment == segment) {
        return 0;
    }
    file_release(&disk->read_fd);
    disk->read_fd = log_files_open(disk->folder, segment, O_RDONLY);
    disk->read_segment = segment;
    return disk->read_fd < 0 ? -errno : 0;
}

int log_disk_size(struct log_disk *disk, uint64_t segment, uint64_t *ret_bytes)
{
    struct stat status;
    int error = open_for_reading(disk, segment);
    if (error != 0) {
        return error;
    }
    if (fstat(disk->read_fd, &status) != 0) {
        return -errno;
    }
    *ret_bytes = (uint64_t)status.st_size;
    return 0;
}

int log_disk_read(struct log_disk *disk, uint64_t segment, uint64_t offset, void *buffer,
                  size_t bytes, size_t *ret_n)
{
    int error = open_for_reading(disk, segment);
    if (error != 0) {
        return error;
    }
    const ssize_t n = file_read(disk->read_fd, buffer, bytes, offset);
    *ret_n = n > 0 ? (size_t)n : 0;
    return n < 0 ? -errno : 0;
}

int log_disk_sync(struct log_disk *disk, uint64_t segment)
{
    int error = open_for_reading(disk, segment);
    if (error != 0) {
        return error;
    }
    return file_sync_data(disk->read_fd) == 0 ? 0 : -errno;
}

/* ---- Writing ---- */

int log_disk_shrink(struct log_disk *disk, uint64_t segment, uint64_t bytes)
{
    const int fd = log_files_open(disk->folder, segment, O_WRONLY);
    if (fd < 0) {
        return -errno;
    }
    return file_close(fd, file_truncate(fd, bytes)) == 0 ? 0 : -errno;
}

int log_disk_write(struct log_disk *disk, uint64_t segment, uint64_t offset, const void *buffer,
                   size_t bytes)
{
    if (disk->write_fd < 0 || disk->write_segment != segment) {
        file_release(&disk->write_fd);
        const int fd = log_files_open(disk->folder, segment, O_WRONLY | O_DSYNC | O_DIRECT);
        if (fd < 0) {
            return -errno;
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
    worker_begin(disk->worker, &disk->prepare);
    return 0;
}

int log_disk_prepared(struct log_disk *disk, bool wait)
{
    assert(disk->preparing);
    int error = worker_result(disk->worker, &disk->prepare, wait);
    disk->preparing = error == -EINPROGRESS;
    return error;
}

/* Queues a removal job for the worker. If there is no memory or the queue is full, the segment
 * files stay until the next start. */
static void removal_begin(struct log_disk *disk, int (*run)(struct worker_job *job),
                          uint64_t segment)
{
    struct removal *removal = calloc(1, sizeof(*removal));
    if (removal == NULL) {
        return;
    }
    removal->job.run = run;
    removal->disk = disk;
    removal->segment = segment;
    if (!worker_give(disk->worker, &removal->job)) {
        free(removal);
    }
}

void log_disk_remove(struct log_disk *disk, uint64_t segment)
{
    if (disk->read_segment == segment) {
        file_release(&disk->read_fd);
    }
    disk->has_removed = true;
    removal_begin(disk, remove_segment, segment);
}

void log_disk_rest(struct log_disk *disk)
{
    if (disk->has_removed) {
        disk->has_removed = false;
        removal_begin(disk, remove_surplus, 0);
    }
}

/* ---- Purges: deleting all old segment files ---- */

void log_disk_reuse_from(struct log_disk *disk, uint64_t segment)
{
    atomic_store(&disk->reuse_from, segment);
}

void log_disk_purge(struct log_disk *disk, uint64_t serial)
{
    disk->purge_serial = serial;
    worker_begin(disk->worker, &disk->purge);
}

int log_disk_purge_result(struct log_disk *disk)
{
    return worker_result(disk->worker, &disk->purge, false);
}

uint64_t log_disk_purged(struct log_disk *disk)
{
    char text[24];
    if (file_load(disk->folder, PURGED_NAME, text, sizeof(text)) <= 0) {
        return 0;
    }
    return strtoull(text, NULL, 10);
}

/* ---- Term, vote and receipt ---- */

int log_disk_receipt_read(struct log_disk *disk, void *ret_block)
{
    return log_files_record_read(disk->folder, LOG_DISK_COPIES, ret_block);
}

void log_disk_receipt_write(struct log_disk *disk, const void *bytes, size_t n)
{
    receipt_writer_give(disk->receipts, bytes, n);
}

int log_disk_record_read(struct log_disk *disk, unsigned copy, void *ret_block)
{
    assert(copy < LOG_DISK_COPIES);
    return log_files_record_read(disk->folder, copy, ret_block);
}

int log_disk_record_write(struct log_disk *disk, unsigned copy, const void *block)
{
    assert(copy < LOG_DISK_COPIES);
    bool is_new = faccessat(disk->folder, LOG_RECORD_NAME, F_OK, 0) != 0;
    int fd = file_open(disk->folder, LOG_RECORD_NAME, O_WRONLY | O_CREAT | O_DSYNC, 0600);
    if (fd < 0) {
        return -errno;
    }
    int error =
        file_write(fd, block, LOG_BLOCK_BYTES, (uint64_t)copy * LOG_BLOCK_BYTES) == 0 ? 0 : -errno;
    if (error == 0 && is_new && file_sync(disk->folder) != 0) {
        error = -errno;
    }
    close(fd);
    return error;
}
