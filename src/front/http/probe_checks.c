/* Maps the named checks of etcd's health probes to the obstacles of a node. */
#include "front/http/probe_checks.h"

#include "cluster/replica/replica.h"

#include <h2o/string_.h>
#include <string.h>

#define LIVE_CHECK   "/livez/serializable_read"
#define READY_PREFIX "/readyz/"

#define BIT(name) (1u << REPLICA_OBSTACLE_##name)
/* The obstacles of a node that is outside its cluster. */
#define OUTSIDE (BIT(WRONG_CLUSTER) | BIT(REMOVED) | BIT(REFUSED))
/* The obstacles that prevent only a linearizable read. */
#define NOT_CURRENT                                                                                \
    (BIT(RAFT_SILENT) | BIT(DISK_HANGS) | BIT(TOO_FAR_BEHIND) | BIT(NO_LEADER) | BIT(UNHEARD) |    \
     BIT(CATCHING_UP) | BIT(LAGGING) | BIT(NO_ADDRESS) | BIT(UNCONFIRMED))

struct check {
    const char *name;
    unsigned own;     /* The obstacles that exclude=NAME ignores */
    unsigned implied; /* Obstacles of other checks that also fail this one */
    bool needs_vote;  /* The check also fails on an observer */
};

static const struct check checks[] = {
    {.name = "data_corruption", .own = BIT(WRONG_DATA)},
    {.name = "serializable_read", .own = OUTSIDE, .implied = BIT(WRONG_DATA) | BIT(NO_VOTER)},
    {.name = "linearizable_read",
     .own = NOT_CURRENT,
     .implied = OUTSIDE | BIT(WRONG_DATA) | BIT(NO_VOTER)},
    {.name = "non_learner", .own = BIT(NO_VOTER), .needs_vote = true},
};

static bool is_equal(const char *bytes, size_t length, const char *string)
{
    return length == strlen(string) && memcmp(bytes, string, length) == 0;
}

bool probe_checks_is_livez(const char *path, size_t length)
{
    return is_equal(path, length, "/livez") || is_equal(path, length, LIVE_CHECK);
}

bool probe_checks_is_readyz(const char *path, size_t length)
{
    return is_equal(path, length, "/readyz") || text_begins(path, length, READY_PREFIX);
}

bool probe_checks_is_single(const char *path, size_t length)
{
    return is_equal(path, length, LIVE_CHECK) || text_begins(path, length, READY_PREFIX);
}

const char *probe_checks_path_of_options(const char *path, size_t length)
{
    if (is_equal(path, length, "/")) {
        return "/health";
    }
    const bool is_probe = probe_checks_is_livez(path, length) ||
                          probe_checks_is_readyz(path, length) ||
                          is_equal(path, length, "/health") || is_equal(path, length, "/leader") ||
                          is_equal(path, length, "/version");
    return is_probe ? path : NULL;
}

bool probe_checks_is_healthy(struct replica *replica)
{
    struct replica_status status;

    replica_status(replica, &status);
    const bool has_state = replica_was_member(replica) || status.state_age_ms != UINT64_MAX ||
                           status.role == REPLICA_LEADER;
    return has_state && *status.leader_http_address != '\0' &&
           replica_shut_cause(&status) == NULL && !replica_is_leaving(replica);
}

int probe_checks_health(struct replica *replica, const char *query, size_t length,
                        const char **ret_body)
{
    bool is_healthy;

    /* Liveness probes ask only about this node, because a restart brings back no quorum. */
    if (h2o_contains_token(query, length, H2O_STRLIT("serializable=true"), '&')) {
        struct replica_status status;
        replica_status(replica, &status);
        is_healthy = replica_shut_cause(&status) == NULL;
    } else {
        is_healthy = probe_checks_is_healthy(replica);
    }
    *ret_body = is_healthy ? "{\"health\":\"true\"}" : "{\"health\":\"false\"}";
    return is_healthy ? 200 : 503;
}

static const struct check *check_find(const char *name, size_t length)
{
    for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
        if (is_equal(name, length, checks[i].name)) {
            return &checks[i];
        }
    }
    return NULL;
}

unsigned probe_checks_obstacles(const char *name, size_t length)
{
    const struct check *check = check_find(name, length);

    return check != NULL ? check->own : 0;
}

/* Returns why the check fails, or NULL if it passes. The text is valid as long as `status`. */
static const char *failure_of(const struct check *check, const struct replica_status *status)
{
    for (enum replica_obstacle obstacle = 0; obstacle < REPLICA_OBSTACLES_N; obstacle++) {
        if (((check->own | check->implied) >> obstacle & 1) != 0 &&
            replica_is_held_up(status, obstacle)) {
            return replica_obstacle_cause(status, obstacle);
        }
    }
    return check->needs_vote && status->role == REPLICA_OBSERVER ? "the node has no vote" : NULL;
}

int probe_checks_run(struct replica *replica, const char *path, size_t length, struct text *body)
{
    if (probe_checks_is_livez(path, length)) {
        text_add_string(body, "ok\n");
        return 200;
    }
    const size_t prefix = strlen(READY_PREFIX);
    const struct check *check = check_find(path + prefix, length - prefix);
    if (check == NULL) {
        text_add_string(body, "the checks are data_corruption, serializable_read, "
                              "linearizable_read and non_learner\n");
        return 404;
    }
    struct replica_status status;
    replica_status(replica, &status);
    const char *failure = failure_of(check, &status);
    text_add_string(body, failure != NULL ? failure : "ok");
    text_add_string(body, "\n");
    return failure != NULL ? 503 : 200;
}
