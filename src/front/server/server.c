/* Creates the state that the server's event loops share, and starts and stops the loops. */
#include "front/server/server.h"

#include "base/clock.h"
#include "base/error_text.h"
#include "core/kv/count_cache.h"
#include "core/kv/list_accesses.h"
#include "core/kv/list_sizes.h"
#include "core/kv/order_cache.h"
#include "core/watch/watcher_registry.h"
#include "front/http/api.h"
#include "front/http/entry.h"
#include "front/http/h2o/guard.h"
#include "front/loop/range_cache.h"
#include "front/loop/runner.h"
#include "front/rules/rule_checker.h"
#include "front/rules/rule_rate.h"
#include "front/server/connection_monitor.h"
#include "front/server/handshake.h"
#include "front/server/metrics_port.h"
#include "front/server/thread.h"
#include "runtime/listeners.h"
#include "runtime/log.h"
#include "security/login_term.h"
#include "security/logins.h"
#include "security/sign_in/sign_ins.h"
#include "tiers/fit.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LISTEN_BACKLOG 1024

/* ---- Binding the listen addresses, and creating the event loops ---- */

/* Binds the optional second address, and appends its sockets to `reserved`. Returns 0, or -1 with
 * error_text. */
static int second_bind(const char *listen, struct listeners *reserved, char *error_text,
                       size_t error_text_size)
{
    struct listeners second;

    if (listen == NULL || *listen == '\0') {
        return 0;
    }
    if (listeners_bind(listen, true, &second, error_text, error_text_size) != 0) {
        return -1;
    }
    if (reserved->n + second.n > LISTENERS_MAX) {
        snprintf(error_text, error_text_size, "cannot listen on %s: more than %d addresses in all",
                 listen, LISTENERS_MAX);
        listeners_close(&second);
        return -1;
    }
    for (size_t i = 0; i < second.n; i++) {
        reserved->fds[reserved->n++] = second.fds[i];
    }
    return 0;
}

/* Binds the addresses and opens the event loops. Each loop gets its own listening sockets, and the
 * kernel spreads the connections over them. Returns 0, or -1 with error_text. */
static int open_loops(struct front_server *server, char *error_text, size_t error_text_size)
{
    struct listeners reserved = {0}, etcd_reserved = {0}, listeners, etcd_listeners = {0};
    const char *etcd_listen =
        server->options.etcd_listen != NULL ? server->options.etcd_listen : "";
    int result = -1;

    if (listeners_bind(server->options.listen, true, &reserved, error_text, error_text_size) != 0 ||
        second_bind(server->options.second_listen, &reserved, error_text, error_text_size) != 0 ||
        (*etcd_listen != '\0' &&
         listeners_bind(etcd_listen, true, &etcd_reserved, error_text, error_text_size) != 0)) {
        goto out;
    }
    server->port = reserved.port;
    server->etcd_port = etcd_reserved.port;
    while (server->n_loops < server->options.loops) {
        if (listeners_listen(&reserved, LISTEN_BACKLOG, &listeners) != 0) {
            snprintf(error_text, error_text_size, "cannot listen on %s: %s", server->options.listen,
                     strerror(errno));
            goto out;
        }
        if (*etcd_listen != '\0' &&
            listeners_listen(&etcd_reserved, LISTEN_BACKLOG, &etcd_listeners) != 0) {
            snprintf(error_text, error_text_size, "cannot listen on %s: %s", etcd_listen,
                     strerror(errno));
            listeners_close(&listeners);
            goto out;
        }
        if (server_loop_open(&server->loops[server->n_loops], server, &listeners, &etcd_listeners,
                             error_text, error_text_size) != 0) {
            goto out;
        }
        server->n_loops++;
    }
    result = 0;
out:
    listeners_close(&reserved);
    listeners_close(&etcd_reserved);
    return result;
}

/* ---- Start and stop ---- */

static void ask_to_stop(struct front_server *server, uint32_t drain_ms)
{
    const uint64_t until = clock_now_ms() + drain_ms;

    for (size_t i = 0; i < server->n_loops; i++) {
        atomic_store(&server->loops[i].drain_until, until);
        atomic_store(&server->loops[i].stopping, true);
        inbox_wake(server->loops[i].inbox);
    }
    metrics_port_stop(server->metrics_port, until);
    server->metrics_port = NULL;
    for (size_t i = 0; i < server->n_loops; i++) {
        thread_join(&server->loops[i].thread);
    }
    const size_t n_cut = server_loops_cut_take();
    if (n_cut > 0) {
        log_warning("the stop has cut connections: drain_timeout is over",
                    LOG_U64("connections", n_cut), LOG_U64("drain_timeout_ms", drain_ms));
    }
}

static int server_page(void *context, const char *path, const char *query, struct text *body)
{
    struct front_server *server = context;
    return server->options.api->open_page(server, path, query, body);
}

