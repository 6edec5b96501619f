/* Aborts the running rollouts that conflict with an import or rollback (the "command"), so that the
 * last import wins. A "rival" is a rollout that would undo the command's change, or break a schema
 * together with it. A parameter `change_set` holds the puts and deletes that the command wants to
 * write.
 *
 * The command reads the rollouts before it compares the keys. It then aborts a rival on the
 * condition that the rival still runs. The rival's final write of its keys has the same condition.
 * So either that write never happens, or the command learns that it must compare again.
 *
 * A rollout that exists at a command's first rivals_read() counts as earlier than the command.
 * Clocks decide the order only if two imports start together, so that neither sees the other.
 *
 * Functions return an exit code, and print their errors.
 */
#ifndef TIERKV_CLIENT_CLI_ROLLOUT_RIVALS_H
#define TIERKV_CLIENT_CLI_ROLLOUT_RIVALS_H

#include "client/cli/rollout/stage.h"

/* Returned instead of an exit code if a rival has ended by itself. The caller
 * must start again with rivals_read(). */
#define RIVALS_AGAIN (-1)

/* The keys for which a command specifies the final state, including keys that already have that
 * state. */
struct rival_scope {
    const struct tierkv_row *rows; /* The keys of the scope, sorted */
    size_t n;
    const char *prefix; /* If not NULL, all keys with this prefix are in the scope too */
    /* The prefix that an import writes to (--into), or NULL. Unlike `prefix`, it adds no keys to
     * the scope. */
    const char *into;
    /* If set, this tells whether a key is among the rows. `rows` has only the first and the last. */
    bool (*has)(void *context, const struct tierkv_row *row);
    void *context;
};

struct rival {
    char *prefix;
    struct stage stage;
    bool is_outline; /* The user may not read the plan, so `stage` has the server's outline */
    bool is_aborted; /* rivals_displace() has aborted this rollout */
};

/* The running rollouts that a command knows. Set `cli` and `scope`, and zero the other fields. Call
 * rivals_free() even after a failure. */
struct rivals {
    struct cli *cli;
    struct rival_scope scope;
    struct rival *list; /* All rollouts that may be rivals */
    size_t n, capacity;
    /* If the command runs a rollout itself: the key prefix of that rollout, once it is known.
     * Otherwise NULL. */
    const char *claimed;
    bool are_ignored; /* The command does not look for rivals after its write */

    /* rivals_free() does not reset the fields below. So a retry of the command after RIVALS_AGAIN
     * does not change which rollouts count as earlier than the command. */
    uint64_t began_ms; /* Unix time of the first rivals_read() */
    /* Creation revision of the newest rollout that the first rivals_read() found. */
    uint64_t first_seen;
    /* True if a rival has ended, so that its hosts may still be returning to the old values. In a
     * dry run, true if a rival would be aborted. */
    bool has_displaced;
};

int rivals_read(struct rivals *rivals);
void rivals_free(struct rivals *rivals);

/* How a rollout conflicts with the command's change, ordered from the mildest to the most severe.
 */
enum rival_conflict {
    RIVAL_CONFLICT_NONE,
    /* The rollout and the command change different keys, but under the same prefix. */
    RIVAL_CONFLICT_PREFIX,
    RIVAL_CONFLICT_SCHEMA,
    RIVAL_CONFLICT_SCOPE,
    /* The rollout and the command change the same key. Each writes only if that key's revision is
     * unchanged, so only one of them can succeed. */
    RIVAL_CONFLICT_KEY
};
/* Determines how the rollout `rival` conflicts with `change_set`. Returns 0 or a TIERKV_ code, and
 * prints no error. TIERKV_CHANGED means that the rollout has ended. */
int rivals_judge(const struct rivals *rivals, const struct rival *rival,
                 const struct change_set *change_set, enum rival_conflict *ret_rivalry);
/* Prints a note on standard error for each rollout that writing `change_set` would abort. */
void rivals_mention(const struct rivals *rivals, const struct change_set *change_set);
/* Writes `change_set` like change_set_write(), and aborts its rivals. If the server refuses the
 * change set, no rival is aborted. May return RIVALS_AGAIN. */
int rivals_overrule(struct rivals *rivals, const struct change_set *change_set);
/* Call this after the server has rolled the scope back. Aborts the rollouts that rivals_read() has
 * found before, if they change a key of the scope. May return RIVALS_AGAIN. */
int rivals_abort_in_scope(struct rivals *rivals);
/* Aborts the rivals that started before the command, without writing `change_set`. If the server
 * refuses a dry run of the change set, no rival is aborted. May return RIVALS_AGAIN. */
int rivals_displace(struct rivals *rivals, const struct change_set *change_set);
/* Aborts one rival like rivals_displace(), but without the dry run. Returns CLI_NO if the rival
 * keeps running, because it started after the command. */
int rivals_displace_one(struct rivals *rivals, const struct rival *rival,
                        enum rival_conflict rivalry);

/* Computes a hash of the revisions of the scope's permanent keys. Any write to one of these keys
 * changes the hash. */
int rival_scope_digest(struct cli *cli, const struct rival_scope *scope, uint64_t *ret_digest);

#endif
