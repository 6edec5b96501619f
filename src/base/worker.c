/* A thread that runs jobs from a FIFO queue. See worker.h. The thread's lock guards the queue and
 * the results. */
#include "base/worker.h"

#include "base/thread.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/eventfd.h>

struct worker {
    struct thread thread;
    struct worker_job *first, **end;
    size_t given_slots_left;
    int event_fd;
};

/* Dequeues the first job and runs it. If worker_begin() queued the job, stores its result and
 * signals the eventfd. The caller holds the lock, which is released while the job runs. */
static void run_first_job(struct worker *worker)
{
    struct worker_job *job = worker->first;
    const bool is_given = !job->under_way;
    worker->first = job->next;
    worker->end = job->next == NULL ? &worker->first : worker->end;
    worker->given_slots_left += is_given;
    thread_unlock(&worker->thread);
    const int result = job->run(job);
    thread_lock(&worker->thread);
    if (!is_given) {
        job->result = result;
        job->under_way = false;
        thread_notify(&worker->thread);
        /* Unlock before signalling the eventfd, or the thread that polls it would wake up only to
         * block on the lock. */
        thread_unlock(&worker->thread);
        /* Ignore a failure: the write fails only if the eventfd's counter is full, and then the
         * eventfd is readable already. */
        (void)eventfd_write(worker->event_fd, 1);
        thread_lock(&worker->thread);
    }
}

static void worker_run(void *context)
{
    struct worker *worker = context;
    thread_lock(&worker->thread);
    while (worker->first != NULL || !worker->thread.stopping) {
        if (worker->first != NULL) {
            run_first_job(worker);
        } else {
            thread_wait(&worker->thread, NULL);
        }
    }
    thread_unlock(&worker->thread);
}

struct worker *worker_new(const char *name, int event_fd, size_t given_max)
{
    struct worker *worker = malloc(sizeof(*worker));
    if (worker == NULL) {
        return NULL;
    }
    *worker =
        (struct worker){.end = &worker->first, .given_slots_left = given_max, .event_fd = event_fd};
    if (thread_start(&worker->thread, name, worker_run, worker) != 0) {
        free(worker);
        return NULL;
    }
    return worker;
}

void worker_free(struct worker *worker)
{
    if (worker != NULL) {
        thread_stop(&worker->thread);
        free(worker);
    }
}

static bool job_put(struct worker *worker, struct worker_job *job, bool is_given)
{
    assert(!job->under_way);
    thread_lock(&worker->thread);
    const bool fits = !is_given || worker->given_slots_left > 0;
    if (fits) {
        worker->given_slots_left -= is_given;
        job->under_way = !is_given;
        job->next = NULL;
        *worker->end = job;
        worker->end = &job->next;
        thread_notify(&worker->thread);
    }
    thread_unlock(&worker->thread);
    return fits;
}

void worker_begin(struct worker *worker, struct worker_job *job)
{
    (void)job_put(worker, job, false);
}

bool worker_give(struct worker *worker, struct worker_job *job)
{
    return job_put(worker, job, true);
}

int worker_result(struct worker *worker, struct worker_job *job, bool wait)
{
    thread_lock(&worker->thread);
    while (job->under_way && wait) {
        thread_wait(&worker->thread, NULL);
    }
    const int result = job->under_way ? -EINPROGRESS : job->result;
    thread_unlock(&worker->thread);
    return result;
}
