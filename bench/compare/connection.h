/* A connection of a load, by HTTP/2 or to NATS. The functions are those of h2_client.h. */
#ifndef TIERKV_BENCH_COMPARE_CONNECTION_H
#define TIERKV_BENCH_COMPARE_CONNECTION_H

#include "compare/nats_client.h"
#include "tierbench/replay/h2_client.h"

#include <poll.h>

/* At most one of them is set. */
struct connection {
    struct h2_client *h2;
    struct nats_client *nats;
};

static inline bool connection_is_open(const struct connection *connection)
{
    return connection->h2 != NULL || connection->nats != NULL;
}

static inline int connection_open(struct connection *connection, const char *address, bool nats,
                                  unsigned timeout_ms)
{
    return nats ? nats_client_open(address, timeout_ms, &connection->nats)
                : h2_client_open(address, timeout_ms, &connection->h2);
}

static inline void connection_close(struct connection *connection)
{
    h2_client_close(connection->h2);
    nats_client_close(connection->nats);
    *connection = (struct connection){0};
}

static inline bool connection_submit(struct connection *connection, struct h2_request *request)
{
    return connection->nats != NULL ? nats_client_submit(connection->nats, request)
                                    : h2_client_submit(connection->h2, request);
}

static inline bool connection_work(struct connection *connection)
{
    return connection->nats != NULL ? nats_client_work(connection->nats)
                                    : h2_client_work(connection->h2);
}

/* What to wait for. poll() passes over the entry of a closed connection. */
static inline struct pollfd connection_polled(const struct connection *connection)
{
    if (connection->nats != NULL) {
        return (struct pollfd){.fd = nats_client_fd(connection->nats),
                               .events = nats_client_events(connection->nats)};
    }
    if (connection->h2 != NULL) {
        return (struct pollfd){.fd = h2_client_fd(connection->h2),
                               .events = h2_client_events(connection->h2)};
    }
    return (struct pollfd){.fd = -1};
}

#endif
