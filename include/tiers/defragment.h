/* Returns unused disk space to the file system, while the engine goes on reading and writing.
 *
 * The engine defragments by itself after large deletes. These functions request a round now, even
 * for a smaller gain. Any thread may call them, but not concurrently with tiers_close. Neither
 * waits for a disk.
 */
#ifndef TIERS_DEFRAGMENT_H
#define TIERS_DEFRAGMENT_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Requests a round of defragmentation. Returns a ticket for tiers_defragment_status: a number that
 * is never 0. The round covers all changes applied before the call. Callers share a round that has
 * not begun yet.
 *
 * A round makes the applied changes durable, and brings scattered cold values into key order as far
 * as the disk has room. It rewrites each segment file of the cold tier of which a tenth or more is
 * no longer in use, or which has an older format. Then it compacts the warm tier. It obeys the
 * bandwidth limits in tiers_options. Later writes do not prolong it.
 */
uint64_t tiers_defragment(struct tiers *tiers);

/* Returns the result of the ticket's round, or of a later round that has ended. After a failure the
 * data is intact, and the space that was freed stays free.
 *
 *   0                 the round has ended
 *   TIERS_PENDING     ask again later
 *   TIERS_BUSY        an open checkpoint or tiers_flush_limit has held the round up for 30 seconds
 *   TIERS_NO_SPACE    a disk has no room even for a part of the copies
 *   TIERS_IO          a disk fails, is suspended (tiers/cold_disk.h), or has hung for two minutes
 *   TIERS_CORRUPT     a damaged segment had to stay; the others were rewritten
 *   TIERS_INVALID     there is no such ticket
 *
 * Other errors have the meaning of their message. */
TIERS_NODISCARD int tiers_defragment_status(struct tiers *tiers, uint64_t ticket);

#ifdef __cplusplus
}
#endif

#endif
