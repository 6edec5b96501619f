/* What the commands for users, roles and rules share. Functions return an exit code, and report their failures. */
#ifndef TIERKV_CLIENT_CLI_ACCESS_ACCESS_H
#define TIERKV_CLIENT_CLI_ACCESS_ACCESS_H

#include "client/cli/cli.h"
#include "client/library/row.h"

#include <jansson.h>

/* A request for /KIND/NAME/PART/ITEM, which ends at the first of them that is NULL. */
struct access_request {
    const char *method; /* NULL: GET */
    const char *kind, *name, *part, *item;
    const char *query;  /* Of a dry run, with its question mark. May be NULL */
    const char *header; /* May be NULL */
    json_t *body;       /* Is released by the call. May be NULL */
    bool fragile;       /* A repetition would get another answer */
};

/* As call_write(), with a tree of base/json/exact.h, since a schema may have any number. It reports nothing. */
struct call;
int access_call(struct cli *cli, const struct call *call, json_t **ret_answer);
/* Call json_decref() on *ret_answer. */
int access_ask(struct cli *cli, struct access_request request, json_t **ret_answer);
/* Asks, and prints the answer: as JSON, or by `print`. */
int access_show(struct cli *cli, struct access_request request, int (*print)(json_t *answer));
/* Makes a change. Prints the token that it has made, and tells what follows from it. */
int access_change(struct cli *cli, struct access_request request);

int access_json_print(const json_t *answer);
/* Prints the texts of an array with commas between them, or "-". Returns the number of bytes. With `out`
 * NULL it only counts. */
int access_list_print(FILE *out, const json_t *texts);
/* Appends the parts of a text between commas. False: one is empty or not UTF-8. */
bool access_list_split(json_t *array, const char *text);

/* What follows the verb. */
struct access_action {
    const char *name;
    const char *usage;
    int n_least, n_most; /* Arguments behind the name */
    bool changes;        /* It calls access_change() as an administrator */
    /* `arguments` ends with NULL */
    int (*run)(struct cli *cli, char **arguments);
};

/* Runs the action that the first argument names. It may have the options that its usage names. `actions`
 * ends with an entry without a name. */
int access_run(struct cli *cli, const char *verb, const struct access_action *actions,
               char **arguments, int n);

#endif
