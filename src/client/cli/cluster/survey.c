/* Collects the status of every member of a cluster, in rounds. A round asks its addresses in
 * parallel, with one thread for each.
 *
 * 1. Ask the configured endpoints. If they serve different clusters, choose one cluster.
 * 2. Take the member list of the best informed node (the "view"), and ask those members.
 * 3. If no other member can be reached directly, ask the members through the chosen endpoint (the
 *    "gateway"), which relays the requests.
 * 4. Repeat steps 2 and 3 once, because a better informed node may have answered.
 *
 * A node's failure is only recorded. The survey fails if no endpoint knows a cluster, or if the
 * gateway stops answering.
 *
 * Behind a load balancer, each request may reach a different node. So one /status request fetches
 * as much as possible, and later requests name the member that they are for.
 */
#include "client/cli/cluster/survey.h"

#include "base/clock.h"
#include "base/number.h"
#include "base/thread.h"
#include "client/cli/identity.h"
#include "client/library/call.h"
#include "client/library/row.h"
#include "document/json/health_report.h"

#include <string.h>

#define PAGE_TRIES_MAX 3
#define NODE_TRIES_MAX 8
#define RELAY_ROUNDS   2 /* Relayed requests get a second try, because a proxy may recover at once. */

/* ---- Fetching the status of one node ---- */

/* Sends a GET request, and returns the response body whatever the HTTP status is, or NULL if there
 * was no response. The caller frees it. Does not use call_write(), which would retry after 503. */
static char *page_get(struct tierkv_client *client, const char *target, uint64_t until_ms,
                      long *ret_status)
{
    const uint64_t now_ms = clock_now_ms(), left_ms = until_ms > now_ms ? until_ms - now_ms : 1;
    const struct exchange_request request = {.method = "GET",
                                             .endpoint = client->endpoints.texts[0],
                                             .target = target,
                                             .timeout_ms = left_ms,
                                             .connect_timeout_ms = left_ms};
    struct exchange_answer answer;
    int n = 0;
    do {
        exchange_run(client->exchange, &request, &answer);
    } while ((answer.failure == EXCHANGE_FOREIGN || answer.failure == EXCHANGE_BROKEN) &&
             ++n < PAGE_TRIES_MAX && clock_now_ms() < until_ms);
    *ret_status = answer.failure == EXCHANGE_ANSWERED ? answer.status : 0;
    return answer.body;
}

/* Parses `text` as JSON, and frees it. Returns NULL if `text` is NULL or invalid. */
static json_t *json_take(char *text)
{
    json_t *root = json_loads(text, 0, NULL);
    free(text);
    return root;
}

static void readiness_get(struct tierkv_client *client, struct survey_node *node, uint64_t until_ms)
{
    const json_t *ready = json_object_get(node->status, "ready"),
                 *obstacle = json_object_get(node->status, "not_ready");
    if (ready != NULL) {
        node->is_ready = json_is_true(ready);
        snprintf(node->reason, sizeof(node->reason), "%s", row_text(obstacle, "reason"));
        snprintf(node->cause, sizeof(node->cause), "%s", row_text(obstacle, "message"));
        return;
    }
    long status;
    json_t *root = json_take(page_get(client, "/readyz", until_ms, &status));
    node->is_ready = status == 200;
    sscanf(row_text(json_object_get(root, "error"), "message"), "%31[a-z_]: %599[^\n]",
           node->reason, node->cause);
    json_decref(root);
}

