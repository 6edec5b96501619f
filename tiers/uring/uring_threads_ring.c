/* The ring backend that uses threads where io_uring is refused (uring.h). The "owner" is the one
 * thread that uses the ring.
 *
 * threads_start hands all queued operations to the worker threads (uring_threads.c). A worker puts
 * each finished operation on the ring's list `done`. If that list was empty, it wakes the owner,
 * which takes the whole list at once.
 *
 * An owner that has to wait anyway runs an operation itself, if no worker has begun it. So a single
 * read or fsync needs no worker, and no owner ever waits for a thread that cannot be started. Reads
 * that the page cache can answer are done at once too. If the owner has an event_fd, direct reads
 * use the kernel's AIO instead of a worker (uring_aio.c).
 *
 * The results are those of pread, pwrite and fsync, which are the same as those of io_uring. A disk
 * model or a test that delays an operation keeps its worker busy, as a real disk would.
 */
#include "base/container.h"
#include "uring/uring_private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

/* A list of operations, oldest first. */
struct batch {
    struct uring_op *first;
    struct uring_op **tail;
    unsigned n;
};

struct threads_ring {
    struct uring common;
    struct uring_threads *threads;
    struct batch noted; /* Operations that are queued, but not started */
    struct batch taken; /* Finished operations whose callback has not run yet */
    /* The system refuses RWF_NOWAIT, so reads from the page cache alone are not tried. */
    bool cache_refused;
    struct uring_aio *aio;
    bool aio_tried; /* aio_open has run. If `aio` is still NULL, AIO is unavailable */

    /* The fields below are shared with the worker threads. */
    _Atomic(struct uring_op *) done; /* Finished operations, newest first */
    atomic_uint visitors;  /* Threads that still use the ring although their operation is done */
    atomic_bool is_waited; /* The owner waits on `cond` */
    pthread_mutex_t mutex;
    pthread_cond_t cond;
};

static struct threads_ring *threads_ring(struct uring *ring)
{
    return container_of(ring, struct threads_ring, common);
}

/* ---- Carrying out an operation, on a worker or on the owner's thread ---- */

/* Whether the operation has no artificial delay from a test or a disk model. */
static bool has_no_delay(const struct uring_op *op)
{
    return op->gate == -1 && !op->timed;
}

static int carry_out(const struct uring_op *op)
{
    if (op->replaced) {
        return op->result;
    }
    ssize_t result;
    if (op->kind == URING_READ) {
        result = pread(op->fd, op->buffer, op->n_bytes, (off_t)op->offset);
    } else if (op->kind == URING_WRITE) {
        result = pwrite(op->fd, op->buffer, op->n_bytes, (off_t)op->offset);
    } else {
        result = fsync(op->fd);
    }
    return result < 0 ? -errno : (int)result;
}

static void gate_await(int gate)
{
    struct pollfd waiting = {.fd = gate, .events = POLLIN};
    while (poll(&waiting, 1, -1) != 1) {
    }
}

static void delay_await(const struct uring_op *op)
{
    const struct timespec until = {.tv_sec = op->completes_at.tv_sec,
                                   .tv_nsec = (long)op->completes_at.tv_nsec};
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL) == EINTR) {
    }
}

static void owner_wake(struct threads_ring *ring)
{
    if (!atomic_load(&ring->is_waited)) {
        uring_wake_owner(&ring->common);
        return;
    }
    pthread_mutex_lock(&ring->mutex);
    pthread_cond_signal(&ring->cond);
    pthread_mutex_unlock(&ring->mutex);
}

/* Puts a finished operation on the list `done`. From then on the owner may free the operation, and
 * may free the ring once `visitors` is 0. */
static void give_back(struct uring_op *op, bool wake)
{
    struct threads_ring *ring = threads_ring(op->ring);
    atomic_fetch_add(&ring->visitors, 1);
    struct uring_op *before = atomic_load(&ring->done);
    do {
        op->next = before;
    } while (!atomic_compare_exchange_weak(&ring->done, &before, op));
    if (before == NULL && wake) {
        owner_wake(ring);
    }
    atomic_fetch_sub(&ring->visitors, 1);
}

