/* The rules by prefix as a part of the replicated state. A change takes no revision.
 *
 * Each rule is a row in TIERS_SPACE_SYSTEM, so that transfers and backups carry it. The key is "U" and the name. The
 * value is the rule's version (u64, little-endian) and the row of rules/change.h. The key "U" alone has the version of
 * all rules. Functions return 0 or a TIERS_ code, which is fatal. Raft loop. */
#ifndef TIERKV_STATE_MACHINE_RULE_ROWS_H
#define TIERKV_STATE_MACHINE_RULE_ROWS_H

#include "state/command/codec.h"
#include "state/machine/state.h"
#include "state/machine/store.h"
#include "state/rules/rules.h"

/* Begins as zeros. */
struct rule_rows {
    struct store *store;
    const struct rules *rules; /* Others may read these two */
    struct published published;
};

/* Reads the rows. `store` is borrowed. rule_rows_close() follows a failure, too. */
int rule_rows_open(struct rule_rows *rows, struct store *store);
void rule_rows_close(struct rule_rows *rows);

/* COMMAND_RULE. Other threads see the change before any later command. `present` of the result is the new version, or
 * with STATE_REFUSED an enum rules_refusal. */
int rule_rows_apply(struct rule_rows *rows, struct command_view command,
                    struct state_result *ret_result);

#endif
