/* A watch benchmark for TierKV and etcd, used by bench/server. Many clients watch one prefix over
 * HTTP/2, and one client writes. Reports the delay from the acknowledged write to its event, the
 * server's processor time for each event, or the server's memory for each waiting client.
 *
 * A write is sent when all clients have the event of the previous write. So each event comes in a
 * DATA frame of its own: a server-sent event of TierKV, or a gRPC message of etcd.
 *
 * The program exits with 1 if a response is missing for 30 s. Single-threaded.
 */
#include "suite/compare/writes.h"
#include "tierbench/base/clock.h"
#include "tierbench/base/latency.h"
#include "tierbench/base/options.h"
#include "tierbench/replay/h2_client.h"
#include "tierbench/run/process_usage.h"

#include <errno.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#define WATCHERS_MAX 100000
#define PATIENCE_MS  30000
#define SETTLE_NS    (2 * NS_PER_SECOND)
#define INPUT_BYTES  65536
#define VALUE_BYTES  64
#define FRAME_BYTES  9
#define GRPC_BYTES   5

#define WATCH_LOAD_OPTIONS(X)                                                                      \
    X(text, endpoint, "", 0, 0, "HOST:PORT of the server")                                         \
    X(text, api, "tierkv", 0, 0, "tierkv or etcd")                                                 \
    X(text, measure, "events", 0, 0, "events, or memory (of a waiting client of tierkv)")          \
    X(count, watchers, "1000", 1, WATCHERS_MAX, "clients that wait")                               \
    X(count, connections, "10", 1, WATCHERS_MAX, "that they share, 100 to one at most")            \
    X(count, writes, "300", 1, 1e9, "writes, one after the other")                                 \
    X(count, process, "0", 0, 1e9, "process of the server")

struct watch_load_options {
#define X(type, name, text_default, least, most, help) OPTION_FIELD_##type(name)
    WATCH_LOAD_OPTIONS(X)
#undef X
};

static const struct option_entry option_entries[] = {
#define X(type, name, text_default, least, most, help)                                             \
    {OPTION_##type, #name, offsetof(struct watch_load_options, name), text_default, least,         \
     most,          help},
    WATCH_LOAD_OPTIONS(X)
#undef X
};

struct connection {
    int fd;
    unsigned char rest[FRAME_BYTES]; /* A partly received frame header */
    size_t rest_n;
    size_t frame_left; /* Bytes of the present frame still to come */
};

static struct {
    struct watch_load_options options;
    char address[H2_ADDRESS_BYTES];
    bool etcd;
    struct connection *connections;
    int epoll;
    struct h2_client *writer;
    struct latency delay;
    uint64_t acknowledged_ns; /* When the current write was acknowledged; 0 until then */
    size_t n_early;           /* Events that arrived before the acknowledgement */
    size_t n_events;          /* Events received for the current write */
} load;

static void give_up(const char *what)
{
    fprintf(stderr, "watch_load: %s: %s\n", what, strerror(errno));
    exit(1);
}

/* ---- Opening TCP connections and sending bytes ---- */

static int connect_to(const char *address)
{
    char host[H2_ADDRESS_BYTES];
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    int on = 1;

    snprintf(host, sizeof(host), "%s", address);
    char *port = strrchr(host, ':');
    *port++ = '\0';
    if (getaddrinfo(host, port, &hints, &found) != 0) {
        give_up(address);
    }
    int fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, found->ai_addr, found->ai_addrlen) != 0) {
        give_up("connection");
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    freeaddrinfo(found);
    return fd;
}

static void send_all(int fd, const void *bytes, size_t n)
{
    if (send(fd, bytes, n, MSG_NOSIGNAL) != (ssize_t)n) {
        give_up("request");
    }
}

static void send_text(int fd, const char *text)
{
    send_all(fd, text, strlen(text));
}

/* ---- Encoding and parsing HTTP/2 frames ---- */

