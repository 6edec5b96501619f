/* See grpc.h. */
#include "lib/grpc.h"

#include "base/clock.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/wire.h"

#include <nghttp2/nghttp2.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define HEAD_BYTES 5

struct bytes {
    char *base;
    size_t n, capacity, taken;
};

struct grpc_client_call {
    struct grpc_client *client;
    struct grpc_client_call *next, **link;
    int32_t id;
    struct bytes out, in;
    bool last, ended;
    struct grpc_result result;
};

struct grpc_client {
    int fd;
    SSL *tls; /* NULL: none */
    nghttp2_session *http2;
    struct grpc_client_call *calls;
    bool closed, sent_away;
};

static void bytes_add(struct bytes *bytes, const void *more, size_t n)
{
    if (bytes->n + n + 1 > bytes->capacity) {
        bytes->capacity = 2 * (bytes->n + n + 1);
        bytes->base = realloc(bytes->base, bytes->capacity);
        assert_non_null(bytes->base);
    }
    if (n > 0) {
        memcpy(bytes->base + bytes->n, more, n);
    }
    bytes->n += n;
}

/* ---- libnghttp2's callbacks ---- */

static ssize_t on_read_out(nghttp2_session *http2, int32_t id, uint8_t *to, size_t room,
                           uint32_t *flags, nghttp2_data_source *source, void *user_data)
{
    struct grpc_client_call *call = source->ptr;
    size_t n = call->out.n - call->out.taken;

    if (n == 0 && !call->last) {
        return NGHTTP2_ERR_DEFERRED;
    }
    n = n < room ? n : room;
    if (n > 0) {
        memcpy(to, call->out.base + call->out.taken, n);
    }
    call->out.taken += n;
    if (call->out.taken == call->out.n) {
        call->out.taken = call->out.n = 0;
        *flags |= call->last ? NGHTTP2_DATA_FLAG_EOF : 0;
    }
    return (ssize_t)n;
}

static int on_header(nghttp2_session *http2, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_n, const uint8_t *value, size_t value_n, uint8_t flags,
                     void *user_data)
{
    struct grpc_client_call *call =
        nghttp2_session_get_stream_user_data(http2, frame->hd.stream_id);

    if (call == NULL) {
        return 0;
    }
    if (strcmp((const char *)name, ":status") == 0) {
        call->result.http_status = atoi((const char *)value);
    } else if (strcmp((const char *)name, "grpc-status") == 0) {
        call->result.code = atoi((const char *)value);
    } else if (strcmp((const char *)name, "grpc-message") == 0) {
        snprintf(call->result.message, sizeof(call->result.message), "%s", (const char *)value);
    }
    return 0;
}

static int on_data(nghttp2_session *http2, uint8_t flags, int32_t id, const uint8_t *bytes,
                   size_t n, void *user_data)
{
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(http2, id);

    if (call != NULL) {
        bytes_add(&call->in, bytes, n);
    }
    return 0;
}

static int on_frame(nghttp2_session *http2, const nghttp2_frame *frame, void *user_data)
{
    struct grpc_client *client = user_data;

    client->sent_away |= frame->hd.type == NGHTTP2_GOAWAY;
    return 0;
}

static int on_stream_close(nghttp2_session *http2, int32_t id, uint32_t error, void *user_data)
{
    struct grpc_client_call *call = nghttp2_session_get_stream_user_data(http2, id);

    if (call != NULL) {
        call->ended = true;
    }
    return 0;
}

/* ---- The connection ---- */

struct grpc_client *grpc_client_open(const char *address)
{
    return grpc_client_take(wire_connect(address), NULL);
}

struct grpc_client *grpc_client_take(int fd, SSL *tls)
{
    struct grpc_client *client = calloc(1, sizeof(*client));
    nghttp2_session_callbacks *callbacks;

