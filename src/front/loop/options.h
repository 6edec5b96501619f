/* The settings of the front loops, and what they borrow from the rest of the node. */
#ifndef TIERKV_FRONT_LOOP_OPTIONS_H
#define TIERKV_FRONT_LOOP_OPTIONS_H

#include "tiers/cost.h"

#include <stdbool.h>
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
struct naming_registry;
struct replica;
struct tiers;
struct tls;

/* Connections that are accepted beyond connections_max. They serve health checks, and tell other
 * clients that the node is busy. */
#define CONNECTIONS_SPARE 64

struct http_server_options {
    const char *listen; /* host:port; IPv6 addresses in brackets; port 0: the system chooses */
    const char
        *metrics_listen; /* Only metrics and probes, for anybody; borrowed. NULL or empty: none */
    const char *second_listen; /* Serves the same; borrowed. NULL or empty: none */
    const char *etcd_listen;   /* For gRPC and HTTP/1, in the same form; NULL or empty: none */
    unsigned loops;            /* Threads; at least 1 */
    uint32_t connections_max;  /* Over all loops; more get 503 */
    uint32_t streams_max;      /* Of one HTTP/2 connection, but for gRPC; less than 100 means 100 */
    uint32_t requests_in_flight_max; /* Per loop, waiting for Raft or a disk; more get 503 */
    uint32_t watches_max;            /* Requests that wait for changes, over all loops; then 429 */
    uint32_t leaderless_ms_max;      /* Without a leader for this time, such requests end */
    uint64_t max_value_bytes;        /* Of one value; larger ones get 413 */
    uint64_t max_body_bytes;         /* Of a POST body; larger ones get 413 */
    uint32_t request_timeout_ms;     /* Of a write or consistent read; then 503, outcome unknown */
    /* A connection is closed after this time without a request, or without progress. */
    uint32_t idle_timeout_ms;
    uint32_t idle_grace_ms; /* Added to that time for a connection between two requests */
    /* Bodies and answers in progress, over all loops. Beyond it, requests wait. */
    uint64_t buffers_bytes_max;
    bool forward;                    /* Ask the leader for clients instead of redirecting them */
    bool console;                    /* Serve /ui/ */
    const char *name;                /* Of this node, for answers */
    const char *datacenter;          /* For Consul's clients; borrowed */
    const char *allowed_origins;     /* Of web pages, separated by commas. "*": any; NULL: none */
    const char *allowed_hosts;       /* For browsers, in the same form; borrowed */
    const char *check_networks;      /* That health checks may call; borrowed, or NULL */
    const char *address;             /* The host:port that clients are told; borrowed, or NULL */
    const char *etcd_address;        /* The same for etcd_listen */
    const char *etcd_version;        /* For etcd's clients: 3.MINOR.PATCH; borrowed */
    const char *dns_listen;          /* For Consul's clients; borrowed. NULL or empty: no DNS */
    const struct http_api *api;      /* Answers the requests: api/routes.h */
    const struct grpc_api *grpc_api; /* Answers calls of gRPC; NULL: there are no methods */
    struct tls *tls;                 /* Borrowed; NULL: no port has TLS */
    uint32_t handshakes_per_second_max; /* Of one address; 0: no limit */
    struct grants_registry *grants;     /* Borrowed; NULL: there are no users */
    struct published *rules;            /* Borrowed; NULL: there are no rules */
    bool trusts_all; /* Until there are users, clients on other machines may do everything, too */
    uint64_t login_ttl_ms;
    struct audit *audit;                    /* Borrowed; NULL: there is no trail */
    struct access_trace *trace;             /* Borrowed; NULL: reads are not traced */
    struct replica *replica;                /* Borrowed */
    struct tiers *tiers;                    /* Borrowed */
    struct feed *feed;                      /* Borrowed; with a port for each loop */
    struct naming_registry *naming;         /* Borrowed; NULL: there are no services */
    struct backups *backups;                /* Borrowed */
    struct tiers_cost_tiers tier_prices;    /* Defaults of /tiers/cost: price per GB and month */
    struct tiers_cost_tiers tier_latencies; /* and latency of a read in microseconds */
};

#endif