static unsigned char *frame_write(unsigned char *out, unsigned type, unsigned flags,
                                  uint32_t stream, const void *payload, size_t n)
{
    const unsigned char head[FRAME_BYTES] = {0,
                                             (unsigned char)(n >> 8),
                                             (unsigned char)n,
                                             (unsigned char)type,
                                             (unsigned char)flags,
                                             0,
                                             0,
                                             (unsigned char)(stream >> 8),
                                             (unsigned char)stream};
    memcpy(out, head, sizeof(head));
    memcpy(out + sizeof(head), payload, n);
    return out + sizeof(head) + n;
}

/* Encodes a header as an HPACK literal without indexing. Returns the end of the output. */
static unsigned char *field_write(unsigned char *out, const char *name, const char *value)
{
    *out++ = 0;
    *out++ = (unsigned char)strlen(name);
    out = (unsigned char *)stpcpy((char *)out, name);
    *out++ = (unsigned char)strlen(value);
    return (unsigned char *)stpcpy((char *)out, value);
}

static void connection_begin(int fd)
{
    /* Sets the initial flow-control window of streams to its maximum. */
    static const unsigned char settings[] = {0, 4, 0x7f, 0xff, 0xff, 0xff};
    static const unsigned char window[] = {0x7f, 0, 0, 0};
    unsigned char out[64], *at = frame_write(out, 4, 0, 0, settings, sizeof(settings));

    at = frame_write(at, 8, 0, 0, window, sizeof(window));
    send_text(fd, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    send_all(fd, out, (size_t)(at - out));
}

/* Watches all keys that begin with "w". For etcd the sending side of the stream stays open, as in
 * gRPC clients. */
static void watch(int fd, uint32_t stream)
{
    /* WatchRequest.create_request: key "w", range_end "x" */
    static const unsigned char message[] = {0, 0, 0, 0, 8, 0x0a, 6, 0x0a, 1, 'w', 0x12, 1, 'x'};
    unsigned char out[1024], fields[512], *end = fields;

    end = field_write(end, ":method", load.etcd ? "POST" : "GET");
    end = field_write(end, ":scheme", "http");
    end = field_write(end, ":path", load.etcd ? "/etcdserverpb.Watch/Watch" : "/watch?prefix=w");
    end = field_write(end, ":authority", load.address);
    if (load.etcd) {
        end = field_write(end, "content-type", "application/grpc");
        end = field_write(end, "te", "trailers");
    } else {
        end = field_write(end, "accept", "text/event-stream");
    }
    unsigned char *at =
        frame_write(out, 1, load.etcd ? 4 : 5, stream, fields, (size_t)(end - fields));
    if (load.etcd) {
        at = frame_write(at, 0, 0, stream, message, sizeof(message));
    }
    send_all(fd, out, (size_t)(at - out));
}

/* Handles a frame header, and acknowledges SETTINGS. Returns true for a DATA frame that carries a
 * message. */
static bool frame_begins(struct connection *connection, const unsigned char *head)
{
    static const unsigned char acknowledged[FRAME_BYTES] = {0, 0, 0, 4, 1, 0, 0, 0, 0};

    connection->frame_left = (size_t)head[0] << 16 | (size_t)head[1] << 8 | head[2];
    if (head[3] == 4 && (head[4] & 1) == 0) {
        send_all(connection->fd, acknowledged, sizeof(acknowledged));
    }
    return head[3] == 0 && connection->frame_left > GRPC_BYTES;
}

/* Parses received bytes into frames, and returns the number of messages. Each message comes in one
 * frame. */
static size_t messages_count(struct connection *connection, const unsigned char *bytes, size_t n)
{
    size_t found = 0;

    while (n > 0) {
        if (connection->frame_left > 0) {
            size_t skip = n < connection->frame_left ? n : connection->frame_left;
            connection->frame_left -= skip;
            bytes += skip;
            n -= skip;
            continue;
        }
        connection->rest[connection->rest_n++] = *bytes++;
        n--;
        if (connection->rest_n == FRAME_BYTES) {
            connection->rest_n = 0;
            found += frame_begins(connection, connection->rest);
        }
    }
    return found;
}

/* ---- Writing keys and receiving their watch events ---- */

static void connection_read(struct connection *connection)
{
    static char input[INPUT_BYTES];
    ssize_t n = recv(connection->fd, input, sizeof(input), MSG_DONTWAIT);

    if (n <= 0) {
        give_up("a watcher's connection ended");
    }
    size_t events = messages_count(connection, (unsigned char *)input, (size_t)n);
    load.n_events += events;
    if (events > 0 && load.acknowledged_ns == 0) {
        load.n_early += events;
    } else {
        for (uint64_t now = clock_now_ns(); events > 0; events--) {
            latency_add(&load.delay, now - load.acknowledged_ns);
        }
    }
}

/* Receives until `n` events are counted. With `acknowledged`, also waits until the write is
 * acknowledged. */
static void events_wait(size_t n, bool acknowledged)
{
    struct epoll_event ready[256];
    uint64_t until = clock_now_ns() + PATIENCE_MS * (NS_PER_SECOND / 1000);

    while (load.n_events < n || (acknowledged && load.acknowledged_ns == 0)) {
        if (load.writer != NULL && !h2_client_work(load.writer)) {
            give_up("the writer's connection ended");
        }
        int found = epoll_wait(load.epoll, ready, 256, 100);
        for (int i = 0; i < found; i++) {
            if (ready[i].data.ptr != NULL) {
                connection_read(ready[i].data.ptr);
            }
        }
        if (clock_now_ns() > until) {
            errno = ETIMEDOUT;
            give_up("events");
        }
    }
}

static void on_written(struct h2_request *request)
{
    if (request->status != 200) {
        give_up("a write was refused");
    }
    load.acknowledged_ns = clock_now_ns();
    for (; load.n_early > 0; load.n_early--) {
        latency_add(&load.delay, 0);
    }
}

static void write_one(uint64_t number)
{
    static unsigned char body[VALUE_BYTES + WRITES_ETCD_BYTES_MAX];
    static char path[64];
    size_t value_at = 0;

    snprintf(path, sizeof(path), "/key/w%07" PRIu64, number % 1000);
    if (load.etcd) {
        value_at = writes_etcd_put(body, path + strlen("/key/"), VALUE_BYTES);
    }
    memset(body + value_at, 'v', VALUE_BYTES);
    struct h2_request request = {.method = load.etcd ? "POST" : "PUT",
                                 .path = load.etcd ? WRITES_ETCD_PATH : path,
                                 .body = body,
                                 .body_bytes = value_at + VALUE_BYTES,
                                 .grpc = load.etcd,
                                 .done = on_written};
    load.acknowledged_ns = 0;
    load.n_events = 0;
    if (!h2_client_submit(load.writer, &request)) {
        give_up("a write");
    }
    events_wait(load.options.watchers, true);
}

/* ---- Measuring event delay, processor time and memory ---- */

static void watchers_open(void)
{
    load.epoll = epoll_create1(EPOLL_CLOEXEC);
    for (size_t i = 0; i < load.options.connections; i++) {
        struct connection *connection = &load.connections[i];
        struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};
        connection->fd = connect_to(load.address);
        connection_begin(connection->fd);
        epoll_ctl(load.epoll, EPOLL_CTL_ADD, connection->fd, &event);
    }
    size_t connection = 0;
    uint32_t stream = 1;
    for (size_t i = 0; i < load.options.watchers; i++) {
        watch(load.connections[connection++].fd, stream);
        if (connection == load.options.connections) {
            connection = 0;
            stream += 2;
        }
    }
}

