/* Sends one HTTP request to one endpoint, and receives the response. In this folder only
 * exchange.c, exchange_headers.c, connector.c, handshake.c and endpoint.c call libcurl. */
#ifndef TIERKV_CLIENT_LIBRARY_EXCHANGE_H
#define TIERKV_CLIENT_LIBRARY_EXCHANGE_H

#include "client/library/credentials.h"
#include "client/library/endpoint.h"

#include <stddef.h>
#include <stdint.h>

/* The largest response body that the client buffers. No TierKV server sends a larger one. */
#define EXCHANGE_BODY_BYTES_MAX ((size_t)128 << 20)

/* How far a running request has come. */
struct exchange_progress {
    bool is_connected;      /* TCP's handshake is complete */
    bool is_sent;           /* The request has begun to leave */
    bool has_received;      /* A part of the response body has come */
    size_t uploaded_bytes;  /* Of the request body, given to the kernel */
    uint64_t round_trip_ms; /* The duration of TCP's handshake */
    /* How often the request has moved by one of those steps or by some bytes, and when it last did
     * so or began. */
    uint64_t n_moves, moved_ms;
};

/* A callback that runs while a request is pending. It returns the time after which it wants to run
 * again at the latest, or 0 to end the request with EXCHANGE_TIMEOUT. */
typedef uint64_t exchange_look(void *context, const struct exchange_progress *progress);

struct exchange_request {
    const char *method;
    const char *endpoint;     /* "host:port" or "https://host:port" */
    const char *target;       /* Path and query, already percent-encoded */
    const void *body;         /* NULL for a request without a body */
    size_t body_len;          /* May be 0, for an empty body */
    const char *content_type; /* Required if there is a body */
    const char *header;       /* An extra header line, or NULL */
    const char *by;           /* The tierkv-by header line (author of a write), or NULL */
    /* The tierkv-values header line, which says that the written values are whole files; or NULL.
     */
    const char *values;
    const char *note;    /* The tierkv-note header line (reason for a write), or NULL */
    const char *once;    /* The Idempotency-Key header line, or NULL */
    uint64_t timeout_ms; /* Timeout for request and response together; at least 1 */
    uint64_t connect_timeout_ms;
    exchange_look *look; /* Optional */
    void *look_context;
    bool is_anonymous; /* Send no token and no password */
    bool forwards; /* A follower shall forward the request to the leader, instead of redirecting */
    bool fragile;  /* libcurl must not resend the request after a broken connection */
    /* Treat the request like one with a large body: use HTTP/1.1 on a new connection, and send the
     * body only after "100 Continue". */
    bool cautious;
    /* Optional callback that receives the body of a 2xx response as it arrives, and returns 0 to
     * continue. With a sink, `timeout_ms` is an idle timeout. */
    int (*sink)(void *context, const void *bytes, size_t n);
    void *context;
};

enum exchange_failure {
    EXCHANGE_ANSWERED,    /* No failure: a node has responded, with any HTTP status */
    EXCHANGE_FOREIGN,     /* A proxy or other non-node has responded; the body is dropped */
    EXCHANGE_UNREACHABLE, /* Connecting has failed, so nothing was sent */
    EXCHANGE_BROKEN,      /* The connection closed before the response was complete */
    EXCHANGE_TIMEOUT,
    EXCHANGE_NO_MEMORY,
    EXCHANGE_CANCELLED,
    EXCHANGE_PROTOCOL, /* The response is not HTTP, or is too long */
    EXCHANGE_STOPPED,  /* The `sink` callback has stopped the transfer */
    EXCHANGE_TLS,      /* A certificate was rejected or is unusable; nothing was sent */
    EXCHANGE_NOT_TLS,  /* The server speaks only plain HTTP; nothing was sent */
    EXCHANGE_ONLY_TLS, /* The server requires TLS, and has not read the request */
};

struct exchange_answer {
    enum exchange_failure failure;
    bool sent;   /* The request may have reached a server */
    bool resent; /* libcurl sent the request again, after a connection broke without a response */
    bool passed_on;    /* The `sink` callback has received data */
    const char *cause; /* Description of the failure; valid until the next exchange */
    long status;       /* HTTP status; 0 if no server has responded */
    char *body;        /* The NUL-terminated response body; NULL if it is empty */
    size_t body_len;
    uint64_t etag; /* The revision in the ETag header; 0 if there is none */
    uint64_t retry_after_ms;
    uint64_t term;   /* The node's Raft term; 0 if not reported */
    bool is_relayed; /* The Server or Via header shows a proxy */
    /* The response has a tierkv-forward header: the node offers to forward requests to the leader.
     */
    bool offers_forward;
    char redirect[ENDPOINT_BYTES_MAX]; /* Endpoint in the Location header; empty if none */
    char leader[ENDPOINT_BYTES_MAX];   /* The tierkv-leader header; empty if none */
};

struct exchange; /* An HTTP client, which keeps connections open between requests */

/* Creates an exchange. `credentials` must outlive it. Returns 0 or TIERKV_NO_MEMORY. */
int exchange_open(const struct credentials *credentials, struct exchange **ret_exchange);
/* Creates an exchange with the settings of `model`, for small requests beside those of `model`. It
 * takes a response without a node's headers for EXCHANGE_FOREIGN. Returns like exchange_open(). */
int exchange_open_second(const struct exchange *model, struct exchange **ret_exchange);
void exchange_close(struct exchange *exchange);
/* Sends the request, and waits for the response. Fills *ret_answer even on failure; free it with
 * exchange_answer_free(). */
void exchange_run(struct exchange *exchange, const struct exchange_request *request,
                  struct exchange_answer *ret_answer);
/* A callback that resolves "host:port", and gives up after `ms` or when *cancelled is set. It
 * returns a string from malloc: "host:port:address,address", or "" to leave the lookup to libcurl.
 * It returns NULL if it finds no address. */
typedef char *exchange_resolver(const char *address, uint64_t ms, const _Atomic bool *cancelled);
/* Installs a custom DNS resolver. libcurl's own resolver waits beyond any timeout, and then
 * discards the late result. */
void exchange_resolver_set(struct exchange *exchange, exchange_resolver *resolver);
/* Whether the next small request to `endpoint` would reuse a connection. */
bool exchange_is_connected(const struct exchange *exchange, const char *endpoint);
/* Closes all open connections. Returns false if out of memory; they then stay open. */
bool exchange_disconnect(struct exchange *exchange);
/* Makes the running request and all later ones end at once. Any thread may call this. */
void exchange_cancel(struct exchange *exchange);
bool exchange_cancelled(const struct exchange *exchange);
void exchange_answer_free(struct exchange_answer *answer);

#endif
