/* A client: its connections to all nodes, its identity and its pace. Each belongs to one thread.
 *
 * Unlike those of lib/http.h, it keeps its connections, and never sends a request twice. */
#ifndef TIERKV_TESTS_DISTURBANCE_CLIENT_H
#define TIERKV_TESTS_DISTURBANCE_CLIENT_H

#include "lib/cluster.h"
#include "lib/grpc.h"
#include "lib/hosts.h"
#include "lib/random.h"

#include <curl/curl.h>
#include <jansson.h>

#define PEER_PORT         8092 /* Of lib/cluster.h, on hosts */
#define CLIENT_GRPC_PORT  2379
#define CLIENT_TIMEOUT_MS 3000 /* More than the nodes' request-timeout */
#define CLIENT_TOKEN      "the-token-of-the-user-app-in-every-round"

/* They count in rounds with TLS and users. */
enum identity { IDENTITY_CERTIFICATE, IDENTITY_TOKEN, IDENTITY_ROOT, IDENTITIES_N };

struct client {
    size_t number; /* Among the clients of its workload */
    struct random random;
    enum identity identity;
    /* Where and how the next request goes */
    size_t node;
    const struct api *api;
    /* Of the last request */
    bool was_sent; /* Else no node has got it */
    char *body;    /* Ends with a NUL; also the beginning of a response that was cut off */
    size_t body_len;

    size_t body_capacity;
    json_t *json;
    CURL *curl;
    struct grpc_client *grpc[HOSTS_MAX];
};

struct request {
    const char *method; /* NULL: GET */
    const char *path;
    const char *body; /* NULL: none */
    const char *headers[3];
    uint64_t timeout_ms; /* 0: CLIENT_TIMEOUT_MS */
    bool stays;          /* It follows no redirect */
    bool is_probe;       /* Errors are expected, and do not go to the journal */
};

/* Before the first client. `certificates`: the folder of lib/certificates.h; NULL: no TLS. */
void client_prepare(const char *certificates);
/* For trial.h: the clients ask the first nodes of this cluster, and not the hosts. */
void client_try(const struct cluster *cluster, size_t n, uint64_t timeout_ms);
bool client_is_in_trial(void);
/* In a trial: how often the node has ended. */
unsigned client_node_life(size_t node);
void client_node_ended(size_t node);

void client_open(struct client *client, size_t number, uint64_t seed);
void client_close(struct client *client);

/* Follows redirects. Returns the status; 0: there is no whole response. */
long client_request(struct client *client, const struct request *request);
/* The number in a header of the last response; 0: there is none. */
uint64_t client_header_number(struct client *client, const char *name);
/* The last body as JSON, or NULL. Valid until the next request. */
json_t *client_json(struct client *client);
/* Makes the bytes the last body. */
void client_keep(struct client *client, const void *bytes, size_t n);

/* Begins a call of gRPC. NULL: there is no connection. */
struct grpc_client_call *client_call(struct client *client, const char *path);

/* A number from 0 to bound - 1. */
uint64_t client_below(struct client *client, uint64_t bound);
/* True once in so many times. */
bool client_one_in(struct client *client, uint64_t times);
/* Chooses the node for the next request. */
void client_move(struct client *client);
/* Chooses the node of client_suspect(), or any other. */
void client_move_to(struct client *client, bool to_suspect);
/* Waits about so long, unless clients hurry. Returns false once the clients are to stop. */
bool client_pause(struct client *client, uint64_t mean_ms);

/* These three are for the main thread. */

/* Clients ask this node more often than the others. */
void client_suspect(size_t node);
/* Wakes all clients. They hardly pause for this time. */
void client_hurry_all(uint64_t ms);
void client_stop_all(void);

#endif
