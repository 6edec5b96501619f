/* The latest events of this process that an operator wants to see at a glance. They are kept in
 * memory only; beyond EVENTS_MAX the oldest of the most frequent type goes, so that switches of a
 * policy do not push out elections. Any thread. */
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

/* `type` is a constant string. The right to monitor shows the message, so it must name no key. */
__attribute__((format(printf, 2, 3))) void events_add(const char *type, const char *format, ...);
/* Newest first. Returns their number. */
size_t events_copy(struct event ret_events[static EVENTS_MAX]);

#endif
