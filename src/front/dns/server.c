/* The sockets and the event loop of the DNS server. One thread serves all sockets, so that a flood
 * of queries takes at most one core and delays no other work. */
#include "front/dns/server.h"

#include "base/error_text.h"
#include "base/thread.h"
#include "front/dns/tcp.h"
#include "front/dns/udp.h"
#include "runtime/address.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* The most attempts to bind with port 0. The port that the system chooses for TCP may be in use for
 * UDP. */
#define PORTS_TRIED_MAX 100

struct dns_server {
    int epoll;
    struct dns_watch stop; /* An eventfd that tells the thread to exit */
    struct dns_watch changes;
    struct listeners udp_listeners, tcp_listeners;
    const struct dns_names *names;
    struct dns_udp_socket udp[LISTENERS_MAX];
    struct dns_tcp tcp;
    struct thread thread;
};

static void server_run(void *argument)
{
    struct dns_server *server = argument;
    for (;;) {
        struct epoll_event event;
        if (epoll_wait(server->epoll, &event, 1, dns_tcp_expire(&server->tcp)) != 1) {
            continue;
        }
        struct dns_watch *watch = event.data.ptr;
        if (watch == &server->stop) {
            return;
        }
        watch->ready(watch, event.events);
    }
}

/* Binds the TCP and the UDP sockets to the same port. Returns 0, or -1 with a message in
 * `error_text`. */
static int sockets_bind(struct dns_server *server, const char *listen, char *error_text,
                        size_t error_text_size)
{
    struct address address = {.port = 0};
    for (int tried = 1;; tried++) {
        if (listeners_bind(listen, false, &server->tcp_listeners, error_text, error_text_size) !=
            0) {
            return -1;
        }
        if (listeners_bind_udp(&server->tcp_listeners, &server->udp_listeners) == 0) {
            return 0;
        }
        const int error = errno;
        address_parse(listen, &address);
        if (error != EADDRINUSE || address.port != 0 || tried == PORTS_TRIED_MAX) {
            return error_text_print(error_text, error_text_size, "cannot listen on %s by UDP: %s",
                                    listen, strerror(error));
        }
        listeners_close(&server->tcp_listeners);
    }
}

static void changes_ready(struct dns_watch *watch, uint32_t)
{
    const struct dns_server *server = container_of(watch, struct dns_server, changes);
    server->names->changed(server->names->context);
}

static int loop_open(struct dns_server *server)
{
    server->epoll = epoll_create1(EPOLL_CLOEXEC);
    server->stop.fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (server->epoll < 0 || server->stop.fd < 0 ||
        dns_watch_set(server->epoll, EPOLL_CTL_ADD, &server->stop, EPOLLIN) != 0) {
        return -1;
    }
    server->changes = (struct dns_watch){server->names->changed_fd, changes_ready};
    if (server->names->changed != NULL &&
        dns_watch_set(server->epoll, EPOLL_CTL_ADD, &server->changes, EPOLLIN) != 0) {
        return -1;
    }
    if (dns_udp_open(server->udp, server->epoll, &server->udp_listeners, server->names) != 0) {
        return -1;
    }
    return dns_tcp_open(&server->tcp, server->epoll, &server->tcp_listeners, server->names);
}

static void server_free(struct dns_server *server)
{
    dns_tcp_close(&server->tcp);
    listeners_close(&server->udp_listeners);
    listeners_close(&server->tcp_listeners);
    if (server->stop.fd >= 0) {
        close(server->stop.fd);
    }
    if (server->epoll >= 0) {
        close(server->epoll);
    }
    free(server);
}

int dns_server_start(const char *listen, const struct dns_names *names,
                     struct dns_server **ret_server, char *error_text, size_t error_text_size)
{
    struct dns_server *server = calloc(1, sizeof(*server));
    if (server == NULL) {
        return error_text_print(error_text, error_text_size, "out of memory");
    }
    server->epoll = server->stop.fd = -1;
    server->names = names;
    if (sockets_bind(server, listen, error_text, error_text_size) != 0) {
        goto fail;
    }
    if (loop_open(server) != 0 || thread_start(&server->thread, "dns", server_run, server) != 0) {
        snprintf(error_text, error_text_size, "cannot listen on %s: %s", listen, strerror(errno));
        goto fail;
    }
    *ret_server = server;
    return 0;
fail:
    server_free(server);
    return -1;
}

uint16_t dns_server_port(const struct dns_server *server)
{
    return server->tcp_listeners.port;
}

void dns_server_stop(struct dns_server *server)
{
    if (server == NULL) {
        return;
    }
    eventfd_write(server->stop.fd, 1);
    thread_join(&server->thread);
    server_free(server);
}
