/* The last import wins. A rival of an import or rollback is a rollout that would undo it, or break a schema together with it.
 *
 * The rollouts are read before the keys are compared. A rival is then aborted on the condition that its plan still exists, and a
 * promotion has the same condition. So either the rival is never promoted, or the import learns that it must compare again.
 *
 * A rollout that exists at a command's first look is the earlier one. Only if two imports start side by side, so that neither sees the
 * other, do their clocks decide.
 *
 * Rollouts that the user may not read stay unknown. Functions return an exit code, and report failures. */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_RIVALS_H
#define TIERKV_CLIENT_CLI_ROLLOUT_RIVALS_H

#include "client/cli/rollout/stage.h"

/* No exit code: a rival has ended by itself, and nothing was written. Begin again with rivals_read(). */
#define RIVALS_AGAIN (-1)

/* The keys whose state a command decides, even if it need not change them. */
struct scope {
    const struct tierkv_row *rows; /* By key */
    size_t n;
    const char *prefix; /* And all keys that begin so; may be NULL */
    const char *into;   /* The prefix of an import, also without --delete; may be NULL */
};

struct rival {
    char *prefix;
    struct stage stage;
    bool is_aborted; /* By rivals_displace() */
};

/* Set the first two; the others begin as zeros. Free it after a failure, too. */
struct rivals {
    struct cli *cli;
    struct scope scope;
    struct rival *list; /* All rollouts that may be rivals */
    size_t n, capacity;
    const char *claimed; /* The prefix of the command's own rollout, once it is known; or NULL */
    bool are_hidden;     /* The user may read none, or the command does not look */

    /* These outlast rivals_free(), so that a command keeps its turn when it begins again. */
    uint64_t began_ms;   /* The time of the first look, since 1970 */
    uint64_t first_seen; /* The revision that created the newest rollout of that look */
    bool
        has_displaced; /* Hosts may still be returning from a rival. In a dry run: a rival would end */
};

int rivals_read(struct rivals *rivals);
void rivals_free(struct rivals *rivals);

/* From the mildest on. */
enum rivalry {
    RIVALRY_NONE,
    RIVALRY_PREFIX, /* The keys differ, but both are for one prefix */
    RIVALRY_SCHEMA,
    RIVALRY_SCOPE,
    RIVALRY_KEY /* Both change one key, so the conditions of their transactions let only one pass */
};
/* 0 or a TIERKV_ code, which is not reported. TIERKV_CHANGED: the rollout has ended. */
int rivals_judge(const struct rivals *rivals, const struct rival *rival, const struct plan *plan,
                 enum rivalry *ret_rivalry);
/* Names the rivals on standard error. */
void rivals_mention(const struct rivals *rivals, const struct plan *plan);
/* As plan_write(), and ends the rivals. A plan that the server refuses ends none. May return RIVALS_AGAIN. */
int rivals_overrule(struct rivals *rivals, const struct plan *plan);
/* Ends the earlier rivals, for an import that writes no real key now. A plan that the server refuses ends none.
 * May return RIVALS_AGAIN. */
int rivals_displace(struct rivals *rivals, const struct plan *plan);
/* The same for one rival, without asking the server about the plan. CLI_NO: the rival stays, since it is later or rights are missing. */
int rivals_displace_one(struct rivals *rivals, const struct rival *rival, enum rivalry rivalry);

/* A number that changes with each write to a permanent key of the scope. */
int scope_digest(struct cli *cli, const struct scope *scope, uint64_t *ret_digest);

#endif
