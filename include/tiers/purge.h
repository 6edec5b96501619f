/* Removes the bytes of replaced and deleted versions from the engine's files, while the engine goes
 * on reading and writing.
 *
 * The program gives its requests serial numbers from 1 on, and remembers the recent requests. It
 * repeats them in order after each tiers_open, since the engine stores only the serial of the last
 * finished purge.
 */
#ifndef TIERS_PURGE_H
#define TIERS_PURGE_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Asks for a purge of the user keys from `from` up to, but without, `to`. `from_len` 0: from the
 * first key. `to_len` 0: no end. For one key, `to` is the key and a zero byte. The bounds are
 * copied.
 *
 * When the purge is done, no file in warm_dir or cold_dir has a value of these keys that was
 * replaced or deleted before the call. Current values stay, and so may the names of deleted keys.
 * The engine overwrites and deletes files; it cannot tell what a file system or a disk keeps of
 * them.
 *
 * Call it on the thread that changes keys, inside or outside of tiers_apply_begin and
 * tiers_apply_end. It never waits for a disk. A serial that was asked for before, or is done, is
 * ignored. If serials were skipped, the purge covers all keys. The engine handles all waiting
 * requests together, in one *pass* over its files. A pass waits for open checkpoints and for
 * tiers_flush_limit, and tries again after a failure of a disk.
 *
 * Returns 0, TIERS_INVALID (serial 0, or a NULL bound with a length) or TIERS_STOPPED. */
TIERS_NODISCARD int tiers_purge(struct tiers *tiers, uint64_t serial, const void *from,
                                size_t from_len, const void *to, size_t to_len);
/* Like tiers_purge, for a request that was made at an earlier `revision`. The engine may be keeping
 * replaced versions for the program to read (tiers/kept.h). Such a version is not removed if it was
 * replaced after `revision`. */
TIERS_NODISCARD int tiers_purge_at(struct tiers *tiers, uint64_t serial, uint64_t revision,
                                   const void *from, size_t from_len, const void *to,
                                   size_t to_len);

/* Returns the serial number up to which all purges are durably done, or 0 if none is. Takes no
 * lock; any thread may call it.
 *
 * An engine may have been copied from a snapshot of another engine (tiers/checkpoint.h). It then
 * begins with the number that the other engine had at the snapshot. If the copy replaces an older
 * state, the program itself must delete the directories of that older state.
 */
uint64_t tiers_purged(const struct tiers *tiers);
/* Returns the highest serial number of any requested or finished purge. Until that purge is done, a
 * snapshot of the engine may still contain the bytes to be removed; tiers_checkpoint_open_purged
 * (tiers/checkpoint.h) avoids that. Any thread may call this. */
uint64_t tiers_purge_last(struct tiers *tiers);
/* Whether a purge waits for a disk that is full, suspended or failing. Any thread. */
bool tiers_purge_is_stuck(struct tiers *tiers);

#ifdef __cplusplus
}
#endif

#endif
