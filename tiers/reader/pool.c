/* The pool of threads that run blocking look-ups for readers (reader/pool.h).
 *
 * A submit appends the job to a queue and wakes an idle thread. The thread takes the oldest job,
 * runs it, and puts it into the submitter's inbox. It holds no lock while it waits for the disk. If
 * all threads are busy, the submit starts another thread, up to the limit. This takes the caller
 * some microseconds. Long jobs have their own queue, and may occupy at most half of the threads.
 * Jobs for the cold disk also have their own queue, and may occupy a quarter.
 *
 * Switching threads costs more than a look-up. So jobs that know which page of the LMDB file they
 * need are taken in batches of up to PAGES_AT_ONCE. The thread has the kernel read all their pages
 * at once, and returns the jobs together. If the file is larger than memory, only the first page of
 * a batch enters the page cache. Popular pages still get there soon.
 *
 * Failures: if a thread cannot be started, the other threads do its work. If there is no thread at
 * all, the submit fails.
 */
#include "reader/pool.h"

#include "base/thread.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define PAGES_AT_ONCE 16
static_assert(PAGES_AT_ONCE <= WARM_DIRECT_PAGES_MAX, "they are read at once");
/* If its queue already has waiting or running jobs, a job with the flag `may_follow` wakes no idle
 * thread, but waits for a busy one. One in this many such jobs wakes another thread anyway. */
#define FOLLOWERS_MAX 16

struct worker {
    struct reader_pool *pool;
    struct warm_read *snapshot;
    struct thread thread;
};

struct job_queue {
    struct reader_job *first;
    struct reader_job **tail;
    size_t n_running;
};

struct reader_pool {
    struct warm *warm;
    pthread_mutex_t mutex;
    pthread_cond_t cond;
    struct job_queue jobs;
    struct job_queue page_jobs;
    struct job_queue long_jobs;
    struct job_queue cold_jobs;
    size_t n_queued; /* Jobs in all queues. A batch that one thread will take counts as one job */
    size_t n_page_jobs;
    size_t n_followers;
    size_t n_idle;
    bool stop;
    size_t n_workers;
    size_t n_workers_max;
    struct worker workers[];
};

/* ---- The inbox, through which finished jobs return to their submitter ---- */

void reader_inbox_open(struct reader_inbox *inbox, int event_fd)
{
    *inbox = (struct reader_inbox){.event_fd = event_fd};
    inbox->tail = &inbox->first;
    pthread_mutex_init(&inbox->mutex, NULL);
    pthread_cond_init(&inbox->cond, NULL);
}

void reader_inbox_close(struct reader_inbox *inbox)
{
    assert(inbox->n_away == 0 && inbox->first == NULL);
    pthread_cond_destroy(&inbox->cond);
    pthread_mutex_destroy(&inbox->mutex);
}

/* Appends a list of finished jobs to the inbox, and wakes its owner. Holds the mutex to the end,
 * because the owner may free the inbox as soon as it has taken its last job. */
static void inbox_put(struct reader_inbox *inbox, struct reader_job *first, struct reader_job *last)
{
    pthread_mutex_lock(&inbox->mutex);
    bool was_empty = inbox->first == NULL;
    last->next = NULL;
    *inbox->tail = first;
    inbox->tail = &last->next;
    if (inbox->is_waited) {
        pthread_cond_signal(&inbox->cond);
    } else if (was_empty) {
        /* Fails only if the counter of the eventfd is full. Then it is readable anyway. */
        uint64_t one = 1;
        while (write(inbox->event_fd, &one, sizeof(one)) < 0 && errno == EINTR) {
        }
    }
    pthread_mutex_unlock(&inbox->mutex);
}

static struct reader_job *inbox_empty(struct reader_inbox *inbox)
{
    struct reader_job *jobs = inbox->first;
    inbox->first = NULL;
    inbox->tail = &inbox->first;
    for (const struct reader_job *job = jobs; job != NULL; job = job->next) {
        inbox->n_away--;
    }
    return jobs;
}

