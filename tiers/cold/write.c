/* Buffers the records that are appended to the cold tier, and writes them to the active segment
 * file.
 *
 * Records are copied into one buffer, the "filling" buffer. When it is full, its write is submitted
 * to the I/O ring, and a free buffer takes its place. So several large writes are in flight while
 * the *mover*, the engine's background thread, encodes more records. After cold_hold, full buffers
 * are "held": their writes wait for a sync, or until no buffer is free.
 *
 * All buffers share one allocation. The first COLD_BUFFERS_KEPT buffers are used first. The others
 * are for urgent work, and cold_write_rest returns their memory to the kernel.
 *
 * Failures: a short or interrupted write continues after its last whole block. If a write fails or
 * makes no progress, cold->failure keeps the error, and the records since the last sync are
 * discarded (cold.c). If the ring fails, the cold tier stops permanently.
 *
 * Runs on the mover thread, or on a helper thread that prepares the mover's next batch of records.
 */
#include "base/file.h"
#include "cold/internal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

/* The ring has room for one write per buffer, one read or fsync, and the read-ahead of all scans.
 */
#define RING_DEPTH (COLD_BUFFERS + 1 + COLD_SCANS_AHEAD_MAX * COLD_SCAN_READS_AHEAD)

static_assert(COLD_BUFFERS * COLD_BUFFER_BYTES % COLD_HUGE_PAGE_BYTES == 0, "for aligned_alloc");
static_assert(COLD_BUFFERS_KEPT * COLD_BUFFER_BYTES % COLD_HUGE_PAGE_BYTES == 0,
              "what is given back is whole pages");

/* How many held buffers are written at a time while nobody reads the cold tier. The next read has
 * to wait behind these writes. */
#define HELD_DEPTH 2

/* Lower and upper limit of the disk space that is preallocated in one step. Large steps keep
 * segments from fragmenting, and urgent writes seldom wait for the file system's journal. */
#define PREALLOCATE_BYTES_MIN ((uint64_t)8 << 20)
#define PREALLOCATE_BYTES_MAX ((uint64_t)64 << 20)

int cold_write_open(struct cold *cold, char *error_text, size_t error_text_size)
{
    size_t n_bytes = (size_t)COLD_BUFFERS * COLD_BUFFER_BYTES;
    cold->memory = aligned_alloc(COLD_HUGE_PAGE_BYTES, n_bytes);
    cold->codec = cold_codec_new();
    cold->pack = cold_pack_new();
    cold->samples = cold_samples_new();
    if (cold->memory == NULL || cold->codec == NULL || cold->pack == NULL ||
        cold->samples == NULL) {
        snprintf(error_text, error_text_size, "out of memory for the cold tier's buffers");
        return TIERS_NO_MEMORY;
    }
    /* The result is ignored, because the buffers also work without huge pages. */
    (void)madvise(cold->memory, n_bytes, MADV_HUGEPAGE);
    for (size_t i = 0; i < COLD_BUFFERS; i++) {
        cold->buffers[i].cold = cold;
        cold->buffers[i].bytes = cold->memory + i * COLD_BUFFER_BYTES;
    }
    return uring_open(cold->threads, RING_DEPTH, -1, &cold->ring, error_text, error_text_size);
}

void cold_write_close(struct cold *cold)
{
    /* If the ring has failed, the kernel may still read the memory. Leaking it is safe. */
    if (cold->ring == NULL || uring_close(cold->ring)) {
        free(cold->memory);
    }
    cold_codec_free(cold->codec);
    cold_pack_free(cold->pack);
    cold_samples_free(cold->samples);
    free(cold->scratch);
}

uint64_t cold_write_end(const struct cold *cold)
{
    const struct cold_buffer *buffer = &cold->buffers[cold->filling];
    return buffer->offset + buffer->length;
}

static void buffer_reset(struct cold_buffer *buffer, uint64_t offset)
{
    assert(!buffer->op.under_way);
    buffer->offset = offset;
    buffer->length = 0;
    buffer->written = 0;
    buffer->tries = 0;
}

void cold_write_begin(struct cold *cold)
{
    cold->preallocated = 0;
    cold->filling = 0;
    struct cold_buffer *buffer = &cold->buffers[0];
    buffer_reset(buffer, 0);
    const struct cold_dictionary *dictionary = cold->active_dictionary;
    struct cold_header header = {.has_packs = cold->active_has_packs};
    buffer->length = COLD_BLOCK_BYTES;
    if (dictionary != NULL) {
        header.dictionary_bytes = dictionary->n_bytes;
        header.dictionary_checksum = dictionary->checksum;
        size_t padded = (size_t)cold_align_up(dictionary->n_bytes);
        memcpy(buffer->bytes + COLD_BLOCK_BYTES, dictionary->bytes, dictionary->n_bytes);
        memset(buffer->bytes + COLD_BLOCK_BYTES + dictionary->n_bytes, 0,
               padded - dictionary->n_bytes);
        buffer->length += (uint32_t)padded;
    }
    cold_header_write(cold->active->id, &header, buffer->bytes);
}

