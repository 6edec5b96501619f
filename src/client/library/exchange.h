/* One HTTP request and its answer. In this folder only exchange.c, connector.c, handshake.c and
 * endpoint.c call libcurl. */
#ifndef TIERKV_CLIENT_LIBRARY_EXCHANGE_H
#define TIERKV_CLIENT_LIBRARY_EXCHANGE_H

#include "client/library/credentials.h"
#include "client/library/endpoint.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Longer answers are refused. No TierKV server sends one. */
#define EXCHANGE_BODY_BYTES_MAX ((size_t)128 << 20)

struct exchange_request {
    const char *method;
    const char *endpoint;     /* See endpoint.h */
    const char *target;       /* Path and query, encoded */
    const void *body;         /* NULL: none is sent */
    size_t body_len;          /* May be 0 although there is a body */
    const char *content_type; /* Of the body */
    const char *header;       /* One more line; NULL: none */
    const char *by;           /* The line that names the author; NULL: none */
    const char *values;       /* The line that says what the values are; NULL: none */
    const char *note;         /* The line that gives the reason; NULL: none */
    const char *once;         /* The line of Idempotency-Key; NULL: none */
    uint64_t timeout_ms;      /* For the whole exchange; at least 1 */
    uint64_t connect_timeout_ms;
    /* Not NULL: while the answer is awaited, a second connection asks each second whether the node is ready, and
     * else for this target. If that shows a node that hangs, the exchange ends with EXCHANGE_TIMEOUT */
    const char *pulse;
    bool forwards; /* A follower shall ask the leader itself, instead of naming it */
    bool fragile;  /* libcurl must not send it again */
    bool cautious; /* Use HTTP/1.1, as for large bodies; see exchange.c */
    /* Not NULL: gets the body of a 2xx answer as it arrives, and returns 0 to go on. Then timeout_ms is
     * the longest silence. */
    int (*sink)(void *context, const void *bytes, size_t n);
    void *context;
};

enum exchange_failure {
    EXCHANGE_ANSWERED,    /* By a node */
    EXCHANGE_FOREIGN,     /* Another server has answered, such as a proxy. There is no body */
    EXCHANGE_UNREACHABLE, /* No connection, so that nothing was sent */
    EXCHANGE_BROKEN,      /* The connection ended before the answer did */
    EXCHANGE_TIMEOUT,
    EXCHANGE_NO_MEMORY,
    EXCHANGE_CANCELLED,
    EXCHANGE_PROTOCOL, /* The answer is not HTTP, or is too long */
    EXCHANGE_STOPPED,  /* `sink` ended it */
    EXCHANGE_TLS,      /* A certificate or a file is wrong; nothing was sent */
    EXCHANGE_NOT_TLS,  /* The server speaks only plain HTTP; nothing was sent */
    EXCHANGE_ONLY_TLS, /* The server takes no plain HTTP; it has not read the request */
};

struct exchange_answer {
    enum exchange_failure failure;
    bool sent;      /* The request may have reached a server */
    bool resent;    /* The request went out before, on a connection that broke without an answer */
    bool passed_on; /* `sink` got something */
    const char *cause; /* Of a failure; valid until the next exchange */
    long status;       /* 0 unless some server has answered */
    char *body;        /* Followed by a NUL; NULL if nothing came */
    size_t body_len;
    uint64_t etag; /* 0 if it is not a revision */
    uint64_t retry_after_ms;
    uint64_t term;                     /* Of Raft; 0: not told */
    bool is_relayed;                   /* A proxy of HTTP has put its name on the answer */
    bool offers_forward;               /* The node that redirects has the setting `forward` */
    char redirect[ENDPOINT_BYTES_MAX]; /* Endpoint of Location; empty: none */
};

struct exchange; /* Keeps connections open between requests */

/* Borrows the credentials. Returns 0 or TIERKV_NO_MEMORY. */
int exchange_open(const struct credentials *credentials, struct exchange **ret_exchange);
void exchange_close(struct exchange *exchange);
/* Always fills *ret_answer. Call exchange_answer_free() on it. */
void exchange_run(struct exchange *exchange, const struct exchange_request *request,
                  struct exchange_answer *ret_answer);
/* Finds the addresses of "host:port" within `ms`, or until *cancelled. Returns "host:port:address,address" from malloc,
 * or an empty text to leave it to libcurl. NULL: there are none. */
typedef char *exchange_resolver(const char *address, uint64_t ms, const _Atomic bool *cancelled);
/* In place of libcurl's resolver, which waits beyond any time limit, and then drops the answer. */
void exchange_resolver_set(struct exchange *exchange, exchange_resolver *resolver);
/* Closes the kept connections. False: out of memory, and they stay. */
bool exchange_disconnect(struct exchange *exchange);
/* Any thread may call it. The current exchange and all later ones end at once. */
void exchange_cancel(struct exchange *exchange);
bool exchange_cancelled(const struct exchange *exchange);
void exchange_answer_free(struct exchange_answer *answer);

/* The clock of all time limits. */
uint64_t exchange_now_ms(void);

#endif
