/* Holds the stored keys against a rule that is about to be set. */
#ifndef TIERKV_CLIENT_CLI_RULES_STOCK_H
#define TIERKV_CLIENT_CLI_RULES_STOCK_H

#include "client/cli/cli.h"

#include <jansson.h>

/* Reads the rule's keys page by page, and moves no data. It reads values only with `checks_form`. Prints the keys
 * that break the form, unless --json, and adds its findings to `report`. It never shows a value.
 * CLI_NO: a value breaks the form, or with `checks_room` the keys exceed the room. Failures are reported. */
int stock_check(struct cli *cli, const json_t *rule, bool checks_form, bool checks_room,
                json_t *report);
/* Whether no stored key matches the rule. False if that cannot be told cheaply; nothing is reported. */
bool stock_is_empty(struct cli *cli, const json_t *rule);

#endif
