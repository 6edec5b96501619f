/* A thread that carries out jobs, one after the other, for one owner.
 *
 * The queue takes no memory: it links the jobs. The owner keeps those whose result it wants, and so bounds their
 * number. Of the others at most `given_max` wait, and further ones are refused. */
#ifndef TIERKV_BASE_WORKER_H
#define TIERKV_BASE_WORKER_H

#include <stdbool.h>
#include <stddef.h>

struct worker;

struct worker_job {
    /* Runs on the worker. The result is 0 or a negative errno number. */
    int (*run)(struct worker_job *job);

    /* Only for the worker */
    struct worker_job *next;
    bool under_way; /* The owner waits for the result */
    int result;
};

/* NULL: no memory or no thread. `name` and `event_fd` are borrowed. The descriptor becomes readable with each
 * result. */
struct worker *worker_new(const char *name, int event_fd, size_t given_max);
/* Carries out all jobs first. `worker` may be NULL. */
void worker_free(struct worker *worker);

/* The job stays in place until its result is taken. */
void worker_begin(struct worker *worker, struct worker_job *job);
/* The job's result. -EINPROGRESS: it is not done, and with `wait` that is not returned. */
int worker_result(struct worker *worker, struct worker_job *job, bool wait);
/* For a job without a result, whose `run` may free it. False: too many wait, and the caller keeps it. */
bool worker_give(struct worker *worker, struct worker_job *job);

#endif
