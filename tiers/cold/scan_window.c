/* A sliding window over a segment file, with read-ahead, for sequential scans (scan_window.h).
 *
 * If the requested bytes are not in the window, scan_window_hold takes these steps:
 * 1. Move the window to their first block, and grow it if they would not fit.
 * 2. Append the results of the read-ahead requests.
 * 3. Read any bytes that are still missing, and wait for them.
 * 4. Start new read-ahead requests.
 *
 * Failures: a failed read is repeated block by block. An unreadable block or a short file is
 * reported as damage. If io_uring itself fails, the cold tier stops.
 */
#include "cold/scan_window.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

/* With more unreadable blocks than this, the scan reports a failed disk instead of damage. */
#define UNREADABLE_BLOCKS_MAX 256

/* The window has room for the rest of one read and all of the next. The window and the read-ahead
 * buffers share one huge page (COLD_HUGE_PAGE_BYTES). */
#define READ_BYTES   (COLD_BUFFER_BYTES / 2)
#define WINDOW_BYTES (2 * READ_BYTES)
#define MEMORY_BYTES (WINDOW_BYTES + COLD_SCAN_READS_AHEAD * READ_BYTES)
static_assert(MEMORY_BYTES % COLD_HUGE_PAGE_BYTES == 0, "for aligned_alloc");

int scan_window_corrupt(const struct scan_window *window, uint64_t offset, const char *what)
{
    return cold_fail(window->cold, TIERS_CORRUPT,
                     "cold segment %016" PRIx64 " in %s is damaged at offset %" PRIu64 ": %s",
                     window->file->id, window->cold->files.directory, offset, what);
}

static int ring_failed(struct cold *cold, int result)
{
    cold->stopped = true;
    return cold_fail(cold, TIERS_STOPPED, "io_uring failed: %s", strerror(-result));
}

static struct scan_ahead *ahead_at(struct scan_window *window, unsigned i)
{
    return &window->ahead[(window->ahead_first + i) % COLD_SCAN_READS_AHEAD];
}

/* Starts the read-ahead requests for the bytes that follow the window, unless they are already
 * under way. */
static void ahead_begin(struct scan_window *window)
{
    uint64_t from = window->offset + window->length;
    uint64_t end = cold_align_up(window->file_bytes);
    for (unsigned i = 0; i < COLD_SCAN_READS_AHEAD && window->reads_ahead && from < end; i++) {
        struct scan_ahead *ahead = ahead_at(window, i);
        if (!ahead->begun) {
            ahead->op = (struct uring_op){
                .kind = URING_READ,
                .fd = window->file->fd,
                .buffer = ahead->bytes,
                .length = end - from < READ_BYTES ? (uint32_t)(end - from) : READ_BYTES,
                .offset = from,
            };
            uring_submit(window->cold->ring, &ahead->op);
            ahead->begun = true;
        }
        from += ahead->op.length;
    }
}

static int ahead_wait(struct scan_window *window, const struct scan_ahead *ahead)
{
    while (ahead->op.under_way) {
        int result = uring_wait(window->cold->ring);
        if (result < 0) {
            return ring_failed(window->cold, result);
        }
    }
    return 0;
}

/* Waits for all read-ahead requests, and discards their results. */
static int ahead_drop(struct scan_window *window)
{
    int status = 0;
    for (unsigned i = 0; i < COLD_SCAN_READS_AHEAD && status == 0; i++) {
        status = ahead_wait(window, &window->ahead[i]);
        window->ahead[i].begun = false;
    }
    return status;
}

/* Waits for the first read-ahead request, and appends its bytes to the window. If that read has
 * failed, is incomplete or does not adjoin the window, the later requests are useless and are
 * discarded. */
