/* Evaluates a cluster's health from its nodes' responses. Does no I/O, and reads no clock.
 *
 * Two programs collect those responses, in a "survey". A node asks the other members over the
 * connections of Raft, for GET /status/health. `tierkv health` asks each member's HTTP address, so
 * it also sees a refused certificate, or a foreign server at that address.
 */
#ifndef TIERKV_DOCUMENT_JSON_HEALTH_REPORT_H
#define TIERKV_DOCUMENT_JSON_HEALTH_REPORT_H

#include <jansson.h>
#include <stdint.h>

/* What to do about a member that has not told the leader its new release. */
#define HEALTH_REPORT_RELEASE_ADVICE                                                               \
    "Look for \"not joined yet\" in its log. In a cluster with users, a node needs a node "        \
    "certificate or a join-token-file to report its release."

enum health_contact {
    HEALTH_ANSWERED,
    HEALTH_REFUSED, /* The node does not accept the caller's identity, or TLS failed */
    HEALTH_SILENT,
};

/* The responses of one node. No string is NULL. */
struct health_node {
    const char *address;
    enum health_contact contact;
    const char *error_text; /* Explains any contact but HEALTH_ANSWERED */
    const json_t *status;   /* The response to /status, or NULL */
    const char *metrics;    /* Prometheus text */
    /* The node's readiness, as /readyz reports it. It may be known without `status`. */
    bool is_ready;
    const char *reason, *cause;
};

struct health_member {
    const json_t *row; /* The member's entry in the /members response of health_survey.view */
    const struct health_node *node;
};

struct health_survey {
    /* The best informed node, whose member list the survey uses. NULL if no node knows a cluster. */
    const struct health_node *view;
    const struct health_member *members;
    size_t n_members;
    const struct health_node *nodes; /* All nodes that were asked, members or not */
    size_t n_nodes;
    bool is_relayed; /* The members were asked through one node, and not at their own addresses */
    bool omits_keys; /* The names of damaged keys were removed from each `status` */
};

/* Whether the node with this /status is better informed than the node with `other`. A leader is,
 * and otherwise the node that has applied more. */
bool health_report_knows_better(const json_t *status, const json_t *other);

/* Returns the report that `tierkv health -o json` prints, or NULL if out of memory. `now_s` is the
 * Unix time. The caller releases the report with json_decref(). */
json_t *health_report_make(const struct health_survey *survey, uint64_t now_s);

#endif