static void write_failed(struct cold *cold, int error)
{
    if (cold->failure == 0) {
        cold_health_written(&cold->health, error);
        cold->failure = cold_fail(cold, uring_status(error),
                                  "cannot write cold segment %016" PRIx64 " in %s: %s",
                                  cold->active->id, cold->files.directory, strerror(error));
    }
}

static void buffer_written(struct uring_op *op);

static void buffer_submit(struct cold_buffer *buffer)
{
    struct cold *cold = buffer->cold;
    buffer->op = (struct uring_op){
        .kind = URING_WRITE,
        .fd = cold->active_fd,
        .buffer = buffer->bytes + buffer->written,
        .length = buffer->length - buffer->written,
        .offset = buffer->offset + buffer->written,
        .done = buffer_written,
        .owner = buffer,
    };
    uring_submit(cold->ring, &buffer->op);
}

/* Completion callback of a buffer's write. Resubmits the rest of a short or interrupted write.
 * After EINVAL it retries without direct I/O. Any other error sets cold->failure, and so do
 * COLD_TRIES_MAX attempts without progress. */
static void buffer_written(struct uring_op *op)
{
    struct cold_buffer *buffer = op->owner;
    struct cold *cold = buffer->cold;
    if (op->result > 0) {
        uint32_t written = buffer->written + (uint32_t)op->result;
        assert(written <= buffer->length);
        atomic_fetch_add(&cold->health.writes, 1);
        /* After a short write, the retry must start at a block boundary. */
        if (written < buffer->length) {
            written = (uint32_t)cold_align_down(written);
        }
        if (written > buffer->written) {
            buffer->tries = 0;
        }
        buffer->written = written;
        if (written == buffer->length) {
            return;
        }
    } else if (op->result == -EINVAL) {
        cold_files_refuse_direct(&cold->files, op->fd);
    } else if (op->result != 0 && op->result != -EAGAIN && op->result != -EINTR) {
        write_failed(cold, -op->result);
    }
    if (cold->failure != 0) {
        return;
    }
    if (++buffer->tries == COLD_TRIES_MAX) {
        write_failed(cold, op->result < 0 ? -op->result : EIO);
    } else {
        buffer_submit(buffer);
    }
}

/* Waits until an I/O operation has completed. If the ring has failed, stops the cold tier and
 * returns false. */
static bool ring_wait(struct cold *cold)
{
    int result = uring_wait(cold->ring);
    if (result < 0) {
        cold->stopped = true;
        cold->failure = cold_fail(cold, TIERS_IO, "io_uring failed: %s", strerror(-result));
    }
    return result >= 0;
}

void cold_hold(struct cold *cold, bool holds)
{
    cold->holds = holds;
}

/* Submits the writes of the held buffers in file order. While readers use the cold tier, only one
 * write is in flight at a time. After a failure, the held buffers are discarded. */
static void held_submit(struct cold *cold)
{
    for (;;) {
        struct cold_buffer *first = NULL;
        unsigned n_under_way = 0;
        for (size_t i = 0; i < COLD_BUFFERS; i++) {
            struct cold_buffer *buffer = &cold->buffers[i];
            buffer->is_held &= cold->failure == 0;
            n_under_way += buffer->op.under_way;
            if (buffer->is_held && (first == NULL || buffer->offset < first->offset)) {
                first = buffer;
            }
        }
        if (first == NULL) {
            return;
        }
        if (n_under_way < (cold_is_in_demand(cold) ? 1 : HELD_DEPTH)) {
            first->is_held = false;
            buffer_submit(first);
        } else {
            (void)ring_wait(cold);
        }
    }
}

int cold_write_drain(struct cold *cold)
{
    held_submit(cold);
    for (size_t i = 0; i < COLD_BUFFERS; i++) {
        while (cold->buffers[i].op.under_way && ring_wait(cold)) {
        }
    }
    return cold->failure;
}

/* Returns the index of the first buffer that is neither held nor being written, or COLD_BUFFERS if
 * there is none. */
static unsigned find_free_buffer(const struct cold *cold)
{
    unsigned i = 0;
    while (i < COLD_BUFFERS && (cold->buffers[i].op.under_way || cold->buffers[i].is_held)) {
        i++;
    }
    return i;
}

