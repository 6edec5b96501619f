/* How the engine uses free room on its disks. */
#ifndef TIERS_ROOM_H
#define TIERS_ROOM_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The engine brings no cold values back in the background unless the disk of warm_dir has clearly more
 * than `bytes` free. It compacts more eagerly while the cold disk has less than twice that. At first 0.
 * Flushes and demotion do not heed it. Any thread. */
void tiers_room_keep(struct tiers *tiers, uint64_t bytes);

/* Whether the disk of warm_dir has less than twice that free. An open checkpoint keeps deletes from making room. Any
 * thread. */
bool tiers_room_is_short(const struct tiers *tiers);

/* Whether cold values return by themselves while a quarter of warm_bytes is free. They do unless this says
 * otherwise, but not in the first 5 seconds after tiers_open. Any thread. */
void tiers_room_fill(struct tiers *tiers, bool fills);

#ifdef __cplusplus
}
#endif

#endif
