/* Judges the health of a cluster from a survey. Pure: no I/O, no clock. */
#ifndef TIERKV_CLIENT_CLI_CLUSTER_JUDGE_H
#define TIERKV_CLIENT_CLI_CLUSTER_JUDGE_H

#include "client/cli/cluster/survey.h"

/* The report that `tierkv health -o json` prints. `now_s` is the Unix time. Call json_decref() on it. NULL: out
 * of memory. */
json_t *judge_cluster(const struct survey *survey, uint64_t now_s);

#endif
