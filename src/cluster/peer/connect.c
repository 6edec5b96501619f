/* Resolves a peer's host name, and tries its addresses in turn. See connect.h. An attempt frees
 * itself after libuv's last callback. */
#include "cluster/peer/connect.h"

#include "base/clock.h"
#include "cluster/peer/stream.h"
#include "runtime/resolver.h"

#include <stdlib.h>

/* The timeout for resolving the name, and then again for connecting. */
#define CONNECT_MS_MAX 2000

struct connect {
    uv_loop_t *loop;
    connect_done done; /* NULL once the attempt is cancelled */
    void *owner;
    uv_tcp_t *stream; /* NULL: the attempt has ended */
    uv_timer_t timer;
    struct address address;
    uint64_t asked_ns;
    uv_connect_t request;
    bool refused; /* One of the addresses has refused or reset the connection */
    unsigned first;
    struct addrinfo *addresses;       /* NULL: not resolved yet */
    const struct addrinfo *first_try; /* The first address that was tried */
    const struct addrinfo *last_try;  /* The last address that was tried */
    unsigned references;              /* Reference count: the pending libuv callbacks */
};

static void release(struct connect *connect)
{
    if (--connect->references > 0) {
        return;
    }
    free(connect->addresses);
    free(connect);
}

static void on_timer_closed(uv_handle_t *handle)
{
    release(handle->data);
}

/* Ends the attempt. */
static void finish(struct connect *connect, bool connected, bool late)
{
    uv_tcp_t *stream = connect->stream;
    if (stream == NULL) {
        return;
    }
    connect->stream = NULL;
    uv_close((uv_handle_t *)&connect->timer, on_timer_closed);
    if (!connected) {
        stream_close(stream);
        stream = NULL;
    }
    if (connect->done != NULL) {
        connect->done(connect->owner, stream, late, !connected && !late && connect->refused);
    }
}

static void on_time_out(uv_timer_t *timer)
{
    finish(timer->data, false, true);
}

static const struct addrinfo *address_after(const struct connect *connect,
                                            const struct addrinfo *address)
{
    return address->ai_next != NULL ? address->ai_next : connect->addresses;
}

static void on_connected(uv_connect_t *request, int status);

/* Begins to connect to one address. If it returns 0, on_connected will be called. */
static int address_try(struct connect *connect, const struct addrinfo *address)
{
    connect->last_try = address;
    return uv_tcp_connect(&connect->request, connect->stream, address->ai_addr, on_connected);
}

/* If `status` is an error, tries the remaining addresses. libuv needs a new stream for each.
 * Returns 0 if a connect is running, or else the last error. */
static int other_addresses_try(struct connect *connect, int status)
{
    const struct addrinfo *next = address_after(connect, connect->last_try);
    while (status != 0 && next != connect->first_try) {
        uv_tcp_t *stream = stream_new(connect->loop);
        if (stream == NULL) {
            return UV_ENOMEM;
        }
        stream_close(connect->stream);
        connect->stream = stream;
        status = address_try(connect, next);
        next = address_after(connect, next);
    }
    return status;
}

static void on_connected(uv_connect_t *request, int status)
{
    struct connect *connect = request->data;
    if (connect->stream != NULL && status != 0) {
        connect->refused = connect->refused || status == UV_ECONNREFUSED || status == UV_ECONNRESET;
        status = other_addresses_try(connect, status);
        if (status == 0) {
            return;
        }
    }
    if (status == 0 && connect->stream != NULL) {
        stream_configure(connect->stream);
    }
    finish(connect, status == 0, false);
    release(connect);
}

static int addresses_try(struct connect *connect)
{
    connect->first_try = connect->addresses;
    for (unsigned i = connect->first; i > 0; i--) {
        connect->first_try = address_after(connect, connect->first_try);
    }
    return other_addresses_try(connect, address_try(connect, connect->first_try));
}

static void poll_resolver(uv_timer_t *timer)
{
    struct connect *connect = timer->data;
    const int error = resolver_poll(&connect->address, connect->asked_ns, &connect->addresses);
    if (error == EAI_INPROGRESS &&
        (clock_now_ns() - connect->asked_ns) / 1000000 < CONNECT_MS_MAX) {
        uv_timer_start(timer, poll_resolver, RESOLVER_POLL_MS, 0);
    } else if (error == 0 && addresses_try(connect) == 0) {
        connect->references++;
        uv_timer_start(timer, on_time_out, CONNECT_MS_MAX, 0);
    } else {
        finish(connect, false, false);
    }
}

struct connect *connect_begin(uv_loop_t *loop, const char *address, unsigned first,
                              connect_done done, void *owner)
{
    struct address parsed;
    if (!address_parse(address, &parsed)) {
        return NULL;
    }
    struct connect *connect = calloc(1, sizeof(*connect));
    if (connect == NULL || (connect->stream = stream_new(loop)) == NULL) {
        free(connect);
        return NULL;
    }
    connect->loop = loop;
    connect->first = first;
    uv_timer_init(loop, &connect->timer);
    connect->timer.data = connect->request.data = connect;
    connect->references = 1; /* The timer holds the first reference */
    connect->address = parsed;
    connect->asked_ns = clock_now_ns();
    connect->done = done;
    connect->owner = owner;
    uv_timer_start(&connect->timer, poll_resolver, 0, 0);
    return connect;
}

void connect_cancel(struct connect *connect)
{
    connect->done = NULL;
    finish(connect, false, false);
}