    assert_non_null(client);
    client->fd = fd;
    client->tls = tls;
    if (tls != NULL) {
        SSL_clear_mode(tls, SSL_MODE_AUTO_RETRY); /* A ticket is followed by no data */
    }
    setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    assert_int_equal(nghttp2_session_callbacks_new(&callbacks), 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    assert_int_equal(nghttp2_session_client_new(&client->http2, callbacks, client), 0);
    nghttp2_session_callbacks_del(callbacks);
    assert_int_equal(nghttp2_submit_settings(client->http2, NGHTTP2_FLAG_NONE, NULL, 0), 0);
    return client;
}

int grpc_client_fd(const struct grpc_client *client)
{
    return client->fd;
}

bool grpc_client_is_sent_away(const struct grpc_client *client)
{
    return client->sent_away;
}

static void client_closed(struct grpc_client *client)
{
    client->closed = true;
    for (struct grpc_client_call *call = client->calls; call != NULL; call = call->next) {
        call->ended = true;
    }
}

static void client_write(struct grpc_client *client)
{
    const uint8_t *bytes;
    ssize_t n;

    while (!client->closed && (n = nghttp2_session_mem_send(client->http2, &bytes)) > 0) {
        if (client->tls != NULL ? SSL_write(client->tls, bytes, (int)n) != n
                                : !wire_write(client->fd, bytes, (size_t)n)) {
            client_closed(client);
        }
    }
}

/* Writes what there is, and waits for something to read. */
static void client_turn(struct grpc_client *client, uint64_t until_ms)
{
    const uint64_t now = clock_now_ms();
    struct pollfd poll_fd = {.fd = client->fd, .events = POLLIN};
    uint8_t bytes[65536];
    ssize_t n;

    client_write(client);
    if (client->closed || poll(&poll_fd, 1, until_ms > now ? (int)(until_ms - now) : 0) <= 0) {
        return;
    }
    if (client->tls == NULL) {
        n = recv(client->fd, bytes, sizeof(bytes), 0);
    } else {
        ERR_clear_error();
        n = SSL_read(client->tls, bytes, sizeof(bytes));
        if (n <= 0 && SSL_get_error(client->tls, (int)n) == SSL_ERROR_WANT_READ) {
            return;
        }
    }
    if (n <= 0 || nghttp2_session_mem_recv(client->http2, bytes, (size_t)n) < 0) {
        client_closed(client);
    }
    client_write(client);
}

bool grpc_client_run(struct grpc_client *client, uint64_t ms)
{
    const uint64_t until = clock_now_ms() + ms;

    do {
        client_turn(client, until);
    } while (!client->closed && clock_now_ms() < until);
    return !client->closed;
}

/* ---- Calls ---- */

struct grpc_client_call *grpc_client_begin(struct grpc_client *client, const char *path,
                                           const char *const *fields)
{
#define FIELD(name, value)                                                                         \
    {                                                                                              \
        (uint8_t *)(uintptr_t)(name), (uint8_t *)(uintptr_t)(value), strlen(name), strlen(value),  \
            NGHTTP2_NV_FLAG_NONE                                                                   \
    }
    struct grpc_client_call *call = calloc(1, sizeof(*call));
    nghttp2_nv head[24] = {FIELD(":method", "POST"), FIELD(":scheme", "http"),
                           FIELD(":path", path),     FIELD(":authority", "test"),
                           FIELD("te", "trailers"),  FIELD("content-type", "application/grpc")};
    nghttp2_data_provider body = {.source.ptr = call, .read_callback = on_read_out};
    size_t n = 6;

    assert_non_null(call);
    for (; fields != NULL && *fields != NULL; fields += 2) {
        size_t at = 0;
        while (at < n && strcmp((const char *)head[at].name, fields[0]) != 0) {
            at++;
        }
        assert_true(at < sizeof(head) / sizeof(head[0]));
        head[at] = (nghttp2_nv)FIELD(fields[0], fields[1]);
        n += at == n;
    }
    call->client = client;
    call->result.code = -1;
    call->link = &client->calls;
    call->next = client->calls;
    if (call->next != NULL) {
        call->next->link = &call->next;
    }
    client->calls = call;
    call->ended = client->closed;
    call->id = nghttp2_submit_request(client->http2, NULL, head, n, &body, call);
    assert_true(call->id > 0);
    return call;
#undef FIELD
}

void grpc_client_send_raw(struct grpc_client_call *call, const void *bytes, size_t n, bool last)
{
    bytes_add(&call->out, bytes, n);
    call->last = last;
    nghttp2_session_resume_data(call->client->http2, call->id);
    client_write(call->client);
}

void grpc_client_send(struct grpc_client_call *call, const void *bytes, size_t n, bool last)
{
    const uint8_t head[HEAD_BYTES] = {0, (uint8_t)(n >> 24), (uint8_t)(n >> 16), (uint8_t)(n >> 8),
                                      (uint8_t)n};

    bytes_add(&call->out, head, sizeof(head));
    grpc_client_send_raw(call, bytes, n, last);
}

/* Takes a whole message out of what has come. */
static bool message_take(struct grpc_client_call *call, const char **ret_bytes, size_t *ret_n)
{
    const uint8_t *head = (const uint8_t *)call->in.base + call->in.taken;
    const size_t n = call->in.n - call->in.taken;
    size_t length;

    if (n < HEAD_BYTES) {
        return false;
    }
    length = (size_t)head[1] << 24 | (size_t)head[2] << 16 | (size_t)head[3] << 8 | head[4];
    if (n - HEAD_BYTES < length) {
        return false;
    }
    assert_int_equal(head[0], 0);
    *ret_bytes = (const char *)head + HEAD_BYTES;
    *ret_n = length;
    call->in.taken += HEAD_BYTES + length;
    return true;
}

bool grpc_client_next_within(struct grpc_client_call *call, uint64_t timeout_ms,
                             const char **ret_bytes, size_t *ret_n)
{
    const uint64_t until = clock_now_ms() + timeout_ms;

    if (call->in.taken > 0) {
        call->in.n -= call->in.taken;
        memmove(call->in.base, call->in.base + call->in.taken, call->in.n);
        call->in.taken = 0;
    }
    while (!message_take(call, ret_bytes, ret_n)) {
        if (call->ended || clock_now_ms() >= until) {
            return false;
        }
        client_turn(call->client, until);
    }
    return true;
}

bool grpc_client_next(struct grpc_client_call *call, const char **ret_bytes, size_t *ret_n)
{
    if (grpc_client_next_within(call, WAIT_MS_MAX, ret_bytes, ret_n)) {
        return true;
    }
    assert_true(call->ended);
    return false;
}

static void call_free(struct grpc_client_call *call)
{
    *call->link = call->next;
    if (call->next != NULL) {
        call->next->link = call->link;
    }
    nghttp2_session_set_stream_user_data(call->client->http2, call->id, NULL);
    free(call->in.base);
    free(call->out.base);
    free(call);
}

struct grpc_result grpc_client_wait(struct grpc_client_call *call)
{
    struct grpc_result result;
    const char *bytes;
    size_t n;

