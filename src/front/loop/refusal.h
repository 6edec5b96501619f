/* Puts a rule's refusal into words, the same for all APIs. No I/O; any thread. */
#ifndef TIERKV_FRONT_LOOP_REFUSAL_H
#define TIERKV_FRONT_LOOP_REFUSAL_H

#include "front/loop/request.h"
#include "state/rules/rules.h"

#define REFUSAL_TEXT_BYTES 1152

/* The refusal that belongs to this REPLICA_ code of the request's last operation, or NULL. Valid until the request is
 * answered. */
static inline const struct rule_refusal *refusal_of(const struct request *request, int status)
{
    return status == REPLICA_BREAKS_RULE || status == REPLICA_OVER_QUOTA ? request->refusal : NULL;
}

/* Names key, rule and place, in one line of UTF-8. A long key is cut. */
void refusal_describe(const struct rule_refusal *refusal, char ret_text[static REFUSAL_TEXT_BYTES]);

#endif
