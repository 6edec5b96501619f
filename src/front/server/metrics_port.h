/* A minimal HTTP/1 server without authentication. It serves metrics and health probes on
 * metrics_listen. While the main server is not running, it can also answer on the clients' address,
 * with TLS if that is configured. */
#ifndef TIERKV_FRONT_SERVER_METRICS_PORT_H
#define TIERKV_FRONT_SERVER_METRICS_PORT_H

#include <stddef.h>
#include <stdint.h>

struct front_server;
struct metrics_port;
struct text;
struct tls;

/* The callbacks that produce the responses of a metrics_port. */
struct metrics_port_pages {
    /* Writes the response body for a path, and returns the HTTP status. Runs on the port's thread.
     */
    int (*page)(void *context, const char *path, const char *query, struct text *body);
    /* Writes the body of a 503, which is sent for HTTP/2 and for methods other than GET and HEAD.
     * Set this callback when answering on the clients' address while the main server is not
     * running; otherwise NULL. */
    void (*refusal)(void *context, struct text *body);
    void *context;
    /* The TLS configuration; borrowed, or NULL without TLS. Serving a TLS client permanently turns
     * off the negotiation of HTTP/2 (ALPN) in this configuration's SSL_CTX for clients. */
    struct tls *tls;
};

/* Serves `pages` on the address `listen`. Refuses the ports of `server`, which may be NULL. On
 * failure, fills error_text and returns NULL. */
struct metrics_port *metrics_port_start(const char *listen, const struct metrics_port_pages *pages,
                                        const struct front_server *server, char *error_text,
                                        size_t error_text_size);
/* Finishes the responses in progress, at most until `drain_until` (monotonic ms). Then closes all
 * connections and frees the port, which may be NULL. */
void metrics_port_stop(struct metrics_port *port, uint64_t drain_until);

#endif
