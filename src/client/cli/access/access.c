/* Shared code of the commands for users, roles, issuers and rules: chooses the action, sends its
 * JSON request, and prints the response. */
#include "client/cli/access/access.h"

#include "client/cli/options.h"
#include "client/cli/secret.h"
#include "client/library/call.h"
#include "document/json/exact.h"

#include <stdlib.h>
#include <string.h>

/* ---- Comma-separated lists ---- */

int access_list_print(FILE *out, const json_t *texts)
{
    size_t used = 0;
    for (size_t i = 0; i == 0 || i < json_array_size(texts); i++) {
        const char *text = json_string_value(json_array_get(texts, i));
        text = text != NULL ? text : "-";
        used += strlen(text) + (i > 0);
        if (out != NULL) {
            fprintf(out, "%s%s", i > 0 ? "," : "", text);
        }
    }
    return (int)used;
}

bool access_list_split(json_t *array, const char *text)
{
    for (;; text++) {
        const size_t n = strcspn(text, ",");
        if (n == 0 || json_array_append_new(array, json_stringn(text, n)) != 0) {
            return false;
        }
        text += n;
        if (*text == '\0') {
            return true;
        }
    }
}

int access_names_set(const struct cli *cli, const char *option, bool allows_none,
                     const char *member, json_t *body)
{
    if (cli_item(cli, option) == NULL) {
        return CLI_OK;
    }
    json_t *names = json_array();
    if (json_object_set_new(body, member, names) != 0) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < cli->n_items; i++) {
        const struct cli_item *item = &cli->items[i];
        if (strcmp(item->option, option) == 0 && !(allows_none && *item->text == '\0') &&
            !access_list_split(names, item->text)) {
            return cli_fail(
                CLI_USAGE, "--%s must be names with commas between them, not %s; see tierkv --help",
                option, item->text);
        }
    }
    return CLI_OK;
}

/* ---- Strings and claims ---- */

int access_text_set(json_t *body, const char *member, const char *text)
{
    if (json_object_set_new(body, member, json_string(text)) != 0) {
        return cli_fail(CLI_USAGE, "the %s is not UTF-8", member);
    }
    return CLI_OK;
}

int access_secret_set(const struct cli *cli, const char *option, const char *member, json_t *body)
{
    if (cli_item(cli, option) == NULL) {
        return CLI_OK;
    }
    char *secret = NULL;
    int code = secret_read("-", &secret);
    if (code == CLI_OK) {
        code = access_text_set(body, member, secret);
    }
    secret_free(secret);
    return code;
}

void access_claims_print(const json_t *trust)
{
    json_t *claims = json_object_get(trust, "claims");
    const char *name;
    const json_t *value;
    json_object_foreach(claims, name, value)
    {
        printf(" --claim %s=%s", cli_line_of(name).text,
               cli_line(json_string_value(value), json_string_length(value), SIZE_MAX).text);
    }
    const char *cause = json_string_value(json_object_get(trust, "disabled"));
    if (cause != NULL) {
        printf("  # disabled: %s", cli_line_of(cause).text);
    }
    putchar('\n');
}

/* ---- Sending requests and printing their responses ---- */

/* Builds the path and query of the request. The segments are percent-encoded, because a name may
 * contain any character, even a slash. The caller must free() the result. Returns NULL if out of
 * memory. */
static char *target_make(const struct access_request *request)
{
    const char *const parts[] = {request->kind, request->name, request->part, request->item, NULL};
    const char *query = request->query != NULL ? request->query : "";
    size_t size = strlen(query) + 1;

    for (const char *const *part = parts; *part != NULL; part++) {
        size += 1 + 3 * strlen(*part);
    }
    char *target = malloc(size), *end = target;
    if (target == NULL) {
        return NULL;
    }
    for (const char *const *part = parts; *part != NULL; part++) {
        end = endpoint_escape(stpcpy(end, "/"), *part, strlen(*part), "");
    }
    stpcpy(end, query);
    return target;
}

int access_call(struct cli *cli, const struct call *call, json_t **ret_answer)
{
    struct exchange_answer answer;
    const int status = call_run(cli->client, call, &answer);
    if (status != 0) {
        return status;
    }
    json_t *root =
        json_exact_load(answer.body != NULL ? answer.body : "", answer.body_len, 0, NULL);
    exchange_answer_free(&answer);
    if (root == NULL) {
        return call_fail(cli->client, TIERKV_PROTOCOL, "the answer is no JSON");
    }
    *ret_answer = root;
    return 0;
}

int access_ask(struct cli *cli, struct access_request request, json_t **ret_answer)
{
    char *target = target_make(&request);
    char *body = NULL;
    if (request.body != NULL) {
        body = json_exact_dump(request.body);
    }
    const bool write =
        request.method != NULL && request.query == NULL && strcmp(request.kind, "login") != 0;
    int status = TIERKV_NO_MEMORY;
    if (target != NULL && (body != NULL) == (request.body != NULL)) {
        status =
            access_call(cli,
                        &(struct call){.method = request.method != NULL ? request.method : "GET",
                                       .target = target,
                                       .body = body,
                                       .body_len = body != NULL ? strlen(body) : 0,
                                       .content_type = "application/json",
                                       .header = request.header,
                                       .write = write,
                                       .once = write && !request.fragile,
                                       .fragile = request.fragile},
                        ret_answer);
    }
    json_decref(request.body);
    secret_free(body);
    free(target);
    return cli_report(cli, status);
}

