/* See hidden.h. */
#include "state/damage/hidden.h"

#include "state/machine/txn.h"
#include "tiers/repair.h"

bool hidden_keys_are_needed(struct tiers *tiers, const void *command, size_t bytes)
{
    if (!tiers_index_is_damaged(tiers)) {
        return false;
    }
    const struct command_view view = command_view_of(command, bytes);
    return view.type == COMMAND_TXN && txn_needs_hidden_keys(tiers, view);
}
