/* The main loop that tierkv sync, render and exec share: read the keys, prepare the output, check
 * it, switch to it, reload, and wait for a change. The "output" is what is made from the keys: a
 * folder, a file or a command's environment. Functions print their errors, and return an exit code.
 */
#ifndef TIERKV_CLIENT_CLI_DELIVERY_DELIVERY_H
#define TIERKV_CLIENT_CLI_DELIVERY_DELIVERY_H

#include "client/cli/delivery/snapshot.h"

#include <limits.h>
#include <sys/types.h>

/* The interface that sync, render and exec implement. Each embeds it in its own struct. The
 * "candidate" is the new output that is prepared, but not yet in use. */
struct delivery_output {
    /* Builds the candidate, unless the present output already matches the snapshot. Returns CLI_NO
     * if the output cannot represent these keys, so that a retry cannot help. */
    int (*prepare)(struct delivery_output *output, const struct snapshot *snapshot,
                   bool *ret_differs);
    /* Whether both snapshots give the same output. Writes nothing. Returns false if either snapshot
     * does not fit the output. */
    bool (*is_same)(struct delivery_output *output, const struct snapshot *a,
                    const struct snapshot *b);
    /* Replaces the present output with the candidate that prepare() has built. */
    int (*commit)(struct delivery_output *output);
    /* keep() remembers the present output. swap() exchanges the present and the remembered one, and
     * says whether that has changed the output. Both are NULL for exec. */
    void (*keep)(struct delivery_output *output);
    bool (*swap)(struct delivery_output *output);
    /* Cleans up after each attempt, whether or not the candidate was committed. */
    void (*clean)(struct delivery_output *output);
    /* Rereads local input, such as a template, after SIGHUP. May be NULL. */
    void (*renew)(struct delivery_output *output);

    struct cli *cli;
    const char *command; /* "sync", "render" or "exec" */
    const char *path;    /* The file or folder to replace; NULL for exec */
    /* An output from an earlier update or run exists. It stays in use if an update fails. */
    bool has_state;
    /* Path of the prepared file or folder. The --check command gets it as $TIERKV_CANDIDATE. */
    char candidate[PATH_MAX];
    uint32_t sum; /* A hash of the prepared file or folder, to recognize it in a later attempt */
    const char *check_advice;         /* Printed after a failed --check; may be NULL */
    const struct settings *variables; /* Environment variables for --check; may be NULL */
    mode_t mode; /* The value of --mode. delivery_run() sets the fields from here on */
    uint64_t command_timeout_ms;
    const struct snapshot_prefixes *prefixes;
};

/* Prints why the secret key `setting` below `prefix` is not written to a file that everybody may
 * read. Returns CLI_NO. */
int delivery_secret_refuse(const struct delivery_output *output, const char *prefix,
                           const struct setting *setting, mode_t mode);

/* Reads the keys below the `n` prefixes, and updates `output` from them. With --follow, updates it
 * again after each change, until the process is stopped. */
int delivery_run(struct delivery_output *output, char **prefixes, size_t n);

#endif
