/* The ring backend that uses the kernel's io_uring (uring.h).
 *
 * kernel_start submits all queued operations in one system call. If the kernel lacks memory for a
 * moment, they stay in the submission queue until the next start or wait. The completion queue is
 * twice as long as the number of operations allowed, so it never overflows.
 *
 * Memory is registered with the kernel, but files are not. A ring would keep the file of a deleted
 * segment, and its disk space, until it is told to release it.
 *
 * A simulated disk (uring_model.h) adds a kernel timer to each operation. A test that delays an
 * operation adds a poll of its descriptor. The operation counts as complete only after that timer
 * or poll has completed too, and no thread sleeps.
 *
 * The system may refuse io_uring in several ways: when a ring is set up, by lacking an operation,
 * or only when operations are started. uring_kernel_open checks for all three.
 */
#include "uring/uring_private.h"

#include "base/container.h"
#include "base/ring_probe.h"

#include <assert.h>
#include <errno.h>
#include <liburing.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Marks the completion of a timer or poll, as opposed to that of the operation itself. */
#define COMPANION_TAG UINT64_C(1)

struct kernel_ring {
    struct uring common;
    struct io_uring ring;
    const unsigned char *registered; /* Memory pinned for the kernel, or NULL */
    size_t registered_bytes;
};

static struct kernel_ring *kernel_ring(struct uring *ring)
{
    return container_of(ring, struct kernel_ring, common);
}

/* ---- Opening and closing ---- */

static const char *open_hint(int error)
{
    switch (error) {
    case ENOSYS:
        return "the kernel is too old or was built without it";
    case EPERM:
    case EACCES:
        return "a seccomp filter or kernel.io_uring_disabled forbids it";
    case ENOMEM:
        return "the limit of locked memory (ulimit -l) may be too low";
    default:
        return "see io_uring_setup(2)";
    }
}

/* Runs a no-op through the ring, to check that operations are allowed. Returns 0 or -errno. */
static int operation_try(struct io_uring *ring)
{
    struct io_uring_sqe *sqe = io_uring_get_sqe(ring);
    assert(sqe != NULL);
    io_uring_prep_nop(sqe);
    int result;
    do {
        result = io_uring_submit_and_wait(ring, 1);
    } while (result == -EINTR);
    if (result < 0) {
        return result;
    }
    struct io_uring_cqe *cqe = NULL;
    result = io_uring_wait_cqe(ring, &cqe);
    if (result == 0) {
        result = cqe->res;
        io_uring_cqe_seen(ring, cqe);
    }
    return result;
}

/* Creates the io_uring, checks that it works, and registers the eventfd. Returns 0, or -errno with
 * the cause in `error_text`. */
static int ring_set_up(struct kernel_ring *kernel, char *error_text, size_t error_text_size)
{
    const struct uring *common = &kernel->common;
    unsigned entries = common->modelled || common->gated ? 2 * common->depth : common->depth;
    int error = -io_uring_queue_init(entries, &kernel->ring, 0);
    if (error != 0) {
        snprintf(error_text, error_text_size, "io_uring is not available: %s (%s)", strerror(error),
                 open_hint(error));
        return -error;
    }
    error = -operation_try(&kernel->ring);
    if (error != 0) {
        snprintf(error_text, error_text_size, "io_uring does not work: %s (%s)", strerror(error),
                 open_hint(error));
    } else if (!ring_probe(&kernel->ring)) {
        error = ENOSYS;
        snprintf(error_text, error_text_size,
                 "io_uring is not available: the kernel is too old (5.6 is needed)");
    } else if (common->event_fd != -1) {
        error = -io_uring_register_eventfd(&kernel->ring, common->event_fd);
        if (error != 0) {
            snprintf(error_text, error_text_size, "io_uring refuses the eventfd: %s",
                     strerror(error));
        }
    }
    if (error != 0) {
        io_uring_queue_exit(&kernel->ring);
    }
    return -error;
}

static void kernel_close(struct uring *ring)
{
    struct kernel_ring *kernel = kernel_ring(ring);
    io_uring_queue_exit(&kernel->ring);
    free(kernel);
}

static bool kernel_memory_register(struct uring *ring, void *memory, size_t n_bytes)
{
    struct kernel_ring *kernel = kernel_ring(ring);
    assert(kernel->registered == NULL);
    struct iovec whole = {.iov_base = memory, .iov_len = n_bytes};
    if (io_uring_register_buffers(&kernel->ring, &whole, 1) != 0) {
        return false;
    }
    kernel->registered = memory;
    kernel->registered_bytes = n_bytes;
    return true;
}

/* ---- Submitting operations to the kernel, and taking their completions ---- */

static bool is_registered(const struct kernel_ring *kernel, const struct uring_op *op)
{
    uintptr_t base = (uintptr_t)kernel->registered;
    uintptr_t at = (uintptr_t)op->buffer;
    return kernel->registered != NULL && at >= base && at - base < kernel->registered_bytes &&
           op->length <= kernel->registered_bytes - (at - base);
}

