/* Carries out the log's synced writes, through io_uring or on a worker thread. See writer.h. A
 * short write is continued. If io_uring ever refuses a write, for example for lack of memory, the
 * thread takes over permanently. */
#include "log/writer.h"

#include "base/clock.h"
#include "base/container.h"
#include "base/file.h"
#include "base/ring_probe.h"
#include "base/worker.h"
#include "runtime/metrics.h"

#include <assert.h>
#include <errno.h>
#include <liburing.h>
#include <stdlib.h>

struct log_writer {
    int event_fd;
    struct io_uring ring;
    struct worker *worker; /* The thread that writes if io_uring is not used; else NULL */
    struct worker_job job;

    /* The remaining part of the current write. */
    int fd;
    uint64_t offset;
    const unsigned char *buffer;
    size_t bytes;
    bool under_way;
    uint64_t begun_us;
};

/* ---- Writing on a thread ---- */

static int write_all(struct worker_job *job)
{
    struct log_writer *writer = container_of(job, struct log_writer, job);
    return file_write(writer->fd, writer->buffer, writer->bytes, writer->offset) == 0 ? 0 : -errno;
}

/* Starts the worker thread. Returns 0, or -ENOMEM if that fails. */
static int worker_open(struct log_writer *writer)
{
    writer->worker = worker_new("log write", writer->event_fd, 0);
    return writer->worker != NULL ? 0 : -ENOMEM;
}

/* ---- Writing through io_uring ---- */

/* Submits the rest of the write to io_uring. If that fails, it switches to the worker thread. */
static int ring_submit(struct log_writer *writer)
{
    struct io_uring_sqe *sqe = io_uring_get_sqe(&writer->ring);
    assert(sqe != NULL);
    io_uring_prep_write(sqe, writer->fd, writer->buffer, (unsigned)writer->bytes, writer->offset);
    int n;
    do {
        n = io_uring_submit(&writer->ring);
    } while (n == -EINTR);
    if (n == 1) {
        return 0;
    }
    int error = worker_open(writer);
    if (error != 0) {
        return error;
    }
    io_uring_queue_exit(&writer->ring); /* Safe, since the kernel has not accepted the request */
    worker_begin(writer->worker, &writer->job);
    return 0;
}

/* Collects the write's completion from io_uring, and resubmits a short or interrupted write. */
static int ring_result(struct log_writer *writer, bool wait)
{
    for (;;) {
        struct io_uring_cqe *cqe;
        int error;
        if (wait) {
            error = io_uring_wait_cqe(&writer->ring, &cqe);
        } else {
            error = io_uring_peek_cqe(&writer->ring, &cqe);
        }
        if (error == -EINTR) {
            continue;
        }
        if (error != 0) {
            return error == -EAGAIN ? -EINPROGRESS : error;
        }
        int n = cqe->res;
        io_uring_cqe_seen(&writer->ring, cqe);
        if (n == 0 || (n < 0 && n != -EINTR && n != -EAGAIN)) {
            return n < 0 ? n : -ENOSPC;
        }
        if (n > 0) {
            writer->buffer += n;
            writer->offset += (uint64_t)n;
            writer->bytes -= (size_t)n;
        }
        if (writer->bytes == 0) {
            return 0;
        }
        error = ring_submit(writer);
        if (error != 0) {
            return error;
        }
        if (writer->worker != NULL) {
            return worker_result(writer->worker, &writer->job, wait);
        }
    }
}

/* ---- Public functions ---- */

struct log_writer *log_writer_new(int event_fd)
{
    struct log_writer *writer = calloc(1, sizeof(*writer));
    if (writer == NULL) {
        return NULL;
    }
    writer->event_fd = event_fd;
    writer->job.run = write_all;
    if (io_uring_queue_init(2, &writer->ring, 0) == 0) {
        if (ring_probe(&writer->ring) && io_uring_register_eventfd(&writer->ring, event_fd) == 0) {
            return writer;
        }
        io_uring_queue_exit(&writer->ring);
    }
    if (worker_open(writer) != 0) {
        free(writer);
        return NULL;
    }
    return writer;
}

void log_writer_free(struct log_writer *writer)
{
    if (writer == NULL) {
        return;
    }
    if (writer->under_way) {
        (void)log_writer_result(writer, true);
    }
    if (writer->worker != NULL) {
        worker_free(writer->worker);
    } else {
        io_uring_queue_exit(&writer->ring);
    }
    free(writer);
}

int log_writer_begin(struct log_writer *writer, int fd, uint64_t offset, const void *buffer,
                     size_t bytes)
{
    assert(!writer->under_way && bytes > 0);
    writer->fd = fd;
    writer->offset = offset;
    writer->buffer = buffer;
    writer->bytes = bytes;
    writer->begun_us = clock_now_us();
    int error = 0;
    if (writer->worker != NULL) {
        worker_begin(writer->worker, &writer->job);
    } else {
        error = ring_submit(writer);
    }
    writer->under_way = error == 0;
    return error;
}

int log_writer_result(struct log_writer *writer, bool wait)
{
    assert(writer->under_way);
    int error;
    if (writer->worker != NULL) {
        error = worker_result(writer->worker, &writer->job, wait);
    } else {
        error = ring_result(writer, wait);
    }
    writer->under_way = error == -EINPROGRESS;
    if (error == 0) {
        metrics_observe(METRIC_FSYNC_LATENCY, clock_now_us() - writer->begun_us);
    }
    return error;
}
