/* tierkv auth turns access control on or off, tierkv login prints a session token, and tierkv
 * whoami shows the client's user and roles. See docs/operating/security.md. */
#include "client/cli/access/access.h"
#include "client/cli/identity.h"
#include "client/cli/options.h"

#include <stdlib.h>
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

static int auth_enable(struct cli *cli, char **arguments)
{
    (void)arguments;
    return auth_set(cli, true);
}

static int auth_disable(struct cli *cli, char **arguments)
{
    (void)arguments;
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

/* Runs `tierkv login`: logs in with a password, and prints the session token. The user name is set
 * before connecting, because that makes the client ignore an earlier token in the environment. */
int cli_run_login(struct cli *cli, char **arguments, int n)
{
    struct tierkv_security *security = &cli->security;
    security->user = n > 0                    ? arguments[0]
                     : security->user != NULL ? security->user
                                              : getenv("TIERKV_USER");
    if (security->user == NULL || *security->user == '\0') {
        return cli_usage_error("login needs the name of a user", "");
    }
    const int code = identity_connect(cli);
    if (code != CLI_OK) {
        return code;
    }
    return access_show(
        cli, (struct access_request){.method = "POST", .kind = "login", .body = json_object()},
        login_print);
}

static int whoami_print(json_t *answer)
{
    printf("user     %s\nby       %s\nroles    ", row_text(answer, "user"), row_text(answer, "by"));
    access_list_print(stdout, json_object_get(answer, "roles"));
    printf("\nchecked  %s\n", json_is_true(json_object_get(answer, "checked"))
                                  ? "yes"
                                  : "no: this client may do everything");
    return cli_print_finish();
}

int cli_run_whoami(struct cli *cli, char **arguments, int n)
{
    (void)arguments;
    (void)n;
    return access_show(cli, (struct access_request){.kind = "whoami"}, whoami_print);
}
