/* The rule of an undo, for a query with a `choice` (changes.h):
 *
 * A key goes back if it still has a value that the chosen changes gave it. It gets the value that it
 * had before them. If somebody else gave it another value between two of them, only the later ones
 * count.
 *
 * A *value* includes the flags, and may be the key's absence. Only the history's thread calls this
 * module.
 *
 * history.h defines the terms.
 */
#ifndef TIERKV_HISTORY_QUERY_CHOICE_H
#define TIERKV_HISTORY_QUERY_CHOICE_H

#include "history/period.h"
#include "history/query/changes.h"

/* Updates `change`, the key's item in the answer, with the key's next change. The item begins with
 * only its key. May load another entry over the one that `found` points into. Returns 0 or -ENOMEM.
 */
int choice_take(struct period *present, const struct history_choice *choice,
                const struct volume_series_change *found, struct history_change *change);

#endif
