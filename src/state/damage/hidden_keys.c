/* Checks whether a command depends on user keys that damage in the index has made unreadable. */
#include "state/damage/hidden_keys.h"

#include "state/machine/ranges.h"
#include "tiers/repair.h"

/* The most index entries to check for one range. A range with more than COMMAND_RANGE_KEYS_MAX live
 * keys is refused anyway. The factor 2 allows for deleted keys that are still in the index. */
#define RANGE_KEYS_MAX (2 * COMMAND_RANGE_KEYS_MAX)

bool hidden_keys_are_needed(struct tiers *tiers, const void *command, size_t bytes)
{
    if (!tiers_index_is_damaged(tiers)) {
        return false;
    }
    struct command_view view = command_view_of(command, bytes);
    for (struct command_op op; view.type == COMMAND_TXN && command_view_take(&view, &op);) {
        if ((op.type == COMMAND_OP_GUARD || op.type == COMMAND_OP_LOCK ||
             op.type == COMMAND_OP_UNLOCK || ranges_has(&op)) &&
            tiers_index_hides(tiers, op.key, op.key_len, op.value, op.value_len,
                              ranges_has(&op) ? RANGE_KEYS_MAX : 0)) {
            return true;
        }
    }
    return false;
}