/* Fetches a node's status, readiness, member list and metrics. Returns 0 or a TIERKV_ code. */
static int pages_get(struct tierkv_client *client, struct survey_node *node)
{
    const uint64_t until_ms = clock_now_ms() + client->timeout_ms;
    const bool is_relayed = *node->member != '\0';
    char target[SURVEY_NAME_BYTES + 32];
    snprintf(target, sizeof(target), "/status?metrics%s%s", is_relayed ? "&node=" : "",
             node->member);
    const int error = call_write(
        client, &(struct call){.method = "GET", .target = target, .anywhere = true}, &node->status);
    node->http_status = tierkv_client_status(client);
    if (node->http_status == 0 || (is_relayed && error != 0)) {
        return error;
    }
    /* Allow some time for /readyz even after the deadline. If the node is rebuilding its state, the
     * retries of the /status request have used up the whole timeout. */
    const uint64_t least_ms = clock_now_ms() + client->timeout_ms / 4;
    readiness_get(client, node, error != 0 && least_ms > until_ms ? least_ms : until_ms);
    if (error == TIERKV_NOT_FOUND ||
        (error == 0 && *row_text(node->status, "incarnation") == '\0')) {
        return call_fail(client, TIERKV_PROTOCOL, "the server at this address is no TierKV node");
    }
    if (error != 0) {
        return error;
    }
    snprintf(target, sizeof(target), "/members?node=%s", row_text(node->status, "id"));
    json_t *root = json_take(page_get(client, target, until_ms, &node->http_status));
    const bool has_answered = root != NULL;
    node->members = json_incref(json_object_get(root, "members"));
    json_decref(root);
    node->metrics = strdup(row_text(node->status, "metrics"));
    if (has_answered && node->metrics != NULL && (node->is_ready || *node->reason != '\0')) {
        return 0;
    }
    snprintf(client->error_text, sizeof(client->error_text), "%s stopped answering",
             node->endpoint);
    return TIERKV_TIMEOUT;
}

int survey_client_open(const struct cli *cli, const char *endpoint, uint64_t timeout_ms,
                       struct tierkv_client **ret_client)
{
    return identity_client_open(cli, endpoint_url(endpoint).text, timeout_ms, ret_client);
}

static void node_try(const struct cli *cli, struct survey_node *node)
{
    struct tierkv_client *client = NULL;
    survey_node_close(node);
    /* Use only a part of --timeout, because a failed direct request may be followed by a relayed
     * request to the same member. */
    const uint64_t timeout_ms = *node->member != '\0'
                                    ? number_min((cli->timeout_ms + 2) / 3, SURVEY_RELAY_MS_MAX)
                                    : (cli->timeout_ms + 1) / 2;
    node->error = survey_client_open(cli, node->endpoint, timeout_ms, &client);
    if (client != NULL) {
        node->error = pages_get(client, node);
    }
    snprintf(node->error_text, sizeof(node->error_text), "%s",
             client != NULL ? tierkv_client_error_text(client)
                            : "its address is missing or invalid");
    tierkv_client_close(client);
}

/* Whether to ask again, because a load balancer may have routed the request to an empty node, which
 * knows no members. */
static bool may_be_misrouted(const struct cli *cli, const struct survey_node *node)
{
    const struct endpoints *endpoints = &cli->client->endpoints;
    return node->error == 0 && node->members == NULL &&
           (*node->member != '\0' ||
            (endpoints->n == 1 && strcmp(node->endpoint, endpoints->texts[0]) == 0));
}

void survey_node_ask(const struct cli *cli, struct survey_node *node)
{
    const uint64_t until_ms = clock_now_ms() + cli->timeout_ms / 4;
    int n = 0;
    do {
        node_try(cli, node);
    } while (may_be_misrouted(cli, node) && ++n < NODE_TRIES_MAX && clock_now_ms() < until_ms);
}

void survey_node_close(struct survey_node *node)
{
    json_decref(node->status);
    json_decref(node->members);
    free(node->metrics);
    node->status = node->members = NULL;
    node->metrics = NULL;
    node->http_status = 0;
    node->is_ready = false;
    *node->reason = *node->cause = '\0';
}

bool survey_node_is_silent(const struct survey_node *node)
{
    return node->status == NULL && !node->is_ready && *node->reason == '\0';
}

void survey_node_relay(struct survey_node *node, const char *endpoint, const char *member)
{
    snprintf(node->endpoint, sizeof(node->endpoint), "%s", endpoint);
    snprintf(node->member, sizeof(node->member), "%s", member);
}

/* ---- Asking many nodes in parallel ---- */

struct node_query {
    const struct cli *cli;
    struct survey_node *node;
    struct thread thread;
};

static void run_node_query(void *context)
{
    const struct node_query *node_query = context;
    survey_node_ask(node_query->cli, node_query->node);
}

