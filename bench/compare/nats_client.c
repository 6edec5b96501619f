/* See nats_client.h. A request is a PUB whose reply subject ends with the number of its slot. The
 * connection subscribes to all these subjects, so each MSG names the request that it answers. */
#include "compare/nats_client.h"

#include "tierbench/base/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define SLOTS          1024
#define LINE_BYTES     256 /* For a line that this side sends */
#define RECEIVE_BYTES  65536
#define SEND_BYTES     (1 << 20)
#define SILENCE_NS_MAX (10 * NS_PER_SECOND)

struct nats_client {
    int fd;
    char inbox[32];
    struct h2_request *slots[SLOTS];
    size_t next_slot, n_under_way;
    uint64_t heard_ns; /* Last answer, or the first request after a time without any */
    size_t received_bytes, unsent_bytes;
    char received[RECEIVE_BYTES];
    char unsent[SEND_BYTES];
};

static void append(struct nats_client *client, const void *bytes, size_t n)
{
    memcpy(client->unsent + client->unsent_bytes, bytes, n);
    client->unsent_bytes += n;
}

int nats_client_open(const char *address, unsigned timeout_ms, struct nats_client **ret_client)
{
    struct nats_client *client = calloc(1, sizeof(*client));

    if (client == NULL) {
        return -ENOMEM;
    }
    int fd = h2_socket_connect(address, timeout_ms);
    if (fd < 0) {
        free(client);
        return fd;
    }
    client->fd = fd;
    snprintf(client->inbox, sizeof(client->inbox), "_INBOX.%" PRIx64, clock_now_ns());
    client->unsent_bytes = (size_t)snprintf(
        client->unsent, LINE_BYTES, "CONNECT {\"verbose\":false}\r\nSUB %s.* 1\r\n", client->inbox);
    *ret_client = client;
    return 0;
}

static void request_end(struct nats_client *client, size_t slot, int status)
{
    struct h2_request *request = client->slots[slot];

    client->slots[slot] = NULL;
    client->n_under_way--;
    request->status = status;
    request->done(request);
}

void nats_client_close(struct nats_client *client)
{
    if (client == NULL) {
        return;
    }
    for (size_t slot = 0; slot < SLOTS; slot++) {
        if (client->slots[slot] != NULL) {
            request_end(client, slot, 0);
        }
    }
    close(client->fd);
    free(client);
}

bool nats_client_submit(struct nats_client *client, struct h2_request *request)
{
    char line[LINE_BYTES];

    if (client->n_under_way == SLOTS) {
        return false;
    }
    while (client->slots[client->next_slot] != NULL) {
        client->next_slot = (client->next_slot + 1) % SLOTS;
    }
    size_t n = (size_t)snprintf(line, sizeof(line), "PUB %s %s.%zu %zu\r\n", request->path,
                                client->inbox, client->next_slot, request->body_bytes);
    /* Room for one more line stays free, for a PONG. */
    if (n >= sizeof(line) ||
        client->unsent_bytes + n + request->body_bytes + LINE_BYTES > SEND_BYTES) {
        return false;
    }
    append(client, line, n);
    append(client, request->body, request->body_bytes);
    append(client, "\r\n", 2);
    client->slots[client->next_slot] = request;
    if (client->n_under_way++ == 0) {
        client->heard_ns = clock_now_ns();
    }
    return true;
}

int nats_client_fd(const struct nats_client *client)
{
    return client->fd;
}

short nats_client_events(const struct nats_client *client)
{
    return client->unsent_bytes > 0 ? POLLIN | POLLOUT : POLLIN;
}

static void answer_take(struct nats_client *client, size_t slot, const char *body, size_t n)
{
    static const char error[] = "\"error\"";
    struct h2_request *request = slot < SLOTS ? client->slots[slot] : NULL;

    if (request == NULL) {
        return;
    }
    client->heard_ns = clock_now_ns();
    request->answer_bytes = n;
    memcpy(request->answer, body, n < request->answer_max ? n : request->answer_max);
    request_end(client, slot, memmem(body, n, error, strlen(error)) == NULL ? 200 : 500);
}

/* Handles the line at `text`, with the body of a MSG. Returns their size, or 0 if a part is missing.
 */
static size_t message_take(struct nats_client *client, const char *text, size_t n)
{
    const char *end = memchr(text, '\n', n);

    if (end == NULL) {
        return 0;
    }
    size_t line_bytes = (size_t)(end - text) + 1;
    if (strncmp(text, "PING", 4) == 0 && client->unsent_bytes + 6 <= SEND_BYTES) {
        append(client, "PONG\r\n", 6);
    }
    const char *dot = memrchr(text, '.', line_bytes), *blank = memrchr(text, ' ', line_bytes);
    if (strncmp(text, "MSG ", 4) != 0 || dot == NULL || blank == NULL) {
        return line_bytes;
    }
    size_t body_bytes = strtoul(blank + 1, NULL, 10);
    if (body_bytes > n || n - line_bytes < body_bytes + 2) {
        return 0;
    }
    answer_take(client, strtoul(dot + 1, NULL, 10), end + 1, body_bytes);
    return line_bytes + body_bytes + 2;
}

static bool receive(struct nats_client *client)
{
    size_t taken = 0, step;
    ssize_t n = recv(client->fd, client->received + client->received_bytes,
                     RECEIVE_BYTES - client->received_bytes, 0);

    if (n <= 0) {
        return n < 0 && (errno == EAGAIN || errno == EINTR);
    }
    client->received_bytes += (size_t)n;
    do {
        step = message_take(client, client->received + taken, client->received_bytes - taken);
        taken += step;
    } while (step > 0);
    client->received_bytes -= taken;
    memmove(client->received, client->received + taken, client->received_bytes);
    return true;
}

static bool transmit(struct nats_client *client)
{
    if (client->unsent_bytes == 0) {
        return true;
    }
    ssize_t sent = send(client->fd, client->unsent, client->unsent_bytes, MSG_NOSIGNAL);
    if (sent < 0) {
        return errno == EAGAIN || errno == EINTR;
    }
    client->unsent_bytes -= (size_t)sent;
    memmove(client->unsent, client->unsent + sent, client->unsent_bytes);
    return true;
}

bool nats_client_work(struct nats_client *client)
{
    return receive(client) && transmit(client) &&
           (client->n_under_way == 0 || clock_now_ns() - client->heard_ns < SILENCE_NS_MAX);
}