    while (grpc_client_next(call, &bytes, &n)) {
    }
    result = call->result;
    call_free(call);
    return result;
}

void grpc_client_cancel(struct grpc_client_call *call)
{
    struct grpc_client *client = call->client;

    nghttp2_submit_rst_stream(client->http2, NGHTTP2_FLAG_NONE, call->id, NGHTTP2_CANCEL);
    call_free(call);
    client_write(client);
}

struct grpc_result grpc_client_unary(struct grpc_client *client, const char *path,
                                     const void *bytes, size_t n)
{
    struct grpc_client_call *call = grpc_client_begin(client, path, NULL);
    struct grpc_result result;
    const char *answer;
    char *copy = NULL;
    size_t length = 0;

    grpc_client_send(call, bytes, n, true);
    if (grpc_client_next(call, &answer, &length)) {
        copy = malloc(length + 1);
        assert_non_null(copy);
        memcpy(copy, answer, length);
        copy[length] = '\0';
    }
    result = grpc_client_wait(call);
    result.bytes = copy;
    result.n = length;
    return result;
}

void grpc_client_close(struct grpc_client *client)
{
    if (client == NULL) {
        return;
    }
    while (client->calls != NULL) {
        call_free(client->calls);
    }
    nghttp2_session_del(client->http2);
    SSL_free(client->tls);
    close(client->fd);
    free(client);
}
