/* The threads that replace io_uring where the system refuses it: see uring.h.
 *
 * All operations go into one queue. A submit wakes idle threads until there is one for each waiting
 * operation. If there are too few, it starts more, up to URING_THREADS_MAX. A thread takes the
 * oldest operation, carries it out without the lock, and looks for the next one. The thread that
 * became idle last is woken first, because its stack is still in the processor's cache. So threads
 * that are not needed stay idle long enough to end.
 *
 * Failures: if a thread cannot be started, the others do its work. Without any thread, the ring
 * carries out its operations itself.
 */
#include "uring/uring_private.h"

#include "base/clock.h"
#include "base/thread.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

/* The stack size of a thread. Reads and writes need little stack. The size is below that of a huge
 * page, because each stack would otherwise take a whole huge page. */
#define STACK_BYTES ((size_t)256 << 10)

struct worker {
    struct uring_threads *threads;
    struct thread thread;
    pthread_cond_t cond;
    bool ended; /* The thread is about to return, and can be joined */
    bool woken; /* Woken, so no longer in the list of idle threads */
    struct worker *next_idle;
};

struct uring_threads {
    pthread_mutex_t mutex; /* Guards everything below except `reason` */
    struct uring_op *first;
    struct uring_op **tail;
    unsigned n_queued;
    unsigned n_coming;   /* Threads woken or started that have not looked for an operation yet */
    struct worker *idle; /* List of idle threads; the most recently idle one comes first */
    unsigned n_workers;
    bool stop;
    uint32_t idle_ms;
    struct worker workers[URING_THREADS_MAX];

    atomic_bool explained; /* `reason` is set, and will not change */
    char reason[URING_REASON_BYTES];
};

/* ---- Starting a worker thread, and its loop of working and waiting ---- */

static void uring_worker_idle_remove(struct uring_threads *threads, const struct worker *worker)
{
    struct worker **at = &threads->idle;
    while (*at != worker) {
        at = &(*at)->next_idle;
    }
    *at = worker->next_idle;
}

/* Waits for work. Returns false if there was none for too long. The caller holds the lock, which is
 * released while waiting. */
static bool idle_wait(struct worker *worker)
{
    struct uring_threads *threads = worker->threads;
    const struct timespec until = clock_deadline(threads->idle_ms);
    worker->woken = false;
    worker->next_idle = threads->idle;
    threads->idle = worker;
    int error = 0;
    while (!worker->woken && error != ETIMEDOUT) {
        error = pthread_cond_timedwait(&worker->cond, &threads->mutex, &until);
    }
    if (!worker->woken) {
        uring_worker_idle_remove(threads, worker);
        return false;
    }
    threads->n_coming--;
    return true;
}

static struct uring_op *queue_take(struct uring_threads *threads, struct uring_op **at)
{
    struct uring_op *op = *at;
    *at = op->next;
    if (*at == NULL) {
        threads->tail = at;
    }
    threads->n_queued--;
    return op;
}

static void uring_worker_run(void *argument)
{
    struct worker *worker = argument;
    struct uring_threads *threads = worker->threads;
    pthread_mutex_lock(&threads->mutex);
    threads->n_coming--;
    do {
        while (threads->first != NULL) {
            struct uring_op *op = queue_take(threads, &threads->first);
            pthread_mutex_unlock(&threads->mutex);
            uring_op_run(op);
            pthread_mutex_lock(&threads->mutex);
        }
    } while (!threads->stop && idle_wait(worker));
    worker->ended = true;
    threads->n_workers--;
    pthread_mutex_unlock(&threads->mutex);
}

/* Starts one more thread, in a free element of `workers`. Returns false on failure. The caller
 * holds the lock. */
static bool uring_worker_add(struct uring_threads *threads)
{
    struct worker *worker = threads->workers;
    while (worker->thread.started && !worker->ended) {
        worker++;
    }
    thread_join(&worker->thread);
    worker->thread.stack_bytes = STACK_BYTES;
    bool made = thread_start(&worker->thread, "tiers disk", uring_worker_run, worker) == 0;
    if (made) {
        worker->ended = false;
        threads->n_workers++;
        threads->n_coming++;
    }
    return made;
}

/* ---- Queueing operations, and waking threads for them ---- */