static double processor_us(void)
{
    char path[64], text[1024] = "";
    unsigned long long user = 0, system = 0;

    snprintf(path, sizeof(path), "/proc/%" PRIu64 "/stat", load.options.process);
    FILE *file = fopen(path, "re");
    if (file == NULL || fgets(text, sizeof(text), file) == NULL ||
        sscanf(strrchr(text, ')') + 1, " %*c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %llu %llu",
               &user, &system) != 2) {
        give_up(path);
    }
    fclose(file);
    return (double)(user + system) * 1e6 / (double)sysconf(_SC_CLK_TCK);
}

static void events_measure(void)
{
    struct epoll_event writer = {.events = EPOLLIN};

    if (h2_client_open(load.address, PATIENCE_MS, &load.writer) != 0) {
        give_up("the writer's connection");
    }
    watchers_open();
    epoll_ctl(load.epoll, EPOLL_CTL_ADD, h2_client_fd(load.writer), &writer);
    /* Wait until each watch is confirmed by etcd's "created", or TierKV's first "progress". */
    events_wait(load.options.watchers, false);
    for (uint64_t i = 0; i < 10; i++) {
        write_one(i);
    }
    load.delay = (struct latency){0};
    double before = 0, used = 0;
    if (load.options.process != 0) {
        before = processor_us();
    }
    for (uint64_t i = 0; i < load.options.writes; i++) {
        write_one(i);
    }
    if (load.options.process != 0) {
        used = processor_us() - before;
    }
    printf("events %" PRIu64 "\n", load.delay.count);
    printf("processor_us %.3f\n", used / (double)load.delay.count);
    printf("p50_ms %.3f\n", (double)latency_quantile_ns(&load.delay, 0.5) / 1e6);
    printf("p99_ms %.3f\n", (double)latency_quantile_ns(&load.delay, 0.99) / 1e6);
    h2_client_close(load.writer);
}

