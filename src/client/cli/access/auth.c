/* tierkv auth turns access control on or off, tierkv login prints a session token, tierkv
 * logout ends its session, and tierkv whoami shows the client's user and roles. See docs/operating/security.md. */
#include "client/cli/access/access.h"
#include "client/cli/identity.h"
#include "client/cli/options.h"
#include "client/cli/secret.h"
#include "client/library/call.h"

#include <string.h>

static int auth_print(json_t *answer)
{
    return cli_print_text(json_is_true(json_object_get(answer, "enabled")) ? "enabled"
                                                                           : "disabled");
}

static int auth_set(struct cli *cli, bool enabled)
{
    json_t *body = json_pack("{sb}", "enabled", enabled);
    if (body == NULL) {
        return cli_no_memory();
    }
    return access_change(cli,
                         (struct access_request){.method = "PUT", .kind = "auth", .body = body});
}

static int auth_enable(struct cli *cli, char **)
{
    return auth_set(cli, true);
}

static int auth_disable(struct cli *cli, char **)
{
    return auth_set(cli, false);
}

int cli_run_auth(struct cli *cli, char **arguments, int n)
{
    static const struct access_action actions[] = {
        {"enable", "", 0, 0, true, auth_enable},
        {"disable", "", 0, 0, true, auth_disable},
        {0},
    };
    if (n == 0) {
        return access_show(cli, (struct access_request){.kind = "auth"}, auth_print);
    }
    return access_run(cli, "auth", actions, arguments, n);
}

static int login_print(json_t *answer)
{
    return cli_print_text(row_text(answer, "token"));
}

static int id_token_login(struct cli *cli)
{
    struct exchange_answer answer;
    const int status = session_sign_in(cli->client, &answer);
    if (status != 0) {
        return cli_report(cli, status);
    }
    json_t *root = row_json_load(answer.body, answer.body_len);
    secret_free(answer.body);
    int code;
    if (cli->json) {
        code = access_json_print(root);
    } else {
        code = login_print(root);
    }
    json_decref(root);
    return code;
}

/* Runs `tierkv login`: logs in with a password or an ID token, and prints the session token. */
int cli_run_login(struct cli *cli, char **arguments, int n)
{
    struct tierkv_security *security = &cli->security;
    if (n > 0) {
        security->user = arguments[0];
    }
    identity_login_complete(cli);
    if (security->id_token_file == NULL && (security->user == NULL || *security->user == '\0')) {
        return cli_usage_error("login needs the name of a user, or --id-token-file", "");
    }
    const int code = identity_connect(cli);
    if (code != CLI_OK) {
        return code;
    }
    if (security->id_token_file != NULL) {
        return id_token_login(cli);
    }
    return access_show(
        cli, (struct access_request){.method = "POST", .kind = "login", .body = json_object()},
        login_print);
}

int cli_run_logout(struct cli *cli, char **, int)
{
    if (cli->client->session != NULL) {
        return cli_usage_error("logout needs a session token: with --id-token-file, each command "
                               "has a session of its own",
                               "");
    }
    return access_change(
        cli, (struct access_request){.method = "POST", .kind = "logout", .body = json_object()});
}

static int whoami_print(json_t *answer)
{
    /* A node reports each session as "password", but a user of an issuer has no password. */
    const bool has_issuer = *row_text(answer, "issuer") != '\0';
    printf("user     %s\nby       %s\nroles    ", row_text(answer, "user"),
           has_issuer ? "ID token" : row_text(answer, "by"));
    access_list_print(stdout, json_object_get(answer, "roles"));
    if (has_issuer) {
        printf("\nissuer   %s", row_text(answer, "issuer"));
    }
    printf("\nchecked  %s\n", json_is_true(json_object_get(answer, "checked"))
                                  ? "yes"
                                  : "no: this client may do everything");
    return cli_print_finish();
}

int cli_run_whoami(struct cli *cli, char **, int)
{
    return access_show(cli, (struct access_request){.kind = "whoami"}, whoami_print);
}
