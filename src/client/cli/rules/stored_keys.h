/* Checks the keys that are already stored against a rule that is about to be set. A rule may demand
 * a format, a schema and a quota for the keys under a prefix. */
#ifndef TIERKV_CLIENT_CLI_RULES_STORED_KEYS_H
#define TIERKV_CLIENT_CLI_RULES_STORED_KEYS_H

#include "client/cli/cli.h"

#include <jansson.h>

/* Checks the stored keys against the rule: with `checks_format` against its format and schema, and
 * with `checks_room` against its quota. Reads the keys page by page, and their values only with
 * `checks_format`. The reads move no data between tiers.
 *
 * Prints the keys with invalid values unless --json is given, and adds the results to `report`.
 * Never shows a value. Returns CLI_NO if a check fails. Prints errors.
 */
int stored_keys_check(struct cli *cli, const json_t *rule, bool checks_format, bool checks_room,
                      json_t *report);
/* Whether no stored key matches the rule. Also returns false if a request fails or there are too
 * many keys to search. Prints nothing. */
bool stored_keys_is_empty(struct cli *cli, const json_t *rule);

#endif
