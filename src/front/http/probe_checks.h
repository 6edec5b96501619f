/* The named checks of etcd's health probes, such as /readyz/linearizable_read. Each readiness check
 * stands for a set of obstacles (enum replica_obstacle). Any thread may call these functions. */
#ifndef TIERKV_FRONT_HTTP_PROBE_CHECKS_H
#define TIERKV_FRONT_HTTP_PROBE_CHECKS_H

#include "base/text.h"
#include "cluster/replica/status.h"

/* Whether the path is /livez, or that of etcd's only liveness check. */
bool probe_checks_is_livez(const char *path, size_t length);
/* Whether the path is /readyz, or is below it. */
bool probe_checks_is_readyz(const char *path, size_t length);
/* Whether the path names a single check: it is one of the above, but not /livez or /readyz. */
bool probe_checks_is_single(const char *path, size_t length);

/* Returns the path of the probe that a request with the method OPTIONS stands for, or NULL if `path`
 * names none. HAProxy checks with OPTIONS by default, and asks for / unless it is given a path. That
 * stands for /health; any other probe stands for itself. */
const char *probe_checks_path_of_options(const char *path, size_t length);

/* Whether the node serves clients: it knows a leader, has the cluster's state, and is in its
 * cluster to stay. */
bool probe_checks_is_healthy(struct replica *replica);
/* Runs etcd's probe /health with this query. Sets *ret_body to a constant, and returns the HTTP
 * status: 200 or 503. */
int probe_checks_health(struct replica *replica, const char *query, size_t length,
                        const char **ret_body);

/* Returns the obstacles that exclude=NAME ignores, one bit for each. Returns 0 if no readiness
 * check has this name. */
unsigned probe_checks_obstacles(const char *name, size_t length);
/* Runs the single check that `path` names. Appends a line of plain text to `body`, and returns the
 * HTTP status: 200, 503, or 404 for an unknown check. */
int probe_checks_run(struct replica *replica, const char *path, size_t length, struct text *body);

#endif
