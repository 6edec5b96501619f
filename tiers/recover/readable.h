/* Presents a snapshot of a damaged index as a salvage would leave it: the readable keys stay, and
 * the others are given up (tiers/salvage.h). readable_open and each readable_pass read the whole
 * snapshot. Use it from one thread.
 *
 * warm/warm.h defines the terms.
 */
#ifndef TIERS_RECOVER_READABLE_H
#define TIERS_RECOVER_READABLE_H

#include "tiers/salvage.h"
#include "warm/copy.h"

#include <lmdb.h>

struct readable;

/* Finds the losses in the snapshot, and reports them to `options->on_loss`. Borrows `copy` and
 * `options`. Returns TIERS_NOT_FOUND if nothing is damaged. Returns TIERS_CORRUPT if the losses
 * cannot be determined, or if a system key that the state needs is lost; `*ret_lacks_vital` is true
 * in the second case. */
[[nodiscard]] int readable_open(struct warm_copy *copy, const struct tiers_salvage_options *options,
                                struct readable **ret_readable, bool *ret_lacks_vital);
void readable_close(struct readable *readable); /* NULL is ignored */

/* Receives an intact item, or the substitute for a lost item (warm_item.is_substitute).
 * Returns 0, or an error code that ends the pass. */
typedef int (*readable_keep)(void *context, enum tiers_space space, const MDB_val *key,
                             const struct warm_item *item);
/* Calls `keep` for each item of all key spaces, in key order, and computes their state hash. Each
 * pass gives the same items. */
[[nodiscard]] int readable_pass(struct readable *readable, readable_keep keep, void *context,
                                uint64_t *ret_state_hash);
/* Looks up a key like warm_get, but returns TIERS_NOT_FOUND for a key that the salvage gives up. */
[[nodiscard]] int readable_get(struct readable *readable, enum tiers_space space,
                               const MDB_val *key, struct warm_item *ret_item);
/* Whether the losses may include kept versions: the replaced versions of keys in WARM_SPACE_KEPT.
 */
bool readable_lacks_kept(const struct readable *readable);

#endif
