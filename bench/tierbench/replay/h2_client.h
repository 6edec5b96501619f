/* One HTTP/2 connection without TLS (prior knowledge), based on libnghttp2. It handles many
 * requests at a time and has no thread. It belongs to one thread, which polls its descriptor and
 * calls h2_client_work(). */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_H2_CLIENT_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_H2_CLIENT_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define H2_ADDRESS_BYTES 280 /* For "host:port" with its NUL */

struct h2_client;

/* One request and its response. The caller owns the memory, and must not move it until `done` has
 * run. */
struct h2_request {
    const char *method; /* Borrowed until `done` has run, like path and body */
    const char *path;
    const void *body;
    size_t body_bytes;
    unsigned char *answer; /* Receives the first answer_max bytes of the answer's body */
    size_t answer_max;
    const char *if_match;      /* Value of the If-Match header, or NULL */
    const char *authorization; /* Value of the Authorization header (`token` with gRPC), or NULL. */
    bool grpc; /* Send the headers of a gRPC call. A gRPC error is reported as status 500. */
    /* Optional callback for each chunk of the response body. If set, the request asks for
     * server-sent events, or leaves its side of a gRPC stream open. */
    void (*received)(struct h2_request *request, const void *bytes, size_t n);
    void (*done)(struct h2_request *request);
    void *owner;

    /* The client fills in the next three fields from the response, before it calls `done`. */
    int status; /* HTTP status; 0 if the connection or the stream broke before the response ended */
    size_t answer_bytes;             /* Size of the whole body, even if only a part was kept */
    char location[H2_ADDRESS_BYTES]; /* "host:port" of the redirect; empty if none */

    /* Private to h2_client.c: */
    size_t body_sent;
    struct h2_request *previous, *next;
};

/* Extracts "host:port" from `url`, which is "host:port", or "http://host:port" with or without a
 * path. Returns 0, or -1 for any other string. */
int h2_address_parse(const char *url, char ret_address[H2_ADDRESS_BYTES]);

/* Connects; blocks for at most `timeout_ms`. Returns 0 or a negative errno. */
int h2_client_open(const char *address, unsigned timeout_ms, struct h2_client **ret_client);

/* A layer between the client and its socket, such as TLS. `receive` and `send` return and set errno
 * like recv() and send(). */
struct h2_transport {
    ssize_t (*receive)(void *context, void *bytes, size_t n);
    ssize_t (*send)(void *context, const void *bytes, size_t n);
    void (*close)(void *context);
};

/* Makes the client send and receive through `transport`, which is borrowed. Call this before the
 * first h2_client_work(). */
void h2_client_use(struct h2_client *client, const struct h2_transport *transport, void *context);

/* Closes and frees the client, and ends all unfinished requests with status 0. `client` may be
 * NULL. Do not call this inside `done`. */
void h2_client_close(struct h2_client *client);

/* Starts a request. The next h2_client_work() sends it. Returns false if the connection is broken
 * or memory is short; `done` will then not run. May be called inside `done`. */
bool h2_client_submit(struct h2_client *client, struct h2_request *request);

/* The descriptor and the events to poll for. */
int h2_client_fd(const struct h2_client *client);
short h2_client_events(const struct h2_client *client);

/* Receives and sends as much as possible without waiting, and runs `done` for completed requests.
 * Returns false if the connection is broken. The caller then has to close it. */
bool h2_client_work(struct h2_client *client);

size_t h2_client_under_way(const struct h2_client *client);

#endif
