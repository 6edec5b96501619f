/* What is left of a damaged index, by the rules of tiers/salvage.h. One thread. It reads the whole snapshot. */
#ifndef TIERS_RECOVER_READABLE_H
#define TIERS_RECOVER_READABLE_H

#include "tiers/salvage.h"
#include "warm/copy.h"

#include <lmdb.h>

struct warm_readable;

/* Reports the losses. Borrows both arguments. TIERS_NOT_FOUND: nothing is damaged. TIERS_CORRUPT: the losses cannot be
 * told, or one is vital; `ret_lacks_vital` says which. */
int warm_readable_open(struct warm_copy *copy, const struct tiers_salvage_options *options,
                       struct warm_readable **ret_readable, bool *ret_lacks_vital);
void warm_readable_close(struct warm_readable *readable); /* NULL is ignored */

/* Gets an item, or one that stands in for a lost one: that has no `stored`. Returns 0, or a code that ends the pass. */
typedef int (*warm_readable_keep)(void *context, enum tiers_space space, const MDB_val *key,
                                  const struct warm_item *item);
/* Goes through all spaces in key order. Each pass gives the same items. */
int warm_readable_pass(struct warm_readable *readable, warm_readable_keep keep, void *context,
                       uint64_t *ret_state_hash);
/* As warm_get, but a key that is given up is TIERS_NOT_FOUND. */
int warm_readable_get(struct warm_readable *readable, enum tiers_space space, const MDB_val *key,
                      struct warm_item *ret_item);
/* Whether kept versions may be among the losses. */
bool warm_readable_lacks_kept(const struct warm_readable *readable);

#endif
