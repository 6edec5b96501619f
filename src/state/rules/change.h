/* Changes of the rules for prefixes. The thread that serves the client encodes a change for the
 * log, and each node applies it. A schema is not parsed here, because the node that received the
 * request has validated it. The functions have no side effects except allocation.
 *
 * An administrator may change every rule, which then is an administrator's. A team (rules.h) may
 * set only formats and schemas, only within its granted prefix, and only in place of a team's rule.
 * The node that received the request has checked the right, and named the team in the change. All
 * else is decided here, against the rules as they are when the change is applied.
 *
 * The *share* of a team is the rules that were set through its role, or through the same granted
 * prefix. So a team gains nothing from more users, more roles for a prefix, or more prefixes for a
 * role. All teams together must leave the room of one share to the administrators.
 *
 * Integers are little-endian. A change is:
 *
 *   u64  match
 *   u64  none_match
 *        only from a team: u8 0, then the team
 *   u8   size of the name, then the name
 *        the row, or nothing to remove the rule
 *
 * A *row* is the stored form of a rule:
 *
 *   u8   syntax
 *   u8   flags: 1 if the rule makes earlier values secret, 2 if it is a team's
 *   u64  bytes_max, keys_max, write_bytes_per_second
 *   u16  prefix_len, then the prefix
 *   u8   suffix_len, then the suffix
 *        the team, if the rule has one
 *        the schema, or nothing
 *
 * A team is:
 *
 *   u8   granted_len
 *   u8   size of the role's name, then that name
 */
#ifndef TIERKV_STATE_RULES_CHANGE_H
#define TIERKV_STATE_RULES_CHANGE_H

#include "state/rules/rules.h"

#define RULE_PREFIX_BYTES_MAX 2048
#define RULE_ANY_VERSION      UINT64_MAX
/* Limits on the bytes of all schemas, and on a team's share. */
#define RULES_SCHEMA_BYTES_MAX       (32 << 20)
#define RULES_SHARE_MAX              100
#define RULES_SHARE_SCHEMA_BYTES_MAX (1 << 20)
/* Below CLUSTER_VERSION_OF_MANY_RULES, there may be only RULES_FEW_MAX rules. */
#define RULES_FEW_MAX 256

/* The results of a change, as X(identifier, message for the client). Their numbers are stored. */
#define RULES_REFUSALS(X)                                                                          \
    X(RULES_ACCEPTED, "the change is made")                                                        \
    X(RULES_INVALID, "the change is not valid")                                                    \
    X(RULES_NO_RULE, "there is no such rule")                                                      \
    X(RULES_MISMATCH, "the rule is absent, or has another version than If-Match names")            \
    X(RULES_EXISTS, "the rule exists, and If-None-Match excludes it")                              \
    X(RULES_TOO_MANY, "a cluster may have 2100 rules with 32 MiB of schemas; the last 100 rules "  \
                      "and 1 MiB are for administrators")                                          \
    X(RULES_SHARE_FULL, "a team may have 100 rules with 1 MiB of schemas")                         \
    X(RULES_OF_ADMIN, "the rule of this name is an administrator's: give yours another name that " \
                      "begins with its prefix")                                                    \
    X(RULES_OUTSIDE_GRANT,                                                                         \
      "the rule reaches beyond the prefix on which you have the right schema")                     \
    X(RULES_NEEDS_ADMIN, "a quota or secret needs the right admin")                                \
    X(RULES_MISNAMED, "the name of a team's rule must begin with the rule's prefix")

enum rules_refusal {
#define X(id, sentence) id,
    RULES_REFUSALS(X)
#undef X
        RULES_REFUSALS_N
};
#define RULES_NO_MEMORY (-1)
const char *rules_refusal_text(enum rules_refusal refusal);

struct rules_change {
    char name[RULE_NAME_BYTES_MAX + 1];
    /* Conditions, like If-Match and If-None-Match: the existing rule must have the version `match`,
     * and must not have the version `none_match`. 0 means no condition. */
    uint64_t match, none_match;
    const void *row; /* The encoded rule, borrowed. NULL removes the rule */
    size_t row_bytes;
    struct rule_team team; /* Who makes the change. The row must name the same team */
};

/* Whether `name` consists of 1 to RULE_NAME_BYTES_MAX bytes of UTF-8 without control characters. */
bool rule_name_is_valid(const char *name, size_t n);

/* Encode a rule or a change. The caller frees the result, which is NULL if memory runs out. A row
 * contains neither the rule's name nor its version. */
void *rule_row_encode(const struct rule *rule, size_t *ret_bytes);
void *rules_change_encode(const struct rules_change *change, size_t *ret_bytes);

/* Decodes a change from untrusted bytes, into which ret_change->row then points. Returns false if
 * they are invalid. */
bool rules_change_decode(const void *bytes, size_t n, struct rules_change *ret_change);
/* Decodes an untrusted row into a new rule, which the caller releases. Returns RULES_ACCEPTED,
 * RULES_INVALID or RULES_NO_MEMORY. */
int rule_row_decode(const char *name, uint64_t version, const void *row, size_t bytes,
                    struct rule **ret_rule);

/* Builds the rule set that results from applying the change to `before`. Returns an enum
 * rules_refusal, or RULES_NO_MEMORY. After RULES_ACCEPTED the caller must release *ret_after. */
int rules_change_apply(const struct rules *before, const struct rules_change *change,
                       uint64_t cluster_version, const struct rules **ret_after);

#endif
