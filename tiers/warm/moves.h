/* Remembers which keys were recently moved, to tell whether a summary of an item is still valid.
 *
 * A *summary* (struct record_former) is what a write has learned about the item that it replaces. A
 * *move* is any change of an item other than by a flush: demotion, promotion, compaction,
 * compression or repair. Merges copy items as they are, and are no moves.
 *
 * Only the thread of the write transaction calls these functions. Keys begin with the byte of their
 * space.
 *
 * warm/warm.h defines the other terms.
 */
#ifndef TIERS_WARM_MOVES_H
#define TIERS_WARM_MOVES_H

#include "warm/warm.h"

#include <lmdb.h>

struct warm_moves;

/* Notes that the transaction moves the key, which is above all keys that it has moved so far.
 * Returns 0 or TIERS_NO_MEMORY. */
[[nodiscard]] int warm_moves_note(struct warm_write *write, const MDB_val *key);
/* Completes the notes of a transaction. Call it after warm_run_end, and before the commit. */
void warm_moves_end(struct warm_write *write);
/* Whether it is certain that no commit after the transaction `since` has moved the key. `since` has
 * the low bits of the id of a transaction of this open index. */
bool warm_moves_spare(const struct warm *warm, const MDB_val *key, uint32_t since);
void warm_moves_free(struct warm_moves *moves); /* NULL is ignored */

#endif