static struct io_uring_sqe *entry_next(struct kernel_ring *kernel)
{
    struct io_uring_sqe *sqe = io_uring_get_sqe(&kernel->ring);
    assert(sqe != NULL);
    return sqe;
}

static void prepare_timer(struct kernel_ring *kernel, struct uring_op *op)
{
    struct io_uring_sqe *sqe = entry_next(kernel);
    op->completions_left++;
    io_uring_prep_timeout(sqe, &op->completes_at, 0, IORING_TIMEOUT_ABS);
    io_uring_sqe_set_data64(sqe, (uintptr_t)op | COMPANION_TAG);
}

/* Queues a poll of the descriptor with which a test delays the operation. With op->late the two are
 * linked, so that the operation begins only after the poll. */
static void prepare_gate(struct kernel_ring *kernel, struct uring_op *op)
{
    struct io_uring_sqe *sqe = entry_next(kernel);
    op->completions_left++;
    io_uring_prep_poll_add(sqe, op->gate, POLLIN);
    if (op->late) {
        io_uring_sqe_set_flags(sqe, IOSQE_IO_LINK);
    }
    io_uring_sqe_set_data64(sqe, (uintptr_t)op | COMPANION_TAG);
}

static void prepare_operation(struct kernel_ring *kernel, struct uring_op *op)
{
    struct io_uring_sqe *sqe = entry_next(kernel);
    bool fixed = is_registered(kernel, op);
    if (op->replaced) {
        io_uring_prep_nop(sqe);
    } else if (op->kind == URING_READ && fixed) {
        io_uring_prep_read_fixed(sqe, op->fd, op->buffer, op->n_bytes, op->offset, 0);
    } else if (op->kind == URING_READ) {
        io_uring_prep_read(sqe, op->fd, op->buffer, op->n_bytes, op->offset);
    } else if (op->kind == URING_WRITE && fixed) {
        io_uring_prep_write_fixed(sqe, op->fd, op->buffer, op->n_bytes, op->offset, 0);
    } else if (op->kind == URING_WRITE) {
        io_uring_prep_write(sqe, op->fd, op->buffer, op->n_bytes, op->offset);
    } else {
        io_uring_prep_fsync(sqe, op->fd, 0);
    }
    io_uring_sqe_set_data(sqe, op);
}

static void kernel_prepare(struct uring *ring, struct uring_op *op)
{
    struct kernel_ring *kernel = kernel_ring(ring);
    op->completions_left = 1;
    if (op->gate != -1) {
        prepare_gate(kernel, op);
    }
    prepare_operation(kernel, op);
    if (op->timed) {
        prepare_timer(kernel, op);
    }
}

static bool kernel_start(struct uring *ring)
{
    struct kernel_ring *kernel = kernel_ring(ring);
    int result = 1;
    /* The kernel stops at an entry that it refuses at once. Call it again for the rest. */
    while (io_uring_sq_ready(&kernel->ring) > 0 && (result > 0 || result == -EINTR)) {
        result = io_uring_submit(&kernel->ring);
    }
    return result >= 0;
}

static unsigned kernel_ready(struct uring *ring)
{
    return io_uring_cq_ready(&kernel_ring(ring)->ring);
}

static struct uring_op *kernel_take(struct uring *ring)
{
    struct kernel_ring *kernel = kernel_ring(ring);
    struct io_uring_cqe *cqe = NULL;
    (void)io_uring_peek_cqe(&kernel->ring, &cqe);
    assert(cqe != NULL);
    uint64_t data = io_uring_cqe_get_data64(cqe);
    struct uring_op *op = (struct uring_op *)(uintptr_t)(data & ~COMPANION_TAG);
    if (!op->replaced && (data & COMPANION_TAG) == 0) {
        op->result = cqe->res;
    }
    io_uring_cqe_seen(&kernel->ring, cqe);
    assert(op->completions_left > 0);
    return --op->completions_left == 0 ? op : NULL;
}

static int kernel_wait(struct uring *ring)
{
    int result = io_uring_submit_and_wait(&kernel_ring(ring)->ring, 1);
    return result < 0 ? result : 0;
}

static const struct uring_backend backend = {.prepare = kernel_prepare,
                                             .start = kernel_start,
                                             .ready = kernel_ready,
                                             .take = kernel_take,
                                             .wait = kernel_wait,
                                             .memory_register = kernel_memory_register,
                                             .close = kernel_close};

int uring_kernel_open(const struct uring *common, struct uring **ret_ring, char *error_text,
                      size_t error_text_size)
{
    struct kernel_ring *kernel = calloc(1, sizeof(*kernel));
    if (kernel == NULL) {
        snprintf(error_text, error_text_size, "out of memory for an io_uring");
        return -ENOMEM;
    }
    kernel->common = *common;
    kernel->common.backend = &backend;
    int result = ring_set_up(kernel, error_text, error_text_size);
    if (result != 0) {
        free(kernel);
        return result;
    }
    *ret_ring = &kernel->common;
    return 0;
}
