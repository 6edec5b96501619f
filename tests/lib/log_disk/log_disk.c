/* See log_disk.h. */
#include "lib/log_disk/log_disk.h"

#include "log/disk.h"
#include "log/format.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILES_MAX    256
#define DISKS_MAX    16
#define SECTOR_BYTES 512u

struct file {
    uint64_t number;
    uint64_t bytes;
    unsigned char *contents;
    bool given_up; /* Removed, or to be used again; a crash may bring it back */
};

struct log_disk {
    struct log_disk_files *files;
};

struct log_disk_files {
    const char *directory;
    struct random *random;
    struct log_disk disk;
    struct file all[FILES_MAX];
    size_t n;
    unsigned char record[LOG_DISK_COPIES][LOG_BLOCK_BYTES];
    unsigned char former_record[LOG_DISK_COPIES][LOG_BLOCK_BYTES];
    unsigned char receipt[LOG_BLOCK_BYTES];
    const struct log_disk_watch *watch; /* Or NULL */
    void *context;
    int event_fd;
    bool crashed;
    unsigned crash_at_vote;
    int refusal, failure;
    bool loses_vote, loses_write;

    bool writing, written;
    int write_error;
    struct log_disk_write write, last_write; /* Under way; the last one that was durable */

    bool preparing, prepared;
    int prepare_error;
    uint64_t new_segment, new_bytes;
    uint64_t reuse_from, purged;
};

static struct log_disk_files *disks[DISKS_MAX];

static struct file *find(struct log_disk_files *files, uint64_t number)
{
    for (size_t i = 0; i < files->n; i++) {
        if (files->all[i].number == number) {
            return &files->all[i];
        }
    }
    return NULL;
}

static void drop(struct log_disk_files *files, struct file *file)
{
    free(file->contents);
    *file = files->all[--files->n];
}

struct log_disk_files *log_disk_files_new(const char *directory, struct random *random)
{
    struct log_disk_files *files = calloc(1, sizeof(*files));
    assert(files != NULL);
    files->directory = directory;
    files->random = random;
    files->event_fd = -1;
    files->disk.files = files;
    for (size_t i = 0; i < DISKS_MAX; i++) {
        if (disks[i] == NULL || strcmp(disks[i]->directory, directory) == 0) {
            disks[i] = files;
            return files;
        }
    }
    abort();
}

void log_disk_files_free(struct log_disk_files *files)
{
    for (size_t i = 0; i < DISKS_MAX; i++) {
        if (disks[i] == files) {
            disks[i] = NULL;
        }
    }
    while (files->n > 0) {
        drop(files, &files->all[0]);
    }
    free(files);
}

void log_disk_files_copy(const struct log_disk_files *from, struct log_disk_files *to)
{
    while (to->n > 0) {
        drop(to, &to->all[0]);
    }
    for (const struct file *file = from->all; file < from->all + from->n; file++) {
        unsigned char *contents = malloc(file->bytes);
        assert(contents != NULL);
        to->all[to->n] = *file;
        to->all[to->n++].contents = memcpy(contents, file->contents, file->bytes);
    }
    memcpy(to->record, from->record, sizeof(to->record));
    memcpy(to->receipt, from->receipt, sizeof(to->receipt));
}

/* ---- Completion and crashes ---- */

/* False: some are missing. *ret_any: some are stored. */
static bool write_sectors(struct log_disk_files *files, bool all, bool *ret_any)
{
    const struct log_disk_write *write = &files->write;
    struct file *file = find(files, write->segment);
    assert(file != NULL);
    if (write->offset + write->bytes > file->bytes) {
        file->contents = realloc(file->contents, write->offset + write->bytes);
        assert(file->contents != NULL);
        memset(file->contents + file->bytes, 0, write->offset + write->bytes - file->bytes);
        file->bytes = write->offset + write->bytes;
    }
    unsigned kept = (unsigned)random_below(files->random, 101); /* In percent */
    size_t n = 0;
    for (size_t at = 0; at < write->bytes; at += SECTOR_BYTES) {
        if (all || random_below(files->random, 100) < kept) {
            memcpy(file->contents + write->offset + at, (const char *)write->buffer + at,
                   SECTOR_BYTES);
            n++;
        }
    }
    *ret_any = n > 0;
    return n == write->bytes / SECTOR_BYTES;
}