struct reader_job *reader_inbox_take(struct reader_inbox *inbox)
{
    if (inbox->n_away == 0) {
        return NULL;
    }
    pthread_mutex_lock(&inbox->mutex);
    struct reader_job *jobs = inbox_empty(inbox);
    pthread_mutex_unlock(&inbox->mutex);
    return jobs;
}

struct reader_job *reader_inbox_wait(struct reader_inbox *inbox)
{
    assert(inbox->n_away > 0);
    pthread_mutex_lock(&inbox->mutex);
    inbox->is_waited = true;
    while (inbox->first == NULL) {
        pthread_cond_wait(&inbox->cond, &inbox->mutex);
    }
    inbox->is_waited = false;
    struct reader_job *jobs = inbox_empty(inbox);
    pthread_mutex_unlock(&inbox->mutex);
    return jobs;
}

/* ---- Queueing jobs, and running them on the worker threads ---- */

static struct job_queue *queue_of(struct reader_pool *pool, const struct reader_job *job)
{
    if (job->is_cold) {
        return &pool->cold_jobs;
    }
    if (job->is_long) {
        return &pool->long_jobs;
    }
    return job->page != NULL ? &pool->page_jobs : &pool->jobs;
}

static bool queue_is_due(const struct job_queue *queue, size_t n_running_max)
{
    return queue->first != NULL && (queue->n_running == 0 || queue->n_running < n_running_max);
}

/* Takes the next work from the queues, as a list: a single job, or a batch from page_jobs. Returns
 * NULL if no job waits, or if the waiting kinds already have their share of the threads. The caller
 * holds the mutex. */
static struct reader_job *job_take(struct reader_pool *pool)
{
    struct job_queue *queue = pool->jobs.first != NULL ? &pool->jobs : &pool->page_jobs;
    if (queue->first == NULL) {
        queue = &pool->cold_jobs;
        if (!queue_is_due(queue, pool->n_workers_max / 4)) {
            queue = &pool->long_jobs;
            if (!queue_is_due(queue, pool->n_workers_max / 2)) {
                return NULL;
            }
        }
    }
    struct reader_job *job = queue->first;
    struct reader_job *last = job;
    if (queue == &pool->page_jobs) {
        size_t n = 1;
        for (; n < PAGES_AT_ONCE && last->next != NULL; n++) {
            last = last->next;
        }
        pool->n_page_jobs -= n;
    }
    queue->first = last->next;
    last->next = NULL;
    if (queue->first == NULL) {
        queue->tail = &queue->first;
    }
    pool->n_queued--;
    queue->n_running++;
    return job;
}

/* Reads the file pages of a batch of jobs at once. The pages that should enter the page cache are
 * ordered first. A failure is ignored, because each job then reads its page itself. */
static void pages_read(const struct reader_job *jobs, struct warm_read *snapshot)
{
    void *pages[PAGES_AT_ONCE];
    size_t n = 0, n_cached = 0;
    for (const struct reader_job *job = jobs; job != NULL; job = job->next) {
        pages[n] = job->page;
        if (!job->is_direct || job == jobs) {
            pages[n] = pages[n_cached];
            pages[n_cached++] = job->page;
        }
        n++;
    }
    (void)warm_pages_fetch(snapshot, pages, n, n_cached);
}

static void jobs_run(struct reader_job *jobs, struct warm_read *snapshot)
{
    if (jobs->inbox == NULL) {
        jobs->run(jobs, snapshot);
        return;
    }
    if (jobs->next != NULL) {
        pages_read(jobs, snapshot);
    }
    for (struct reader_job *job = jobs, *next; job != NULL; job = next) {
        next = job->next;
        job->run(job, snapshot);
        if (next == NULL || next->inbox != job->inbox) {
            inbox_put(job->inbox, jobs, job);
            jobs = next;
        }
    }
}

