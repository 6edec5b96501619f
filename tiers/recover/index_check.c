/* Checks a closed index, and tells read errors from damage: see tiers_index_check in
 * tiers/finding.h. Runs on the caller's thread.
 *
 * 1. Read the whole file, bypassing the page cache. Only then may LMDB map it, since an unreadable
 *    page would crash the process.
 * 2. If all reads succeed, let the warm tier check the content. So damage is reported only for a
 *    file that could be read completely.
 * 3. If a read fails, read other places, to tell one bad page from a failing disk.
 */
#include "tiers/finding.h"

#include "base/damage_site.h"
#include "base/error_text.h"
#include "base/file.h"
#include "engine/cold_owner.h"
#include "tiers/lmdb_version.h"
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

struct check {
    const char *directory;
    char path[WARM_PATH_BYTES];
    int fd;
    uint64_t file_bytes;
    unsigned char *chunk;
    char *error_text;
    size_t error_text_size;
};

/* Whether the 4 KiB at `offset` can be read and are not all zeros. Zeros prove nothing: the kernel
 * returns a hole of a sparse file without asking the disk. */
static bool has_content(const struct check *check, int fd, uint64_t offset)
{
    assert(fd >= 0);
    assert(offset % UNIT_BYTES == 0);
    ssize_t n = file_read(fd, check->chunk, UNIT_BYTES, offset);
    while (n > 0 && check->chunk[n - 1] == 0) {
        n--;
    }
    return n > 0;
}

/* Whether the disk still returns any data. Tries evenly spaced places of the index, and then the
 * file COLD_OWNER_MARK_NAME beside it. */
static bool disk_reads_elsewhere(const struct check *check)
{
    for (uint64_t i = 0; i < SAMPLES; i++) {
        if (has_content(check, check->fd,
                        check->file_bytes / UNIT_BYTES * i / SAMPLES * UNIT_BYTES)) {
            return true;
        }
    }
    const struct file_path path = file_path_of("%s/" COLD_OWNER_MARK_NAME, check->directory);
    const int fd = warm_uncached_open(path.text, check->chunk, UNIT_BYTES);
    if (fd < 0) {
        return false;
    }
    const bool reads = has_content(check, fd, 0);
    (void)close(fd);
    return reads;
}

/* Whether the 4 KiB at `offset` can be read. Sets the error text if not. */
static bool can_read_unit(const struct check *check, uint64_t offset)
{
    assert(check->fd >= 0);
    assert(offset % UNIT_BYTES == 0);
    if (file_read(check->fd, check->chunk, UNIT_BYTES, offset) >= 0) {
        return true;
    }
    error_text_print(check->error_text, check->error_text_size,
                     "cannot read %s at byte %" PRIu64 ": %s", check->path, offset,
                     strerror(errno));
    return false;
}

/* Whether the whole file can be read. Tries `*offset` first, where an earlier check has failed.
 * After a failure, `*offset` is the unreadable place. */
static bool can_read_file(const struct check *check, uint64_t *offset)
{
    if (!can_read_unit(check, *offset)) {
        return false;
    }
    for (uint64_t start = 0; start < check->file_bytes; start += CHUNK_BYTES) {
        if (file_read(check->fd, check->chunk, CHUNK_BYTES, start) >= 0) {
            continue;
        }
        for (uint64_t at = start; at < start + CHUNK_BYTES; at += UNIT_BYTES) {
            if (!can_read_unit(check, at)) {
                *offset = at;
                return false;
            }
        }
    }
    return true;
}

/* Appends the source location of the check that found the damage to the error text, unless the warm
 * tier has done so. */
static void name_failed_check(const struct check *check)
{
    if (check->error_text != NULL && check->error_text_size > 0 &&
        strstr(check->error_text, " (found at ") == NULL) {
        (void)warm_damage_site_append(check->error_text, check->error_text_size);
    }
}

/* Runs the three steps that the head of this file lists. */
static enum tiers_finding check_content(const struct check *check, uint64_t *offset)
{
    assert(check->file_bytes > 0);
    if (can_read_file(check, offset)) {
        bool has_damaged_blocks = false;
        damage_site_clear();
        const int error = warm_index_check(check->directory, &has_damaged_blocks, check->error_text,
                                           check->error_text_size);
        if (error == 0) {
            return has_damaged_blocks ? TIERS_FOUND_DAMAGED_BLOCKS : TIERS_FOUND_NOTHING;
        }
        if (error == TIERS_CORRUPT) {
            name_failed_check(check);
            return TIERS_FOUND_DAMAGED_INDEX;
        }
        if (error != TIERS_IO || can_read_file(check, offset)) {
            return TIERS_FOUND_OTHER;
        }
    }
    return disk_reads_elsewhere(check) ? TIERS_FOUND_UNREADABLE_PAGE : TIERS_FOUND_READ_ERROR;
}

/* Opens the index file, and checks its content if it is a regular file and not empty. The caller
 * closes `check->fd`. */
static enum tiers_finding check_file(struct check *check, uint64_t *offset)
{
    struct stat status = {0};
    check->fd = warm_uncached_open(check->path, check->chunk, UNIT_BYTES);
    const int cause = check->fd < 0 || fstat(check->fd, &status) != 0 ? errno : 0;
    if (cause != 0 && cause != ENOENT) {
        error_text_print(check->error_text, check->error_text_size, "cannot open %s: %s",
                         check->path, strerror(cause));
        return cause == EIO ? TIERS_FOUND_READ_ERROR : TIERS_FOUND_OTHER;
    }
    if (status.st_size == 0) {
        error_text_print(check->error_text, check->error_text_size, "%s is missing or empty",
                         check->path);
        return TIERS_FOUND_NO_INDEX;
    }
    if (!S_ISREG(status.st_mode)) {
        error_text_print(check->error_text, check->error_text_size, "%s is not a file",
                         check->path);
        return TIERS_FOUND_OTHER;
    }
    check->file_bytes = (uint64_t)status.st_size;
    return check_content(check, offset);
}

enum tiers_finding tiers_index_check(const char *warm_dir, uint64_t *offset, char *error_text,
                                     size_t error_text_size)
{
    assert(*offset % UNIT_BYTES == 0);
    if (tiers_lmdb_version_check(error_text, error_text_size) != 0) {
        return TIERS_FOUND_OTHER;
    }
    struct check check = {.directory = warm_dir,
                          .chunk = aligned_alloc(UNIT_BYTES, CHUNK_BYTES),
                          .error_text = error_text,
                          .error_text_size = error_text_size};
    if (check.chunk == NULL) {
        error_text_print(error_text, error_text_size, "out of memory");
        return TIERS_FOUND_OTHER;
    }
    snprintf(check.path, sizeof(check.path), "%s/data.mdb", warm_dir);
    const enum tiers_finding finding = check_file(&check, offset);
    if (check.fd >= 0) {
        (void)close(check.fd);
    }
    free(check.chunk);
    return finding;
}
