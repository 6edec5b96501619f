/* Picks the changes below a prefix from the parts of a change set. See change_walk.h. */
#include "client/cli/rollout/change_walk.h"

#include "base/key.h"
#include "base/text.h"
#include "client/library/call.h"

#include <string.h>

struct walk {
    const char *prefix;
    change_walk_visitor *visit;
    void *context;
    int result;
    bool has_ended; /* No further part is needed */
};

static int part_walk(void *context, const struct change_set *part)
{
    struct walk *walk = context;
    const size_t prefix_len = strlen(walk->prefix);
    for (size_t i = change_set_seek(part, walk->prefix, false); i < part->n && !walk->has_ended;
         i++) {
        const struct tierkv_operation *change = &part->operations[i];
        if (text_begins(change->key, change->key_len, walk->prefix)) {
            walk->result = walk->visit(walk->context, change);
            walk->has_ended = walk->result != 0;
        } else {
            walk->has_ended =
                key_compare(change->key, change->key_len, walk->prefix, prefix_len) > 0;
        }
    }
    return walk->has_ended ? CLI_NO : CLI_OK;
}

int change_walk(const struct change_set *change_set, const char *prefix, change_walk_visitor *visit,
                void *context)
{
    struct walk walk = {.prefix = prefix, .visit = visit, .context = context};
    if (change_set->source == NULL) {
        (void)part_walk(&walk, change_set);
        return walk.result;
    }
    /* Without `deletes_first`, the first round has all changes, in the order of their keys. */
    struct changes one_round = {.cli = change_set->changes->cli};
    struct change_set in_order = *change_set;
    in_order.changes = &one_round;
    if (change_set_each(&in_order, CHANGE_SET_LOOK, 0, part_walk, &walk) != CLI_OK &&
        !walk.has_ended) {
        return call_fail(one_round.cli->client, TIERKV_CANCELLED, "cannot read the changes again");
    }
    return walk.result;
}
