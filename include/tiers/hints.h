/* Hints share heat (how often a key was read recently) between engines that have the same keys,
 * such as the replicas of a store.
 *
 * A hint names a user key that is being read, and its heat. The receiving engine counts it as a
 * read of that key. So the receiver keeps the same values in its faster tiers, although nobody
 * reads from it. Hints change no data, and may be lost, repeated or late. The program transports
 * their bytes from one engine to the other.
 *
 * Any thread may call these functions. They only copy memory, and never wait for a disk.
 */
#ifndef TIERS_HINTS_H
#define TIERS_HINTS_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The smallest buffer that tiers_hints_take accepts, and the largest size of an encoded batch of
 * hints, in bytes. */
#define TIERS_HINTS_ROOM_MIN  (4u << 10)
#define TIERS_HINTS_BYTES_MAX (64u << 10)

/* Encodes a batch of queued hints into `ret_bytes`. Returns the size of the batch, or 0 if no hint
 * is queued. `room` is the buffer's size, at least TIERS_HINTS_ROOM_MIN.
 *
 * The engine gathers hints only for 5 s after each call, so call this several times a second. Hints
 * name values that are promoted from the cold tier, reads of the warm tier and, from time to time,
 * the keys in use in the hot tier. Hints are dropped when the queue is full.
 */
size_t tiers_hints_take(struct tiers *tiers, void *ret_bytes, size_t room);

/* Asks the engine to produce hints for the keys of the hot tier again soon. Use it when a receiver
 * is new, or has missed hints. */
void tiers_hints_repeat(struct tiers *tiers);

/* Queues a copy of a batch that tiers_hints_take has made. A background thread then reads the
 * hinted keys. These reads do not count in the hit statistics. The thread reads cold values in disk
 * order, and gives way to readers.
 *
 *   TIERS_BUSY      hints of this batch or of earlier ones were dropped: the queue was full
 *   TIERS_CORRUPT   the batch is malformed; none of it is used
 *   TIERS_VERSION   the batch has an unknown format
 */
TIERS_NODISCARD int tiers_hints_put(struct tiers *tiers, const void *bytes, size_t n_bytes);

#ifdef __cplusplus
}
#endif

#endif
