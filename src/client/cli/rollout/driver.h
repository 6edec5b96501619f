/* The *driver* is the part of `tierkv import` or `tierkv put` that runs a staged rollout, on the
 * main thread. Each *step* gives the new values (the *candidate*) to more hosts, which must stay
 * healthy for the *bake time*. start.c validates and starts the rollout, step.c evaluates the
 * hosts' reports, and driver.c runs the steps and then promotes or aborts.
 *
 * The rollout's plan (stage.h) selects the hosts. A host uses the candidate if its *rank* (a number
 * derived from its name) is at most the plan's *threshold*, or if the plan names it.
 *
 * Only the final *promotion* writes the real keys. The plan and the candidate are attached to a
 * lease, so the rollout is aborted if the driver dies.
 */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_DRIVER_H
#define TIERKV_CLIENT_CLI_ROLLOUT_DRIVER_H

#include "client/cli/rollout/fleet.h"
#include "client/cli/rollout/rollout.h"

#define DRIVER_TTL_MS 30000
/* The most hosts that messages list by name. Further hosts are only counted. */
#define DRIVER_NAMED_MAX 20

struct driver {
    struct cli *cli;
    const struct rollout_options *options;
    const struct change_set *changes;
    char *prefix;
    char *subfolder; /* The deepest folder below `prefix` that contains all changed keys, or NULL */
    /* This rollout must wait: a prefix has only one plan at a time, and a rollout for another
     * subfolder is running. */
    bool is_queued;
    struct stage stage;
    struct fleet fleet;
    FILE *out;
    size_t step; /* The current step, counted from 0 */
    uint64_t renewed_ms, gated_ms, looked_ms;
    struct judge judge;
    enum judge_verdict verdict; /* The result of the latest evaluation of the hosts */
    size_t n_failed;
    char first_fault[320];
    /* The user's --gate command (an external check) has succeeded after the step's bake time ended,
     * and the hosts have been healthy since. */
    bool is_gated;
    /* The transaction that writes the real keys was sent. The cluster may have applied it even if
     * no response arrived. */
    bool may_be_promoted;
};

/* ---- Choosing and evaluating the hosts of a step (step.c) ---- */
/* Returns whether the host can take part in the rollout. A host that is already unhealthy does not
 * get the candidate. */
bool driver_may_choose(const struct driver *driver, const struct fleet_host *host);
size_t driver_eligible_count(const struct driver *driver);
/* Begins the current step: chooses its hosts, and sets "step" and "threshold" in the plan. Returns
 * false if out of memory. */
bool driver_step_choose(struct driver *driver);
/* Evaluates the hosts' latest reports, and sets driver->verdict. May raise the plan's threshold to
 * include more hosts. `ms` is the time since the previous evaluation. Returns false if out of
 * memory. */
bool driver_hosts_judge(struct driver *driver, uint64_t ms);

/* ---- Running the steps (driver.c) ---- */
void driver_say(const struct driver *driver, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
bool driver_gate_passes(struct driver *driver);
/* Waits for the hosts to drop the candidate of a competing rollout that has just ended. Meanwhile
 * renews this rollout's lease, if it has one. */
void driver_hosts_await(struct driver *driver);
/* Runs a started rollout until it is promoted or aborted. Returns an exit code. */
int driver_steps_run(struct driver *driver);

#endif
