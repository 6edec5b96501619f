/* See file_thread.h. */
#include "base/file_thread.h"

#include "base/clock.h"

#include <errno.h>
#include <sys/stat.h>

#define STOP_MS 1000

static void locks_destroy(struct file_thread *thread)
{
    pthread_cond_destroy(&thread->changed);
    pthread_mutex_destroy(&thread->mutex);
}

static void *thread_run(void *argument)
{
    struct file_thread *thread = argument;
    pthread_setname_np(pthread_self(), thread->name);
    thread->run(thread->owner);
    pthread_mutex_lock(&thread->mutex);
    thread->stopped = true;
    const bool abandoned = thread->abandoned;
    pthread_cond_broadcast(&thread->changed);
    pthread_mutex_unlock(&thread->mutex);
    if (abandoned) {
        locks_destroy(thread);
        thread->release(thread->owner);
    }
    return NULL;
}

int file_thread_start(struct file_thread *thread)
{
    pthread_mutex_init(&thread->mutex, NULL);
    clock_condition_init(&thread->changed);
    const int error = pthread_create(&thread->thread, NULL, thread_run, thread);
    if (error != 0) {
        locks_destroy(thread);
        errno = error;
        return -1;
    }
    return 0;
}

void file_thread_stop(struct file_thread *thread)
{
    const struct timespec until = clock_deadline(STOP_MS);
    const pthread_t id = thread->thread;
    pthread_mutex_lock(&thread->mutex);
    thread->stopping = true;
    pthread_cond_broadcast(&thread->changed);
    while (!thread->stopped &&
           pthread_cond_timedwait(&thread->changed, &thread->mutex, &until) == 0) {
    }
    const bool abandoned = thread->abandoned = !thread->stopped;
    pthread_mutex_unlock(&thread->mutex);
    if (abandoned) {
        pthread_detach(id);
        return;
    }
    pthread_join(id, NULL);
    locks_destroy(thread);
    thread->release(thread->owner);
}

bool file_thread_pause(struct file_thread *thread, uint64_t ms)
{
    const struct timespec until = clock_deadline(ms);
    pthread_mutex_lock(&thread->mutex);
    while (!thread->stopping &&
           pthread_cond_timedwait(&thread->changed, &thread->mutex, &until) == 0) {
    }
    const bool goes_on = !thread->stopping;
    pthread_mutex_unlock(&thread->mutex);
    return goes_on;
}

bool file_was_rotated(const char *path, int fd)
{
    struct stat named, own;
    return stat(path, &named) != 0 || fstat(fd, &own) != 0 || named.st_ino != own.st_ino ||
           named.st_dev != own.st_dev;
}
