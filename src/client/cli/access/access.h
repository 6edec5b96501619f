/* Helpers that the subcommands for users, roles, issuers and rules share: sending an HTTP request
 * to the cluster, printing the response, and dispatching an action such as `user add`. Functions
 * return an exit code, and report their failures. */
#ifndef TIERKV_CLIENT_CLI_ACCESS_ACCESS_H
#define TIERKV_CLIENT_CLI_ACCESS_ACCESS_H

#include "client/cli/cli.h"
#include "client/library/row.h"

#include <jansson.h>

/* A request for the path /KIND/NAME/PART/ITEM. The path ends before the first segment that is NULL.
 */
struct access_request {
    const char *method; /* HTTP method; NULL means GET */
    const char *kind, *name, *part, *item;
    const char *query;  /* Query string with its "?", only for dry runs; otherwise NULL */
    const char *header; /* One more HTTP header line, or NULL */
    json_t *body;       /* JSON body, or NULL. Sending the request releases it */
    /* For access_change(), in place of `body`: fills an empty object, which is then sent. */
    int (*fill)(struct cli *cli, const char *name, json_t *body);
    /* The request is not idempotent, so it is not retried if it may have been executed. */
    bool fragile;
};

struct call;
/* Sends a request, and parses the JSON response. Unlike call_write(), it keeps numbers exact
 * (document/json/exact.h), because the JSON Schema of a rule may contain numbers of any size. Returns 0
 * or a TIERKV_ code, and reports no failure. */
int access_call(struct cli *cli, const struct call *call, json_t **ret_answer);
/* Sends the request, and parses the response. Call json_decref() on *ret_answer. */
int access_ask(struct cli *cli, struct access_request request, json_t **ret_answer);
/* Sends the request, and prints the response: as JSON with --json, otherwise by calling `print`. */
int access_show(struct cli *cli, struct access_request request, int (*print)(json_t *answer));
/* Sends a request that changes a user, a role or a rule. If the request creates an API token,
 * prints the token. Tells the user if access control is off or has just been turned on, or if some
 * cluster members have not applied the change yet. */
int access_change(struct cli *cli, struct access_request request);

int access_json_print(const json_t *answer);
/* Prints the strings of a JSON array separated by commas, or "-" if the array is empty. Returns the
 * number of bytes. If `out` is NULL, only counts them. */
int access_list_print(FILE *out, const json_t *texts);
/* Splits `text` at commas, and appends the parts to the JSON array. Returns false if a part is
 * empty or not UTF-8. */
bool access_list_split(json_t *array, const char *text);

/* Sets a string member of a request body. Fails if `text` is not UTF-8. */
int access_text_set(json_t *body, const char *member, const char *text);
/* If the flag `option` is given, reads a secret from standard input, and sets it as a string
 * member. */
int access_secret_set(const struct cli *cli, const char *option, const char *member, json_t *body);
/* If `option` is given, sets `member` to the array of all its comma-separated names. With
 * `allows_none`, an empty argument adds no name. */
int access_names_set(const struct cli *cli, const char *option, bool allows_none,
                     const char *member, json_t *body);
/* Prints the claims of a trust as the options that name them, and ends the line. */
void access_claims_print(const json_t *trust);

/* An action of a subcommand, such as `add` in `tierkv user add`. */
struct access_action {
    const char *name;
    const char *usage;
    int n_least, n_most; /* Allowed number of arguments after the name */
    /* The action modifies the cluster through access_change(), and so needs the permission `admin`.
     */
    bool changes;
    /* Runs the action. `arguments` is terminated by NULL. */
    int (*run)(struct cli *cli, char **arguments);
};

/* Runs the action that the first argument names. Refuses options that the action's `usage` does not
 * mention. `actions` ends with an entry whose name is NULL. */
int access_run(struct cli *cli, const char *verb, const struct access_action *actions,
               char **arguments, int n);

#endif
