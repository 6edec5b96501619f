/* Creates, configures and closes the libuv TCP streams between peers. See stream.h. */
#include "cluster/peer/stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>

/* The kernel closes a connection whose data stays unacknowledged for this long. Otherwise it would
 * stay open after a network failure, and lose messages even many minutes after the network works
 * again. */
#define UNANSWERED_MS_MAX 10000u
/* TCP keepalive finds idle connections whose peer vanished without closing them. */
#define KEEPALIVE_SECONDS 30u

uv_tcp_t *stream_new(uv_loop_t *loop)
{
    uv_tcp_t *stream = malloc(sizeof(*stream));
    if (stream != NULL && uv_tcp_init(loop, stream) != 0) {
        free(stream);
        return NULL;
    }
    return stream;
}

void stream_configure(uv_tcp_t *stream)
{
    /* Errors are ignored: without these options the connection still works, but is slower, and
     * notices a dead peer later. */
    uv_tcp_nodelay(stream, 1);
    uv_tcp_keepalive(stream, 1, KEEPALIVE_SECONDS);
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)stream, &fd) == 0) {
        const unsigned unanswered_ms = UNANSWERED_MS_MAX;
        setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &unanswered_ms, sizeof(unanswered_ms));
    }
}

void stream_delay_acks(uv_tcp_t *stream)
{
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)stream, &fd) == 0) {
        setsockopt(fd, IPPROTO_TCP, TCP_QUICKACK, &(int){0}, sizeof(int));
    }
}

static void on_output_sent(uv_write_t *write, int)
{
    free(write->data);
    free(write);
}

void stream_send_output(uv_tcp_t *stream, struct tls_channel *channel)
{
    uv_buf_t output = {0};
    output.base = tls_channel_take(channel, &output.len);
    if (output.base == NULL) {
        return;
    }
    uv_write_t *write = malloc(sizeof(*write));
    if (write == NULL || uv_write(write, (uv_stream_t *)stream, &output, 1, on_output_sent) != 0) {
        free(output.base);
        free(write);
        return;
    }
    write->data = output.base;
}

void stream_break(uv_tcp_t *stream)
{
    uv_os_fd_t fd;
    if (uv_fileno((uv_handle_t *)stream, &fd) == 0) {
        shutdown(fd, SHUT_RDWR);
    }
}

static void stream_free(uv_handle_t *handle)
{
    free(handle);
}

void stream_close(uv_tcp_t *stream)
{
    uv_close((uv_handle_t *)stream, stream_free);
}
