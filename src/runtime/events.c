/* Keeps the latest notable events of the process, such as elections, in a fixed array in memory. */
#include "runtime/events.h"

#include "base/clock.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct event events[EVENTS_MAX]; /* Newest first */
static size_t n_events;

/* Returns the index of the event to drop when the array is full: the oldest event of the most
 * frequent type. */
static size_t find_event_to_drop(void)
{
    size_t found = 0, n_most = 0;

    for (size_t i = 0; i < n_events; i++) {
        size_t n = 0;
        for (size_t newer = 0; newer <= i; newer++) {
            n += strcmp(events[newer].type, events[i].type) == 0;
        }
        if (n >= n_most) {
            found = i;
            n_most = n;
        }
    }
    return found;
}

void events_add(const char *type, const char *format, ...)
{
    struct event event = {.type = type};
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(event.message, sizeof(event.message), format, arguments);
    va_end(arguments);
    pthread_mutex_lock(&mutex);
    event.time_ms = clock_wall_ms();
    size_t n_moved;
    if (n_events < EVENTS_MAX) {
        n_moved = n_events++;
    } else {
        n_moved = find_event_to_drop();
    }
    memmove(events + 1, events, n_moved * sizeof(event));
    events[0] = event;
    pthread_mutex_unlock(&mutex);
}

size_t events_copy(struct event ret_events[static EVENTS_MAX])
{
    pthread_mutex_lock(&mutex);
    const size_t n = n_events;
    memcpy(ret_events, events, n * sizeof(*events));
    pthread_mutex_unlock(&mutex);
    return n;
}
