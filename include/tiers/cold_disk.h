/* Health checks of the cold disk, for programs that must keep running while that disk hangs, fails
 * or is gone.
 *
 * The program calls tiers_cold_check repeatedly, on a thread that may hang. A second thread times
 * these calls, and suspends the disk if they take too long. Any thread may call these functions.
 */
#ifndef TIERS_COLD_DISK_H
#define TIERS_COLD_DISK_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Tells the engine that the program checks the cold disk from now on. This changes two things:
 *
 * - A failed sync of a cold-tier file does not stop the engine. The engine discards the values that
 *   it has copied to the cold tier since the last sync, and never writes to that file again.
 *   Nothing is lost, because the key index still points to the originals.
 * - A thread of the engine opens the cold tier's segment files and loads their compression
 *   dictionaries. The thread that reads a key no longer does that itself.
 */
void tiers_cold_watch(struct tiers *tiers);

/* Probes the cold disk, and blocks until it answers. Only one thread at a time may call this. If
 * `writes` is true, it also writes, syncs and reads the file ".probe" in cold_dir. On failure
 * `error_text` gets the cause, worded to follow "the disk".
 *
 *   0                 the disk works. It may be full, and single records may be damaged
 *   TIERS_NOT_FOUND   cold_dir or one of its segments is gone
 *   TIERS_IO          the check fails, a write has just failed, or several places are unreadable
 */
TIERS_NODISCARD int tiers_cold_check(struct tiers *tiers, bool writes, char *error_text,
                                     size_t error_text_size);

/* Gets the numbers of reads (by readers) and of writes that the cold disk has completed. If these
 * counters still grow, the disk is busy and not hung. */
void tiers_cold_progress(const struct tiers *tiers, uint64_t *ret_reads, uint64_t *ret_writes);

/* tiers_cold_is_away returns true if `version` (tiers/repair.h) is stored in a segment file that is
 * missing or too short. Reads of the version then fail with TIERS_CORRUPT, but the file may come
 * back. Also true if the index look-up fails, except for damage. May block on both disks. */
struct tiers_damaged;
bool tiers_cold_is_away(struct tiers *tiers, const struct tiers_damaged *version);

/* Suspends or resumes the use of a cold disk that hangs or is gone. Only one thread at a time may
 * call this, and not concurrently with tiers_close. While the disk is suspended:
 *
 * - The engine begins no background work on it.
 * - A reader whose earlier reads get no answer refuses further cold reads with TIERS_IO.
 * - If the mover (the engine's background thread) is stuck on the disk, another thread does its
 *   flushes and calls the callbacks of tiers_options. That thread stops when the LMDB file has
 *   grown by warm_bytes, or by 256 MiB if that is more.
 */
void tiers_cold_suspend(struct tiers *tiers, bool suspended);

#ifdef __cplusplus
}
#endif

#endif