int access_json_print(const json_t *answer)
{
    char *text = json_exact_dump(answer);
    int code;
    if (text != NULL) {
        code = cli_print_text(text);
    } else {
        code = cli_no_memory();
    }
    free(text);
    return code;
}

int access_show(struct cli *cli, struct access_request request, int (*print)(json_t *answer))
{
    json_t *answer = NULL;
    int code = access_ask(cli, request, &answer);
    if (code == CLI_OK) {
        if (cli->json) {
            code = access_json_print(answer);
        } else {
            code = print(answer);
        }
    }
    json_decref(answer);
    return code;
}

/* After a change, tells the user if access control is off or has just been turned on, and which
 * members have not applied the change yet. */
static void consequences_tell(const struct cli *cli, const json_t *answer)
{
    const bool enabled = json_is_true(json_object_get(answer, "enabled"));
    const json_t *lagging = json_object_get(answer, "lagging");
    if (enabled && cli->was_unchecked) {
        fputs("tierkv: rights are checked from now on: each client needs a certificate, a token, "
              "or a user and password\n",
              stderr);
    } else if (!enabled && cli->was_unchecked) {
        fputs("tierkv: rights are not checked yet. That begins with the first administrator "
              "(tierkv user add NAME --role root), or again with tierkv auth enable\n",
              stderr);
    } else if (!enabled) {
        fputs("tierkv: rights are not checked, until tierkv auth enable\n", stderr);
    }
    if (json_array_size(lagging) > 0) {
        fputs("tierkv: the change is made, but these members lag, and may answer stale reads by "
              "the old rights: ",
              stderr);
        access_list_print(stderr, lagging);
        fputc('\n', stderr);
    }
}

static void warnings_tell(const json_t *answer)
{
    const json_t *warnings = json_object_get(answer, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        const char *text = json_string_value(json_array_get(warnings, i));
        fprintf(stderr, "tierkv: warning: %s\n", text != NULL ? text : "");
    }
}

int access_change(struct cli *cli, struct access_request request)
{
    if (request.fill != NULL) {
        request.body = json_object();
        if (request.body == NULL) {
            return cli_no_memory();
        }
        const int filled = request.fill(cli, request.name, request.body);
        if (filled != CLI_OK) {
            json_decref(request.body);
            return filled;
        }
    }
    json_t *answer = NULL;
    int code = access_ask(cli, request, &answer);
    if (code == CLI_OK) {
        const char *token = row_text(answer, "token");
        if (cli->json) {
            code = access_json_print(answer);
        } else if (*token != '\0') {
            code = cli_print_text(token);
        }
        warnings_tell(answer);
        consequences_tell(cli, answer);
    }
    json_decref(answer);
    return code;
}

/* ---- Choosing and running an action, such as `add` in `tierkv user add` ---- */

static bool usage_has(const char *usage, const char *option)
{
    const size_t n = strlen(option);
    for (const char *at = usage; (at = strstr(at, "--")) != NULL; at += 2) {
        if (strncmp(at + 2, option, n) == 0 && strchr(" ]|", at[2 + n]) != NULL) {
            return true;
        }
    }
    return false;
}

static bool arguments_fit(const struct access_action *action, char **arguments, int n)
{
    if (n < action->n_least || n > action->n_most) {
        return false;
    }
    const bool may_be_empty = strncmp(action->usage, "PREFIX", strlen("PREFIX")) == 0;
    for (int i = 0; i < n; i++) {
        if (!may_be_empty && *arguments[i] == '\0') {
            return false;
        }
    }
    return true;
}

int access_run(struct cli *cli, const char *verb, const struct access_action *actions,
               char **arguments, int n)
{
    const struct access_action *action = actions;
    while (action->name != NULL && strcmp(action->name, arguments[0]) != 0) {
        action++;
    }
    if (action->name == NULL) {
        return cli_fail(CLI_USAGE, "%s has no action %s; see tierkv %s --help", verb, arguments[0],
                        verb);
    }
    const char *option;
    for (size_t i = 0; (option = cli_option_given(i)) != NULL; i++) {
        if (!usage_has(action->usage, option)) {
            return cli_option_refuse(verb, action->name, option);
        }
    }
    if (!arguments_fit(action, arguments + 1, n - 1)) {
        return cli_fail(CLI_USAGE, "it is: tierkv %s %s %s", verb, action->name, action->usage);
    }
    /* Before a change, ask whether access control is on. A user who may not make the change already
     * fails here, before typing a new password. */
    json_t *before = NULL;
    int code = CLI_OK;
    if (action->changes) {
        code = access_ask(cli, (struct access_request){.kind = "auth"}, &before);
    }
    cli->was_unchecked = json_is_false(json_object_get(before, "enabled"));
    json_decref(before);
    if (code != CLI_OK) {
        return code;
    }
    return action->run(cli, arguments + 1);
}
