/* A key has only a text. Under a schema, a file gives it the type and nesting by which the server has accepted it. */
#ifndef TIERKV_CLIENT_CLI_RULES_TYPING_H
#define TIERKV_CLIENT_CLI_RULES_TYPING_H

#include "base/form/rule.h"
#include "base/syntax/settings.h"
#include "client/cli/cli.h"

#include <jansson.h>

/* The rules with a schema that may guard settings of a prefix. Begins as zeros. */
struct typing {
    json_t *answer;
    struct form_rule *forms;
    size_t n;
};

/* Asks anew, because a follower outlives rules; but only if the output has types. 0, also if the node shows no rules, or a TIERKV_ code. Free it in any case. */
int typing_read(struct cli *cli, const char *prefix, struct typing *typing);
void typing_free(struct typing *typing);
/* Corrects the shape of the setting that was made of the row. */
void typing_apply(const struct form_rule *form, const struct tierkv_row *row,
                  struct setting *setting);

#endif
