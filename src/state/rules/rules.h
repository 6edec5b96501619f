/* A `struct rules` is an immutable snapshot of all rules for prefixes. A change makes a new
 * snapshot, which shares the unchanged rules with the old one. Any thread may read, retain and
 * release a snapshot.
 *
 * Rules are checked before a write is proposed, never while it is applied. A write must pass every
 * matching rule. So no rule can weaken another, however long its prefix is.
 */
#ifndef TIERKV_STATE_RULES_RULES_H
#define TIERKV_STATE_RULES_RULES_H

#include "base/prefix_tree.h"
#include "base/published.h"
#include "document/schema/document.h"
#include "document/schema/marker.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#define RULES_MAX             2100
#define RULE_BYTES_MAX        65536 /* Largest schema of a rule, as compact JSON */
#define RULE_NAME_BYTES_MAX   255
#define RULE_SUFFIX_BYTES_MAX 64
#define RULE_ROLE_BYTES_MAX   128

/* The index overhead that a quota charges for each key, in addition to the key and its value. */
#define RULE_QUOTA_INDEX_BYTES 36

/* A *team* is a role with the right `schema` on a prefix. The names of its rules begin with that
 * prefix. A struct of zeros stands for an administrator. */
struct rule_team {
    char role[RULE_ROLE_BYTES_MAX + 1];
    size_t granted_len; /* The granted prefix is this many bytes at the start of the rule's name */
};

static inline bool rule_team_is_set(const struct rule_team *team)
{
    return team->role[0] != '\0';
}

/* A rule applies to the keys that begin with `prefix` and end with `suffix`. All strings are UTF-8.
 */
struct rule {
    atomic_uint references;
    char *name;
    char *prefix, *suffix; /* Each may be empty */
    size_t prefix_len, suffix_len;
    uint64_t version; /* Version of the rule set at which this rule was last set */
    unsigned kinds;   /* Bits of enum rule_kind, from rule_kinds() */

    enum document_syntax syntax;
    char *schema;                                         /* A JSON Schema, or NULL */
    uint64_t bytes_max, keys_max, write_bytes_per_second; /* Quotas; 0 means no limit */
    bool is_secret;
    size_t schema_len;     /* Set by rule_row_decode() */
    struct rule_team team; /* Who has set the rule last */
};

/* What a rule enforces: a format (RULE_FORMAT), a quota (RULE_QUOTA), or secrecy of earlier values
 * (RULE_SECRET). RULE_SETTINGS is only an option for rules_match(), together with RULE_FORMAT: a
 * rule with a schema then matches regardless of its suffix. */
enum rule_kind { RULE_FORMAT = 1, RULE_QUOTA = 2, RULE_SECRET = 4, RULE_SETTINGS = 8 };

static inline unsigned rule_kinds(const struct rule *rule)
{
    const bool has_quota = (rule->bytes_max | rule->keys_max | rule->write_bytes_per_second) != 0;
    return (rule->syntax != DOCUMENT_NONE ? RULE_FORMAT : 0u) | (has_quota ? RULE_QUOTA : 0u) |
           (rule->is_secret ? RULE_SECRET : 0u);
}

static inline bool rule_has_suffix(const struct rule *rule, const char *key, size_t key_len)
{
    const size_t n = rule->suffix_len;
    return n == 0 || (n <= key_len && key[key_len - 1] == rule->suffix[n - 1] &&
                      memcmp(key + key_len - n, rule->suffix, n) == 0);
}

/* Compares two rules by prefix, and then by name, like strcmp(). */
int rule_order(const struct rule *a, const struct rule *b);
/* Searches `n` rules that are sorted by rule_order(). Returns the index of the one with the prefix
 * and name of `rule`, or `n` if there is none. */
size_t rule_place(const struct rule *const *sorted, size_t n, const struct rule *rule);

/* Drops a reference to a rule from rule_row_decode(). Accepts NULL. */
void rule_release(struct rule *rule);

