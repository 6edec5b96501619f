/* Makes a cold directory fit an index from another time (tiers/reconcile.h). Runs on the caller's
 * thread, while the engine is closed.
 *
 * 1. Move the segments that the index does not list. Their ids are then free for new segments.
 * 2. Copy the end of each segment that is too long, and then truncate the segment.
 * 3. Extend each segment that is too short or missing, by a hole. The engine waits for a missing
 *    file to come back, and so do its purges. It treats a hole as damage, and gets over that.
 *
 * Each step can be repeated after a crash.
 */
#include "tiers/reconcile.h"

#include "base/error_text.h"
#include "base/file.h"
#include "base/number.h"
#include "cold/header.h"
#include "engine/cold_owner.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define COPY_BYTES  (64u << 10)
#define PIECE_BYTES (4u << 20)

struct reconcile {
    const char *cold_dir;
    const char *aside_dir;         /* NULL: only count */
    struct warm_segment *segments; /* Those that the index lists, by ascending id */
    size_t n_segments;
    uint64_t newest_id; /* The highest id of a segment file */
    struct tiers_misfit misfit;
    char *error_text;
    size_t error_text_size;
};

static int reconcile_fail(const struct reconcile *reconcile, const char *action, const char *path)
{
    return file_explain(action, path, reconcile->error_text, reconcile->error_text_size);
}

/* ---- Segments that the index does not list ---- */

static int reconcile_id_compare(const void *id, const void *segment)
{
    const uint64_t left = *(const uint64_t *)id;
    const uint64_t right = ((const struct warm_segment *)segment)->id;
    return left < right ? -1 : left > right;
}

static bool reconcile_is_listed(const struct reconcile *reconcile, uint64_t id)
{
    return reconcile->n_segments > 0 &&
           bsearch(&id, reconcile->segments, reconcile->n_segments, sizeof(struct warm_segment),
                   reconcile_id_compare) != NULL;
}

static int reconcile_unlisted(struct reconcile *reconcile, const char *name)
{
    const struct file_path path = file_path_of("%s/%s", reconcile->cold_dir, name);
    struct stat status;
    if (stat(path.text, &status) != 0) {
        return reconcile_fail(reconcile, "look at", path.text);
    }
    reconcile->misfit.surplus_bytes += (uint64_t)status.st_size;
    if (reconcile->aside_dir == NULL) {
        return 0;
    }
    if (file_rename(AT_FDCWD, path.text, file_path_of("%s/%s", reconcile->aside_dir, name).text) !=
        0) {
        return reconcile_fail(reconcile, "move", path.text);
    }
    return 0;
}

static int reconcile_all_unlisted(struct reconcile *reconcile)
{
    struct dirent **entries;
    const int n = scandir(reconcile->cold_dir, &entries, NULL, NULL);
    if (n < 0) {
        return reconcile_fail(reconcile, "list", reconcile->cold_dir);
    }
    int result = 0;
    for (int i = 0; i < n; i++) {
        uint64_t id;
        if (result == 0 && cold_name_parse(entries[i]->d_name, &id)) {
            reconcile->newest_id = number_max(reconcile->newest_id, id);
            if (!reconcile_is_listed(reconcile, id)) {
                result = reconcile_unlisted(reconcile, entries[i]->d_name);
            }
        }
        free(entries[i]);
    }
    free(entries);
    return result;
}

/* ---- Segments that have another size than the index expects ---- */

/* Durably copies the file's bytes from `offset` on into the new file `path`. Returns 0, or -1 with
 * errno. A failure leaves no partial copy, which would fill a full disk further. */
static int reconcile_end_copy(int fd, uint64_t offset, const char *path)
{
    unsigned char buffer[COPY_BYTES];
    const int copy_fd = file_open(AT_FDCWD, path, O_WRONLY | O_CREAT | O_EXCL, 0600);
    if (copy_fd < 0) {
        return -1;
    }
    ssize_t n;
    while ((n = file_read(fd, buffer, sizeof(buffer), offset)) > 0 &&
           file_write(copy_fd, buffer, (size_t)n, FILE_STREAM) == 0) {
        offset += (uint64_t)n;
    }
    if (file_close(copy_fd, n == 0 ? file_sync(copy_fd) : -1) != 0) {
        const int cause = errno;
        (void)file_unlink(AT_FDCWD, path);
        errno = cause;
        return -1;
    }
    return file_parent_sync(path);
}

