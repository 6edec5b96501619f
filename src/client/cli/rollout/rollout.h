/* Publishing a change to hosts: in stages, or at once with a wait for them. Functions return an exit code, and report failures. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_ROLLOUT_H
#define TIERKV_CLIENT_CLI_ROLLOUT_ROLLOUT_H

#include "client/cli/rollout/rivals.h"

#define ROLLOUT_STEPS_MAX 32

/* A number of hosts, or a share of them. */
struct rollout_share {
    uint64_t number;
    bool is_percent;
};

/* What a command has seen before it compared the keys. */
struct rollout_outset {
    struct rivals rivals;
    uint64_t digest; /* Of their scope; only for a rollout */
    bool is_import;  /* A put aborts no rollout */
};

struct rollout_options {
    struct rollout_outset *outset;
    const char *steps_text, *hosts, *gate; /* Each may be NULL */
    struct rollout_share steps[ROLLOUT_STEPS_MAX], tolerated;
    size_t n_steps;
    uint64_t bake_ms, step_timeout_ms, hold_ms;
};

/* Whether the command line has any option of a rollout, or --wait. */
bool rollout_is_asked(const struct cli *cli);
int rollout_options_read(const struct cli *cli, struct rollout_options *ret_options);
/* Refuses a blank command, as from an unset variable: it would always pass. */
int rollout_command_check(const struct cli *cli, const char *option);
/* Set the rivals up first, and free them in any case. */
int rollout_outset_read(struct rollout_outset *outset);
/* As rivals_overrule(), by these options. `into`: the folder that the user has named; may be NULL. CLI_NO: the rollout was aborted,
 * or some host has not applied the change. */
int rollout_write(const struct plan *plan, struct rollout_outset *outset, const char *into);

/* The same for put. `present` may be NULL. */
int rollout_put(struct cli *cli, struct tierkv_operation operation, const uint64_t *present);
/* Prints the result as changes_report() does, unless the change is only held. */
int rollout_report(const struct changes *changes);

/* For rollout_write(). `common`: the beginning that all changed keys share. */
int rollout_drive(const struct plan *plan, const struct rollout_options *options, const char *into,
                  const char *common);
int rollout_wait(const struct plan *plan, const struct rollout_options *options,
                 const char *common);

#endif