static void round_run(const struct cli *cli, struct survey_node *nodes, size_t n)
{
    struct node_query queries[ENDPOINTS_MAX + SURVEY_MEMBERS_MAX];
    for (size_t i = 0; i < n; i++) {
        queries[i] = (struct node_query){.cli = cli, .node = &nodes[i]};
        (void)thread_start(&queries[i].thread, "survey", run_node_query, &queries[i]);
    }
    for (size_t i = 0; i < n; i++) {
        if (queries[i].thread.started) {
            thread_join(&queries[i].thread);
        } else {
            run_node_query(&queries[i]);
        }
    }
}

/* Returns the survey's entry for this endpoint and member, and adds the entry if it is new. */
static const struct survey_node *node_enlist(struct survey *survey, const char *endpoint,
                                             const char *member)
{
    struct survey_node *next = &survey->nodes[survey->n_nodes];
    survey_node_relay(next, endpoint, member);
    size_t i = 0;
    while (strcmp(survey->nodes[i].endpoint, next->endpoint) != 0 ||
           strcmp(survey->nodes[i].member, next->member) != 0) {
        i++;
    }
    survey->n_nodes += i == survey->n_nodes;
    return &survey->nodes[i];
}

/* Adds the members that the best informed node (survey->view) lists to the survey. If that node was
 * asked over TLS, so are the members. Credentials meant for TLS are thus never sent in plain text.
 */
static void members_enlist(struct survey *survey)
{
    const size_t n = json_array_size(survey->view->members);
    survey->n_members = n < SURVEY_MEMBERS_MAX ? n : SURVEY_MEMBERS_MAX;
    for (size_t i = 0; i < survey->n_members; i++) {
        const json_t *row = json_array_get(survey->view->members, i);
        char endpoint[ENDPOINT_BYTES_MAX];
        endpoint_with(row_text(row, "httpAddr"), endpoint_is_tls(survey->view->endpoint), endpoint);
        survey->members[i] = (struct survey_member){row, node_enlist(survey, endpoint, "")};
    }
}

static bool is_reached(const struct survey *survey, const struct survey_member *member)
{
    const json_t *status = member->node->status;
    if (status == NULL) {
        return !survey_node_is_silent(member->node);
    }
    return row_says(status, "id", row_text(member->row, "id")) &&
           (json_is_true(json_object_get(status, "empty")) ||
            row_says(status, "cluster_id", row_text(survey->view->status, "cluster_id")));
}

/* Whether the request failed without any HTTP response, so that no node has given a reason. */
static bool is_unexplained(const struct survey_node *node)
{
    return node->error != 0 && node->http_status == 0;
}

/* Asks members through the gateway, and returns an exit code. Fails if the gateway itself cannot be
 * reached, because nothing is then known about the members. */
static int relays_run(const struct cli *cli, const char *gateway, struct survey_node *nodes,
                      size_t n)
{
    for (int round = 0; round < RELAY_ROUNDS; round++) {
        round_run(cli, nodes, n);
        bool is_in_doubt = false, was_broken = false;
        for (size_t i = 0; i < n; i++) {
            is_in_doubt |= is_unexplained(&nodes[i]);
            was_broken |= is_unexplained(&nodes[i]) &&
                          (nodes[i].error != TIERKV_TIMEOUT || nodes[i].status != NULL);
        }
        if (!is_in_doubt) {
            break;
        }
        /* Probe the gateway itself. With a short --timeout, a dead member cannot otherwise be told
         * from an unreachable gateway. */
        struct survey_node probe = {0};
        survey_node_relay(&probe, gateway, "");
        survey_node_ask(cli, &probe);
        const bool is_cut = is_unexplained(&probe);
        survey_node_close(&probe);
        if (is_cut) {
            return cli_fail(CLI_UNAVAILABLE, "the endpoint %s cannot be reached: %s", gateway,
                            probe.error_text);
        }
        if (!was_broken) {
            break;
        }
    }
    return CLI_OK;
}

/* Asks the unreached members through the gateway, but only if no member other than the gateway was
 * reached directly. Otherwise this client is inside the cluster's network, where a silent address
 * is a real fault. */
