/* tiers_index_check: see tiers/finding.h. The caller's thread.
 *
 * It first reads the file from end to end, past the page cache. Only then may LMDB map it, since an unreadable page
 * would crash the process. So damage is reported only of a file that could be read whole. */
#include "tiers/finding.h"

#include "base/error_text.h"
#include "base/file.h"
#include "owner.h"
#include "warm/private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define UNIT_BYTES  4096u
#define CHUNK_BYTES (1u << 20)
#define SAMPLES     16

struct reading {
    const char *directory;
    char path[WARM_PATH_BYTES];
    int fd;
    uint64_t file_bytes;
    unsigned char *chunk;
    char *error_text;
    size_t error_text_size;
};

/* A hole reads as zeros without the disk. */
static bool has_content(const struct reading *reading, int fd, uint64_t offset)
{
    ssize_t n = file_read(fd, reading->chunk, UNIT_BYTES, offset);
    while (n > 0 && reading->chunk[n - 1] == 0) {
        n--;
    }
    return n > 0;
}

static bool disk_reads_elsewhere(const struct reading *reading)
{
    for (uint64_t i = 0; i < SAMPLES; i++) {
        if (has_content(reading, reading->fd,
                        reading->file_bytes / UNIT_BYTES * i / SAMPLES * UNIT_BYTES)) {
            return true;
        }
    }
    char path[WARM_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/" OWNER_MARK_NAME, reading->directory);
    const int fd = warm_uncached_open(path, reading->chunk, UNIT_BYTES);
    if (fd < 0) {
        return false;
    }
    const bool reads = has_content(reading, fd, 0);
    (void)close(fd);
    return reads;
}

static bool unit_reads(const struct reading *reading, uint64_t offset)
{
    if (file_read(reading->fd, reading->chunk, UNIT_BYTES, offset) >= 0) {
        return true;
    }
    error_text_print(reading->error_text, reading->error_text_size,
                     "cannot read %s at byte %" PRIu64 ": %s", reading->path, offset,
                     strerror(errno));
    return false;
}

static bool file_reads(const struct reading *reading, uint64_t *offset)
{
    if (!unit_reads(reading, *offset)) {
        return false;
    }
    for (uint64_t start = 0; start < reading->file_bytes; start += CHUNK_BYTES) {
        if (file_read(reading->fd, reading->chunk, CHUNK_BYTES, start) >= 0) {
            continue;
        }
        for (uint64_t at = start; at < start + CHUNK_BYTES; at += UNIT_BYTES) {
            if (!unit_reads(reading, at)) {
                *offset = at;
                return false;
            }
        }
    }
    return true;
}

static enum tiers_finding content_check(const struct reading *reading, uint64_t *offset)
{
    if (file_reads(reading, offset)) {
        bool has_damaged_blocks = false;
        const int error = warm_index_check(reading->directory, &has_damaged_blocks,
                                           reading->error_text, reading->error_text_size);
        if (error == 0) {
            return has_damaged_blocks ? TIERS_FOUND_DAMAGED_BLOCKS : TIERS_FOUND_NOTHING;
        }
        if (error == TIERS_CORRUPT) {
            return TIERS_FOUND_DAMAGED_INDEX;
        }
        if (error != TIERS_IO || file_reads(reading, offset)) {
            return TIERS_FOUND_OTHER;
        }
    }
    return disk_reads_elsewhere(reading) ? TIERS_FOUND_UNREADABLE_PAGE : TIERS_FOUND_READ_ERROR;
}

static enum tiers_finding file_check(struct reading *reading, uint64_t *offset)
{
    struct stat status = {0};
    reading->fd = warm_uncached_open(reading->path, reading->chunk, UNIT_BYTES);
    const int cause = reading->fd < 0 || fstat(reading->fd, &status) != 0 ? errno : 0;
    if (cause != 0 && cause != ENOENT) {
        error_text_print(reading->error_text, reading->error_text_size, "cannot open %s: %s",
                         reading->path, strerror(cause));
        return cause == EIO ? TIERS_FOUND_READ_ERROR : TIERS_FOUND_OTHER;
    }
    if (status.st_size == 0) {
        error_text_print(reading->error_text, reading->error_text_size, "%s is missing or empty",
                         reading->path);
        return TIERS_FOUND_NO_INDEX;
    }
    if (!S_ISREG(status.st_mode)) {
        error_text_print(reading->error_text, reading->error_text_size, "%s is not a file",
                         reading->path);
        return TIERS_FOUND_OTHER;
    }
    reading->file_bytes = (uint64_t)status.st_size;
    return content_check(reading, offset);
}

enum tiers_finding tiers_index_check(const char *warm_dir, uint64_t *offset, char *error_text,
                                     size_t error_text_size)
{
    assert(*offset % UNIT_BYTES == 0);
    struct reading reading = {.directory = warm_dir,
                              .chunk = aligned_alloc(UNIT_BYTES, CHUNK_BYTES),
                              .error_text = error_text,
                              .error_text_size = error_text_size};
    if (reading.chunk == NULL) {
        error_text_print(error_text, error_text_size, "out of memory");
        return TIERS_FOUND_OTHER;
    }
    snprintf(reading.path, sizeof(reading.path), "%s/data.mdb", warm_dir);
    const enum tiers_finding finding = file_check(&reading, offset);
    if (reading.fd >= 0) {
        (void)close(reading.fd);
    }
    free(reading.chunk);
    return finding;
}
