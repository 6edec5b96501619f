/* tierkv user: manages users, with their passwords, roles and tokens (see
 * docs/operating/security.md). A password is never passed as an argument, because other users of
 * the machine could see it. */
#include "client/cli/access/access.h"
#include "client/cli/options.h"
#include "client/cli/secret.h"

#include <string.h>

/* ---- Printing users ---- */

static int users_print(json_t *answer)
{
    const json_t *users = json_object_get(answer, "users");
    int name_width = (int)strlen("name"), roles_width = (int)strlen("roles");
    for (size_t i = 0; i < json_array_size(users); i++) {
        const json_t *user = json_array_get(users, i);
        const int name = (int)strlen(row_text(user, "name"));
        const int roles = access_list_print(NULL, json_object_get(user, "roles"));
        name_width = name > name_width ? name : name_width;
        roles_width = roles > roles_width ? roles : roles_width;
    }
    printf("%-*s  %-*s  password  tokens\n", name_width, "name", roles_width, "roles");
    for (size_t i = 0; i < json_array_size(users); i++) {
        const json_t *user = json_array_get(users, i);
        printf("%-*s  ", name_width, row_text(user, "name"));
        const int used = access_list_print(stdout, json_object_get(user, "roles"));
        printf("%*s  %-8s  %zu\n", roles_width - used, "",
               json_is_true(json_object_get(user, "password")) ? "yes" : "no",
               json_array_size(json_object_get(user, "tokens")));
    }
    return cli_print_finish();
}

static int user_print(json_t *user)
{
    printf("name      %s\nroles     ", row_text(user, "name"));
    access_list_print(stdout, json_object_get(user, "roles"));
    printf("\npassword  %s\n", json_is_true(json_object_get(user, "password")) ? "yes" : "no");
    const json_t *tokens = json_object_get(user, "tokens");
    for (size_t i = 0; i < json_array_size(tokens); i++) {
        const json_t *token = json_array_get(tokens, i);
        const char *label = row_text(token, "label");
        printf("token     %s%s%s\n", row_text(token, "id"), *label != '\0' ? "  " : "", label);
    }
    return cli_print_finish();
}

static int user_list(struct cli *cli, char **arguments)
{
    (void)arguments;
    return access_show(cli, (struct access_request){.kind = "users"}, users_print);
}

static int user_show(struct cli *cli, char **arguments)
{
    return access_show(cli, (struct access_request){.kind = "users", .name = arguments[0]},
                       user_print);
}

/* ---- Building request bodies ---- */

static int password_ask(const char *name, char **ret_password)
{
    if (!secret_has_terminal()) {
        return cli_usage_error("there is no terminal to ask for the new password: give "
                               "--password-stdin or --no-password",
                               "");
    }
    char *again = NULL;
    int code = secret_ask("New password of", name, ret_password);
    if (code != CLI_OK) {
        return code;
    }
    code = secret_ask("Again the new password of", name, &again);
    if (code == CLI_OK && strcmp(*ret_password, again) != 0) {
        fputs("tierkv: the two passwords differ; nothing was changed\n", stderr);
        code = CLI_FAILED;
    }
    secret_free(again);
    return code;
}

static int text_set(json_t *body, const char *member, const char *text)
{
    if (json_object_set_new(body, member, json_string(text)) != 0) {
        fprintf(stderr, "tierkv: the %s is not UTF-8\n", member);
        return CLI_USAGE;
    }
    return CLI_OK;
}

/* Sets the password in the request body, according to --no-password or --password-stdin. Without
 * these options, prompts on the terminal if `asks` is set, and otherwise leaves the body unchanged.
 */
static int password_set(const struct cli *cli, const char *name, bool asks, json_t *body)
{
    const bool from_input = cli_item(cli, "password-stdin") != NULL;
    if (cli_item(cli, "no-password") != NULL) {
        if (from_input) {
            return cli_usage_error("--no-password excludes --password-stdin", "");
        }
        if (json_object_set_new(body, "password", json_null()) != 0) {
            return cli_no_memory();
        }
        return CLI_OK;
    }
    if (!from_input && !asks) {
        return CLI_OK;
    }
    char *password = NULL;
    int code;
    if (from_input) {
        code = secret_read("-", &password);
    } else {
        code = password_ask(name, &password);
    }
    if (code == CLI_OK) {
        code = text_set(body, "password", password);
    }
    secret_free(password);
    return code;
}

static int roles_set(const struct cli *cli, json_t *body)
{
    if (cli_item(cli, "role") == NULL) {
        return CLI_OK;
    }
    json_t *roles = json_array();
    if (json_object_set_new(body, "roles", roles) != 0) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < cli->n_items; i++) {
        const struct cli_item *item = &cli->items[i];
        if (strcmp(item->option, "role") == 0 && *item->text != '\0' &&
            !access_list_split(roles, item->text)) {
            return cli_usage_error("--role must be names with commas between them, not ",
                                   item->text);
        }
    }
    return CLI_OK;
}

/* ---- Actions that change a user ---- */

