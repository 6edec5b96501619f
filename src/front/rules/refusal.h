/* Formats the error message for a write that violates a rule: a format, schema or quota that is
 * configured for a key prefix. All APIs use the same text. No I/O; thread-safe. */
#ifndef TIERKV_FRONT_RULES_REFUSAL_H
#define TIERKV_FRONT_RULES_REFUSAL_H

#include "front/loop/request.h"
#include "state/rules/rules.h"

#define REFUSAL_TEXT_BYTES 1152

/* Returns the details if a rule has refused the request's last operation, and otherwise NULL.
 * `status` is that operation's REPLICA_ code. The result is valid until the request is answered. */
static inline const struct rule_refusal *refusal_of(const struct request *request, int status)
{
    return status == REPLICA_BREAKS_RULE || status == REPLICA_OVER_QUOTA ? request->refusal : NULL;
}

/* Returns whether the write was refused because all its checks together took too long. Such a
 * refusal names no key, and its rule is the one that was to be checked next. */
static inline bool refusal_is_of_request(const struct rule_refusal *refusal)
{
    return refusal->cause == RULE_BREAKS_FORMAT && refusal->key_len == 0;
}

/* Writes one line of UTF-8 that names the key, the rule and the position of the error. A long key
 * is truncated. */
void refusal_describe(const struct rule_refusal *refusal, char ret_text[static REFUSAL_TEXT_BYTES]);

#endif
