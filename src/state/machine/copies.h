/* The last finished copies between this cluster and other stores. With them `tierkv import` and `export` tell what
 * others have written since. The names are theirs, and mean nothing here.
 *
 * All of it is one row in TIERS_SPACE_SYSTEM. Functions return 0 or a TIERS_ code, which is fatal. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_COPIES_H
#define TIERKV_STATE_MACHINE_COPIES_H

#include "state/machine/state.h"
#include "state/machine/store.h"

#define COPIES_KEY "copies"

/* Reads the value of that row. */
int copies_load(struct state_copies *copies, const struct tiers_row *row);
/* Replaces the copy of the same name. If there is no room, the oldest one goes. It takes no revision. */
int copies_note(struct state_copies *copies, struct store *store, const struct state_copy *copy);

#endif
