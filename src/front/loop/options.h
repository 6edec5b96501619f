/* The settings of the client-facing server, and the components of the node that it uses. All
 * pointers are borrowed, and must stay valid until the server has stopped. */
#ifndef TIERKV_FRONT_LOOP_OPTIONS_H
#define TIERKV_FRONT_LOOP_OPTIONS_H

#include "tiers/cost.h"

#include <stddef.h>
#include <stdint.h>

struct access_trace;
struct audit;
struct backups;
struct grants_registry;
struct published;
struct http_api;
struct feed;
struct grpc_api;
struct catalog_registry;
struct replica;
struct tls;

/* The number of connections that are accepted beyond connections_max. They serve health checks, and
 * tell other clients that the node is busy. */
#define LOOP_CONNECTIONS_SPARE 64

struct front_server_options {
    const char *listen; /* host:port; IPv6 addresses in brackets; port 0: the system chooses */
    /* Address that serves only metrics and health probes, without authentication. NULL or
     * empty for none. */
    const char *metrics_listen;
    /* A second address that serves the same as `listen`. NULL or empty for none. */
    const char *second_listen;
    const char *etcd_listen;  /* host:port that serves gRPC and HTTP/1; NULL or empty for none */
    unsigned loops;           /* The number of event loop threads; at least 1 */
    uint32_t connections_max; /* Limit for all loops together; further clients get 503 */
    /* Concurrent streams per HTTP/2 connection, except gRPC; values below 100 mean 100. */
    uint32_t streams_max;
    /* Limit per loop on requests that wait for Raft or a disk; further requests get 503. */
    uint32_t requests_in_flight_max;
    /* Limit on requests that wait for changes, for all loops together; further requests get 429. */
    uint32_t watches_max;
    /* Requests that wait for changes end after this time without a leader. */
    uint32_t leaderless_ms_max;
    uint64_t max_value_bytes; /* Size limit of one value; larger values get 413 */
    uint64_t max_body_bytes;  /* Size limit of a POST body; larger bodies get 413 */
    /* Timeout of a write or a consistent read. The client then gets 503, and a write may still take
     * effect. */
    uint32_t request_timeout_ms;
    /* A connection is closed after this time without a request, or without progress. */
    uint32_t idle_timeout_ms;
    uint32_t idle_grace_ms; /* Added to idle_timeout_ms for a connection between two requests */
    /* Memory limit for request bodies and responses in progress, for all loops together. When it is
     * reached, requests wait. */
    uint64_t buffers_bytes_max;
    bool forward;           /* Forward requests to the leader instead of redirecting clients */
    bool console;           /* Serve the web console at /ui/ */
    const char *name;       /* This node's name, as shown in responses */
    const char *datacenter; /* The datacenter reported to Consul clients */
    /* Comma-separated CORS origins; "*" allows all, NULL allows none. */
    const char *allowed_origins;
    /* Comma-separated host names by which browsers may address this node. */
    const char *allowed_hosts;
    /* Comma-separated networks that a health check may connect to, besides the address that
     * registered it. NULL adds none. */
    const char *check_networks;
    const char *address;      /* The host:port advertised to clients, or NULL */
    const char *etcd_address; /* The host:port advertised for etcd_listen, or NULL */
    const char *etcd_version; /* The version reported to etcd clients, as 3.MINOR.PATCH */
    /* The DNS address reported to Consul clients. NULL or empty without DNS. */
    const char *dns_listen;
    const struct http_api *api;      /* The HTTP handlers (api/routes.h) */
    const struct grpc_api *grpc_api; /* The gRPC handlers, or NULL for none */
    struct tls *tls;                 /* NULL: no port has TLS */
    /* Limit on TLS handshakes per client address; 0 for no limit. */
    uint32_t handshakes_per_second_max;
    struct grants_registry *grants; /* Users and roles, or NULL for none */
    /* The formats, schemas and quotas of key prefixes, or NULL for none. */
    struct published *rules;
    /* While no users exist, give remote clients the same full access as local clients. */
    bool trusts_all;
    uint64_t login_ttl_ms;
    struct audit *audit; /* The audit trail, or NULL for none */
    /* Records which keys are read, or NULL if reads are not traced. */
    struct access_trace *trace;
    struct replica *replica; /* This node's Raft replica */
    struct tiers *tiers;     /* The storage engine */
    /* Delivers applied changes to watches, through one queue for each loop. */
    struct feed *feed;
    struct catalog_registry *catalog; /* The service catalog, or NULL for none */
    struct backups *backups;          /* The component that manages this node's backups */
    /* Default price per GB and month of each tier, for /tiers/cost. */
    struct tiers_cost_tiers tier_prices;
    /* Default read latency of each tier in microseconds, for /tiers/cost. */
    struct tiers_cost_tiers tier_latencies;
};

#endif