/* Moves idle threads into `called` until there is a thread for each queued operation, and returns
 * their number. The caller holds the lock. It must wake the threads after unlocking, so that they
 * do not block on the lock at once. */
static unsigned workers_call(struct uring_threads *threads, struct worker *called[])
{
    unsigned n = 0;
    while (threads->n_coming < threads->n_queued && threads->idle != NULL) {
        struct worker *worker = threads->idle;
        threads->idle = worker->next_idle;
        worker->woken = true;
        threads->n_coming++;
        called[n++] = worker;
    }
    return n;
}

bool uring_threads_submit(struct uring_threads *threads, struct uring_op *first, unsigned n)
{
    struct uring_op *last = first;
    while (last->next != NULL) {
        last = last->next;
    }
    pthread_mutex_lock(&threads->mutex);
    assert(!threads->stop);
    struct uring_op **before = threads->tail;
    *threads->tail = first;
    threads->tail = &last->next;
    threads->n_queued += n;
    struct worker *called[URING_THREADS_MAX];
    unsigned n_called = workers_call(threads, called);
    while (threads->n_coming < threads->n_queued && threads->n_workers < URING_THREADS_MAX &&
           uring_worker_add(threads)) {
    }
    bool taken = threads->n_workers > 0;
    if (!taken) {
        *before = NULL;
        threads->tail = before;
        threads->n_queued -= n;
    }
    pthread_mutex_unlock(&threads->mutex);
    for (unsigned i = 0; i < n_called; i++) {
        pthread_cond_signal(&called[i]->cond);
    }
    return taken;
}

struct uring_op *uring_threads_take_back(struct uring_threads *threads, const struct uring *ring)
{
    pthread_mutex_lock(&threads->mutex);
    struct uring_op **at = &threads->first;
    while (*at != NULL && ((*at)->ring != ring || (*at)->gate != -1 || (*at)->timed)) {
        at = &(*at)->next;
    }
    struct uring_op *op = NULL;
    if (*at != NULL) {
        op = queue_take(threads, at);
    }
    pthread_mutex_unlock(&threads->mutex);
    return op;
}

/* ---- Opening and closing ---- */

struct uring_threads *uring_threads_new(uint32_t idle_ms)
{
    struct uring_threads *threads = calloc(1, sizeof(*threads));
    if (threads == NULL) {
        return NULL;
    }
    threads->idle_ms = idle_ms;
    threads->tail = &threads->first;
    pthread_mutex_init(&threads->mutex, NULL);
    for (size_t i = 0; i < URING_THREADS_MAX; i++) {
        threads->workers[i].threads = threads;
        clock_condition_init(&threads->workers[i].cond);
    }
    return threads;
}

void uring_threads_free(struct uring_threads *threads)
{
    if (threads == NULL) {
        return;
    }
    pthread_mutex_lock(&threads->mutex);
    assert(threads->first == NULL);
    threads->stop = true;
    for (struct worker *worker = threads->idle; worker != NULL; worker = worker->next_idle) {
        worker->woken = true;
        threads->n_coming++;
        pthread_cond_signal(&worker->cond);
    }
    threads->idle = NULL;
    pthread_mutex_unlock(&threads->mutex);
    for (size_t i = 0; i < URING_THREADS_MAX; i++) {
        thread_join(&threads->workers[i].thread);
        pthread_cond_destroy(&threads->workers[i].cond);
    }
    pthread_mutex_destroy(&threads->mutex);
    free(threads);
}

unsigned uring_threads_count(struct uring_threads *threads)
{
    pthread_mutex_lock(&threads->mutex);
    unsigned n = threads->n_workers;
    pthread_mutex_unlock(&threads->mutex);
    return n;
}

void uring_threads_explain(struct uring_threads *threads, const char *reason)
{
    pthread_mutex_lock(&threads->mutex);
    if (!atomic_load(&threads->explained)) {
        snprintf(threads->reason, sizeof(threads->reason), "%s", reason);
        atomic_store(&threads->explained, true);
    }
    pthread_mutex_unlock(&threads->mutex);
}

const char *uring_threads_reason(const struct uring_threads *threads)
{
    return atomic_load(&threads->explained) ? threads->reason : NULL;
}
