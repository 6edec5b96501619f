/* Clocks. All but clock_wall_ms() are monotonic: no change of the wall clock moves them. Any
 * thread. */
#ifndef TIERKV_BASE_CLOCK_H
#define TIERKV_BASE_CLOCK_H

#include <pthread.h>
#include <stdint.h>
#include <time.h>

static inline uint64_t clock_now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static inline uint64_t clock_now_ms(void)
{
    return clock_now_ns() / 1000000;
}

static inline uint64_t clock_now_us(void)
{
    return clock_now_ns() / 1000;
}

/* Returns the Unix time in milliseconds. The value jumps when the system clock is set. */
static inline uint64_t clock_wall_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

/* Returns the time `ms` from now, for pthread_cond_timedwait() on a condition variable that
 * clock_condition_init() has initialized. */
static inline struct timespec clock_deadline(uint64_t ms)
{
    uint64_t until_ns = clock_now_ns() + ms * 1000000;
    return (struct timespec){.tv_sec = (time_t)(until_ns / 1000000000),
                             .tv_nsec = (long)(until_ns % 1000000000)};
}

static inline void clock_condition_init(pthread_cond_t *ret_condition)
{
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(ret_condition, &attributes);
    pthread_condattr_destroy(&attributes);
}

#endif
