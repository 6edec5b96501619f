/* The scripted server is libh2o on a thread of its own, so that the client meets a real HTTP/2
 * implementation; the mute one is a bare socket. */
#include "unit/client/library/stub.h"

#include <arpa/inet.h>
#define H2O_USE_LIBUV 0
#include <fcntl.h>
#include <h2o.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static void check(bool good, const char *what)
{
    if (good) {
        return;
    }
    perror(what);
    exit(2);
}

/* Port 0: any. */
static int listen_at(uint16_t port, char ret_endpoint[32])
{
    struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t length = sizeof(address);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    check(fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
              bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 && listen(fd, 64) == 0 &&
              getsockname(fd, (struct sockaddr *)&address, &length) == 0,
          "listen");
    snprintf(ret_endpoint, 32, "127.0.0.1:%u", ntohs(address.sin_port));
    return fd;
}

void stub_dead_endpoint(char ret_endpoint[32])
{
    close(listen_at(0, ret_endpoint));
}

/* ----------------------------------------------------------------------------- the scripted one */

struct stub {
    char endpoint[32];
    pthread_t thread;
    stub_script script;
    void *context;
    atomic_uint n_requests, n_checks;
    const char *_Atomic leader;
    uint64_t checking[64]; /* The ids of the connections that have asked for /readyz */
    atomic_size_t n_checking;
    h2o_req_t *held; /* Waits for checks; or NULL */
    struct stub_answer held_answer;
    atomic_bool stopping;
    h2o_globalconf_t config;
    h2o_context_t h2o;
    h2o_accept_ctx_t accept;
    h2o_socket_t *listener;
    int accepted[64]; /* Copies of the connections' descriptors, to cut them at the end */
    atomic_size_t n_accepted;
};

struct stub_handler {
    h2o_handler_t super;
    struct stub *stub;
};

static void field_copy(const h2o_req_t *req, const char *name, char *ret_value, size_t size)
{
    ssize_t i = h2o_find_header_by_str(&req->headers, name, strlen(name), -1);
    if (i >= 0) {
        snprintf(ret_value, size, "%.*s", (int)req->headers.entries[i].value.len,
                 req->headers.entries[i].value.base);
    }
}

static void answer_send(struct stub *stub, h2o_req_t *req, struct stub_answer answer)
{
    static h2o_generator_t generator = {NULL, NULL};
    const char *server = answer.server != NULL ? answer.server : "tierkv";
    stub->config.server_name = h2o_iovec_init(server, strlen(server));
    req->res.status = answer.status;
    req->res.reason = "-";
    if (!answer.is_foreign) {
        char *term = h2o_mem_alloc_pool(&req->pool, 16);
        h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("tierkv-term"), 0, NULL,
                              term, (size_t)snprintf(term, 16, "%u", answer.elections + 1));
    }
    const char *leader = stub->leader;
    if (!answer.is_foreign && *leader != '\0') {
        h2o_add_header_by_str(&req->pool, &req->res.headers, H2O_STRLIT("tierkv-leader"), 0, NULL,
                              leader, strlen(leader));
    }
    if (answer.header[0] != '\0') {
        h2o_iovec_t name = h2o_strdup(&req->pool, answer.header, SIZE_MAX);
        h2o_iovec_t value = h2o_strdup(&req->pool, answer.header_value, SIZE_MAX);
        h2o_add_header_by_str(&req->pool, &req->res.headers, name.base, name.len, 1, NULL,
                              value.base, value.len);
    }
    size_t length = answer.body == NULL    ? 0
                    : answer.body_len != 0 ? answer.body_len
                                           : strlen(answer.body);
    /* Else HTTP/1.1 ends with the connection, which the copy of its descriptor keeps open. */
    req->res.content_length = length;
    h2o_iovec_t out = h2o_strdup(&req->pool, answer.body != NULL ? answer.body : "", length);
    h2o_start_response(req, &generator);
    h2o_send(req, &out, 1, H2O_SEND_STATE_FINAL);
}

static void checking_note(struct stub *stub, uint64_t connection)
{
    const size_t n = stub->n_checking;
    for (size_t i = 0; i < n; i++) {
        if (stub->checking[i] == connection) {
            return;
        }
    }
    stub->checking[n] = connection;
    stub->n_checking = n + 1;
}

