/* COMMAND_IMPORT: a move from another store whose clients keep running. They know that store's revisions.
 *
 *   step    when                          what it does
 *   RAISE   no import runs                raises the revision above the given one
 *   BEGIN   no user key, or the same      closes the cluster to other writers. Another run takes over from the
 *           source goes on                earlier one
 *   KEYS    the run's next number         puts keys with the source's revisions, and deletes keys
 *   END     the run's next number         raises the revision to the given one, and opens the cluster
 *   ABORT   an import runs                opens the cluster with the keys that it has
 *   NOTE    always                        remembers a finished copy: see copies.h
 *
 * Each KEYS takes a revision that is new, and no lower than those of its keys. So a revision still names one state,
 * and no key is newer than the store. A repetition of the last step changes nothing, and an older step is refused.
 *
 * All of it is one row in TIERS_SPACE_SYSTEM. Functions return 0 or a TIERS_ code, which is fatal. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_IMPORT_H
#define TIERKV_STATE_MACHINE_IMPORT_H

#include "state/command/codec.h"
#include "state/machine/store.h"

#define IMPORT_KEY "import"

/* Reads the value of that row. */
int import_load(struct state_import *import, const struct tiers_row *row);
/* With STATE_REFUSED, `present` of the result is an enum command_import_refusal. */
int import_apply(struct state_import *import, struct state_copies *copies, struct store *store,
                 struct command_view command, struct state_result *ret_result);

#endif
