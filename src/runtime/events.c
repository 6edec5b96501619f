/* See events.h. */
#include "runtime/events.h"

#include "base/clock.h"

#include <stdarg.h>
#include <stdio.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct event ring[EVENTS_MAX];
static size_t n_added;

void events_add(const char *type, const char *format, ...)
{
    struct event event = {.type = type};
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(event.message, sizeof(event.message), format, arguments);
    va_end(arguments);
    pthread_mutex_lock(&mutex);
    event.time_ms = clock_wall_ms();
    ring[n_added++ % EVENTS_MAX] = event;
    pthread_mutex_unlock(&mutex);
}

size_t events_copy(struct event ret_events[static EVENTS_MAX])
{
    size_t n = 0;

    pthread_mutex_lock(&mutex);
    for (; n < n_added && n < EVENTS_MAX; n++) {
        ret_events[n] = ring[(n_added - 1 - n) % EVENTS_MAX];
    }
    pthread_mutex_unlock(&mutex);
    return n;
}
