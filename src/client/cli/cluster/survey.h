/* A survey collects the status that each node of a cluster reports about itself. It needs the
 * permission `monitor`, and works without a leader. If the members cannot be reached directly, as
 * behind a proxy, one of the configured endpoints relays the requests to them. */
#ifndef TIERKV_CLIENT_CLI_CLUSTER_SURVEY_H
#define TIERKV_CLIENT_CLI_CLUSTER_SURVEY_H

#include "client/cli/cli.h"
#include "client/library/endpoint.h"

#include <jansson.h>

/* Upper bound on the timeout of a relayed request. The relaying node waits 2 s for the member. */
#define SURVEY_RELAY_MS_MAX 3000
#define SURVEY_NAME_BYTES   65
#define SURVEY_MEMBERS_MAX  64 /* Twice a cluster's size limit. Further members are ignored */
/* A survey discovers the nodes in this many rounds of requests. The first round asks the client's
 * configured endpoints. The second asks the members that those endpoints list. The third asks the
 * members that the leader lists. */
#define SURVEY_ROUNDS 3

/* The responses from one address. A missing response is NULL. */
struct survey_node {
    char endpoint[ENDPOINT_BYTES_MAX];
    char member[SURVEY_NAME_BYTES]; /* If not empty, the endpoint relays to this member */
    int error;        /* A TIERKV_ code. If it is 0, status, readiness and metrics are valid. */
    long http_status; /* Status of the last response; 0 if there was none */
    char error_text[1024];
    json_t *status, *members;
    char *metrics; /* Prometheus text */
    /* The node's readiness, as /readyz reports it. Available even if the node cannot authenticate
     * this client. */
    bool is_ready;
    char reason[32], cause[600];
};

struct survey_member {
    const json_t *row; /* The member's entry in the /members response of survey.view */
    /* The responses for this member, direct or relayed. Direct responses may come from another node
     * that now has the member's address. */
    const struct survey_node *node;
};

struct survey {
    /* The node whose member list the survey uses: the leader if it answers, and otherwise the best
     * informed node. NULL if no responding node knows a cluster. */
    const struct survey_node *view;
    struct survey_member members[SURVEY_MEMBERS_MAX];
    size_t n_members;
    struct survey_node nodes[ENDPOINTS_MAX + 2 * SURVEY_ROUNDS * SURVEY_MEMBERS_MAX];
    size_t n_nodes;
    /* The endpoint that relays requests to the members, if they cannot be reached directly.
     * Otherwise NULL. */
    const char *gateway;
};

/* Asks the endpoints and all members, and returns an exit code. On failure, prints the reason and
 * leaves `view` NULL. Call survey_close() even after a failure. */
int survey_take(const struct cli *cli, struct survey *ret_survey);
void survey_close(struct survey *survey);

/* Opens a client that talks only to this endpoint. It uses TLS only if the endpoint's scheme says
 * so. Returns a TIERKV_ code. */
int survey_client_open(const struct cli *cli, const char *endpoint, uint64_t timeout_ms,
                       struct tierkv_client **ret_client);
/* Fetches status, readiness, member list and metrics from node->endpoint, and replaces the earlier
 * responses in `node`. Each attempt has a timeout of at most half of --timeout. May be called from
 * any thread. */
void survey_node_ask(const struct cli *cli, struct survey_node *node);
void survey_node_close(struct survey_node *node);
/* Whether the last survey_node_ask() got neither a status nor a readiness answer from this node. */
bool survey_node_is_silent(const struct survey_node *node);
/* Makes later calls of survey_node_ask() ask `member` through `endpoint`. If `member` is "", they
 * ask the endpoint itself. */
void survey_node_relay(struct survey_node *node, const char *endpoint, const char *member);

#endif
