/* Writes many keys, in transactions of bounded size. */
#ifndef TIERKV_CLIENT_CLI_CHANGES_CHANGES_H
#define TIERKV_CLIENT_CLI_CHANGES_CHANGES_H

#include "client/cli/changes/step.h"
#include "client/cli/changes/transient.h"

#define CHANGES_MAX 1000
/* Maximum bytes of keys and values in one transaction. The server accepts 4 MiB of JSON, and
 * escaping may turn one byte into six. */
#define CHANGES_BYTES_MAX (512u << 10)

struct changes {
    struct cli *cli;
    size_t total;    /* Number of changes that were written so far */
    size_t n_stayed; /* Keys that were not changed, because of other writes, rules or rights */
    size_t n_puts, n_deletes; /* The changes that a dry run has printed */
    bool assumes_write;       /* The user of a dry run may only read */
    bool lets_keys_stay;      /* See struct step */
    uint64_t revision;
    /* The most changes of a transaction, once the server has found a larger one too slow to check.
     * Until then 0. */
    size_t step_max;
    /* A dry run has found a value that violates one of the cluster's rules, such as a required
     * format. */
    bool breaks_rule;
    /* The deletes must be sent before the puts, because otherwise a transaction would exceed a
     * quota. */
    bool deletes_first;
    struct transients transients;
};

/* Returns whether a transaction that already has `n` changes and `bytes` bytes is too full to take
 * `operation`. */
bool changes_lack_room(size_t n, size_t bytes, const struct tierkv_operation *operation);
/* Returns whether the server has not applied a transaction of `n` changes, because its checks took
 * too long. `status` is that call's TIERKV_ code. If so, lowers changes->step_max to half of `n`. */
bool changes_step_halve(struct changes *changes, int status, size_t n);
/* Returns `n`, or changes->step_max if that is set and lower. */
size_t changes_step_limit(const struct changes *changes, size_t n);
/* Sends a step, and adds its results to `changes`. Returns 0 or a TIERKV_ code. */
int changes_send(struct changes *changes, struct step *step);
/* Reports that a transaction with these operations failed with the TIERKV_ code `status`, and names
 * the key at fault if it is known. Returns the exit code. */
int changes_fail(const struct cli *cli, int status, const struct tierkv_operation *operations,
                 size_t n);
/* A quota may limit the write rate, but a command must not stop halfway. If that quota has refused a
 * step with the TIERKV_ code `status`, and an earlier step is written, this pauses and returns true.
 * The caller then sends the step again. The step's first pause prints the reason. */
bool changes_rate_wait(const struct changes *changes, int status, bool is_first);
/* Makes Ctrl-C say that the same command finishes the job, unless the signal has a handler. */
void changes_interruption_announce(void);
/* After a failure, tells how many keys were changed before it, if any. */
void changes_tell_earlier(const struct changes *changes);
/* Prints how many keys were changed, or would be after a dry run, and how many were skipped because
 * they have a lease, a lock or a TTL. Returns an exit code, which is CLI_NO if some keys stay. */
int changes_report(const struct changes *changes);

#endif