static uint64_t resident_bytes(void)
{
    char path[64], text[4096] = "";

    snprintf(path, sizeof(path), "/proc/%" PRIu64 "/status", load.options.process);
    FILE *file = fopen(path, "re");
    if (file == NULL || fread(text, 1, sizeof(text) - 1, file) == 0) {
        give_up(path);
    }
    fclose(file);
    return process_usage_field(text, "RssAnon") * 1024;
}

/* Connects clients whose requests announce a body of `body_len` bytes but send none. Returns the
 * growth of the server's memory, in bytes per client. The clients stay connected. */
static double growth_measure(int body_len)
{
    const uint64_t before = resident_bytes();
    char head[128];

    snprintf(
        head, sizeof(head),
        "GET /watch?prefix=none&wait=10m HTTP/1.1\r\nHost: bench\r\nContent-Length: %d\r\n\r\n",
        body_len);
    for (size_t i = 0; i < load.options.watchers; i++) {
        send_text(connect_to(load.address), head);
    }
    usleep(SETTLE_NS / 1000);
    return ((double)resident_bytes() - (double)before) / (double)load.options.watchers;
}

/* Prints how much more memory the server needs for a waiting request than for an incomplete
 * request. */
static void memory_measure(void)
{
    const double incomplete = growth_measure(1);
    const double waiting = growth_measure(0);

    printf("bytes %.0f\n", waiting > incomplete ? waiting - incomplete : 0);
}

int main(int argc, char **argv)
{
    static const struct option_table table = {
        .usage =
            "usage: watch_load --endpoint HOST:PORT [OPTION]…\n"
            "Lets many clients wait for changes; tells what an event costs, and when it comes.\n",
        .entries = option_entries,
        .n = sizeof(option_entries) / sizeof(option_entries[0])};
    static const char *const apis[] = {"tierkv", "etcd", NULL};
    static const char *const measures[] = {"events", "memory", NULL};
    struct rlimit limit;
    int rv = options_parse(&table, &load.options, argc, argv, NULL);

    if (rv != 0) {
        return rv > 0 ? 0 : 2;
    }
    int api = options_choose("api", load.options.api, apis);
    int measure = options_choose("measure", load.options.measure, measures);
    if (api < 0 || measure < 0) {
        return 2;
    }
    if (h2_address_parse(load.options.endpoint, load.address) != 0) {
        fprintf(stderr, "watch_load: --endpoint needs HOST:PORT\n");
        return 2;
    }
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
    load.etcd = api == 1;
    load.connections = calloc(load.options.connections, sizeof(*load.connections));
    if (load.connections == NULL) {
        give_up("memory");
    }
    if (measure == 0) {
        events_measure();
    } else {
        memory_measure();
    }
    return 0;
}
