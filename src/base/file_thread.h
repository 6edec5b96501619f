/* A thread that appends to a file, so that nobody else waits for the disk. A disk or a pipe that hangs
 * does not hold up the end of the process. The audit trail and the access trace have one each. */
#ifndef TIERKV_BASE_FILE_THREAD_H
#define TIERKV_BASE_FILE_THREAD_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

struct file_thread {
    /* The owner fills in these. */
    const char *name;
    void (*run)(void *owner);     /* Returns soon after `stopping` is set */
    void (*release)(void *owner); /* Frees the owner, and may free this struct with it */
    void *owner;

    pthread_t thread;
    pthread_mutex_t mutex; /* For the following. The owner may use both for data of its own, too */
    pthread_cond_t changed;
    bool stopping, stopped, abandoned;
};

/* 0, or -1 with errno. A failure does not call `release`. */
int file_thread_start(struct file_thread *thread);
/* Waits a second at most for the end of `run`. `release` is called after that end: here, or later by the
 * thread that was left behind. */
void file_thread_stop(struct file_thread *thread);

/* For `run`: sleeps, but not beyond a stop. False: the thread is to stop. */
bool file_thread_pause(struct file_thread *thread, uint64_t ms);

/* Whether `path` no longer names the open file: it was renamed or removed, for example by logrotate. */
bool file_was_rotated(const char *path, int fd);

#endif