static int members_relay(const struct cli *cli, struct survey *survey,
                         const struct survey_node *gateway)
{
    const size_t n = survey->n_members, n_asked = survey->n_nodes;
    const struct survey_node *relayed[SURVEY_MEMBERS_MAX] = {0};
    for (size_t i = 0; i < n; i++) {
        if (survey->members[i].node != gateway && is_reached(survey, &survey->members[i])) {
            return CLI_OK;
        }
    }
    survey->gateway = gateway->endpoint;
    for (size_t i = 0; i < n; i++) {
        if (!is_reached(survey, &survey->members[i])) {
            relayed[i] =
                node_enlist(survey, gateway->endpoint, row_text(survey->members[i].row, "id"));
        }
    }
    const int code =
        relays_run(cli, gateway->endpoint, survey->nodes + n_asked, survey->n_nodes - n_asked);
    for (size_t i = 0; i < n; i++) {
        if (relayed[i] != NULL && relayed[i]->error == 0) {
            survey->members[i].node = relayed[i];
        }
    }
    return code;
}

/* ---- Choosing the best informed node ---- */

static bool knows_cluster_of(const struct survey_node *node, const struct survey_node *other)
{
    return json_array_size(node->members) > 0 &&
           strcmp(row_text(node->status, "cluster_id"), row_text(other->status, "cluster_id")) == 0;
}

/* Returns a node of the cluster that most endpoints belong to; the number of members breaks a tie.
 * The endpoints can disagree, because an emptied node may have founded a new cluster. */
static const struct survey_node *cluster_choose(const struct survey *survey)
{
    const struct survey_node *best = NULL;
    size_t best_weight = 0;
    for (size_t i = 0; i < survey->n_nodes; i++) {
        size_t weight = json_array_size(survey->nodes[i].members);
        for (size_t j = 0; j < survey->n_nodes && weight > 0; j++) {
            weight +=
                knows_cluster_of(&survey->nodes[j], &survey->nodes[i]) ? SURVEY_MEMBERS_MAX : 0;
        }
        if (weight > best_weight) {
            best = &survey->nodes[i];
            best_weight = weight;
        }
    }
    return best;
}

static void view_improve(struct survey *survey)
{
    for (size_t i = 0; i < survey->n_nodes; i++) {
        const struct survey_node *node = &survey->nodes[i];
        if (knows_cluster_of(node, survey->view) &&
            health_report_knows_better(node->status, survey->view->status)) {
            survey->view = node;
        }
    }
}

/* Prints why each endpoint gave no member list, and returns an exit code. A refusal or a TLS
 * failure takes precedence, because it says more than an unreachable node. */
static int failures_report(const struct survey *survey)
{
    int code = CLI_UNAVAILABLE;
    for (size_t i = 0; i < survey->n_nodes; i++) {
        const struct survey_node *node = &survey->nodes[i];
        if (node->error == 0) {
            fprintf(stderr,
                    "tierkv: %s knows no cluster (%s); name other members with --endpoints\n",
                    node->endpoint, node->cause);
        } else {
            fprintf(stderr, "tierkv: %s\n", node->error_text);
            if (code == CLI_UNAVAILABLE) {
                code = cli_exit_of(node->error);
            }
        }
    }
    return code;
}

int survey_take(const struct cli *cli, struct survey *ret_survey)
{
    struct survey *survey = memset(ret_survey, 0, sizeof(*ret_survey));
    const struct endpoints *endpoints = &cli->client->endpoints;
    for (size_t i = 0; i < endpoints->n; i++) {
        node_enlist(survey, endpoints->texts[i], "");
    }
    round_run(cli, survey->nodes, survey->n_nodes);
    survey->view = cluster_choose(survey);
    if (survey->view == NULL) {
        return failures_report(survey);
    }
    const struct survey_node *gateway = survey->view;
    for (int round = 1; round < SURVEY_ROUNDS; round++) {
        const size_t n_asked = survey->n_nodes;
        view_improve(survey);
        members_enlist(survey);
        round_run(cli, survey->nodes + n_asked, survey->n_nodes - n_asked);
        const int code = members_relay(cli, survey, gateway);
        if (code != CLI_OK) {
            survey->view = NULL;
            survey->n_members = 0;
            return code;
        }
    }
    return CLI_OK;
}

void survey_close(struct survey *survey)
{
    for (size_t i = 0; i < survey->n_nodes; i++) {
        survey_node_close(&survey->nodes[i]);
    }
}
