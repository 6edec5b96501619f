/* Publishes a change of keys to the *hosts*, which are processes of `tierkv sync`, `render` or
 * `exec`: either in stages (a *rollout*), or at once followed by a wait until the hosts have
 * applied it. A `change_set` holds the change's puts and deletes. Functions return an exit code,
 * and print their errors. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_ROLLOUT_H
#define TIERKV_CLIENT_CLI_ROLLOUT_ROLLOUT_H

#include "client/cli/rollout/judge.h"
#include "client/cli/rollout/rivals.h"

#define ROLLOUT_STEPS_MAX 32

/* The state of the cluster that a command read before it compared its input with the stored keys.
 * It serves to detect concurrent changes. */
struct rollout_outset {
    struct rivals rivals;
    /* A hash of the revisions of the keys that the command covers (`rivals.scope`); set only for a
     * staged rollout. */
    uint64_t digest;
    bool is_import; /* False for `tierkv put`, which aborts no other rollout */
};

struct rollout_options {
    struct rollout_outset *outset;
    /* The values of --rollout, --hosts and --gate; NULL if not given. */
    const char *steps_text, *hosts, *gate;
    struct judge_share steps[ROLLOUT_STEPS_MAX], tolerated;
    size_t n_steps;
    uint64_t bake_ms, step_timeout_ms, hold_ms;
};

/* Whether the command line has --rollout, --hosts or --wait. */
bool rollout_is_asked(const struct cli *cli);
int rollout_options_read(const struct cli *cli, struct rollout_options *ret_options);
/* Returns CLI_USAGE if the shell command in `option` is blank, as happens with an unset variable. A
 * blank check would always pass. */
int rollout_command_check(const struct cli *cli, const char *option);
/* Fills `outset`: reads the running rollouts and, if this command starts a staged rollout, computes
 * the hash outset->digest. The caller initialises `outset->rivals` first, and calls rivals_free()
 * even after a failure. */
int rollout_outset_read(struct rollout_outset *outset);
/* Writes the changes of `change_set`: in stages with --rollout or --hosts, and otherwise at once.
 * With --wait, waits until the hosts have applied them. Running rollouts that conflict with an
 * import or rollback are aborted (see rivals.h). `into` is the key prefix that the user has named,
 * or NULL. Returns CLI_NO if this rollout was aborted, or if some host has not applied the
 * change. */
int rollout_write(const struct change_set *change_set, struct rollout_outset *outset,
                  const char *into);

/* Runs rollout_write() for the one key of `tierkv put`, and prints the result. Unless `present` is
 * NULL, the key must have that revision. */
int rollout_put(struct cli *cli, struct tierkv_operation operation, const uint64_t *present);
/* Prints the command's result with changes_report(). With --hosts, only the named hosts get the
 * change, and the real keys are not written yet. The output is then {"held":true} with --json, and
 * otherwise nothing. */
int rollout_report(const struct changes *changes);

/* Parts of rollout_write(): rollout_drive() runs a staged rollout, and rollout_wait() implements
 * --wait. `common` is the longest common prefix of the changed keys. */
int rollout_drive(const struct change_set *change_set, const struct rollout_options *options,
                  const char *into, const char *common);
int rollout_wait(const struct change_set *change_set, const struct rollout_options *options,
                 const char *common);

#endif
