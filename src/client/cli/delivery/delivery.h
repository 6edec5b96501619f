/* The engine of sync, render and exec: read, prepare, check, switch, reload, wait. Functions return an exit code,
 * and report failures. */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_DELIVERY_H
#define TIERKV_CLIENT_CLI_DELIVERY_DELIVERY_H

#include "client/cli/delivery/snapshot.h"

#include <limits.h>
#include <sys/types.h>

/* The first member of each of the three outputs. */
struct output {
    /* Builds the candidate, unless the result is in place. CLI_NO: these keys will never do. */
    int (*prepare)(struct output *output, const struct snapshot *snapshot, bool *ret_differs);
    /* Whether both give the same result. Writes nothing. False also if one of them will not do. */
    bool (*is_same)(struct output *output, const struct snapshot *a, const struct snapshot *b);
    /* Switches to the candidate. */
    int (*commit)(struct output *output);
    /* Ends each attempt, whatever became of the candidate. */
    void (*clean)(struct output *output);
    /* Reads its own input again, after SIGHUP. May be NULL. */
    void (*renew)(struct output *output);

    struct cli *cli;
    const char *command;              /* Its verb */
    const char *path;                 /* What is switched. NULL: a process */
    bool has_state;                   /* There is an old state to keep */
    char candidate[PATH_MAX];         /* For --check */
    const struct settings *variables; /* For --check; may be NULL */
    mode_t mode;                      /* The engine sets this and the next */
    uint64_t command_timeout_ms;
    bool has_warned; /* Of delivery_mode_warn() */
};

/* Warns once if a file keeps this mode for lack of --mode, and everybody may read it. */
void delivery_mode_warn(struct output *output, mode_t mode);

/* Delivers once, or with --follow until the end. */
int delivery_run(struct output *output, char **prefixes, size_t n);

#endif