struct rules {
    atomic_uint references;
    uint64_t version; /* Grows with each change; the same on all members */
    unsigned kinds;   /* The union of the kinds of all rules */
    bool has_teams;   /* Some rule belongs to a team */
    size_t n;
    struct rule **items;     /* Sorted by rule_order() */
    struct prefix_tree tree; /* The prefixes of `items` */
};

/* Returns the static empty snapshot, with version 0. Retaining or releasing it has no effect. */
const struct rules *rules_empty(void);
/* Creates a snapshot of `n` rules with distinct names, and takes a reference to each. Returns NULL
 * if memory runs out. It is fastest if `items` is nearly sorted. */
const struct rules *rules_new(uint64_t version, struct rule *const *items, size_t n);
const struct rules *rules_retain(const struct rules *rules);
/* Drops a reference, and frees the snapshot if it was the last. `rules` may be NULL. */
void rules_release(const struct rules *rules);

/* rules_publish makes a snapshot visible to other threads. Before that, rules_publish_first must
 * initialise `published`, with the empty snapshot. */
void rules_publish_first(struct published *published);
void rules_publish(struct published *published, const struct rules *rules);
/* Returns the current snapshot, and updates the caller's cached reference *own to it. *own may be
 * NULL at first. If `published` is NULL, returns the empty snapshot. Any thread may call this. */
static inline const struct rules *rules_renew(struct published *published, const struct rules **own)
{
    if (published != NULL) {
        *own = published_renew(published, (void *)(uintptr_t)*own);
    } else {
        *own = rules_empty();
    }
    return *own;
}

/* Returns the rule with this name, or NULL. The rule is valid as long as `rules`. */
const struct rule *rules_find(const struct rules *rules, const char *name);

/* Stores the rules that match the key and have one of the bits in `kinds` in `ret_matches`, and
 * returns their number. A key without rules costs one look-up.
 *
 * Keys under DOCUMENT_STAGE are special. That folder holds the plans of rollouts (gradual changes of a
 * value), and their new values. A format rule applies in the folder only if its prefix lies
 * within DOCUMENT_STAGE, because a plan is not a user's document, and writes to the real keys are
 * checked anyway.
 */
size_t rules_match(const struct rules *rules, unsigned kinds, const void *key, size_t key_len,
                   const struct rule *ret_matches[static RULES_MAX]);
/* Whether a secret rule reaches the key; see document/schema/secrecy.h. */
bool rules_is_secret(const struct rules *rules, const void *key, size_t key_len);

/* Asks which changes of an undo add a violation of a rule. One allocation holds the struct, its arrays,
 * the keys and the values. There are two kinds:
 *
 * - With a `rule`, the document of its fields is checked against the whole schema. The first n_changed
 *   keys are those that the undo writes or deletes. The next n_now keys make the present document, and
 *   the remaining keys the document after the undo.
 * - With an empty `rule`, the puts of the command are checked. The keys are their present versions, in
 *   the same order. An absent version has key_len 0.
 */
struct rule_document {
    char rule[RULE_NAME_BYTES_MAX + 1];
    const char *obstacle; /* Why the keys could not be read, as a static text; or NULL */
    /* The result for each of the first n_changed keys: NULL, or a refusal from malloc. If the array
     * itself is NULL, the first refusal fails the operation. */
    struct rule_refusal **refusals;
    size_t n_changed, n_now, n;
    struct document_key keys[];
};

/* `document` may be NULL. */
void rules_document_free(struct rule_document *document);

/* Why a write was refused. */
struct rule_refusal {
    enum { RULE_BREAKS_FORMAT, RULE_OVER_BYTES, RULE_OVER_KEYS, RULE_OVER_RATE } cause;
    char rule[RULE_NAME_BYTES_MAX + 1];
    struct document_fault fault; /* Details of the refusal. fault.message is set for every cause. */
    uint64_t retry_after_ms;     /* How long to wait before a retry; only set for RULE_OVER_RATE. */
    size_t key_len;
    unsigned char key[];
};

#endif
