/* The cluster into which keys are copied. Collects changes, and writes them as transactions. While the cluster
 * does not answer, it waits, and then repeats the same transaction. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_TARGET_H
#define TIERKV_CLIENT_CLI_IMPORT_TARGET_H

#include "client/cli/changes.h"
#include "client/cli/import/leases.h"
#include "client/cli/import/retry.h"

/* The cluster has lost what was copied before, or a key has changed there: compare all keys. Beside the exit
 * codes. */
#define TARGET_ANEW (-1)

/* Revisions of the cluster in a row. */
struct span {
    uint64_t first, last;
};

struct target {
    struct cli *cli;
    struct source *source;
    struct retry retry, lease_retry;
    struct leases leases;
    struct tierkv_operation operations[CHANGES_MAX];
    struct tierkv_condition conditions[CHANGES_MAX]; /* The revision that each key must have */
    size_t n, bytes;
    struct span *written; /* In their order. Once it is full, later ones are not noted */
    size_t n_written;
    uint64_t n_set, n_deleted;
    uint64_t *skipped; /* Hashes of the keys that were left out */
    size_t n_skipped;
};

/* These copy their arguments, and return an exit code or TARGET_ANEW. Failures are reported.
 * `present` is the revision that the key must still have; 0: it must be absent. No key may come twice
 * before a flush. */

/* Sets a key with its value, flags and lease. */
int target_put(struct target *target, const struct tierkv_row *row, uint64_t present);
/* The cluster has the key already. Its lease must last. */
int target_keep(struct target *target, const struct tierkv_row *row, uint64_t present);
/* Ends the import, or leaves the key out if the user wants that. `why` follows the key in a sentence. */
int target_refuse(struct target *target, const void *key, size_t n, const char *why);
/* Leaves the key out in any case. */
int target_leave(struct target *target, const struct tierkv_row *row, const char *why);
int target_delete(struct target *target, const struct tierkv_row *row, uint64_t present);
/* Writes what is waiting. */
int target_flush(struct target *target);
/* Whether this run is known to have made that revision. */
bool target_has_written(const struct target *target, uint64_t revision);
/* Whether this run may have left the key out. */
bool target_may_have_skipped(const struct target *target, const struct tierkv_row *row);
void target_close(struct target *target);

#endif