void cold_write_rest(struct cold *cold)
{
    struct cold_buffer *filling = &cold->buffers[cold->filling];
    /* Without an active segment, any bytes left in the buffer do not count: they belong to records
     * that were dropped, as by cold_abandon. */
    bool buffered = cold->active != NULL && filling->length > 0;
    if (!cold->in_hurry || buffered || cold_write_drain(cold) != 0) {
        return;
    }
    if (cold->filling != 0) {
        buffer_reset(&cold->buffers[0], filling->offset);
        cold->filling = 0;
    }
    (void)madvise(cold->buffers[COLD_BUFFERS_KEPT].bytes,
                  (size_t)(COLD_BUFFERS - COLD_BUFFERS_KEPT) * COLD_BUFFER_BYTES, MADV_DONTNEED);
    cold->in_hurry = false;
}

/* Preallocates the active segment file at least up to the offset `end`. Returns false if the disk
 * is too full for that. If the preallocation itself fails, writing continues without it.
 *
 * Preallocation also extends the file. This matters because a direct write beyond the end of a file
 * needs exclusive access, so all other writes would queue behind it.
 */
static bool blocks_preallocate(struct cold *cold, uint64_t end)
{
    if (end <= cold->preallocated) {
        return true;
    }
    uint64_t spare = 0;
    if (!cold_room_has(cold, end - cold->preallocated, &spare)) {
        return false;
    }
    /* Limit the preallocation, so that a segment that stops growing wastes little space, and no
     * segment takes most of a small disk. */
    uint64_t ahead = end / 4 > PREALLOCATE_BYTES_MIN ? end / 4 : PREALLOCATE_BYTES_MIN;
    ahead = ahead < PREALLOCATE_BYTES_MAX ? ahead : PREALLOCATE_BYTES_MAX;
    ahead = ahead < spare / 8 ? ahead : spare / 8;
    uint64_t target = cold_align_up(cold->preallocated + ahead);
    if (target > cold_align_up(cold->segment_bytes)) {
        target = cold_align_up(cold->segment_bytes);
    }
    if (target < end) {
        target = end;
    }
    if (file_allocate(cold->active_fd, 0, cold->preallocated, target - cold->preallocated) == 0) {
        cold->preallocated = target;
    } else {
        cold->preallocated = UINT64_MAX;
    }
    return true;
}

int cold_write_flush(struct cold *cold)
{
    struct cold_buffer *buffer = &cold->buffers[cold->filling];
    if (buffer->length == 0) {
        return cold->failure;
    }
    uint32_t padded = (uint32_t)cold_align_up(buffer->length);
    memset(buffer->bytes + buffer->length, 0, padded - buffer->length);
    buffer->length = padded;
    if (!blocks_preallocate(cold, buffer->offset + buffer->length)) {
        write_failed(cold, ENOSPC);
        return cold->failure;
    }
    buffer->is_held = cold->holds;
    if (!cold->holds) {
        buffer_submit(buffer);
    }
    if (find_free_buffer(cold) == COLD_BUFFERS) {
        held_submit(cold);
    }

    uring_reap(cold->ring);
    unsigned filling = find_free_buffer(cold);
    while (filling == COLD_BUFFERS && ring_wait(cold)) {
        filling = find_free_buffer(cold);
    }
    if (cold->failure != 0) {
        return cold->failure;
    }
    buffer_reset(&cold->buffers[filling], buffer->offset + buffer->length);
    cold->filling = filling;
    if (filling >= COLD_BUFFERS_KEPT) {
        cold->in_hurry = true;
    }
    return 0;
}

unsigned char *cold_write_reserve(struct cold *cold, size_t n_bytes)
{
    struct cold_buffer *buffer = &cold->buffers[cold->filling];
    return n_bytes <= COLD_BUFFER_BYTES - buffer->length ? buffer->bytes + buffer->length : NULL;
}

int cold_write_take(struct cold *cold, size_t n_bytes)
{
    struct cold_buffer *buffer = &cold->buffers[cold->filling];
    assert(n_bytes <= COLD_BUFFER_BYTES - buffer->length);
    buffer->length += (uint32_t)n_bytes;
    if (buffer->length == COLD_BUFFER_BYTES) {
        return cold_write_flush(cold);
    }
    return 0;
}

int cold_write_put(struct cold *cold, const unsigned char *bytes, size_t n_bytes)
{
    while (n_bytes > 0) {
        struct cold_buffer *buffer = &cold->buffers[cold->filling];
        size_t part = COLD_BUFFER_BYTES - buffer->length;
        if (part > n_bytes) {
            part = n_bytes;
        }
        memcpy(buffer->bytes + buffer->length, bytes, part);
        bytes += part;
        n_bytes -= part;
        int status = cold_write_take(cold, part);
        if (status != 0) {
            return status;
        }
    }
    return 0;
}
