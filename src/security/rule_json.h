/* A rule as JSON, for the API and the audit trail. A rule sets quotas and a value format for the
 * keys under a prefix. */
#ifndef TIERKV_SECURITY_RULE_JSON_H
#define TIERKV_SECURITY_RULE_JSON_H

#include "state/rules/rules.h"

#include <jansson.h>

/* Renders a rule without its version, and without its schema, which is large and already a string.
 * Returns NULL if memory runs out. */
json_t *rule_json(const struct rule *rule);

#endif
