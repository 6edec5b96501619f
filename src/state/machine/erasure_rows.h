/* The most recent *erasures*: requests to erase earlier versions of keys from the history. The
 * state machine only records them, and reports them through state_hooks.erased.
 *
 * Each is a row in TIERS_SPACE_SYSTEM, so that state transfers and backups include it. The key is
 * "E" and the serial number, big-endian. Functions return 0 or a TIERS_ code, and run on the Raft
 * loop.
 */
#ifndef TIERKV_STATE_MACHINE_ERASURE_ROWS_H
#define TIERKV_STATE_MACHINE_ERASURE_ROWS_H

#include "state/command/codec.h"
#include "state/machine/store.h"

/* Number of erasures that are kept. Each further erasure removes the oldest row. */
#define ERASURE_ROWS_MAX 8192
/* The number of erasures that are kept until the cluster version (the feature level that all
 * members support) reaches CLUSTER_VERSION_OF_MANY_ERASURES. */
#define ERASURE_ROWS_EARLY_MAX 256

/* Calls `visit` for each stored erasure, the oldest first. */
int erasure_rows_each(struct store *store, state_erasure_visit visit, void *context);
/* Encodes the row value for an erasure of all keys up to `revision`. Returns its size. */
size_t erasure_row_of_all(uint64_t revision, unsigned char *ret_value);
/* Applies a COMMAND_ERASE: stores the erasure under `serial`, and then calls hooks->erased. */
int erasure_rows_add(struct store *store, uint64_t serial, unsigned cluster_version,
                     struct command_view command, const struct state_hooks *hooks);

#endif
