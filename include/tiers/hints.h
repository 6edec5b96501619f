/* Hints carry heat from one engine to others that have the same keys, such as the replicas of a store.
 *
 * A hint names a user key that readers use, and its heat. An engine that gets it counts a read of that
 * key. So it keeps the same values in its faster tiers, although nobody reads from it. Hints change no
 * data, and may be lost, repeated or late. The program carries their bytes from one engine to the other.
 *
 * Any thread may call these functions. They only copy memory, and never wait for a disk. */
#ifndef TIERS_HINTS_H
#define TIERS_HINTS_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Limits for the size of a batch. */
#define TIERS_HINTS_ROOM_MIN  (4u << 10)
#define TIERS_HINTS_BYTES_MAX (64u << 10)

/* Writes a batch of the hints that wait, and returns its size. 0: none wait. `room` is at least
 * TIERS_HINTS_ROOM_MIN.
 *
 * The engine gathers hints only for 5 s after each call, so call it several times a second. They name
 * values that return from the cold tier, reads of the warm tier and, from time to time, the keys that
 * are used in the hot tier. Hints that find no room while they wait are dropped. */
size_t tiers_hints_take(struct tiers *tiers, void *ret_bytes, size_t room);

/* Names the keys of the hot tier again soon: for a receiver that is new, or has missed hints. */
void tiers_hints_repeat(struct tiers *tiers);

/* Copies a batch from tiers_hints_take. A background thread reads its keys. These reads are not in
 * the statistics of hits. The thread reads cold values in the order of the disk, and gives way to
 * readers.
 *
 *   TIERS_BUSY      hints of this batch or of earlier ones were dropped: too many wait
 *   TIERS_CORRUPT   the bytes are no batch; none of them is used
 *   TIERS_VERSION   the batch has an unknown format */
int tiers_hints_put(struct tiers *tiers, const void *bytes, size_t n_bytes);

#ifdef __cplusplus
}
#endif

#endif