/* Undoes the last write that was reported durable. */
static void lose_last_write(struct log_disk_files *files)
{
    const struct log_disk_write *write = &files->last_write;
    const struct file *file = find(files, write->segment);
    if (file != NULL && write->bytes > 0) {
        memset(file->contents + write->offset, 0, write->bytes);
    }
    files->last_write.bytes = 0;
    memset(files->receipt, 0, sizeof(files->receipt));
}

/* Like the real disk, uses a segment that was given up, if there is one. */
static void make_segment(struct log_disk_files *files)
{
    struct file *old = find(files, files->new_segment);
    if (old != NULL) {
        drop(files, old);
    }
    for (size_t i = 0; i < files->n; i++) {
        if (files->all[i].given_up && files->all[i].bytes >= files->new_bytes &&
            files->all[i].number >= files->reuse_from) {
            files->all[i].given_up = false;
            files->all[i].number = files->new_segment;
            return;
        }
    }
    assert(files->n < FILES_MAX);
    files->all[files->n++] = (struct file){.number = files->new_segment,
                                           .bytes = files->new_bytes,
                                           .contents = calloc(1, files->new_bytes)};
}

static void tell(const struct log_disk_files *files)
{
    uint64_t one = 1;
    if (files->event_fd >= 0 && write(files->event_fd, &one, sizeof(one)) != sizeof(one)) {
        abort();
    }
}

bool log_disk_files_busy(const struct log_disk_files *files, enum log_disk_work work)
{
    return !files->crashed && (work == LOG_DISK_WRITE ? files->writing && !files->written
                                                      : files->preparing && !files->prepared);
}

void log_disk_files_finish(struct log_disk_files *files, enum log_disk_work work)
{
    if (!log_disk_files_busy(files, work)) {
        return;
    }
    if (work == LOG_DISK_PREPARATION) {
        files->prepare_error = files->refusal;
        if (files->refusal == 0) {
            make_segment(files);
        }
        files->prepared = true;
    } else {
        files->write_error = files->failure;
        bool any;
        (void)write_sectors(files, files->failure == 0, &any);
        files->written = true;
        if (files->failure == 0) {
            files->last_write = files->write;
            if (files->watch != NULL) {
                files->watch->stored(files->context, &files->write);
            }
        }
    }
    tell(files);
}

void log_disk_files_complete(struct log_disk_files *files)
{
    log_disk_files_finish(files, LOG_DISK_WRITE);
    log_disk_files_finish(files, LOG_DISK_PREPARATION);
}

const struct log_disk_write *log_disk_files_write(const struct log_disk_files *files)
{
    return log_disk_files_busy(files, LOG_DISK_WRITE) ? &files->write : NULL;
}

void log_disk_files_watch(struct log_disk_files *files, const struct log_disk_watch *watch,
                          void *context)
{
    files->watch = watch;
    files->context = context;
}

bool log_disk_files_crash(struct log_disk_files *files)
{
    bool torn = false;
    bool any;
    if (files->crashed) {
        return false;
    }
    if (files->loses_write) {
        lose_last_write(files);
    } else if (files->writing && !files->written) {
        torn = !write_sectors(files, false, &any) && any;
    }
    if (files->loses_vote) {
        memcpy(files->record, files->former_record, sizeof(files->record));
    }
    if (files->preparing && !files->prepared && random_below(files->random, 2) == 0) {
        make_segment(files);
    }
    for (size_t i = files->n; i > 0; i--) {
        if (files->all[i - 1].given_up && random_below(files->random, 2) == 0) {
            drop(files, &files->all[i - 1]);
        } else {
            files->all[i - 1].given_up = false;
        }
    }
    files->crashed = true;
    return torn;
}

void log_disk_files_crash_at_vote(struct log_disk_files *files, unsigned n)
{
    files->crash_at_vote = n;
}

void log_disk_files_refuse(struct log_disk_files *files, int error)
{
    files->refusal = error;
}

void log_disk_files_fail(struct log_disk_files *files, int error)
{
    files->failure = error;
}

void log_disk_files_lose(struct log_disk_files *files, bool vote, bool write)
{
    files->loses_vote = vote;
    files->loses_write = write;
}

