/* Changes a state that no node uses, for a restore: see state/machine/restore.h. Each function opens the engine in these
 * directories, changes the state, and closes the engine. They block. */
#ifndef TIERKV_CORE_STORAGE_RESTORE_H
#define TIERKV_CORE_STORAGE_RESTORE_H

#include "state/backup/format.h"
#include "tiers/tiers.h"

/* Provides the next key as it was, valid until the next call. 1; 0: there are no more; negative: a
 * failure. */
typedef int (*storage_rollback_next)(void *context, struct backup_former *ret_key);

/* Sets or deletes each key. 0, what `next` returned, or a TIERS_ code. */
int storage_rollback(const char *warm_path, const char *cold_path, storage_rollback_next next,
                     void *context);
/* Leaves out revisions after the state's last one, `revision`. Returns the state's position then, and the serial of its
 * last erasure. 0 or a TIERS_ code.
 * It also ends all rollouts. */
int storage_bump_revision(const char *warm_path, const char *cold_path, uint64_t revision,
                          struct tiers_position *ret_position, uint64_t *ret_erased);

#endif
