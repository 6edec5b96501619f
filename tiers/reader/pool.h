/* Threads that look up keys in the warm tier when this may wait for a disk, so that no event loop
 * waits.
 *
 * A reader submits a job. After a thread has run it, the job returns through the reader's inbox.
 * The pool starts threads when jobs come, up to a limit, and keeps them until it is closed. The
 * queue needs no limit: each job is part of an operation, and each reader limits the number of its
 * operations in progress.
 */
#ifndef TIERS_READER_POOL_H
#define TIERS_READER_POOL_H

#include "warm/warm.h"

#include <pthread.h>

struct reader_pool;
struct reader_inbox;

struct reader_job {
    /* List link. Belongs to the pool until the job is taken from the inbox. */
    struct reader_job *next;
    /* Receives the job after it has run. If NULL, the job is not returned. */
    struct reader_inbox *inbox;
    /* Does the work, on a thread of the pool. It must begin and end the snapshot itself. */
    void (*run)(struct reader_job *job, struct warm_read *snapshot);
    /* Called on the reader's thread when it takes the job out of the inbox. */
    void (*returned)(struct reader_job *job);
    /* Optional: the page of LMDB's memory map that the job will wait for. A thread reads the pages
     * of several such jobs together */
    void *page;
    /* `page` holds a block of index entries, and may be read bypassing the page cache. */
    bool is_direct;
    /* The job may wait for a thread that is busy with the same queue, which costs less than waking
     * another thread. */
    bool may_follow;
    /* The job takes much longer than a look-up. Such jobs get at most half of the threads. */
    bool is_long;
    /* The job may wait for the cold disk. Such jobs get at most a quarter of the threads. */
    bool is_cold;
};

/* Jobs that have run, oldest first. One thread owns the inbox. */
struct reader_inbox {
    pthread_mutex_t mutex;
    pthread_cond_t cond;
    struct reader_job *first;
    struct reader_job **tail;
    int event_fd;   /* Made readable when a job arrives in the empty inbox */
    size_t n_away;  /* Jobs that were submitted and not yet taken back. Only the owner uses it */
    bool is_waited; /* The owner waits on `cond` */
};

/* Initialises an empty inbox. The caller keeps ownership of `event_fd`. */
void reader_inbox_open(struct reader_inbox *inbox, int event_fd);
/* Destroys the inbox. All submitted jobs must have been taken back. */
void reader_inbox_close(struct reader_inbox *inbox);
/* Takes all jobs that have run since the last call, linked by `next`. NULL: none. */
struct reader_job *reader_inbox_take(struct reader_inbox *inbox);
/* Like reader_inbox_take, but waits for at least one job. A submitted job must be outstanding. */
struct reader_job *reader_inbox_wait(struct reader_inbox *inbox);

[[nodiscard]] int reader_pool_open(struct warm *warm, unsigned threads_max,
                                   struct reader_pool **ret_pool);
/* Stops the threads, waits for them to end, and frees the pool. Close all inboxes first. */
void reader_pool_close(struct reader_pool *pool);

/* Queues a job. Returns false, without taking the job, if the pool has no thread and cannot start
 * one. Otherwise the job is certain to run. Call it on the thread that owns the job's inbox. The
 * pool no longer touches a job without an inbox once `run` has begun. */
bool reader_pool_submit(struct reader_pool *pool, struct reader_job *job);

#endif