static int ahead_take(struct scan_window *window)
{
    struct scan_ahead *ahead = ahead_at(window, 0);
    if (!ahead->begun) {
        return 0;
    }
    int status = ahead_wait(window, ahead);
    if (status != 0) {
        return status;
    }
    int result = ahead->op.result;
    if (result <= 0 || ahead->op.offset != window->offset + window->length) {
        return ahead_drop(window);
    }
    size_t n = (size_t)result;
    if (ahead->op.offset + n < window->file_bytes) {
        n = cold_align_down(n);
    }
    if (n > window->capacity - window->length) {
        n = window->capacity - window->length;
    }
    memcpy(window->bytes + window->length, ahead->bytes, n);
    window->length += n;
    window->bytes_read += n;
    if (n < ahead->op.length && ahead->op.offset + n < window->file_bytes) {
        return ahead_drop(window);
    }
    ahead->begun = false;
    window->ahead_first = (window->ahead_first + 1) % COLD_SCAN_READS_AHEAD;
    return 0;
}

/* Extends the window up to file offset `end`, which must be within its capacity. Blocks until the
 * bytes are read. After a failure the window keeps the blocks read so far. */
static int window_read(struct scan_window *window, uint64_t end)
{
    struct cold *cold = window->cold;
    for (unsigned tries = 0; window->offset + window->length < end; tries++) {
        uint64_t from = window->offset + window->length;
        cold->run_op = (struct uring_op){
            .kind = URING_READ,
            .fd = window->file->fd,
            .buffer = window->bytes + window->length,
            .length = (uint32_t)(end - from),
            .offset = from,
        };
        int result = uring_run(cold->ring, &cold->run_op);
        if (cold->run_op.under_way) {
            /* Leak the memory, because the kernel may still write to it. */
            window->bytes = NULL;
            window->memory = NULL;
            return ring_failed(cold, result);
        }
        if (result == 0) {
            window->file_bytes = from;
            window->cut = window->is_short = true;
            return scan_window_corrupt(window, from, "the file ends there");
        }
        if (result > 0) {
            size_t progress =
                from + (size_t)result < end ? cold_align_down((uint64_t)result) : (size_t)result;
            window->length += progress;
            window->bytes_read += progress;
            if (progress > 0) {
                tries = 0;
            }
        } else if (result == -EINVAL) {
            cold_files_refuse_direct(&cold->files, window->file->fd);
        }
        bool again = result >= 0 || result == -EINVAL || result == -EAGAIN || result == -EINTR;
        if (!again || tries == COLD_TRIES_MAX) {
            int status = TIERS_IO;
            if (result < 0) {
                status = uring_status(result);
            }
            return cold_fail(cold, status,
                             "cannot read cold segment %016" PRIx64 " in %s at offset %" PRIu64
                             ": %s",
                             window->file->id, cold->files.directory, from,
                             strerror(result < 0 ? -result : EIO));
        }
    }
    return 0;
}

/* Repeats a failed large read block by block, up to `end`. Reports the first unreadable block as
 * damage. */
static int window_read_blocks(struct scan_window *window, uint64_t end)
{
    int status = 0;
    while (status == 0 && window->offset + window->length < end) {
        status = window_read(window, window->offset + window->length + COLD_BLOCK_BYTES);
    }
    if (status != TIERS_IO || ++window->unreadable > UNREADABLE_BLOCKS_MAX) {
        return status;
    }
    window->readable_from = window->offset + window->length + COLD_BLOCK_BYTES;
    return scan_window_corrupt(window, window->offset + window->length,
                               "the disk cannot read this block");
}

static int window_grow(struct scan_window *window, size_t capacity)
{
    unsigned char *bytes = aligned_alloc(COLD_BLOCK_BYTES, capacity);
    if (bytes == NULL) {
        return cold_fail(window->cold, TIERS_NO_MEMORY, "out of memory to scan a cold segment");
    }
    if (window->length > 0) {
        memcpy(bytes, window->bytes, window->length);
    }
    if (window->bytes != window->memory) {
        free(window->bytes);
    }
    window->bytes = bytes;
    window->capacity = capacity;
    return 0;
}