/* Creates the parts of a server that has only its options, and starts its threads. */
static int server_open(struct front_server *server, char *error_text, size_t error_text_size)
{
    const struct front_server_options *options = &server->options;

    server->loops = aligned_alloc(64, (options->loops * sizeof(struct loop) + 63) / 64 * 64);
    server->started_ms = clock_now_ms();
    pthread_mutex_init(&server->watching_mutex, NULL);
    server->buffers.look = connection_monitor_look;
    server->buffers.socket_bytes_max = SIZE_MAX;
    http_configure(server);
    login_term_set_ttl(options->login_ttl_ms);
    server->logins = logins_start();
    server->sign_ins = sign_ins_start();
    server->watcher_registry = watcher_registry_new();
    server->cold_queue = cold_queue_new(options->buffers_bytes_max, runner_cold_granted);
    server->list_sizes = list_sizes_new();
    server->count_cache = count_cache_new();
    if (server->cold_queue == NULL || server->list_sizes == NULL || server->count_cache == NULL ||
        server->loops == NULL || server->logins == NULL || server->sign_ins == NULL ||
        server->watcher_registry == NULL || handshakes_open(server) != 0) {
        return error_text_print(error_text, error_text_size, "out of memory");
    }
    if (!reservations_shared_open(server) || (server->rule_rate = rule_rate_new()) == NULL ||
        (server->order_cache = order_cache_new(server->budget)) == NULL ||
        (server->range_cache = range_cache_new(options->tiers, server->budget)) == NULL ||
        (server->rule_checker = rule_checker_start(options->tiers, server->budget,
                                                   options->requests_in_flight_max / 2)) == NULL) {
        return error_text_print(error_text, error_text_size, "out of memory");
    }
    if (open_loops(server, error_text, error_text_size) != 0) {
        return -1;
    }
    for (size_t i = 0; i < server->n_loops; i++) {
        if (server_loop_start(&server->loops[i]) != 0) {
            return error_text_print(error_text, error_text_size, "thread: %s", strerror(errno));
        }
    }
    if (options->metrics_listen == NULL || *options->metrics_listen == '\0') {
        return 0;
    }
    const struct metrics_port_pages pages = {.page = server_page, .context = server};
    server->metrics_port =
        metrics_port_start(options->metrics_listen, &pages, server, error_text, error_text_size);
    return server->metrics_port != NULL ? 0 : -1;
}

int front_server_start(const struct front_server_options *options, struct front_server **ret_server,
                       char *error_text, size_t error_text_size)
{
    if (!guard_is_linked()) {
        return error_text_print(
            error_text, error_text_size,
            "this program was linked so that libh2o passes by its guard (http/h2o/guard.h)");
    }
    struct front_server *server = calloc(1, sizeof(*server));
    if (server == NULL) {
        return error_text_print(error_text, error_text_size, "out of memory");
    }
    server->options = *options;
    if (server_open(server, error_text, error_text_size) != 0) {
        front_server_stop(server, 0);
        front_server_free(server);
        return -1;
    }
    *ret_server = server;
    return 0;
}

size_t front_server_buffers_bytes(const struct front_server *server)
{
    return budget_used(server->budget);
}

size_t front_server_socket_bytes(const struct front_server *server)
{
    return server->buffers.socket_bytes;
}

void front_server_sockets_limit(struct front_server *server, size_t bytes)
{
    server->buffers.socket_bytes_max = bytes;
}

void front_server_tiers_measure(struct front_server *server)
{
    struct tiers_fit fit;

    tiers_fit_measure(server->options.tiers, &fit);
    server->tiers_are_roomy = list_accesses_tiers_are_roomy(&fit);
}

void front_server_stop(struct front_server *server, uint32_t drain_ms)
{
    rule_checker_drain(server->rule_checker);
    ask_to_stop(server, drain_ms);
    logins_stop(server->logins);
    server->logins = NULL;
    sign_ins_stop(server->sign_ins);
    server->sign_ins = NULL;
    rule_checker_stop(server->rule_checker);
    server->rule_checker = NULL;
    for (size_t i = 0; i < server->n_loops; i++) {
        server_loop_close(&server->loops[i]);
    }
}

void front_server_free(struct front_server *server)
{
    if (server == NULL) {
        return;
    }
    for (size_t i = 0; i < server->n_loops; i++) {
        server_loop_free(&server->loops[i]);
    }
    pthread_mutex_destroy(&server->watching_mutex);
    watcher_registry_free(server->watcher_registry);
    cold_queue_free(server->cold_queue);
    list_sizes_free(server->list_sizes);
    count_cache_free(server->count_cache);
    order_cache_free(server->order_cache);
    rule_rate_free(server->rule_rate);
    range_cache_free(server->range_cache);
    reservations_shared_close(server);
    handshakes_close(server);
    h2o_config_dispose(&server->config);
    free(server->loops);
    free(server);
}
