/* A descriptor in the event loop of the DNS server. */
#ifndef TIERKV_FRONT_DNS_WATCH_H
#define TIERKV_FRONT_DNS_WATCH_H

#include "base/container.h"

#include <stdint.h>
#include <sys/epoll.h>

struct dns_watch {
    int fd;
    /* Called when the descriptor is ready. The callback may free any struct dns_watch, because the
     * loop fetches only one event at a time. */
    void (*ready)(struct dns_watch *watch, uint32_t events);
};

/* Sets the events that `epoll` reports for the watch. `action` is EPOLL_CTL_ADD or EPOLL_CTL_MOD.
 * Returns 0, or -1 with errno. */
static inline int dns_watch_set(int epoll, int action, struct dns_watch *watch, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.ptr = watch};
    return epoll_ctl(epoll, action, watch->fd, &event);
}

#endif