void uring_op_run(struct uring_op *op)
{
    if (op->gate != -1 && op->late) {
        gate_await(op->gate);
    }
    op->result = carry_out(op);
    if (op->gate != -1 && !op->late) {
        gate_await(op->gate);
    }
    if (op->timed) {
        delay_await(op);
    }
    give_back(op, true);
}

/* ---- Starting operations and collecting their results, on the owner's thread ---- */

static void batch_add(struct batch *batch, struct uring_op *op)
{
    op->next = NULL;
    *batch->tail = op;
    batch->tail = &op->next;
    batch->n++;
}

static struct uring_op *batch_take(struct batch *batch)
{
    struct uring_op *op = batch->first;
    assert(op != NULL);
    batch->first = op->next;
    if (batch->first == NULL) {
        batch->tail = &batch->first;
    }
    batch->n--;
    return op;
}

static void threads_prepare(struct uring *common, struct uring_op *op)
{
    batch_add(&threads_ring(common)->noted, op);
}

/* Tries to complete a read from the page cache, without blocking. Returns false unless it got all
 * the bytes. */
static bool read_cached(struct threads_ring *ring, struct uring_op *op)
{
    if (ring->cache_refused) {
        return false;
    }
    const struct iovec whole = {.iov_base = op->buffer, .iov_len = op->n_bytes};
    ssize_t n = preadv2(op->fd, &whole, 1, (off_t)op->offset, RWF_NOWAIT);
    if (n < 0 && (errno == EOPNOTSUPP || errno == ENOSYS || errno == EPERM)) {
        ring->cache_refused = true;
    }
    if (n < 0 || (size_t)n < op->n_bytes) {
        return false;
    }
    op->result = (int)n;
    return true;
}

static bool is_direct(const struct uring_op *op)
{
    return (fcntl(op->fd, F_GETFL) & O_DIRECT) != 0;
}

static bool aio_open(struct threads_ring *ring)
{
    if (!ring->aio_tried && ring->common.event_fd != -1) {
        ring->aio = uring_aio_new(ring->common.depth, ring->common.event_fd);
    }
    ring->aio_tried = true;
    return ring->aio != NULL;
}

/* Hands a batch to the worker threads. If there is no worker and none can be started, runs the
 * operations on this thread. */
static void threads_submit(struct threads_ring *ring, const struct batch *batch)
{
    if (batch->n > 0 && !uring_threads_submit(ring->threads, batch->first, batch->n)) {
        for (struct uring_op *op = batch->first, *next; op != NULL; op = next) {
            next = op->next;
            uring_op_run(op);
        }
    }
}

/* Completes the operation at once if a test has set its result, or if the page cache has the data.
 * Otherwise adds it to one of the batches. */
static void complete_or_batch(struct threads_ring *ring, struct uring_op *op,
                              struct batch *for_threads, struct batch *for_aio)
{
    bool done = false, for_kernel = false;
    if (has_no_delay(op)) {
        if (op->replaced) {
            done = true;
        } else if (op->kind == URING_READ && is_direct(op)) {
            for_kernel = aio_open(ring);
        } else if (op->kind == URING_READ) {
            done = read_cached(ring, op);
        }
    }
    if (done) {
        give_back(op, true);
    } else {
        batch_add(for_kernel ? for_aio : for_threads, op);
    }
}

static bool threads_start(struct uring *common)
{
    struct threads_ring *ring = threads_ring(common);
    struct batch for_threads = {.tail = &for_threads.first}, for_aio = {.tail = &for_aio.first};
    while (ring->noted.n > 0) {
        complete_or_batch(ring, batch_take(&ring->noted), &for_threads, &for_aio);
    }
    if (for_aio.n > 0) {
        struct uring_op *refused = uring_aio_start(ring->aio, for_aio.first, for_aio.n);
        for (struct uring_op *next; refused != NULL; refused = next) {
            next = refused->next;
            batch_add(&for_threads, refused);
        }
    }
    threads_submit(ring, &for_threads);
    return true;
}

static void aio_take(struct threads_ring *ring)
{
    struct batch for_threads = {.tail = &for_threads.first};
    for (struct uring_op *op = uring_aio_take(ring->aio), *next; op != NULL; op = next) {
        next = op->next;
        batch_add(op->result == -EAGAIN ? &for_threads : &ring->taken, op);
    }
    threads_submit(ring, &for_threads);
}

