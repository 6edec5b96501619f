/* Changes of the rules for prefixes. The thread that serves the client encodes a change for the
 * log, and each node applies it. A schema is not parsed here, because the node that received the
 * request has validated it. The functions have no side effects except allocation.
 *
 * Integers are little-endian. A change is:
 *
 *   u64  match
 *   u64  none_match
 *   u8   size of the name, then the name
 *        the row, or nothing to remove the rule
 *
 * A *row* is the stored form of a rule:
 *
 *   u8   syntax
 *   u8   1 if the rule makes earlier values secret
 *   u64  bytes_max, keys_max, write_bytes_per_second
 *   u16  prefix_len, then the prefix
 *   u8   suffix_len, then the suffix
 *        the schema, or nothing
 */
#ifndef TIERKV_STATE_RULES_CHANGE_H
#define TIERKV_STATE_RULES_CHANGE_H

#include "state/rules/rules.h"

#define RULE_PREFIX_BYTES_MAX 2048
#define RULE_ANY_VERSION      UINT64_MAX

/* The results of a change, as X(identifier, message for the client). */
#define RULES_REFUSALS(X)                                                                          \
    X(RULES_ACCEPTED, "the change is made")                                                        \
    X(RULES_INVALID, "the change is not valid")                                                    \
    X(RULES_NO_RULE, "there is no such rule")                                                      \
    X(RULES_MISMATCH, "the rule is absent, or has another version than If-Match names")            \
    X(RULES_EXISTS, "the rule exists, and If-None-Match excludes it")                              \
    X(RULES_TOO_MANY, "there may be 256 rules")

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

/* Checks the change's conditions and the limit on the number of rules, against the rule set
 * `before`. Does not validate change->row. */
enum rules_refusal rules_change_check(const struct rules *before,
                                      const struct rules_change *change);
/* Builds the rule set that results from applying the change to `before`. Returns an enum
 * rules_refusal, or RULES_NO_MEMORY. After RULES_ACCEPTED the caller must release *ret_after. */
int rules_change_apply(const struct rules *before, const struct rules_change *change,
                       const struct rules **ret_after);

#endif
