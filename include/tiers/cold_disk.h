/* For programs that must go on while the cold disk hangs, fails or is gone.
 *
 * The program calls tiers_cold_check again and again, on a thread that may hang. Another thread judges
 * how long that takes, and suspends the disk. Any thread may call these functions. */
#ifndef TIERS_COLD_DISK_H
#define TIERS_COLD_DISK_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Says that the program checks the disk from now on. This changes two things.
 *
 * - A failed sync of the cold tier does not stop the engine. The engine drops the copies that it has
 *   written since the last sync, and never writes to that file again. Nothing points to them yet.
 * - A reader's own thread opens no segment and loads no dictionary. A thread of the engine does. */
void tiers_cold_watch(struct tiers *tiers);

/* Tries the disk, and waits for it. One thread at a time. `writes`: also writes, syncs and reads the
 * file ".probe" in cold_dir. On failure `error_text` gets the cause, in words that continue "the disk".
 *
 *   0                 the disk works. It may be full, and single records may be damaged
 *   TIERS_NOT_FOUND   cold_dir or one of its segments is gone
 *   TIERS_IO          the check fails, a write has just failed, or several places are unreadable */
int tiers_cold_check(struct tiers *tiers, bool writes, char *error_text, size_t error_text_size);

/* Counts the reads of readers, and the writes, that the disk has completed. They tell a busy disk from
 * one that hangs. */
void tiers_cold_progress(const struct tiers *tiers, uint64_t *ret_reads, uint64_t *ret_writes);

/* Whether the index has that version (tiers/repair.h) in a segment that is missing or too short, or cannot tell now.
 * Its reads say TIERS_CORRUPT, but the file may return. Waits for both disks. */
struct tiers_damaged;
bool tiers_cold_is_away(struct tiers *tiers, const struct tiers_damaged *version);

/* For a disk that hangs or is gone. One thread at a time, and not beside tiers_close. While the disk is
 * suspended:
 *
 * - The engine begins no background work on it.
 * - A reader whose earlier reads get no answer refuses further cold reads with TIERS_IO.
 * - If the mover waits for the disk, another thread flushes, and calls the callbacks. It stops when
 *   the LMDB file has grown by warm_bytes, or by 256 MiB if that is more. */
void tiers_cold_suspend(struct tiers *tiers, bool suspended);

#ifdef __cplusplus
}
#endif

#endif
