/* Resolves and reserves a node's listen addresses, and chooses the addresses that it advertises. */
#include "node/addresses.h"

#include "base/clock.h"
#include "base/error_text.h"
#include "runtime/log.h"
#include "runtime/networks.h"
#include "runtime/resolver.h"
#include "runtime/signals.h"
#include "runtime/source.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>

/* Logs the IP addresses to which a host name was bound, with a warning if all are loopback
 * addresses. For example, Debian's /etc/hosts maps the machine's own name to 127.0.1.1. */
static void log_bound_addresses(const char *host, const char *listen,
                                const struct listeners *listeners)
{
    char bound[LISTENERS_MAX * SOURCE_TEXT_BYTES + 1] = "";
    size_t n = 0;
    bool is_reachable = false;
    for (size_t i = 0; i < listeners->n; i++) {
        struct sockaddr_storage name = {0};
        (void)getsockname(listeners->fds[i], (struct sockaddr *)&name, &(socklen_t){sizeof(name)});
        const struct source source = source_of_address((struct sockaddr *)&name);
        is_reachable = is_reachable || !source_is_loopback(&source);
        n += source_text(&source, bound + n);
        bound[n++] = i + 1 < listeners->n ? ',' : '\0';
    }
    if (networks_is_loopback(host) || strcmp(host, bound) == 0) {
        return;
    }
    if (is_reachable) {
        log_info("listening", LOG_TEXT("listen", listen), LOG_TEXT("bound", bound));
    } else {
        log_warning("other machines cannot connect: the name resolves to a loopback address",
                    LOG_TEXT("listen", listen), LOG_TEXT("bound", bound),
                    LOG_TEXT("remedy", "correct /etc/hosts, or listen on 0.0.0.0 and give the name "
                                       "in http-address and raft-address"));
    }
}

int addresses_reserve(const char *listen, char *ret_address, size_t address_size,
                      struct listeners *ret_reserved, char *error_text, size_t error_text_size)
{
    struct address address;
    if (!address_parse(listen, &address) || strlen(listen) + sizeof("65535") > address_size) {
        return error_text_print(error_text, error_text_size, "%s is not HOST:PORT", listen);
    }
    const bool chosen = address.port == 0;
    struct listeners listeners;
    if (listeners_bind(listen, chosen, &listeners, error_text, error_text_size) != 0) {
        return -1;
    }
    const int host_len = (int)(strrchr(listen, ':') - listen);
    snprintf(ret_address, address_size, "%.*s:%u", host_len, listen, listeners.port);
    log_bound_addresses(address.host, ret_address, &listeners);
    if (!chosen) {
        listeners_close(&listeners);
    }
    *ret_reserved = listeners;
    return 0;
}

uint64_t node_descriptors_raise(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return 0;
    }
    const rlim_t soft = limit.rlim_cur;
    limit.rlim_cur = limit.rlim_max;
    return setrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_max : soft;
}

/* Waits until the host name in `listen` is resolved. Returns 0, 1 if a signal asks to stop, or -1
 * after logging `failure`. Sets *reloads if SIGHUP arrives meanwhile. */
static int name_await(const char *listen, const char *failure, bool *reloads)
{
    const uint64_t asked_ns = clock_now_ns();
    struct address address;
    struct addrinfo *found = NULL;
    int error;
    if (!address_parse(listen, &address)) {
        return 0;
    }
    while ((error = resolver_poll(&address, asked_ns, &found)) == EAI_INPROGRESS) {
        const enum signals_request request = signals_wait(RESOLVER_POLL_MS);
        if (request == SIGNALS_STOP) {
            return 1;
        }
        *reloads |= request == SIGNALS_RELOAD;
    }
    free(found);
    if (error != 0) {
        char reason[400];
        snprintf(reason, sizeof(reason), "cannot listen on %s: %s", listen, gai_strerror(error));
        log_error(failure, LOG_TEXT("reason", reason));
    }
    return error == 0 ? 0 : -1;
}

int addresses_look_up(const struct config *config)
{
    const char *const ports[][2] = {{config->http_listen, "clients cannot be served"},
                                    {config->raft_listen, "peers cannot be served"},
                                    {config->consul_listen, "clients of Consul cannot be served"},
                                    {config->etcd_listen, "clients of etcd cannot be served"},
                                    {config->metrics_listen, "metrics cannot be served"}};
    bool reloads = false;
    int result = 0;
    for (size_t i = 0; i < sizeof(ports) / sizeof(ports[0]) && result == 0; i++) {
        result = name_await(ports[i][0], ports[i][1], &reloads);
    }
    if (reloads) {
        raise(SIGHUP);
    }
    return result;
}

static bool port_reserve(struct addresses_port *port, const char *wanted, char *error_text,
                         size_t error_text_size)
{
    char listen[sizeof(port->listen)];
    snprintf(listen, sizeof(listen), "%s", *port->listen != '\0' ? port->listen : wanted);
    return *listen == '\0' || addresses_reserve(listen, port->listen, sizeof(port->listen),
                                                &port->reserved, error_text, error_text_size) == 0;
}

static const char *told(const char *setting, const struct addresses_port *port)
{
    return *setting != '\0' ? setting : port->listen;
}

/* Chooses the advertised address of the etcd API. A wildcard host, such as 0.0.0.0, is replaced by
 * the host of the advertised HTTP address. */
static void choose_advertised_etcd_address(struct addresses *addresses, const struct config *config)
{
    const char *wanted = told(config->etcd_address, &addresses->etcd);
    struct address address;
    if (address_parse(wanted, &address)) {
        const char *host = address_is_wildcard(&address) ? addresses->http_told : wanted;
        snprintf(addresses->etcd_told, sizeof(addresses->etcd_told), "%.*s:%u",
                 (int)(strrchr(host, ':') - host), host, address.port);
    }
}

const char *addresses_open(struct addresses *addresses, const struct config *config,
                           char *error_text, size_t error_text_size)
{
    if (!port_reserve(&addresses->http, config->http_listen, error_text, error_text_size)) {
        return "clients cannot be served";
    }
    if (!port_reserve(&addresses->raft, config->raft_listen, error_text, error_text_size)) {
        return "peers cannot be served";
    }
    if (!port_reserve(&addresses->consul, config->consul_listen, error_text, error_text_size)) {
        return "clients of Consul cannot be served";
    }
    if (!port_reserve(&addresses->etcd, config->etcd_listen, error_text, error_text_size)) {
        return "clients of etcd cannot be served";
    }
    if (!port_reserve(&addresses->metrics, config->metrics_listen, error_text, error_text_size)) {
        return "metrics cannot be served";
    }
    addresses->http_told = told(config->http_address, &addresses->http);
    addresses->raft_told = told(config->raft_address, &addresses->raft);
    choose_advertised_etcd_address(addresses, config);
    return NULL;
}

void addresses_release(struct addresses *addresses)
{
    listeners_close(&addresses->http.reserved);
    listeners_close(&addresses->raft.reserved);
    listeners_close(&addresses->consul.reserved);
    listeners_close(&addresses->etcd.reserved);
    listeners_close(&addresses->metrics.reserved);
}
