/* Direct reads through AIO, the older interface of the kernel, where io_uring is refused.
 *
 * Systems that refuse io_uring mostly allow AIO. One call hands many reads to the kernel, and none
 * of them needs a thread. A read that a worker thread carries out instead costs two context
 * switches and a call of its own to the disk. Only reads that bypass the page cache are
 * asynchronous in AIO, so threads carry out everything else (uring_threads_ring.c).
 *
 * Starting a read never waits: if it would have to, for a lock of the file or a full queue of the
 * disk, it completes with -EAGAIN.
 *
 * Failures: if the system refuses AIO too, or does not take a read, threads carry the read out.
 */
#include "uring/uring_private.h"

#include <assert.h>
#include <linux/aio_abi.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define EVENTS_AT_ONCE 64

struct uring_aio {
    aio_context_t context;
    int event_fd;
    unsigned depth;
    unsigned n_free;
    struct iocb **free; /* Requests that are not in progress; the first n_free are valid */
    struct iocb requests[];
};

struct uring_aio *uring_aio_new(unsigned depth, int event_fd)
{
    struct uring_aio *aio = calloc(1, sizeof(*aio) + depth * sizeof(aio->requests[0]));
    if (aio == NULL) {
        return NULL;
    }
    aio->free = malloc(depth * sizeof(aio->free[0]));
    if (aio->free == NULL || syscall(SYS_io_setup, (long)depth, &aio->context) != 0) {
        free(aio->free);
        free(aio);
        return NULL;
    }
    aio->event_fd = event_fd;
    aio->depth = depth;
    aio->n_free = depth;
    for (unsigned i = 0; i < depth; i++) {
        aio->free[i] = &aio->requests[i];
    }
    return aio;
}

void uring_aio_free(struct uring_aio *aio)
{
    if (aio == NULL) {
        return;
    }
    assert(aio->n_free == aio->depth);
    (void)syscall(SYS_io_destroy, aio->context);
    free(aio->free);
    free(aio);
}

bool uring_aio_is_busy(const struct uring_aio *aio)
{
    return aio != NULL && aio->n_free < aio->depth;
}

static struct iocb request_to(const struct uring_aio *aio, const struct uring_op *op)
{
    return (struct iocb){.aio_data = (uint64_t)(uintptr_t)op,
                         .aio_lio_opcode = IOCB_CMD_PREAD,
                         .aio_rw_flags = RWF_NOWAIT,
                         .aio_fildes = (uint32_t)op->fd,
                         .aio_buf = (uint64_t)(uintptr_t)op->buffer,
                         .aio_nbytes = op->n_bytes,
                         .aio_offset = (int64_t)op->offset,
                         .aio_flags = IOCB_FLAG_RESFD,
                         .aio_resfd = (uint32_t)aio->event_fd};
}

struct uring_op *uring_aio_start(struct uring_aio *aio, struct uring_op *first, unsigned n)
{
    while (n > 0) {
        assert(n <= aio->n_free);
        struct iocb **batch = aio->free + (aio->n_free - n);
        const struct uring_op *op = first;
        for (unsigned i = 0; i < n; i++, op = op->next) {
            *batch[i] = request_to(aio, op);
        }
        long started = syscall(SYS_io_submit, aio->context, (long)n, batch);
        if (started <= 0) {
            return first;
        }
        for (long i = 0; i < started; i++) {
            first = first->next;
        }
        n -= (unsigned)started;
        aio->n_free -= (unsigned)started;
        memmove(batch, batch + started, n * sizeof(batch[0]));
    }
    return NULL;
}

struct uring_op *uring_aio_take(struct uring_aio *aio)
{
    if (!uring_aio_is_busy(aio)) {
        return NULL;
    }
    struct io_event events[EVENTS_AT_ONCE];
    struct timespec at_once = {0};
    long n = syscall(SYS_io_getevents, aio->context, 0L, (long)EVENTS_AT_ONCE, events, &at_once);
    struct uring_op *first = NULL;
    while (n > 0) {
        const struct io_event *event = &events[--n];
        struct uring_op *op = (struct uring_op *)(uintptr_t)event->data;
        op->result = (int)event->res;
        op->next = first;
        first = op;
        aio->free[aio->n_free++] = (struct iocb *)(uintptr_t)event->obj;
    }
    return first;
}
