/* The cluster into which keys are copied. Collects changes, and writes them as transactions. While the cluster
 * does not answer, it waits, and then repeats the same transaction. */
#ifndef TIERKV_CLI_IMPORT_TARGET_H
#define TIERKV_CLI_IMPORT_TARGET_H

#include "cli/changes.h"
#include "cli/import/leases.h"
#include "cli/import/retry.h"

/* The cluster has lost what was copied before: compare all keys. Beside the exit codes. */
#define TARGET_ANEW (-1)

struct target {
    struct cli *cli;
    struct source *source;
    struct retry retry, lease_retry;
    struct leases leases;
    struct tierkv_operation operations[CHANGES_MAX];
    size_t n, bytes;
    bool in_order; /* Each key is above the one before, so that none comes twice */
    uint64_t n_set, n_deleted;
    uint64_t *skipped; /* Hashes of the keys that were left out */
    size_t n_skipped;
};

/* These copy their arguments, and return an exit code or TARGET_ANEW. Failures are reported. */

/* Sets a key with its value, flags and lease. */
int target_put(struct target *target, const struct tierkv_row *row);
/* The cluster has the key already. Its lease must last. */
int target_keep(struct target *target, const struct tierkv_row *row);
/* Ends the import, or leaves the key out if the user wants that. `why` follows the key in a sentence. */
int target_refuse(struct target *target, const void *key, size_t n, const char *why);
int target_delete(struct target *target, const struct tierkv_row *row);
/* Writes what is waiting. */
int target_flush(struct target *target);
/* Here a revision of the source ends: the next transaction may begin. */
int target_divide(struct target *target);
void target_close(struct target *target);

#endif