static int user_put(struct cli *cli, const char *name, bool asks, struct access_request request)
{
    request.method = "PUT";
    request.body = json_object();
    if (request.body == NULL) {
        return cli_no_memory();
    }
    int code = roles_set(cli, request.body);
    if (code == CLI_OK) {
        code = password_set(cli, name, asks, request.body);
    }
    if (code != CLI_OK) {
        json_decref(request.body);
        return code;
    }
    return access_change(cli, request);
}

static int user_add(struct cli *cli, char **arguments)
{
    return user_put(
        cli, arguments[0], strcmp(arguments[0], "anonymous") != 0,
        (struct access_request){
            .kind = "users", .name = arguments[0], .header = "If-None-Match: *", .fragile = true});
}

static int user_set(struct cli *cli, char **arguments)
{
    return user_put(cli, arguments[0], false,
                    (struct access_request){.kind = "users", .name = arguments[0]});
}

/* Runs `tierkv user password`. A user who has authenticated with a password sets a new one through
 * /whoami/password, which does not need the right `admin`. */
static int user_password(struct cli *cli, char **arguments)
{
    json_t *self = NULL;
    int code = access_ask(cli, (struct access_request){.kind = "whoami"}, &self);
    if (code != CLI_OK) {
        return code;
    }
    const char *own = row_text(self, "user"), *by = row_text(self, "by");
    const char *name = arguments[0] != NULL ? arguments[0] : own;
    if (arguments[0] == NULL && strcmp(by, "none") == 0) {
        code = cli_usage_error("user password needs a NAME, or your own as --user", "");
    } else if (strcmp(name, own) == 0 && strcmp(by, "password") == 0 &&
               cli_item(cli, "no-password") == NULL) {
        code = user_put(
            cli, name, true,
            (struct access_request){.kind = "whoami", .name = "password", .fragile = true});
    } else {
        code = user_put(
            cli, name, true,
            (struct access_request){.kind = "users", .name = name, .header = "If-Match: *"});
    }
    json_decref(self);
    return code;
}

static int part_change(struct cli *cli, const char *method, const char *part, char **arguments)
{
    return access_change(cli, (struct access_request){.method = method,
                                                      .kind = "users",
                                                      .name = arguments[0],
                                                      .part = part,
                                                      .item = arguments[1],
                                                      .fragile = strcmp(method, "DELETE") == 0});
}

static int user_remove(struct cli *cli, char **arguments)
{
    return part_change(cli, "DELETE", NULL, arguments);
}

static int user_grant(struct cli *cli, char **arguments)
{
    return part_change(cli, "PUT", "roles", arguments);
}

static int user_revoke(struct cli *cli, char **arguments)
{
    return part_change(cli, "DELETE", "roles", arguments);
}

static int token_remove(struct cli *cli, char **arguments)
{
    return part_change(cli, "DELETE", "tokens", arguments);
}

/* Fills the request body for a new token from --label and --secret-stdin. Returns an exit code. */
static int token_body_fill(const struct cli *cli, json_t *body)
{
    const char *label = cli_item(cli, "label");
    if (label != NULL) {
        const int code = text_set(body, "label", label);
        if (code != CLI_OK) {
            return code;
        }
    }
    if (cli_item(cli, "secret-stdin") == NULL) {
        return CLI_OK;
    }
    char *secret = NULL;
    int code = secret_read("-", &secret);
    if (code == CLI_OK) {
        code = text_set(body, "secret", secret);
    }
    secret_free(secret);
    return code;
}

static int token_add(struct cli *cli, char **arguments)
{
    json_t *body = json_object();
    if (body == NULL) {
        return cli_no_memory();
    }
    const int code = token_body_fill(cli, body);
    if (code != CLI_OK) {
        json_decref(body);
        return code;
    }
    return access_change(cli, (struct access_request){.method = "POST",
                                                      .kind = "users",
                                                      .name = arguments[0],
                                                      .part = "tokens",
                                                      .body = body,
                                                      .fragile = true});
}

#define PASSWORD_OPTIONS "[--no-password|--password-stdin]"

int cli_run_user(struct cli *cli, char **arguments, int n)
{
    static const struct access_action actions[] = {
        {"add", "NAME [--role ROLE]... " PASSWORD_OPTIONS, 1, 1, true, user_add},
        {"set", "NAME [--role ROLE]... " PASSWORD_OPTIONS, 1, 1, true, user_set},
        {"list", "", 0, 0, false, user_list},
        {"show", "NAME", 1, 1, false, user_show},
        {"remove", "NAME", 1, 1, true, user_remove},
        {"password", "[NAME] " PASSWORD_OPTIONS, 0, 1, false, user_password},
        {"grant", "NAME ROLE", 2, 2, true, user_grant},
        {"revoke", "NAME ROLE", 2, 2, true, user_revoke},
        {"token", "NAME [--label TEXT] [--secret-stdin]", 1, 1, true, token_add},
        {"remove-token", "NAME ID", 2, 2, true, token_remove},
        {0},
    };
    return access_run(cli, "user", actions, arguments, n);
}