bool log_disk_files_damage(struct log_disk_files *files)
{
    for (unsigned tries = 0; tries < 1000 && files->n > 0; tries++) {
        struct file *file = &files->all[random_below(files->random, files->n)];
        size_t at = (size_t)random_below(files->random, file->bytes);
        if (file->contents[at] != 0) {
            file->contents[at] ^= (unsigned char)(1u << random_below(files->random, 8));
            return true;
        }
    }
    return false;
}

void log_disk_files_delete(struct log_disk_files *files, uint64_t segment)
{
    drop(files, find(files, segment));
}

void log_disk_files_damage_at(struct log_disk_files *files, uint64_t segment, uint64_t offset)
{
    const struct file *file = find(files, segment);
    assert(file != NULL && offset < file->bytes);
    file->contents[offset] ^= (unsigned char)(1u << random_below(files->random, 8));
}

bool log_disk_files_damage_last(struct log_disk_files *files)
{
    const struct log_disk_write *write = &files->last_write;
    const struct file *file = find(files, write->segment);
    const size_t at = write->offset > 0 ? write->offset : LOG_BLOCK_BYTES;
    struct log_group group;
    size_t needed;
    if (file == NULL || at >= write->offset + write->bytes ||
        !log_group_decode(file->number, file->contents + at, file->bytes - at, &group, &needed)) {
        return false;
    }
    const uint64_t bit = random_below(files->random, 8 * (LOG_HEADER_BYTES + group.entry.bytes));
    file->contents[at + bit / 8] ^= (unsigned char)(1u << bit % 8);
    return true;
}

/* ---- src/log/disk.h ---- */

int log_disk_open(const char *directory, int event_fd, struct log_disk **ret_disk)
{
    for (size_t i = 0; i < DISKS_MAX; i++) {
        if (disks[i] != NULL && strcmp(disks[i]->directory, directory) == 0) {
            disks[i]->event_fd = event_fd;
            disks[i]->crashed = disks[i]->writing = disks[i]->preparing = false;
            *ret_disk = &disks[i]->disk;
            return 0;
        }
    }
    return -ENOENT;
}

void log_disk_close(struct log_disk *disk)
{
    log_disk_files_complete(disk->files);
    disk->files->writing = disk->files->preparing = false;
    disk->files->event_fd = -1;
}

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

int log_disk_list(struct log_disk *disk, uint64_t **ret_numbers, size_t *ret_n)
{
    struct log_disk_files *files = disk->files;
    uint64_t *numbers = calloc(files->n + 1, sizeof(*numbers));
    assert(numbers != NULL);
    for (size_t i = 0; i < files->n; i++) {
        numbers[i] = files->all[i].number;
        files->all[i].given_up = false;
    }
    qsort(numbers, files->n, sizeof(*numbers), compare);
    *ret_numbers = numbers;
    *ret_n = files->n;
    return 0;
}

int log_disk_size(struct log_disk *disk, uint64_t segment, uint64_t *ret_bytes)
{
    struct file *file = find(disk->files, segment);
    if (file == NULL) {
        return -ENOENT;
    }
    *ret_bytes = file->bytes;
    return 0;
}

int log_disk_read(struct log_disk *disk, uint64_t segment, uint64_t offset, void *buffer,
                  size_t bytes, size_t *ret_n)
{
    struct file *file = find(disk->files, segment);
    if (file == NULL) {
        return -ENOENT;
    }
    uint64_t left = offset < file->bytes ? file->bytes - offset : 0;
    *ret_n = left < bytes ? (size_t)left : bytes;
    memcpy(buffer, file->contents + offset, *ret_n);
    return 0;
}

int log_disk_sync(struct log_disk *disk, uint64_t segment)
{
    return 0;
}

int log_disk_shrink(struct log_disk *disk, uint64_t segment, uint64_t bytes)
{
    struct file *file = find(disk->files, segment);
    assert(file != NULL && bytes <= file->bytes);
    memset(file->contents + bytes, 0, file->bytes - bytes);
    return 0;
}

