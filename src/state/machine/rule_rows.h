/* Stores the rules for prefixes in the replicated state. A change takes no revision.
 *
 * Each rule is a row in TIERS_SPACE_SYSTEM, so that state transfers and backups include it. The key
 * is "U" and the rule's name. The value is the rule's version (u64, little-endian), then the rule
 * as encoded by rules/change.h. The key "U" alone holds the version of the whole rule set.
 *
 * Functions return 0 or a TIERS_ code, which is fatal. They run on the Raft loop.
 */
#ifndef TIERKV_STATE_MACHINE_RULE_ROWS_H
#define TIERKV_STATE_MACHINE_RULE_ROWS_H

#include "state/command/codec.h"
#include "state/machine/state.h"
#include "state/machine/store.h"
#include "state/rules/rules.h"

/* The state machine's current rules. Initialise it with zeros. */
struct rule_rows {
    struct store *store;
    const struct rules *rules; /* Other modules may read `rules` and `published` */
    struct published published;
};

/* Loads and publishes the rules. `store` is borrowed. Call rule_rows_close() even after a failure.
 */
int rule_rows_open(struct rule_rows *rows, struct store *store);
void rule_rows_close(struct rule_rows *rows);

/* Applies a COMMAND_RULE. Other threads see the change before any later command is applied.
 * ret_result->present gets the new version of the rules, or an enum rules_refusal if the status is
 * STATE_REFUSED. */
int rule_rows_apply(struct rule_rows *rows, struct command_view command, uint64_t cluster_version,
                    struct state_result *ret_result);

#endif