static void check_answer(struct stub *stub, h2o_req_t *req)
{
    check(h2o_find_header(&req->headers, H2O_TOKEN_AUTHORIZATION, -1) < 0, "a check has a secret");
    checking_note(stub, req->conn->id);
    answer_send(stub, req, (struct stub_answer){.status = *stub->leader != '\0' ? 200 : 503});
    if (++stub->n_checks >= stub->held_answer.after_checks && stub->held != NULL) {
        answer_send(stub, stub->held, stub->held_answer);
        stub->held = NULL;
    }
}

struct hold {
    struct stub *stub;
    const h2o_req_t *req;
};

static void on_hold_disposed(void *context)
{
    const struct hold *hold = context;
    if (hold->stub->held == hold->req) {
        hold->stub->held = NULL;
    }
}

static int on_request(h2o_handler_t *handler, h2o_req_t *req)
{
    struct stub *stub = ((struct stub_handler *)handler)->stub;
    if (h2o_memis(req->path_normalized.base, req->path_normalized.len, H2O_STRLIT("/readyz"))) {
        check_answer(stub, req);
        return 0;
    }
    struct stub_answer answer = {.status = 200};
    if (h2o_memis(req->path.base, req->path.len, H2O_STRLIT("/livez"))) {
        answer_send(stub, req, answer);
        return 0;
    }
    struct stub_request request = {.number = atomic_fetch_add(&stub->n_requests, 1) + 1,
                                   .version = req->version};

    snprintf(request.method, sizeof(request.method), "%.*s", (int)req->method.len,
             req->method.base);
    snprintf(request.path, sizeof(request.path), "%.*s", (int)req->path.len, req->path.base);
    field_copy(req, "content-type", request.content_type, sizeof(request.content_type));
    field_copy(req, "authorization", request.authorization, sizeof(request.authorization));
    field_copy(req, "tierkv-forward", request.forward, sizeof(request.forward));
    field_copy(req, "idempotency-key", request.once, sizeof(request.once));
    field_copy(req, "tierkv-waited", request.waited, sizeof(request.waited));
    h2o_iovec_t body =
        h2o_strdup(&req->pool, req->entity.base != NULL ? req->entity.base : "", req->entity.len);
    request.body = body.base;
    request.body_len = req->entity.len;
    stub->script(stub->context, &request, &answer);
    if (answer.after_checks <= stub->n_checks) {
        answer_send(stub, req, answer);
        return 0;
    }
    struct hold *hold = h2o_mem_alloc_shared(&req->pool, sizeof(*hold), on_hold_disposed);
    *hold = (struct hold){stub, req};
    stub->held = req;
    stub->held_answer = answer;
    return 0;
}

static void on_accept(h2o_socket_t *listener, const char *error)
{
    struct stub *stub = listener->data;
    h2o_socket_t *socket = error == NULL ? h2o_evloop_socket_accept(listener) : NULL;
    if (socket == NULL) {
        return;
    }
    size_t i = atomic_load(&stub->n_accepted);
    check(i < sizeof(stub->accepted) / sizeof(stub->accepted[0]), "accepted");
    stub->accepted[i] = fcntl(h2o_socket_get_fd(socket), F_DUPFD_CLOEXEC, 0);
    atomic_store(&stub->n_accepted, i + 1);
    h2o_accept(&stub->accept, socket);
}

size_t stub_connections(struct stub *stub)
{
    return stub->n_accepted - stub->n_checking;
}

void stub_cut(struct stub *stub)
{
    for (size_t i = 0; i < stub->n_accepted; i++) {
        shutdown(stub->accepted[i], SHUT_RDWR);
    }
}

static void *stub_run(void *context)
{
    /* libh2o may write to a connection that is cut. Only this thread is spared the signal, so that
     * the tests still notice if the library raises it. */
    sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);

    struct stub *stub = context;
    while (!atomic_load(&stub->stopping)) {
        h2o_evloop_run(stub->h2o.loop, 10);
    }
    h2o_socket_close(stub->listener);
    stub_cut(stub);
    for (size_t i = 0; i < stub->n_accepted; i++) {
        close(stub->accepted[i]);
    }
    for (int turn = 0; turn < 200 && (!h2o_linklist_is_empty(&stub->h2o.http1._conns) ||
                                      !h2o_linklist_is_empty(&stub->h2o.http2._conns));
         turn++) {
        h2o_evloop_run(stub->h2o.loop, 10);
    }
    return NULL;
}

