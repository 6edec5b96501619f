/* Controls how the engine uses the free space on its disks. Any thread may call these functions. */
#ifndef TIERS_ROOM_H
#define TIERS_ROOM_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Sets the reserve of disk space that the engine tries to leave free; the default is 0.
 *
 * - The engine moves cold values back in the background only if the disk of warm_dir has clearly
 *   more than `bytes` free.
 * - It compacts more eagerly while the cold disk has less than twice `bytes` free.
 * - Flushes, and moves of values to the cold tier, ignore the reserve.
 */
void tiers_room_keep(struct tiers *tiers, uint64_t bytes);

/* Returns true if the warm tier's disk has less free space than twice the reserve set with
 * tiers_room_keep. Deleting keys frees no space while a snapshot of the engine (tiers/checkpoint.h)
 * is open. */
bool tiers_room_is_short(const struct tiers *tiers);

/* Sets whether the engine moves cold values back to the warm tier in the background while a quarter
 * of warm_bytes is free. This is on by default, but does not begin until 5 seconds after
 * tiers_open. */
void tiers_room_fill(struct tiers *tiers, bool fills);

#ifdef __cplusplus
}
#endif

#endif
