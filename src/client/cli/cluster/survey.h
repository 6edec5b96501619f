/* What the nodes of a cluster say about themselves. Needs the right monitor, and no leader. */
#ifndef TIERKV_CLIENT_CLI_CLUSTER_SURVEY_H
#define TIERKV_CLIENT_CLI_CLUSTER_SURVEY_H

#include "client/cli/cli.h"
#include "client/library/endpoint.h"

#include <jansson.h>

#define SURVEY_RELAY_MS_MAX 3000 /* A node waits 2 s for another member */
#define SURVEY_NAME_BYTES   65
#define SURVEY_MEMBERS_MAX  64 /* Twice what a cluster may have. More are not looked at */
#define SURVEY_ROUNDS                                                                              \
    3 /* The endpoints, the members that they know, and those that the leader knows */

/* The answers from one address. A missing one is NULL. */
struct survey_node {
    char endpoint[ENDPOINT_BYTES_MAX];
    char member[SURVEY_NAME_BYTES]; /* Not empty: the requests are passed on to this member */
    int error;                      /* TIERKV_ code. 0: there are status, readiness and metrics */
    long http_status;               /* Of a node's last answer; 0: the last request got none */
    char error_text[1024];
    json_t *status, *members;
    char *metrics; /* Empty if a release before 0.6 is out of reach */
    /* From /readyz, which answers also if the node knows no users */
    bool is_ready;
    char reason[32], cause[600];
};

struct survey_member {
    const json_t *row;              /* From the view's /members */
    const struct survey_node *node; /* Whatever is at its address, or its relayed answers */
};

struct survey {
    /* The best informed node: the leader, if it answers. NULL: nobody knows a cluster */
    const struct survey_node *view;
    struct survey_member members[SURVEY_MEMBERS_MAX];
    size_t n_members;
    struct survey_node nodes[ENDPOINTS_MAX + 2 * SURVEY_ROUNDS * SURVEY_MEMBERS_MAX];
    size_t n_nodes;
    /* The endpoint through which members are asked, if no other address of theirs is within reach; else NULL */
    const char *gateway;
};

/* Asks the endpoints and all members. Without a view it reports why, and returns that exit code. Call
 * survey_close() in any case. */
int survey_take(const struct cli *cli, struct survey *ret_survey);
void survey_close(struct survey *survey);

/* A client that asks only this endpoint, with TLS only if the endpoint says so. Returns a TIERKV_ code. */
int survey_client_open(const struct cli *cli, const char *endpoint, uint64_t timeout_ms,
                       struct tierkv_client **ret_client);
/* Asks node->endpoint, within half of --timeout, and replaces earlier answers. Any thread. */
void survey_node_ask(const struct cli *cli, struct survey_node *node);
void survey_node_close(struct survey_node *node);
/* Whether no node has answered, not even with a refusal. */
bool survey_node_is_silent(const struct survey_node *node);
/* From now on that member is asked through the endpoint. */
void survey_node_relay(struct survey_node *node, const char *endpoint, const char *member);

#endif
