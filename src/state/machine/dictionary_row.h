/* The cluster's shared dictionary (tiers/frames.h), with which the leader packs puts. A system row
 * holds it, so transfers and backups have it, and it is repaired like any value. Runs on the Raft
 * loop. The functions return 0 or a TIERS_ code, which is fatal. */
#ifndef TIERKV_STATE_MACHINE_DICTIONARY_ROW_H
#define TIERKV_STATE_MACHINE_DICTIONARY_ROW_H

#include "state/machine/store.h"

#define DICTIONARY_ROW_KEY "dictionary"

/* Loads the row at start-up, into store->dictionary. */
int dictionary_row_load(struct store *store, const struct tiers_row *row);
/* Applies a COMMAND_DICTIONARY. One that cannot be loaded gets STATE_REFUSED. */
int dictionary_row_set(struct store *store, const struct command_view *command, int *ret_status);
/* Removes the dictionary if one of the erased keys has trained it. */
int dictionary_row_erase(struct store *store, const struct state_erasure *erasure);

#endif