int log_disk_write(struct log_disk *disk, uint64_t segment, uint64_t offset, const void *buffer,
                   size_t bytes)
{
    struct log_disk_files *files = disk->files;
    /* From now on a crash keeps term and vote: a start would refuse entries of a later term. */
    memcpy(files->former_record, files->record, sizeof(files->record));
    assert(!files->writing && bytes % LOG_BLOCK_BYTES == 0 && offset % LOG_BLOCK_BYTES == 0 &&
           (uintptr_t)buffer % LOG_BLOCK_BYTES == 0 && find(files, segment) != NULL);
    if (files->crashed) {
        return -EIO;
    }
    if (files->failure != 0 && random_below(files->random, 2) == 0) {
        return files->failure; /* Other failures are noticed when the write is done */
    }
    files->writing = true;
    files->written = false;
    files->write = (struct log_disk_write){segment, offset, buffer, bytes};
    if (files->watch != NULL) {
        files->watch->begun(files->context, LOG_DISK_WRITE);
    }
    return 0;
}

int log_disk_written(struct log_disk *disk, bool wait)
{
    struct log_disk_files *files = disk->files;
    assert(files->writing);
    if (wait) {
        log_disk_files_finish(files, LOG_DISK_WRITE);
    }
    if (!files->written && !files->crashed) {
        return -EINPROGRESS;
    }
    files->writing = false;
    return files->written ? files->write_error : -EIO;
}

int log_disk_prepare(struct log_disk *disk, uint64_t segment, uint64_t bytes)
{
    struct log_disk_files *files = disk->files;
    assert(!files->preparing && bytes % LOG_BLOCK_BYTES == 0);
    files->preparing = true;
    files->prepared = false;
    files->new_segment = segment;
    files->new_bytes = bytes;
    if (files->watch != NULL) {
        files->watch->begun(files->context, LOG_DISK_PREPARATION);
    }
    return 0;
}

int log_disk_prepared(struct log_disk *disk, bool wait)
{
    struct log_disk_files *files = disk->files;
    assert(files->preparing);
    if (wait) {
        log_disk_files_finish(files, LOG_DISK_PREPARATION);
    }
    if (!files->prepared && !files->crashed) {
        return -EINPROGRESS;
    }
    files->preparing = false;
    return files->prepared ? files->prepare_error : -EIO;
}

void log_disk_remove(struct log_disk *disk, uint64_t segment)
{
    struct file *file = find(disk->files, segment);
    if (file != NULL) {
        file->given_up = true;
    }
}

void log_disk_rest(struct log_disk *disk)
{
}

void log_disk_reuse_from(struct log_disk *disk, uint64_t segment)
{
    disk->files->reuse_from = segment;
}

void log_disk_purge(struct log_disk *disk, uint64_t serial)
{
    struct log_disk_files *files = disk->files;
    for (size_t i = files->n; i > 0 && !files->crashed; i--) {
        if (files->all[i - 1].number < files->reuse_from) {
            drop(files, &files->all[i - 1]);
        }
    }
    files->purged = files->crashed ? files->purged : serial;
}

int log_disk_purge_result(struct log_disk *disk)
{
    return disk->files->crashed ? -EIO : 0;
}

uint64_t log_disk_purged(struct log_disk *disk)
{
    return disk->files->purged;
}

int log_disk_receipt_read(struct log_disk *disk, void *ret_block)
{
    memcpy(ret_block, disk->files->receipt, LOG_BLOCK_BYTES);
    return 0;
}

void log_disk_receipt_write(struct log_disk *disk, const void *bytes, size_t n)
{
    if (!disk->files->crashed) {
        memcpy(disk->files->receipt, bytes, n);
    }
}

int log_disk_record_read(struct log_disk *disk, unsigned copy, void *ret_block)
{
    memcpy(ret_block, disk->files->record[copy], LOG_BLOCK_BYTES);
    return 0;
}

int log_disk_record_write(struct log_disk *disk, unsigned copy, const void *block)
{
    struct log_disk_files *files = disk->files;
    if (files->crash_at_vote > 0 && --files->crash_at_vote == 0) {
        /* The sector that counts is cut in the middle. */
        memcpy(files->record[copy], block, random_below(files->random, 41));
        log_disk_files_crash(files);
    }
    if (files->crashed) {
        return -EIO;
    }
    if (files->failure != 0) {
        memcpy(files->record[copy], block, random_below(files->random, 41));
        return files->failure;
    }
    memcpy(files->former_record[copy], files->record[copy], LOG_BLOCK_BYTES);
    memcpy(files->record[copy], block, LOG_BLOCK_BYTES);
    return 0;
}
