/* A thread that writes the log's receipt, the record of the last durable entry. See
 * receipt_writer.h. The thread's lock guards `waiting` and `waiting_bytes`. */
#include "log/receipt_writer.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/thread.h"
#include "log/disk.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SYNC_MS 1000

struct receipt_writer {
    struct thread thread;
    int folder;
    const char *name;
    uint64_t offset;
    unsigned char waiting[LOG_BLOCK_BYTES];
    size_t waiting_bytes;

    /* Only the writer's thread uses the remaining fields. */
    int fd; /* The open file, or -1 if nothing is left to sync */
    /* The block is always written whole: for a partial write the kernel would read it first. */
    unsigned char block[LOG_BLOCK_BYTES];
};

/* Writes the pending bytes to the file. The caller holds the lock, which is released during the
 * I/O. */
static void waiting_write(struct receipt_writer *writer)
{
    memcpy(writer->block, writer->waiting, writer->waiting_bytes);
    writer->waiting_bytes = 0;
    thread_unlock(&writer->thread);
    if (writer->fd < 0) {
        writer->fd = file_open(writer->folder, writer->name, O_WRONLY, 0);
    }
    if (writer->fd >= 0) {
        (void)file_write(writer->fd, writer->block, LOG_BLOCK_BYTES, writer->offset);
    }
    thread_lock(&writer->thread);
}

/* Waits for new bytes. If none arrive within SYNC_MS of a write, it syncs and closes the file. */
static void wait_or_sync(struct receipt_writer *writer)
{
    const struct timespec until = clock_deadline(SYNC_MS);
    if (thread_wait(&writer->thread, writer->fd >= 0 ? &until : NULL)) {
        return;
    }
    thread_unlock(&writer->thread);
    (void)file_close(writer->fd, file_sync_data(writer->fd));
    writer->fd = -1;
    thread_lock(&writer->thread);
}

static void writer_run(void *context)
{
    struct receipt_writer *writer = context;
    thread_lock(&writer->thread);
    while (writer->waiting_bytes > 0 || !writer->thread.stopping) {
        if (writer->waiting_bytes > 0) {
            waiting_write(writer);
        } else {
            wait_or_sync(writer);
        }
    }
    thread_unlock(&writer->thread);
    if (writer->fd >= 0) {
        close(writer->fd);
    }
}

struct receipt_writer *receipt_writer_new(int folder, const char *name, uint64_t offset)
{
    struct receipt_writer *writer = malloc(sizeof(*writer));
    if (writer == NULL) {
        return NULL;
    }
    *writer = (struct receipt_writer){.folder = folder, .name = name, .offset = offset, .fd = -1};
    if (thread_start(&writer->thread, "log receipts", writer_run, writer) != 0) {
        free(writer);
        return NULL;
    }
    return writer;
}

void receipt_writer_free(struct receipt_writer *writer)
{
    if (writer != NULL) {
        thread_stop(&writer->thread);
        free(writer);
    }
}

void receipt_writer_give(struct receipt_writer *writer, const void *bytes, size_t n)
{
    assert(n > 0 && n <= LOG_BLOCK_BYTES);
    thread_lock(&writer->thread);
    memcpy(writer->waiting, bytes, n);
    writer->waiting_bytes = n;
    thread_notify(&writer->thread);
    thread_unlock(&writer->thread);
}
