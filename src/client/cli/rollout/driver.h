/* The import that runs a rollout, for its three files. start.c checks and starts one, step.c asks the judge about the hosts, and driver.c
 * runs the steps, and promotes or aborts. Main thread.
 *
 * Only promotion writes the real keys. All else lives on a lease, so the death of the import is an abort. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_DRIVER_H
#define TIERKV_CLIENT_CLI_ROLLOUT_DRIVER_H

#include "client/cli/rollout/fleet.h"
#include "client/cli/rollout/rollout.h"

#define DRIVER_TTL_MS    30000
#define DRIVER_NAMED_MAX 20 /* Further hosts are only counted */

struct driver {
    struct cli *cli;
    const struct rollout_options *options;
    const struct plan *changes;
    char *prefix;
    char *subfolder; /* Below the prefix, if one has all changed keys; or NULL */
    bool is_queued;  /* The rollout of another subfolder has the key of the plan */
    struct stage stage;
    struct fleet fleet;
    FILE *out;
    size_t step; /* From 0 */
    uint64_t renewed_ms, gated_ms, looked_ms;
    struct judge judge;
    enum judge_verdict verdict; /* Of the last look */
    size_t n_failed;
    char first_fault[200];
    bool is_gated; /* The gate has passed after the bake, and the hosts have been healthy since */
    bool may_be_promoted; /* A promotion has had no answer */
};

/* In step.c. */
/* A host that is unhealthy already takes no candidate. */
bool driver_may_choose(const struct driver *driver, const struct fleet_host *host);
size_t driver_eligible_count(const struct driver *driver);
/* Begins the step, and sets step and threshold in the plan. False: out of memory. */
bool driver_step_choose(struct driver *driver);
/* Sets the verdict, and may raise the plan's threshold. `ms` have gone by since the last look. False: out of memory. */
bool driver_hosts_judge(struct driver *driver, uint64_t ms);

/* In driver.c. */
void driver_say(const struct driver *driver, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
bool driver_gate_passes(struct driver *driver);
/* Gives the hosts time to return from the candidate of an aborted rival. Renews the own lease, if there is one. */
void driver_hosts_await(struct driver *driver);
/* For a rollout that has begun. An exit code. */
int driver_steps_run(struct driver *driver);

#endif
