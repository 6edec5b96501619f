/* Runs simulations on a pool of threads. Each worker takes the next job until none is left. After a
 * failure no further job begins. The caller's thread draws the progress bar, or runs the jobs
 * itself if no worker can start. */
#include "tierbench/simulate/jobs.h"

#include "tierbench/base/progress.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define BAR_INTERVAL_MS 100
#define NS_PER_MS       1000000L

struct pool {
    struct simulate_job *jobs;
    size_t n_jobs;
    atomic_size_t next;
    _Atomic uint64_t requests_done;
    atomic_int error;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    size_t running; /* Workers that have not ended; guarded by `lock` */
};

static void *run_jobs(void *argument)
{
    struct pool *pool = argument;

    while (atomic_load(&pool->error) == 0) {
        size_t begun = atomic_fetch_add(&pool->next, 1);
        if (begun >= pool->n_jobs) {
            break;
        }
        struct simulate_job *job = &pool->jobs[pool->n_jobs - 1 - begun];
        job->simulation.requests_done = &pool->requests_done;
        int error = simulation_run(&job->simulation, &job->result);
        if (error != 0) {
            atomic_store(&pool->error, error);
        }
    }
    pthread_mutex_lock(&pool->lock);
    pool->running--;
    pthread_cond_signal(&pool->changed);
    pthread_mutex_unlock(&pool->lock);
    return NULL;
}

/* Waits until all workers have ended, and redraws the progress bar meanwhile. */
static void watch_jobs(struct pool *pool)
{
    uint64_t all = 0;

    for (size_t i = 0; i < pool->n_jobs; i++) {
        all += pool->jobs[i].simulation.trace->n_requests;
    }
    pthread_mutex_lock(&pool->lock);
    while (pool->running > 0) {
        struct timespec until;
        progress_draw(atomic_load(&pool->requests_done), all);
        clock_gettime(CLOCK_REALTIME, &until);
        until.tv_nsec += BAR_INTERVAL_MS * NS_PER_MS;
        if (until.tv_nsec >= 1000 * NS_PER_MS) {
            until.tv_sec++;
            until.tv_nsec -= 1000 * NS_PER_MS;
        }
        /* A timeout is no error: the loop checks `running` again. */
        (void)pthread_cond_timedwait(&pool->changed, &pool->lock, &until);
    }
    pthread_mutex_unlock(&pool->lock);
    progress_clear();
}

int simulate_jobs_run(struct simulate_job *jobs, size_t n_jobs, size_t threads)
{
    struct pool pool = {
        .jobs = jobs,
        .n_jobs = n_jobs,
        .lock = PTHREAD_MUTEX_INITIALIZER,
        .changed = PTHREAD_COND_INITIALIZER,
    };
    size_t n = threads < n_jobs ? threads : n_jobs, started = 0;
    pthread_t *workers = calloc(n > 0 ? n : 1, sizeof(*workers));

    if (workers == NULL) {
        return -ENOMEM;
    }
    pool.running = n;
    while (started < n && pthread_create(&workers[started], NULL, run_jobs, &pool) == 0) {
        started++;
    }
    pthread_mutex_lock(&pool.lock);
    /* Workers that failed to start are no error: the others take their jobs. */
    pool.running -= n - started;
    pthread_mutex_unlock(&pool.lock);
    if (started == 0 && n > 0) {
        pool.running = 1;
        run_jobs(&pool);
    } else if (isatty(STDERR_FILENO)) {
        watch_jobs(&pool);
    }
    for (size_t i = 0; i < started; i++) {
        pthread_join(workers[i], NULL);
    }
    free(workers);
    return atomic_load(&pool.error);
}
