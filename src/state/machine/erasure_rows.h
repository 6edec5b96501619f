/* The last erasures of earlier versions. The state only notes them: see state_hooks.erased.
 *
 * Each is a row in TIERS_SPACE_SYSTEM, so that transfers and backups carry it. The key is "E" and the serial,
 * big-endian. Functions return 0 or a TIERS_ code. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_ERASURE_ROWS_H
#define TIERKV_STATE_MACHINE_ERASURE_ROWS_H

#include "state/command/codec.h"
#include "state/machine/store.h"

/* A further one removes the oldest row. */
#define ERASURE_ROWS_MAX       8192
#define ERASURE_ROWS_EARLY_MAX 256 /* Before COMMAND_VERSION_OF_REPAIR */

/* Visits the kept ones, the oldest first. */
int erasure_rows_each(struct store *store, state_erasure_visit visit, void *context);
/* The value of a row that covers all keys. Returns its size. */
size_t erasure_row_of_all(uint64_t revision, unsigned char *ret_value);
/* COMMAND_ERASE: notes the erasure with that serial, and then tells the hook. */
int erasure_rows_add(struct store *store, uint64_t serial, unsigned cluster_version,
                     struct command_view command, const struct state_hooks *hooks);

#endif
