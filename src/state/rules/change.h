/* Changes of rules. A front loop encodes one, and each node applies it. A schema is only a text here: the node that
 * took the request has checked it. Pure except for memory.
 *
 * Integers are little-endian. A change, and the row that it stores:
 *
 *   u64  match                      u8   syntax
 *   u64  none_match                 u8   1 if it is secret
 *   u8   size of the name; name     u64  bytes_max, keys_max, write_bytes_per_second
 *        the row, or nothing        u16  prefix_len; prefix
 *                                   u8   suffix_len; suffix
 *                                        schema, or nothing */
#ifndef TIERKV_STATE_RULES_CHANGE_H
#define TIERKV_STATE_RULES_CHANGE_H

#include "state/rules/rules.h"

#define RULE_PREFIX_BYTES_MAX 2048
#define RULE_ANY_VERSION      UINT64_MAX

/* X(identifier, sentence) */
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
    /* The present rule must have this version, and must not have that one. 0: no condition */
    uint64_t match, none_match;
    const void *row; /* Borrowed. NULL: the rule is removed */
    size_t row_bytes;
};

/* 1 to RULE_NAME_BYTES_MAX bytes of UTF-8 without control characters. */
bool rule_name_is_valid(const char *name, size_t n);

/* Both return bytes from malloc. NULL: out of memory. The row has neither the rule's name nor its version. */
void *rule_row_encode(const struct rule *rule, size_t *ret_bytes);
void *rules_change_encode(const struct rules_change *change, size_t *ret_bytes);

/* Both take any bytes. The change points into them. */
bool rules_change_decode(const void *bytes, size_t n, struct rules_change *ret_change);
/* Returns RULES_ACCEPTED, RULES_INVALID or RULES_NO_MEMORY. The caller has a reference to *ret_rule. */
int rule_row_decode(const char *name, uint64_t version, const void *row, size_t bytes,
                    struct rule **ret_rule);

/* Checks the conditions and the number of rules, but not the row. */
enum rules_refusal rules_change_check(const struct rules *before,
                                      const struct rules_change *change);
/* Returns an enum rules_refusal, or RULES_NO_MEMORY. If it is accepted, the caller has a reference to *ret_after. */
int rules_change_apply(const struct rules *before, const struct rules_change *change,
                       const struct rules **ret_after);

#endif