/* Makes the window begin with the block of `position`. Keeps the bytes that it already has. */
static void window_move(struct scan_window *window, uint64_t position)
{
    uint64_t from = cold_align_down(position);
    if (from < window->offset || from > window->offset + window->length) {
        window->length = 0;
    } else {
        size_t skip = (size_t)(from - window->offset);
        memmove(window->bytes, window->bytes + skip, window->length - skip);
        window->length -= skip;
    }
    window->offset = from;
}

/* Extends the window at least to the file offset `need_end`. If a read is needed, it covers
 * READ_BYTES or more, as far as the window and the file allow. */
static int window_fill(struct scan_window *window, uint64_t need_end)
{
    if (window->offset + window->length >= need_end) {
        return 0;
    }
    uint64_t end = window->offset + window->length + READ_BYTES;
    if (end > window->offset + window->capacity) {
        end = window->offset + window->capacity;
    }
    if (end > window->file_bytes) {
        end = cold_align_up(window->file_bytes);
    }
    if (end < need_end) {
        end = need_end;
    }
    int status = window_read(window, end);
    if (status == TIERS_IO) {
        return window_read_blocks(window, need_end);
    }
    return status;
}

int scan_window_open(struct scan_window *window, struct cold *cold, uint64_t id)
{
    *window = (struct scan_window){.cold = cold, .capacity = WINDOW_BYTES};
    int status = cold_files_acquire(&cold->files, id, &window->file, &window->file_bytes);
    if (status != 0) {
        return cold_fail(cold, status, "cannot open cold segment %016" PRIx64 " in %s", id,
                         cold->files.directory);
    }
    cold_files_follow(&cold->files, window->file);
    window->memory = aligned_alloc(COLD_HUGE_PAGE_BYTES, MEMORY_BYTES);
    if (window->memory == NULL) {
        cold_files_release(&cold->files, window->file);
        return cold_fail(cold, TIERS_NO_MEMORY, "out of memory to scan a cold segment");
    }
    (void)madvise(window->memory, MEMORY_BYTES, MADV_HUGEPAGE);
    window->bytes = window->memory;
    for (size_t i = 0; i < COLD_SCAN_READS_AHEAD; i++) {
        window->ahead[i].bytes = window->memory + WINDOW_BYTES + i * READ_BYTES;
    }
    window->reads_ahead = cold->scans_ahead < COLD_SCANS_AHEAD_MAX;
    cold->scans_ahead += window->reads_ahead;
    return 0;
}

bool scan_window_close(struct scan_window *window)
{
    bool idle = ahead_drop(window) == 0;
    window->cold->scans_ahead -= window->reads_ahead;
    cold_files_release(&window->cold->files, window->file);
    if (window->bytes != window->memory) {
        free(window->bytes);
    }
    if (idle) {
        free(window->memory);
    }
    return idle;
}

int scan_window_hold(struct scan_window *window, uint64_t position, size_t need,
                     const unsigned char **ret_bytes)
{
    if (position + need > window->file_bytes) {
        return scan_window_corrupt(window, position, "a record extends beyond the end of the file");
    }
    if (position < window->offset || position + need > window->offset + window->length) {
        window_move(window, position);
        uint64_t need_end = cold_align_up(position + need);
        int status = 0;
        if (need_end - window->offset > window->capacity) {
            status = window_grow(window, (size_t)(need_end - window->offset));
        }
        unsigned taken = 0;
        while (status == 0 && window->offset + window->length < need_end &&
               taken++ < COLD_SCAN_READS_AHEAD) {
            status = ahead_take(window);
        }
        if (status != 0) {
            return status;
        }
        status = window_fill(window, need_end);
        if (status == TIERS_STOPPED ||
            (status != 0 && position + need > window->offset + window->length)) {
            return status;
        }
        ahead_begin(window);
    }
    *ret_bytes = window->bytes + (position - window->offset);
    return 0;
}
