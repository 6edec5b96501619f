/* Serves the health probes /livez, /readyz and /leader. An "obstacle" is one reason why a node is
 * not ready. */
#include "api/ops/probes.h"

#include "base/number.h"
#include "base/text.h"
#include "front/http/endpoint.h"
#include "front/http/probe_checks.h"
#include "front/http/respond.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define VERDICT_BYTES (REPLICA_REFUSAL_BYTES + 32)

enum replica_obstacle probes_obstacle_first(const struct replica_status *status, unsigned excluded)
{
    enum replica_obstacle obstacle = 0;

    while (obstacle < REPLICA_OBSTACLES_N &&
           (!replica_is_held_up(status, obstacle) || (excluded >> obstacle & 1) != 0)) {
        obstacle++;
    }
    return obstacle;
}

/* The query of /livez and /readyz. */
struct probe {
    bool is_verbose;
    h2o_iovec_t unknown; /* A parameter that is unknown or excludes an unknown reason, or empty */
    unsigned excluded;   /* The obstacles to ignore, one bit for each enum replica_obstacle */
};

/* Reads "exclude=NAME", where NAME is an obstacle or a check of etcd. Returns the bits of the
 * obstacles to ignore, or 0 for any other parameter. */
static unsigned obstacles_excluded(const char *parameter, size_t n)
{
    static const char exclude[] = "exclude=";

    if (!text_begins(parameter, n, exclude)) {
        return 0;
    }
    const char *name = parameter + strlen(exclude);
    const size_t length = n - strlen(exclude);
    for (enum replica_obstacle obstacle = 0; obstacle < REPLICA_OBSTACLES_N; obstacle++) {
        const char *known = replica_obstacle_name(obstacle);
        if (h2o_memis(name, length, known, strlen(known))) {
            return 1u << obstacle;
        }
    }
    return probe_checks_obstacles(name, length);
}

/* Parses the query of a probe. As in Kubernetes and etcd, the value of `verbose` does not matter.
 */
static struct probe probe_parse(h2o_iovec_t query)
{
    struct probe probe = {0};
    for (size_t at = 0; at < query.len;) {
        const char *parameter = query.base + at;
        const char *end = memchr(parameter, '&', query.len - at);
        size_t n = end != NULL ? (size_t)(end - parameter) : query.len - at;
        const unsigned excluded = obstacles_excluded(parameter, n);
        if (excluded != 0) {
            probe.excluded |= excluded;
        } else if (h2o_memis(parameter, n, H2O_STRLIT("verbose")) ||
                   text_begins(parameter, n, "verbose=")) {
            probe.is_verbose = true;
        } else if (n > 0 && !text_begins(parameter, n, "_=")) {
            probe.unknown = h2o_iovec_init(parameter, n);
        }
        at += n + 1;
    }
    return probe;
}

static const char *liveness(h2o_iovec_t query)
{
    return probe_parse(query).is_verbose ? "[+]ping ok\nlivez check passed\n" : "ok\n";
}

void probe_livez_endpoint(h2o_req_t *req, struct loop *loop)
{
    const char *text = liveness(parts_query(req));
    endpoint_send(req, loop, 200, "text/plain", text, strlen(text));
}

static void checks_list(const struct replica_status *status, unsigned excluded, struct text *list)
{
    for (enum replica_obstacle obstacle = 0; obstacle < REPLICA_OBSTACLES_N; obstacle++) {
        const char *name = replica_obstacle_name(obstacle);
        char line[VERDICT_BYTES + 16];
        if ((excluded >> obstacle & 1) != 0) {
            snprintf(line, sizeof(line), "[+]%s excluded: ok\n", name);
        } else if (replica_is_held_up(status, obstacle)) {
            snprintf(line, sizeof(line), "[-]%s failed: %s\n", name,
                     replica_obstacle_cause(status, obstacle));
        } else {
            snprintf(line, sizeof(line), "[+]%s ok\n", name);
        }
        text_add_string(list, line);
    }
}

/* Returns the HTTP status of /readyz. Unless it is 200, `ret_verdict` says why. For a verbose
 * query, the response body with all checks is also written to `list`. */
static int readiness(struct front_server *server, h2o_iovec_t query,
                     char ret_verdict[VERDICT_BYTES], struct text *list)
{
    const struct probe probe = probe_parse(query);
    struct replica_status status;

    if (probe.unknown.len > 0) {
        snprintf(ret_verdict, VERDICT_BYTES,
                 "unknown parameter \"%.*s\": /readyz takes verbose, and exclude=REASON with the "
                 "reasons that verbose lists",
                 (int)number_min(probe.unknown.len, 64), probe.unknown.base);
        return 400;
    }
    replica_status(server->options.replica, &status);
    const enum replica_obstacle obstacle = probes_obstacle_first(&status, probe.excluded);
    if (probe.is_verbose) {
        checks_list(&status, probe.excluded, list);
        text_add_string(list, obstacle == REPLICA_OBSTACLES_N ? "readyz check passed\n"
                                                              : "readyz check failed\n");
    }
    if (obstacle != REPLICA_OBSTACLES_N) {
        snprintf(ret_verdict, VERDICT_BYTES, "%s: %s", replica_obstacle_name(obstacle),
                 replica_obstacle_cause(&status, obstacle));
        return 503;
    }
    return 200;
}

void probe_readyz_endpoint(h2o_req_t *req, struct loop *loop)
{
    struct text *list = endpoint_text_new(req);
    char verdict[VERDICT_BYTES];
    const int status = readiness(loop->server, parts_query(req), verdict, list);

    if (list->n > 0) {
        endpoint_send(req, loop, status, "text/plain", list->bytes, list->n);
    } else if (status == 200) {
        endpoint_send(req, loop, 200, "text/plain", H2O_STRLIT("ok\n"));
    } else {
        respond_error(req, loop, status, status == 400 ? "invalid_query" : "not_ready", verdict,
                      RESPOND_OUTCOME_NONE);
    }
}

void probe_leader_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const enum replica_obstacle doubts[] = {
        REPLICA_OBSTACLE_NO_LEADER, REPLICA_OBSTACLE_NO_ADDRESS, REPLICA_OBSTACLE_UNCONFIRMED};
    struct replica_status status;

    replica_status(loop->server->options.replica, &status);
    const char *shut_cause = replica_shut_cause(&status);
    if (shut_cause != NULL) {
        respond_unavailable(req, loop, "not_leader", shut_cause, RESPOND_OUTCOME_NONE);
        return;
    }
    if (status.leads) {
        endpoint_send(req, loop, 200, "text/plain", H2O_STRLIT("ok\n"));
        return;
    }
    for (size_t i = 0; i < sizeof(doubts) / sizeof(doubts[0]); i++) {
        if (replica_is_held_up(&status, doubts[i])) {
            respond_unavailable(req, loop, "not_leader", replica_obstacle_sentence(doubts[i]),
                                RESPOND_OUTCOME_NONE);
            return;
        }
    }
    endpoint_refuse(req, loop, 503, "not_leader", "the leader is %s", status.leader_http_address);
}

int probe_livez_page(const char *query, struct text *body)
{
    text_add_string(body, liveness(h2o_iovec_init(query, strlen(query))));
    return 200;
}

int probe_readyz_page(struct front_server *server, const char *query, struct text *body)
{
    char verdict[VERDICT_BYTES] = "ok";
    const int status = readiness(server, h2o_iovec_init(query, strlen(query)), verdict, body);

    if (body->n == 0) {
        text_add_string(body, verdict);
        text_add_string(body, "\n");
    }
    return status;
}
