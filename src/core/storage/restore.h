/* Modifies a restored state before any node uses it; state/machine/restore.h gives the reasons.
 * Each function opens the storage engine in `warm_path` and `cold_path`, changes the state, and
 * closes the engine. `map_bytes` is as in struct tiers_options. The functions block. */
#ifndef TIERKV_CORE_STORAGE_RESTORE_H
#define TIERKV_CORE_STORAGE_RESTORE_H

#include "state/backup/format.h"
#include "tiers/tiers.h"

/* Yields the next key as it was at the target revision. *ret_key is valid until the next call.
 * Returns 1 for a key, 0 at the end, or a negative error. */
typedef int (*storage_rollback_next)(void *context, struct backup_former *ret_key);

/* Sets or deletes each key that `next` yields. Returns 0, the error from `next`, or a TIERS_ code.
 */
int storage_rollback(const char *warm_path, const char *cold_path, uint64_t map_bytes,
                     storage_rollback_next next, void *context);
/* Fails if this machine's clock is too wrong for storage_bump_revision(), which takes the revision
 * from it. Opens nothing. Returns 0, or -1 with error_text. */
int storage_clock_check(char *error_text, size_t error_text_size);
/* Moves the store's revision far beyond its last one, `revision`, so that no revision known to
 * clients is used again. Also ends all rollouts, which are changes staged under ".rollout/". Sets
 * *ret_position to the engine's new log index and revision. Sets *ret_erased to the serial number
 * of the last erasure, a command that removes old versions of keys for good. Returns 0 or a TIERS_
 * code. */
int storage_bump_revision(const char *warm_path, const char *cold_path, uint64_t map_bytes,
                          uint64_t revision, struct tiers_position *ret_position,
                          uint64_t *ret_erased);

#endif
