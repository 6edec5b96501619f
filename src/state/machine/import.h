/* COMMAND_IMPORT migrates keys from another store, the *source*, whose clients keep running. The
 * keys keep their revisions, because those clients know them. A *run* is one attempt at an import,
 * and numbers its steps.
 *
 *   step    precondition               effect
 *   RAISE   no import is running       raises the store's revision above the given one
 *   BEGIN   no user key exists, or     blocks other writers; a new run replaces the earlier run
 *           the same source continues
 *   KEYS    the run's next number      puts keys with the source's revisions, and deletes keys
 *   END     the run's next number      raises the revision to the given one; unblocks writers
 *   ABORT   an import is running       unblocks writers, and keeps the keys imported so far
 *   NOTE    none                       records a finished copy: see finished_copies.h
 *
 * Each KEYS takes a new revision that is no lower than the revisions of its keys. So a revision
 * still names one state, and no key is newer than the store. A repetition of the last step changes
 * nothing, and an older step is refused.
 *
 * The progress is one row in TIERS_SPACE_SYSTEM. Functions return 0 or a TIERS_ code, which is
 * fatal. They run on the Raft loop.
 */
#ifndef TIERKV_STATE_MACHINE_IMPORT_H
#define TIERKV_STATE_MACHINE_IMPORT_H

#include "state/command/codec.h"
#include "state/machine/store.h"

#define IMPORT_KEY "import"

/* Loads the progress of the import from the row IMPORT_KEY. */
int import_load(struct state_import *import, const struct tiers_row *row);
/* Applies one step. If the status is STATE_REFUSED, ret_result->present holds an enum
 * command_import_refusal. */
int import_apply(struct state_import *import, struct state_copies *copies, struct store *store,
                 struct command_view command, struct state_result *ret_result);

#endif
