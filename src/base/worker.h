/* A thread that runs jobs, one after the other, for one owner.
 *
 * The queue is an intrusive list, so it allocates nothing. There are two kinds of job:
 * - The owner keeps a job of worker_begin() until it takes the result. So the owner limits the
 *   number of these jobs.
 * - A job of worker_give() has no result. At most `given_max` of these jobs can be queued, and
 *   further ones are refused.
 */
#ifndef TIERKV_BASE_WORKER_H
#define TIERKV_BASE_WORKER_H

#include <stddef.h>

struct worker;

struct worker_job {
    /* Called on the worker thread. Returns 0 or a negative errno. */
    int (*run)(struct worker_job *job);

    /* These fields are private to worker.c. */
    struct worker_job *next;
    bool under_way; /* The job was queued by worker_begin(), and has not finished */
    int result;
};

/* Starts a worker, which signals the eventfd `event_fd` whenever a result is ready. `name` and
 * `event_fd` must outlive the worker. Returns NULL if out of memory, or if the thread cannot start.
 */
struct worker *worker_new(const char *name, int event_fd, size_t given_max);
/* Waits until all queued jobs have run, and then frees the worker. `worker` may be NULL. */
void worker_free(struct worker *worker);

/* Queues a job. The caller must not move or free the job until worker_result() has returned its
 * result. */
void worker_begin(struct worker *worker, struct worker_job *job);
/* Returns the job's result. If the job has not finished, blocks if `wait` is set, and otherwise
 * returns -EINPROGRESS. */
int worker_result(struct worker *worker, struct worker_job *job, bool wait);
/* Queues a job that has no result; its `run` may free it. Returns false if `given_max` such jobs
 * are queued already. The caller then still owns the job. */
bool worker_give(struct worker *worker, struct worker_job *job);

#endif
