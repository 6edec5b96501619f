/* A rule as JSON, for the API and the audit trail. */
#ifndef TIERKV_SECURITY_RULE_JSON_H
#define TIERKV_SECURITY_RULE_JSON_H

#include "state/rules/rules.h"

#include <jansson.h>

/* Without its version, and without its schema, which is large and a text already. NULL: out of memory. */
json_t *rule_json(const struct rule *rule);

#endif
