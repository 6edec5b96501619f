/* The latest events of this process that an operator wants to see at a glance. They are kept in
 * memory only. Any thread may call these functions.
 *
 * When the list is full, the oldest event of the most frequent type is dropped. So frequent events
 * do not push out rare ones, such as elections.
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

/* Records an event. `type` must be a string constant. The message must not contain the name of a
 * stored key, because any user with the permission `monitor` can read the message. */
__attribute__((format(printf, 2, 3))) void events_add(const char *type, const char *format, ...);
/* Copies all events to ret_events, newest first, and returns their number. */
size_t events_copy(struct event ret_events[static EVENTS_MAX]);

#endif
