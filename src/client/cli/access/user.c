/* tierkv user: manages users, with their passwords, roles and tokens (see
 * docs/operating/security.md). A password is never passed as an argument, because other users of
 * the machine could see it. */
#include "base/when.h"
#include "client/cli/access/access.h"
#include "client/cli/options.h"
#include "client/cli/secret.h"

#include <string.h>

/* ---- Printing users ---- */

/* Returns the earliest expiry among the user's tokens, or 0 if none of them expires. */
static uint64_t first_expiry_ms(const json_t *user)
{
    const json_t *tokens = json_object_get(user, "tokens");
    uint64_t first_ms = 0;
    for (size_t i = 0; i < json_array_size(tokens); i++) {
        const uint64_t ms = row_number(json_array_get(tokens, i), "expires_ms");
        if (ms != 0 && (first_ms == 0 || ms < first_ms)) {
            first_ms = ms;
        }
    }
    return first_ms;
}

/* The layout of `tierkv user list`. The columns for issuers and expiry appear only if needed. */
struct columns {
    int name_width, roles_width;
    int issuer_width; /* 0: no user has an issuer */
    bool has_expiry;
};

static int wider(int width, const char *text)
{
    return (int)strlen(text) > width ? (int)strlen(text) : width;
}

static struct columns columns_measure(const json_t *users)
{
    struct columns columns = {.name_width = wider(0, "name"), .roles_width = wider(0, "roles")};
    for (size_t i = 0; i < json_array_size(users); i++) {
        const json_t *user = json_array_get(users, i);
        const int roles = access_list_print(NULL, json_object_get(user, "roles"));
        columns.name_width = wider(columns.name_width, row_text(user, "name"));
        columns.roles_width = roles > columns.roles_width ? roles : columns.roles_width;
        columns.issuer_width = wider(columns.issuer_width, row_text(user, "issuer"));
        columns.has_expiry |= first_expiry_ms(user) != 0;
    }
    if (columns.issuer_width > 0) {
        columns.issuer_width = wider(columns.issuer_width, "issuer");
    }
    return columns;
}

static void user_line_print(const json_t *user, const struct columns *columns)
{
    printf("%-*s  ", columns->name_width, row_text(user, "name"));
    const int used = access_list_print(stdout, json_object_get(user, "roles"));
    const uint64_t expiry_ms = first_expiry_ms(user);
    const bool goes_on = columns->issuer_width > 0 || expiry_ms != 0;
    printf("%*s  %-8s  %-*zu", columns->roles_width - used, "",
           json_is_true(json_object_get(user, "password")) ? "yes" : "no",
           goes_on ? (int)strlen("tokens") : 0, json_array_size(json_object_get(user, "tokens")));
    if (columns->issuer_width > 0) {
        const char *issuer = row_text(user, "issuer");
        printf("  %-*s", expiry_ms != 0 ? columns->issuer_width : 0,
               *issuer != '\0' ? issuer : "-");
    }
    if (expiry_ms != 0) {
        fputs("  ", stdout);
        fputs(when_format(expiry_ms, WHEN_LOCAL).text, stdout);
    }
    putchar('\n');
}

/* Names the further sets of roles that sessions of the user may have. The note goes to standard
 * error, because scripts read the rows and columns of the output. */
static void other_roles_tell(const json_t *user)
{
    const json_t *sets = json_object_get(user, "other_roles");
    if (json_array_size(sets) == 0) {
        return;
    }
    fprintf(stderr, "tierkv: other sessions of %s may have the roles ", row_text(user, "name"));
    for (size_t i = 0; i < json_array_size(sets); i++) {
        fputs(i > 0 ? " or " : "", stderr);
        access_list_print(stderr, json_array_get(sets, i));
    }
    fputc('\n', stderr);
}