/* Moves the bytes beyond the segment's size out of its open file, which has `size` bytes. Goes from
 * the end in pieces, so that a nearly full disk needs room for only one piece. */
static int reconcile_shorten(const struct reconcile *reconcile, const struct warm_segment *segment,
                             int fd, uint64_t size)
{
    while (size > segment->bytes) {
        size -= number_min(size - segment->bytes, PIECE_BYTES);
        const struct file_path path = file_path_of("%s/%s.from-%" PRIu64, reconcile->aside_dir,
                                                   cold_name_of(segment->id).text, size);
        if (reconcile_end_copy(fd, size, path.text) != 0 || file_truncate(fd, size) != 0 ||
            file_sync(fd) != 0) {
            return -1;
        }
    }
    return 0;
}

/* Extends the segment's open file, which has `size` bytes, by a hole. An empty file gets a header.
 */
static int reconcile_extend(const struct warm_segment *segment, int fd, uint64_t size)
{
    unsigned char block[COLD_BLOCK_BYTES];
    cold_header_write(segment->id, &(struct cold_header){0}, block);
    if (size == 0 && file_write(fd, block, sizeof(block), 0) != 0) {
        return -1;
    }
    if (file_truncate(fd, segment->bytes) != 0) {
        return -1;
    }
    return file_sync(fd);
}

/* Returns where the records in the first `bytes` of the file end. The segment that was taking
 * appends is preallocated, so its size includes blocks of zeros. */
static uint64_t reconcile_written_bytes(const char *path, uint64_t bytes)
{
    static const unsigned char zeros[COLD_BLOCK_BYTES];
    unsigned char block[COLD_BLOCK_BYTES];
    const int fd = file_open(AT_FDCWD, path, O_RDONLY, 0);
    if (fd < 0) {
        return bytes;
    }
    while (bytes >= sizeof(block) &&
           file_read(fd, block, sizeof(block), bytes - sizeof(block)) == sizeof(block) &&
           memcmp(block, zeros, sizeof(block)) == 0) {
        bytes -= sizeof(block);
    }
    close(fd);
    return bytes;
}

/* Adds a listed segment, whose file has `size` bytes, to the totals. */
static void reconcile_count(struct reconcile *reconcile, const struct warm_segment *segment,
                            const char *path, uint64_t size)
{
    struct tiers_misfit *misfit = &reconcile->misfit;
    uint64_t bytes = number_min(size, segment->bytes);
    misfit->surplus_bytes += size - bytes;
    if (segment->id == reconcile->newest_id) {
        bytes = reconcile_written_bytes(path, bytes);
    }
    if (bytes < segment->bytes) {
        misfit->lacking_segments++;
        misfit->lost_bytes += number_min(segment->live_bytes, segment->bytes - bytes);
    }
}

static int reconcile_listed(struct reconcile *reconcile, const struct warm_segment *segment)
{
    struct stat status = {0};
    const struct file_path path =
        file_path_of("%s/%s", reconcile->cold_dir, cold_name_of(segment->id).text);
    if (stat(path.text, &status) != 0 && errno != ENOENT) {
        return reconcile_fail(reconcile, "look at", path.text);
    }
    const uint64_t size = (uint64_t)status.st_size;
    reconcile_count(reconcile, segment, path.text, size);
    if (size == segment->bytes || reconcile->aside_dir == NULL) {
        return 0;
    }
    const int fd = file_open(AT_FDCWD, path.text, O_RDWR | O_CREAT | O_NOFOLLOW, 0600);
    if (fd < 0) {
        return reconcile_fail(reconcile, "open", path.text);
    }
    const bool is_short = size < segment->bytes;
    const int result = is_short ? reconcile_extend(segment, fd, size)
                                : reconcile_shorten(reconcile, segment, fd, size);
    if (file_close(fd, result) != 0) {
        return reconcile_fail(reconcile, is_short ? "extend" : "set aside the end of", path.text);
    }
    return 0;
}