static void pool_worker_run(void *argument)
{
    struct worker *worker = argument;
    struct reader_pool *pool = worker->pool;
    pthread_mutex_lock(&pool->mutex);
    for (;;) {
        struct reader_job *job = NULL;
        while ((job = job_take(pool)) == NULL && !pool->stop) {
            pool->n_idle++;
            pthread_cond_wait(&pool->cond, &pool->mutex);
            pool->n_idle--;
        }
        if (job == NULL) {
            break;
        }
        struct job_queue *queue = queue_of(pool, job);
        pthread_mutex_unlock(&pool->mutex);
        jobs_run(job, worker->snapshot);
        pthread_mutex_lock(&pool->mutex);
        queue->n_running--;
    }
    pthread_mutex_unlock(&pool->mutex);
    warm_direct_pages_free(worker->snapshot);
}

/* Tries to start one more thread. The caller holds the mutex. */
static void pool_worker_add(struct reader_pool *pool)
{
    struct worker *worker = &pool->workers[pool->n_workers];
    worker->pool = pool;
    if (worker->snapshot == NULL && warm_read_open(pool->warm, &worker->snapshot) != 0) {
        return;
    }
    if (thread_start(&worker->thread, "tiers reader", pool_worker_run, worker) == 0) {
        pool->n_workers++;
    }
}

bool reader_pool_submit(struct reader_pool *pool, struct reader_job *job)
{
    job->next = NULL;
    pthread_mutex_lock(&pool->mutex);
    assert(!pool->stop && (job->page == NULL || job->inbox != NULL));
    struct job_queue *queue = queue_of(pool, job);
    const bool is_counted = queue != &pool->page_jobs || pool->n_page_jobs % PAGES_AT_ONCE == 0;
    const bool follows = job->may_follow && (queue->first != NULL || queue->n_running > 0) &&
                         ++pool->n_followers % FOLLOWERS_MAX != 0;
    const bool needs_thread = is_counted && !follows;
    /* Wake an idle thread. Also start a new thread unless there are more idle threads than queued
     * jobs, because n_idle still includes threads that were just woken for these jobs. */
    bool wake = needs_thread && pool->n_idle > 0;
    if (needs_thread && pool->n_idle <= pool->n_queued && pool->n_workers < pool->n_workers_max) {
        pool_worker_add(pool);
    }
    bool taken = pool->n_workers > 0;
    if (taken) {
        if (job->inbox != NULL) {
            job->inbox->n_away++;
        }
        *queue->tail = job;
        queue->tail = &job->next;
        pool->n_queued += is_counted;
        pool->n_page_jobs += queue == &pool->page_jobs;
    }
    pthread_mutex_unlock(&pool->mutex);
    if (wake) {
        pthread_cond_signal(&pool->cond);
    }
    return taken;
}

/* ---- Opening and closing ---- */

int reader_pool_open(struct warm *warm, unsigned threads_max, struct reader_pool **ret_pool)
{
    struct reader_pool *pool = calloc(1, sizeof(*pool) + threads_max * sizeof(*pool->workers));
    if (pool == NULL) {
        return TIERS_NO_MEMORY;
    }
    pool->warm = warm;
    pool->jobs.tail = &pool->jobs.first;
    pool->page_jobs.tail = &pool->page_jobs.first;
    pool->long_jobs.tail = &pool->long_jobs.first;
    pool->cold_jobs.tail = &pool->cold_jobs.first;
    pool->n_workers_max = threads_max;
    pthread_mutex_init(&pool->mutex, NULL);
    pthread_cond_init(&pool->cond, NULL);
    *ret_pool = pool;
    return 0;
}

void reader_pool_close(struct reader_pool *pool)
{
    pthread_mutex_lock(&pool->mutex);
    assert(pool->n_queued == 0);
    pool->stop = true;
    pthread_cond_broadcast(&pool->cond);
    pthread_mutex_unlock(&pool->mutex);
    for (size_t i = 0; i < pool->n_workers; i++) {
        thread_join(&pool->workers[i].thread);
    }
    for (size_t i = 0; i < pool->n_workers_max; i++) {
        if (pool->workers[i].snapshot != NULL) {
            warm_read_close(pool->workers[i].snapshot);
        }
    }
    pthread_cond_destroy(&pool->cond);
    pthread_mutex_destroy(&pool->mutex);
    free(pool);
}