static struct stub *start_at(uint16_t port, stub_script script, void *context)
{
    struct stub *stub = calloc(1, sizeof(*stub));
    check(stub != NULL, "calloc");
    int fd = listen_at(port, stub->endpoint);
    stub->leader = stub->endpoint;
    stub->script = script;
    stub->context = context;
    h2o_config_init(&stub->config);
    h2o_hostconf_t *host =
        h2o_config_register_host(&stub->config, h2o_iovec_init(H2O_STRLIT("default")), 65535);
    h2o_pathconf_t *path = h2o_config_register_path(host, "/", 0);
    struct stub_handler *handler =
        (struct stub_handler *)h2o_create_handler(path, sizeof(*handler));
    handler->super.on_req = on_request;
    handler->stub = stub;
    h2o_context_init(&stub->h2o, h2o_evloop_create(), &stub->config);
    stub->accept.ctx = &stub->h2o;
    stub->accept.hosts = stub->config.hosts;
    stub->listener = h2o_evloop_socket_create(stub->h2o.loop, fd, H2O_SOCKET_FLAG_DONT_READ);
    stub->listener->data = stub;
    h2o_socket_read_start(stub->listener, on_accept);
    check(pthread_create(&stub->thread, NULL, stub_run, stub) == 0, "pthread_create");
    return stub;
}

struct stub *stub_start(stub_script script, void *context)
{
    return start_at(0, script, context);
}

struct stub *stub_start_at(const char *endpoint, stub_script script, void *context)
{
    return start_at((uint16_t)strtoul(strchr(endpoint, ':') + 1, NULL, 10), script, context);
}

const char *stub_endpoint(const struct stub *stub)
{
    return stub->endpoint;
}

unsigned stub_requests(const struct stub *stub)
{
    return atomic_load(&stub->n_requests);
}

unsigned stub_checks(const struct stub *stub)
{
    return atomic_load(&stub->n_checks);
}

void stub_name_leader(struct stub *stub, const char *leader)
{
    stub->leader = leader;
}

void stub_stop(struct stub *stub)
{
    atomic_store(&stub->stopping, true);
    pthread_join(stub->thread, NULL);
    h2o_context_dispose(&stub->h2o);
    h2o_config_dispose(&stub->config);
    free(stub);
}

/* ---------------------------------------------------------------------------------- the mute one
 */

struct mute {
    char endpoint[32];
    pthread_t thread;
    enum mute_manner manner;
    int fd, stop[2];
    atomic_uint n_connections;
};

static void *mute_run(void *context)
{
    struct mute *mute = context;
    int kept[256];
    size_t n_kept = 0;

    for (;;) {
        struct pollfd fds[2] = {{.fd = mute->fd, .events = POLLIN},
                                {.fd = mute->stop[0], .events = POLLIN}};
        check(poll(fds, 2, -1) > 0, "poll");
        if (fds[1].revents != 0) {
            break;
        }
        int fd = accept4(mute->fd, NULL, NULL, SOCK_CLOEXEC);
        if (fd < 0) {
            continue;
        }
        atomic_fetch_add(&mute->n_connections, 1);
        char bytes[4096];
        if (mute->manner == MUTE_CLOSES || n_kept == sizeof(kept) / sizeof(kept[0])) {
            if (read(fd, bytes, sizeof(bytes)) < 0) {
                perror("read");
            }
            close(fd);
        } else {
            kept[n_kept++] = fd;
        }
    }
    while (n_kept > 0) {
        close(kept[--n_kept]);
    }
    return NULL;
}

struct mute *mute_start(enum mute_manner manner)
{
    struct mute *mute = calloc(1, sizeof(*mute));
    check(mute != NULL && pipe(mute->stop) == 0, "pipe");
    mute->manner = manner;
    mute->fd = listen_at(0, mute->endpoint);
    check(pthread_create(&mute->thread, NULL, mute_run, mute) == 0, "pthread_create");
    return mute;
}

const char *mute_endpoint(const struct mute *mute)
{
    return mute->endpoint;
}

unsigned mute_connections(const struct mute *mute)
{
    return atomic_load(&mute->n_connections);
}

void mute_stop(struct mute *mute)
{
    check(write(mute->stop[1], "", 1) == 1, "write");
    pthread_join(mute->thread, NULL);
    close(mute->fd);
    close(mute->stop[0]);
    close(mute->stop[1]);
    free(mute);
}
