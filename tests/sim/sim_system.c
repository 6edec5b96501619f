/* Answers system calls of a node's code: clocks, random numbers, free space, threads. While no
 * node's code runs, the real system answers. */
#include "base/thread.h"
#include "runtime/log.h"
#include "sim/sim_fiber.h"
#include "sim/sim_node.h"
#include "sim/sim_world.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define WALL_CLOCK_MS UINT64_C(1800000000000) /* Start time of all stories */
#define PAUSE_STEP_MS 20
#define DISK_BLOCK    4096u

uint64_t sim_wall_clock_ms(const struct sim_node *node)
{
    return WALL_CLOCK_MS + node->world->now_ms + (uint64_t)node->wall_clock_ahead_ms;
}

static uint64_t clock_ms(const struct sim_node *node, clockid_t clock)
{
    uint64_t now_ms = node->world->now_ms;

    if (clock == CLOCK_REALTIME) {
        return sim_wall_clock_ms(node);
    }
    if (clock == CLOCK_MONOTONIC_COARSE &&
        node->world->story->defect == SIM_DEFECT_TRUST_NOT_ENDED) {
        now_ms = node->turned_ms; /* As if only the Raft thread could end the trust */
    }
    return now_ms + node->clock_ahead_ms;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the system's own are reserved
 */
int clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    if (sim_node_current == NULL) {
        return (int)syscall(SYS_clock_gettime, clock, ret_time);
    }
    uint64_t ms = clock_ms(sim_node_current, clock);
    ret_time->tv_sec = (time_t)(ms / 1000);
    ret_time->tv_nsec = (long)(ms % 1000 * 1000000);
    return 0;
}

uint64_t uv_hrtime(void)
{
    return clock_ms(sim_node_current, CLOCK_MONOTONIC) * 1000000;
}

ssize_t getrandom(void *buffer, size_t length, unsigned flags)
{
    if (sim_node_current == NULL) {
        return syscall(SYS_getrandom, buffer, length, flags);
    }
    random_fill(&sim_node_current->random, buffer, length);
    return (ssize_t)length;
}

int statvfs(const char *restrict path, struct statvfs *restrict ret_status)
{
    *ret_status = (struct statvfs){.f_bsize = DISK_BLOCK, .f_frsize = DISK_BLOCK};
    ret_status->f_bavail = sim_node_current->log_disk_low ? 1 : UINT64_C(1) << 24;
    return 0;
}

/* ---- Logs: written only if the story is traced; each line begins with its node ---- */

void log_really(enum log_level level, const char *event, const struct log_field *fields,
                size_t n) __asm__("__real_log_write");
void log_traced(enum log_level level, const char *event, const struct log_field *fields,
                size_t n) __asm__("__wrap_log_write");

void log_traced(enum log_level level, const char *event, const struct log_field *fields, size_t n)
{
    if (!sim_world->story->trace) {
        return;
    }
    if (log_enabled(level) && sim_node_current != NULL) {
        fprintf(stderr, "%s ", sim_node_current->name);
    }
    log_really(level, event, fields, n);
}

/* ---- Threads: the simulation turns the Raft loop; other threads are fibers ---- */

int create(pthread_t *ret_thread, const pthread_attr_t *attributes, void *(*run)(void *),
           void *argument) __asm__("__wrap_pthread_create");
int join(pthread_t thread, void **ret_value) __asm__("__wrap_pthread_join");
int cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex) __asm__("__wrap_pthread_cond_wait");
int cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex,
                   const struct timespec *until) __asm__("__wrap_pthread_cond_timedwait");
int cond_clockwait(pthread_cond_t *cond, pthread_mutex_t *mutex, clockid_t clock,
                   const struct timespec *until) __asm__("__wrap_pthread_cond_clockwait");
int sleep_for(const struct timespec *time,
              struct timespec *ret_remaining) __asm__("__wrap_nanosleep");

int create(pthread_t *ret_thread, const pthread_attr_t *attributes, void *(*run)(void *),
           void *argument)
{
    struct sim_node *node = sim_node_current;

    if (node == NULL) { /* A check reads the engine, which then needs no threads */
        return EAGAIN;
    }
    if (strcmp(((const struct thread *)argument)->name, "raft") != 0) {
        *ret_thread = sim_fiber_start(node, run, argument);
        return 0;
    }
    assert(node->thread == NULL);
    node->thread = run;
    node->thread_argument = argument;
    *ret_thread = (pthread_t)(node->place + 1);
    return 0;
}

/* Lets the thread run to its end. */
int join(pthread_t thread, void **ret_value)
{
    struct sim_node *node = sim_node_current;

    if (thread > SIM_ENDPOINTS_MAX) {
        sim_fiber_join(thread);
        return 0;
    }
    void *(*run)(void *) = node->thread;
    assert(run != NULL);
    node->thread = NULL;
    run(node->thread_argument);
    return 0;
}

/* May return without a signal, as the standard allows. */
int cond_wait(pthread_cond_t *cond, pthread_mutex_t *mutex)
{
    pthread_mutex_unlock(mutex);
    if (sim_fiber_runs()) {
        sim_fiber_wait(1);
    } else if (sim_node_current->stops && sim_node_current->thread != NULL) {
        sim_loop_asyncs_run(&sim_node_current->loop); /* replica_stop waits for the Raft loop */
    } else { /* A node that closes waits for nothing else */
        sim_node_preload(sim_node_current);
    }
    pthread_mutex_lock(mutex);
    return 0;
}

/* The time is always up soon. */
int cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *until)
{
    cond_wait(cond, mutex);
    return ETIMEDOUT;
}

/* A resync may ask in vain for long, so its pauses take their time. */
int cond_clockwait(pthread_cond_t *cond, pthread_mutex_t *mutex, clockid_t clock,
                   const struct timespec *until)
{
    const uint64_t until_ms = (uint64_t)until->tv_sec * 1000 + (uint64_t)until->tv_nsec / 1000000;

    if (sim_node_current->rebuild == NULL ||
        clock_ms(sim_node_current, clock) + PAUSE_STEP_MS > until_ms) {
        return cond_timedwait(cond, mutex, until);
    }
    pthread_mutex_unlock(mutex);
    const bool has_waited = sim_fiber_wait(PAUSE_STEP_MS);
    pthread_mutex_lock(mutex);
    return has_waited ? 0 : ETIMEDOUT;
}

int sleep_for(const struct timespec *time, struct timespec *ret_remaining)
{
    sim_fiber_wait(1 + (uint64_t)time->tv_sec * 1000 + (uint64_t)time->tv_nsec / 1000000);
    return 0;
}

int pthread_setname_np(pthread_t thread, const char *name)
{
    return 0;
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
