/* Threads that look up keys in the warm tier when this may wait for a disk, so that no event loop
 * waits.
 *
 * A reader submits a job. After a thread has run it, the job returns through the reader's inbox.
 * The pool starts threads when jobs come, up to a limit, and keeps them until it is closed. The
 * queue needs no limit: each job is part of an operation, and a reader has read_depth_max of these.
 */
#ifndef TIERS_READER_POOL_H
#define TIERS_READER_POOL_H

#include "warm/warm.h"

#include <pthread.h>

struct reader_pool;
struct reader_inbox;

struct reader_job {
    struct reader_job *next;    /* For the pool and the inbox, until the job is taken */
    struct reader_inbox *inbox; /* Where the job goes after it has run. NULL: nowhere */
    /* Called on a thread of the pool, with a snapshot that it begins and ends itself. */
    void (*run)(struct reader_job *job, struct warm_read *snapshot);
    /* Called on the reader's thread when it takes the job out of the inbox. */
    void (*returned)(struct reader_job *job);
    /* Optional: the page of the map that it will wait for. A thread takes several such jobs together */
    void *page;
    bool is_direct; /* The page is a block, and need not stay in memory */
    bool
        may_follow; /* It waits for a busy thread of its queue, which costs less than waking another */
    bool is_long; /* Takes much longer than a look-up. Half of the threads stay free of such jobs */
    bool is_cold; /* May wait for the cold disk. Such jobs get a quarter of the threads */
};

/* Jobs that have run, oldest first. One thread owns the inbox. */
struct reader_inbox {
    pthread_mutex_t mutex;
    pthread_cond_t cond;
    struct reader_job *first;
    struct reader_job **tail;
    int event_fd;   /* Made readable when a job arrives in the empty inbox */
    size_t n_away;  /* Jobs submitted and not yet taken; only for the owner */
    bool is_waited; /* The owner waits on `cond` */
};

/* The inbox borrows `event_fd`. */
void reader_inbox_open(struct reader_inbox *inbox, int event_fd);
/* No job may be away. */
void reader_inbox_close(struct reader_inbox *inbox);
/* Takes all jobs that have run since the last call, linked by `next`. NULL: none. */
struct reader_job *reader_inbox_take(struct reader_inbox *inbox);
/* As reader_inbox_take, but waits for at least one job. One must be away. */
struct reader_job *reader_inbox_wait(struct reader_inbox *inbox);

int reader_pool_open(struct warm *warm, unsigned threads_max, struct reader_pool **ret_pool);
/* Close all inboxes first. Waits for the threads to end. */
void reader_pool_close(struct reader_pool *pool);

/* Call it on the thread that owns the inbox. False: the pool has no thread and cannot start one,
 * and did not take the job. Otherwise the job runs in any case. A job without an inbox is its
 * owner's again as soon as `run` has begun. */
bool reader_pool_submit(struct reader_pool *pool, struct reader_job *job);

#endif
