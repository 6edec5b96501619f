/* The code that both kinds of I/O rings share: io_uring, and its replacement by threads (uring.h).
 *
 * Opening tries io_uring (uring_kernel.c), and falls back to threads (uring_threads.c) if the
 * system refuses it. The limits, the test hooks, the simulated disk delays and the order of
 * completions are here, so that both kinds of rings behave the same.
 *
 * If the kernel lacks memory to begin an operation, the event_fd is made readable. So the ring's
 * thread wakes up if it sleeps on that descriptor, and tries again.
 */
#include "uring/uring.h"

#include "tiers/tiers.h"
#include "uring/uring_model.h"
#include "uring/uring_private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/eventfd.h>

/* uring_wait retries if waiting has brought no completed operation, for example while the kernel
 * lacks memory. It gives up after this many tries. */
#define WAIT_YIELDS_MAX 100000

#define NS_PER_SECOND 1000000000u

static _Atomic(const struct uring_faults *) faults_installed;
static atomic_bool io_uring_refused;

void uring_faults_set(const struct uring_faults *faults)
{
    atomic_store(&faults_installed, faults);
}

void tiers_io_uring_refuse(bool refuse)
{
    atomic_store(&io_uring_refused, refuse);
}

int uring_status(int error)
{
    switch (error < 0 ? -error : error) {
    case 0:
        return 0;
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
        return TIERS_NO_SPACE;
    case ENOMEM:
    case EMFILE:
    case ENFILE:
        return TIERS_NO_MEMORY;
    case EACCES:
    case EPERM:
    case EROFS:
        return TIERS_ACCESS;
    default:
        return TIERS_IO;
    }
}

/* ---- Opening and closing ---- */

/* Whether the system refused io_uring itself. A lack of descriptors is no refusal: threads would
 * not help. */
static bool is_refusal(int error)
{
    return error != 0 && error != -EMFILE && error != -ENFILE;
}

int uring_open(struct uring_threads *threads, unsigned depth, int event_fd, struct uring **ret_ring,
               char *error_text, size_t error_text_size)
{
    char reason[URING_REASON_BYTES] = "io_uring is not available: a test refuses it";
    const struct uring_faults *faults = atomic_load(&faults_installed);
    const struct uring common = {.depth = depth,
                                 .event_fd = event_fd,
                                 .modelled = uring_model_installed(),
                                 .gated = faults != NULL && faults->gate != NULL};
    assert(depth >= 1 && depth <= URING_DEPTH_MAX);
    if (event_fd != -1 && fcntl(event_fd, F_GETFD) == -1) {
        snprintf(error_text, error_text_size, "the eventfd for a disk queue is not open");
        return TIERS_IO;
    }
    int error = -EPERM;
    if (!atomic_load(&io_uring_refused)) {
        error = uring_kernel_open(&common, ret_ring, reason, sizeof(reason));
    }
    if (is_refusal(error)) {
        error = uring_threads_open(threads, &common, reason, ret_ring);
        if (error != 0) {
            snprintf(reason, sizeof(reason), "out of memory for a disk queue");
        }
    }
    if (error != 0) {
        snprintf(error_text, error_text_size, "%s", reason);
    }
    return uring_status(error);
}

bool uring_close(struct uring *ring)
{
    bool idle = ring->under_way == 0;
    assert(idle || ring->failure != 0);
    ring->backend->close(ring);
    return idle;
}

bool uring_memory_register(struct uring *ring, void *memory, size_t n_bytes)
{
    assert(ring->under_way == 0);
    return ring->backend->memory_register != NULL &&
           ring->backend->memory_register(ring, memory, n_bytes);
}

/* ---- Submitting operations, and handling their completions ---- */

void uring_wake_owner(const struct uring *ring)
{
    if (ring->event_fd != -1) {
        (void)eventfd_write(ring->event_fd, 1);
    }
}

void uring_flush(struct uring *ring)
{
    if (!ring->backend->start(ring)) {
        uring_wake_owner(ring);
    }
}

/* Applies the test hooks and the simulated disk to an operation. They may replace its result,
 * shorten it or delay it. */
static void apply_faults_and_delays(const struct uring *ring, struct uring_op *op)
{
    const struct uring_faults *faults = atomic_load(&faults_installed);
    op->n_bytes = op->length;
    op->gate = -1;
    op->late = false;
    op->replaced = faults != NULL && faults->before(faults->context, op, &op->n_bytes, &op->result);
    assert(op->n_bytes <= op->length);
    if (ring->gated && faults != NULL && faults->gate != NULL) {
        op->gate = faults->gate(faults->context, op, &op->late);
    }
    op->timed = ring->modelled && op->gate == -1 && !op->replaced;
    if (op->timed) {
        uint64_t deadline_ns = uring_model_deadline_ns(op, op->n_bytes);
        op->completes_at.tv_sec = (int64_t)(deadline_ns / NS_PER_SECOND);
        op->completes_at.tv_nsec = (long long)(deadline_ns % NS_PER_SECOND);
    }
}

void uring_queue(struct uring *ring, struct uring_op *op)
{
    assert(!op->under_way);
    assert(ring->under_way < ring->depth);
    apply_faults_and_delays(ring, op);
    op->under_way = true;
    op->ring = ring;
    ring->under_way++;
    ring->backend->prepare(ring, op);
}

void uring_submit(struct uring *ring, struct uring_op *op)
{
    uring_queue(ring, op);
    uring_flush(ring);
}

static void uring_op_complete(struct uring *ring, struct uring_op *op)
{
    const struct uring_faults *faults = ring->gated ? atomic_load(&faults_installed) : NULL;
    assert(op->under_way && ring->under_way > 0);
    op->under_way = false;
    ring->under_way--;
    if (faults != NULL && faults->after != NULL) {
        faults->after(faults->context, op);
    }
    if (op->done != NULL) {
        op->done(op);
    }
}

unsigned uring_reap(struct uring *ring)
{
    uring_flush(ring);

    /* Handle only the completions that are ready now. Operations that the callbacks submit may
     * complete at once, but are left for the next call. */
    unsigned done = 0;
    unsigned ready = ring->backend->ready(ring);
    unsigned n = ready < URING_REAP_MAX ? ready : URING_REAP_MAX;
    for (unsigned i = 0; i < n; i++) {
        struct uring_op *op = ring->backend->take(ring);
        if (op != NULL) {
            done++;
            uring_op_complete(ring, op);
        }
    }
    if (n < ready) {
        uring_wake_owner(ring);
    }
    return done;
}

int uring_wait(struct uring *ring)
{
    if (ring->failure != 0) {
        return ring->failure;
    }
    if (ring->under_way == 0) {
        return 0;
    }
    for (unsigned yields = 0; yields < WAIT_YIELDS_MAX; yields++) {
        int result = ring->backend->wait(ring);
        unsigned done = uring_reap(ring);
        if (done > 0) {
            return (int)done;
        }
        if (result < 0 && result != -EINTR && result != -EAGAIN && result != -EBUSY) {
            ring->failure = result;
            return result;
        }
        if (result < 0) {
            sched_yield();
        }
    }
    ring->failure = -EAGAIN;
    return ring->failure;
}

int uring_run(struct uring *ring, struct uring_op *op)
{
    op->done = NULL;
    uring_queue(ring, op);
    while (op->under_way) {
        int result = uring_wait(ring);
        if (result < 0) {
            return result;
        }
    }
    return op->result;
}