static int reconcile_files(struct reconcile *reconcile)
{
    if (reconcile_all_unlisted(reconcile) != 0) {
        return -1;
    }
    for (size_t i = 0; i < reconcile->n_segments; i++) {
        if (reconcile_listed(reconcile, &reconcile->segments[i]) != 0) {
            return -1;
        }
    }
    if (reconcile->aside_dir != NULL &&
        (file_path_sync(reconcile->aside_dir) != 0 || file_path_sync(reconcile->cold_dir) != 0)) {
        return reconcile_fail(reconcile, "sync the files of", reconcile->cold_dir);
    }
    return 0;
}

/* ---- Reading the index ---- */

static enum tiers_finding reconcile_finding_of(int error)
{
    return error == TIERS_IO        ? TIERS_FOUND_READ_ERROR
           : error == TIERS_CORRUPT ? TIERS_FOUND_DAMAGED_INDEX
                                    : TIERS_FOUND_OTHER;
}

/* Lists the segments of the index, and checks that the cold directory is not another store's. */
static enum tiers_finding reconcile_survey(struct reconcile *reconcile, struct warm *warm,
                                           const char *warm_dir)
{
    int error = warm_segments(warm, &reconcile->segments, &reconcile->n_segments);
    if (error != 0) {
        error_text_print(reconcile->error_text, reconcile->error_text_size,
                         "cannot list the cold segments: %s", tiers_strerror(error));
        return reconcile_finding_of(error);
    }
    const struct cold_options cold = {.directory = reconcile->cold_dir,
                                      .segment_bytes = COLD_BLOCK_BYTES,
                                      .accepts_damage = true,
                                      .read_depth = 1};
    error = cold_owner_check(warm, warm_dir, &cold, reconcile->segments, reconcile->n_segments,
                             &reconcile->misfit.is_refused, reconcile->error_text,
                             reconcile->error_text_size);
    if (reconcile->misfit.is_refused) {
        return cold_owner_marks_differ(warm_dir, reconcile->cold_dir) ? TIERS_FOUND_MISMATCH
                                                                      : TIERS_FOUND_NOTHING;
    }
    if (error != 0) {
        return reconcile_finding_of(error);
    }
    return TIERS_FOUND_NOTHING;
}

enum tiers_finding tiers_reconcile(const struct tiers_options *options, const char *aside_dir,
                                   struct tiers_misfit *ret_misfit, char *error_text,
                                   size_t error_text_size)
{
    struct reconcile reconcile = {.cold_dir = options->cold_dir,
                                  .aside_dir = aside_dir,
                                  .error_text = error_text,
                                  .error_text_size = error_text_size};
    struct warm *warm = NULL;
    int lock_fd = -1;
    const int error = warm_open(options->warm_dir, options->warm_map_bytes,
                                options->warm_check_bytes_max, &warm, error_text, error_text_size);
    if (error != 0 &&
        (error != TIERS_CORRUPT || warm_open_tolerant(options->warm_dir, options->warm_map_bytes,
                                                      options->warm_check_bytes_max, &warm) != 0)) {
        return reconcile_finding_of(error);
    }
    enum tiers_finding finding = TIERS_FOUND_OTHER;
    if (cold_owner_lock(options->cold_dir, &lock_fd, error_text, error_text_size) != 0) {
        goto done;
    }
    finding = reconcile_survey(&reconcile, warm, options->warm_dir);
    if (finding != TIERS_FOUND_NOTHING) {
        goto done;
    }
    if (reconcile_files(&reconcile) != 0) {
        finding = TIERS_FOUND_OTHER;
        goto done;
    }
    if (aside_dir != NULL) {
        cold_owner_mark(options->warm_dir, options->cold_dir);
    }
    *ret_misfit = reconcile.misfit;

done:
    if (lock_fd >= 0) {
        close(lock_fd);
    }
    free(reconcile.segments);
    warm_close(warm);
    return finding;
}