static int users_print(json_t *answer)
{
    const json_t *users = json_object_get(answer, "users");
    const struct columns columns = columns_measure(users);
    printf("%-*s  %-*s  password  tokens", columns.name_width, "name", columns.roles_width,
           "roles");
    if (columns.issuer_width > 0) {
        printf("  %-*s", columns.has_expiry ? columns.issuer_width : 0, "issuer");
    }
    puts(columns.has_expiry ? "  first expiry" : "");
    for (size_t i = 0; i < json_array_size(users); i++) {
        user_line_print(json_array_get(users, i), &columns);
    }
    const int code = cli_print_finish();
    for (size_t i = 0; i < json_array_size(users); i++) {
        other_roles_tell(json_array_get(users, i));
    }
    return code;
}

static void token_print(const json_t *token)
{
    const char *label = row_text(token, "label");
    const uint64_t expires_ms = row_number(token, "expires_ms");
    printf("token     %s%s%s", row_text(token, "id"), *label != '\0' ? "  " : "", label);
    if (expires_ms != 0) {
        fputs(expires_ms > cli_now_ms(CLOCK_REALTIME) ? "  expires " : "  expired ", stdout);
        fputs(when_format(expires_ms, WHEN_LOCAL).text, stdout);
    }
    putchar('\n');
}

static int user_print(json_t *user)
{
    printf("name      %s\nroles     ", row_text(user, "name"));
    access_list_print(stdout, json_object_get(user, "roles"));
    printf("\npassword  %s\n", json_is_true(json_object_get(user, "password")) ? "yes" : "no");
    if (*row_text(user, "issuer") != '\0') {
        printf("issuer    %s\n", row_text(user, "issuer"));
    }
    const json_t *tokens = json_object_get(user, "tokens");
    for (size_t i = 0; i < json_array_size(tokens); i++) {
        token_print(json_array_get(tokens, i));
    }
    const int code = cli_print_finish();
    other_roles_tell(user);
    return code;
}

static int user_list(struct cli *cli, char **)
{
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
        code = cli_fail(CLI_FAILED, "the two passwords differ; nothing was changed");
    }
    secret_free(again);
    return code;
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
    if (from_input || !asks) {
        return access_secret_set(cli, "password-stdin", "password", body);
    }
    char *password = NULL;
    int code = password_ask(name, &password);
    if (code == CLI_OK) {
        code = access_text_set(body, "password", password);
    }
    secret_free(password);
    return code;
}

/* ---- Actions that change a user ---- */

static int user_put(struct cli *cli, const char *name, bool asks, struct access_request request)
{
    request.method = "PUT";
    request.body = json_object();
    if (request.body == NULL) {
        return cli_no_memory();
    }
    int code = access_names_set(cli, "role", true, "roles", request.body);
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
    /* A proxy would turn DELETE /users/NAME/roles/.. into the removal of the user. */
    if (part != NULL && (strcmp(arguments[1], ".") == 0 || strcmp(arguments[1], "..") == 0)) {
        return cli_usage_error(
            "a proxy would apply this to the whole user. Set the roles with user "
            "set NAME --role ROLES, or name another role or token than ",
            arguments[1]);
    }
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

/* Fills the request body for a new token from --ttl, --label and --secret-stdin. Returns an exit
 * code. */
static int token_body_fill(struct cli *cli, const char *, json_t *body)
{
    if (cli->ttl_ms != 0 &&
        json_object_set_new(body, "ttl_ms", json_integer((json_int_t)cli->ttl_ms)) != 0) {
        return cli_no_memory();
    }
    const char *label = cli_item(cli, "label");
    if (label != NULL) {
        const int code = access_text_set(body, "label", label);
        if (code != CLI_OK) {
            return code;
        }
    }
    return access_secret_set(cli, "secret-stdin", "secret", body);
}

static int token_add(struct cli *cli, char **arguments)
{
    return access_change(cli, (struct access_request){.method = "POST",
                                                      .kind = "users",
                                                      .name = arguments[0],
                                                      .part = "tokens",
                                                      .fill = token_body_fill,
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
        {"token", "NAME [--label TEXT] [--ttl TIME] [--secret-stdin]", 1, 1, true, token_add},
        {"remove-token", "NAME ID", 2, 2, true, token_remove},
        {0},
    };
    return access_run(cli, "user", actions, arguments, n);
}