/* Moves finished operations from `done` and from AIO to the list `taken`, and returns the length of
 * that list. */
static unsigned threads_ready(struct uring *common)
{
    struct threads_ring *ring = threads_ring(common);
    struct uring_op *op = atomic_exchange(&ring->done, NULL);
    struct uring_op *oldest = NULL;
    struct uring_op **end = op == NULL ? ring->taken.tail : &op->next;
    while (op != NULL) {
        struct uring_op *before = op->next;
        op->next = oldest;
        oldest = op;
        op = before;
        ring->taken.n++;
    }
    *ring->taken.tail = oldest;
    ring->taken.tail = end;
    if (ring->taken.n < URING_REAP_MAX) {
        aio_take(ring);
    }
    return ring->taken.n;
}

static struct uring_op *threads_take(struct uring *common)
{
    return batch_take(&threads_ring(common)->taken);
}

/* Takes the first queued operation for the owner to run itself. Returns NULL if there is none, or
 * if it has an artificial delay. */
static struct uring_op *noted_take(struct threads_ring *ring)
{
    if (ring->noted.n == 0 || !has_no_delay(ring->noted.first)) {
        return NULL;
    }
    return batch_take(&ring->noted);
}

/* Waits for a completion from a worker thread or from AIO. Both signal the event_fd. */
static void event_await(struct uring *common)
{
    struct pollfd waiting = {.fd = common->event_fd, .events = POLLIN};
    eventfd_t count;
    while (threads_ready(common) == 0) {
        if (poll(&waiting, 1, -1) == 1) {
            (void)eventfd_read(common->event_fd, &count);
        }
    }
    /* Signal the event_fd again: the reads above may have consumed signals from its other users. */
    uring_wake_owner(common);
}

/* Waits until an operation has finished. If an operation has not begun yet, runs it on this thread
 * instead of sleeping. */
static int threads_wait(struct uring *common)
{
    struct threads_ring *ring = threads_ring(common);
    if (threads_ready(common) > 0) {
        return 0;
    }
    struct uring_op *own = noted_take(ring);
    (void)threads_start(common);
    if (own == NULL) {
        own = uring_threads_take_back(ring->threads, common);
    }
    if (own != NULL) {
        own->result = carry_out(own);
        give_back(own, false);
        return 0;
    }
    if (uring_aio_is_busy(ring->aio)) {
        event_await(common);
        return 0;
    }
    pthread_mutex_lock(&ring->mutex);
    atomic_store(&ring->is_waited, true);
    while (atomic_load(&ring->done) == NULL) {
        pthread_cond_wait(&ring->cond, &ring->mutex);
    }
    atomic_store(&ring->is_waited, false);
    pthread_mutex_unlock(&ring->mutex);
    return 0;
}

static void threads_close(struct uring *common)
{
    struct threads_ring *ring = threads_ring(common);
    assert(common->under_way == 0);
    /* Wait for workers that have returned their operation but still use the ring. They finish in a
     * moment. */
    while (atomic_load(&ring->visitors) > 0) {
        sched_yield();
    }
    uring_aio_free(ring->aio);
    pthread_cond_destroy(&ring->cond);
    pthread_mutex_destroy(&ring->mutex);
    free(ring);
}

static const struct uring_backend backend = {.prepare = threads_prepare,
                                             .start = threads_start,
                                             .ready = threads_ready,
                                             .take = threads_take,
                                             .wait = threads_wait,
                                             .close = threads_close};

int uring_threads_open(struct uring_threads *threads, const struct uring *common,
                       const char *reason, struct uring **ret_ring)
{
    struct threads_ring *ring = calloc(1, sizeof(*ring));
    if (ring == NULL) {
        return -ENOMEM;
    }
    ring->common = *common;
    ring->common.backend = &backend;
    ring->threads = threads;
    ring->noted.tail = &ring->noted.first;
    ring->taken.tail = &ring->taken.first;
    pthread_mutex_init(&ring->mutex, NULL);
    pthread_cond_init(&ring->cond, NULL);
    uring_threads_explain(threads, reason);
    *ret_ring = &ring->common;
    return 0;
}
