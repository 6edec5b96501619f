/* Makes btrfs give the space of holes back.
 *
 * btrfs stores each write in a new *extent*, and frees an extent only when no byte of it is in use.
 * So a hole frees nothing while a page beside it stays. Writing those pages again, with the same
 * bytes at the same offset, moves them to new extents, and the old ones become free. Unlike a copy
 * of the file, that needs room for only one extent at a time, so it works on a nearly full disk.
 */
#ifndef TIERS_WARM_LMDB_EXTENTS_H
#define TIERS_WARM_LMDB_EXTENTS_H

#include "warm/warm.h"

/* Whether the file is on btrfs. */
bool warm_extents_on_btrfs(int fd);
/* Whether overwriting the file takes new extents: it is on btrfs, and lacks the attribute NOCOW. */
bool warm_extents_move(int fd);
/* Returns the bytes of free pages that LMDB can fill without taking space from the disk. Any thread
 * may call it. */
uint64_t warm_extents_reusable_bytes(struct warm *warm);

/* The part of the file that is yet to be written again, in bytes. */
struct warm_rewrite {
    uint64_t next, end;
};

/* Returns the part to write again after holes were punched: the whole file, or nothing if its file
 * system does not need that. */
struct warm_rewrite warm_extents_rewrite_begin(struct warm *warm);
/* Writes the next few megabytes again. Call it on the mover, between two write transactions. Returns
 * 0 if more remains, and TIERS_NOT_FOUND at the end. Fails with TIERS_NO_MEMORY or TIERS_NO_SPACE,
 * or with TIERS_IO if a write or a sync has failed. */
[[nodiscard]] int warm_extents_rewrite_step(struct warm *warm, struct warm_rewrite *rewrite);

#endif
