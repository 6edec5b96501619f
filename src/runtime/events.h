/* The latest events of this process that an operator wants to see at a glance. They are kept in
 * memory only. Any thread may call these functions.
 *
 * When the list is full, the oldest event of the most frequent type is dropped. So frequent events,
 * such as policy switches, do not push out elections.
 */
#ifndef TIERKV_RUNTIME_EVENTS_H
#define TIERKV_RUNTIME_EVENTS_H

#include <stddef.h>
#include <stdint.h>

#define EVENTS_MAX 200

struct event {
    uint64_t time_ms; /* Unix time */
    const char *type;
    char message[144];
};

/* Records an event. `type` must be a string constant. The message must not contain a key, because
 * any user with the right `monitor` can read it. */
__attribute__((format(printf, 2, 3))) void events_add(const char *type, const char *format, ...);
/* Copies all events to ret_events, newest first, and returns their number. */
size_t events_copy(struct event ret_events[static EVENTS_MAX]);

#endif
