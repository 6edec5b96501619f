/* Stores the changed notes of heartbeats without a write for each heartbeat.
 *
 * A "note" is the output text of a TTL check. The node keeps the latest note of each check that
 * differs from the stored one. It writes them all together, and then none for NOTES_PAUSE_MS.
 * A note that is lost in a failed write or a restart comes again with the next heartbeat.
 *
 * The process has one set of such notes. Any thread may call.
 */
#ifndef TIERKV_CORE_CHECKS_NOTES_H
#define TIERKV_CORE_CHECKS_NOTES_H

#include "state/catalog/catalog.h"

#define NOTES_PAUSE_MS 30000

/* Takes the note of a heartbeat for the stored `check`. Returns true if it is the check's first
 * note, which the caller must write at once. */
bool notes_take(const struct catalog_item *check, const struct catalog_item *heartbeat);
/* Returns the notes that wait, and forgets them. The caller frees the result. */
struct catalog notes_withdraw(void);

#endif
