/* Collects the credentials and TLS files of the command line, and opens clients with them.
 *
 * An option takes precedence over an environment variable. A token, an ID token and a user exclude
 * each other, so an option for one of them disables the environment variables of all.
 */
#include "client/cli/identity.h"

#include "base/utf8.h"
#include "client/cli/input_file.h"
#include "client/cli/options.h"
#include "client/cli/secret.h"
#include "client/library/call.h"

#include <stdlib.h>
#include <string.h>

static void files_complete(struct tierkv_security *security)
{
    if (security->authority == NULL) {
        security->authority = cli_variable("TIERKV_AUTHORITY", NULL);
    }
    if (security->certificate == NULL) {
        security->certificate = cli_variable("TIERKV_CERTIFICATE", NULL);
    }
    if (security->key == NULL && security->certificate != NULL) {
        security->key = cli_variable("TIERKV_KEY_FILE", NULL);
    }
}

/* Returns how many ways to authenticate the command line has, not counting a certificate. */
static int names_count(const struct cli *cli)
{
    const struct tierkv_security *security = &cli->security;
    return (security->token != NULL) + (cli->token_file != NULL) +
           (security->id_token_file != NULL) + (security->user != NULL);
}

/* Takes the first of the environment variables that is set, unless an option was given. A token
 * comes first, so that the session token from `tierkv login` replaces the other credentials. */
static void names_complete(struct cli *cli)
{
    struct tierkv_security *security = &cli->security;
    const struct {
        const char *name;
        const char **value;
    } variables[] = {
        {"TIERKV_TOKEN", &security->token},
        {"TIERKV_TOKEN_FILE", &cli->token_file},
        {"TIERKV_ID_TOKEN_FILE", &security->id_token_file},
        {"TIERKV_USER", &security->user},
    };
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]) && names_count(cli) == 0; i++) {
        *variables[i].value = cli_variable(variables[i].name, NULL);
    }
}

void identity_login_complete(struct cli *cli)
{
    struct tierkv_security *security = &cli->security;
    if (security->user == NULL && security->id_token_file == NULL) {
        security->id_token_file = cli_variable("TIERKV_ID_TOKEN_FILE", NULL);
    }
    if (security->user == NULL && security->id_token_file == NULL) {
        security->user = cli_variable("TIERKV_USER", NULL);
    }
}

/* Gets the user's password from the first of: --password-file, TIERKV_PASSWORD,
 * TIERKV_PASSWORD_FILE, and the terminal. Returns an exit code. */
static int password_complete(struct cli *cli, bool may_ask)
{
    struct tierkv_security *security = &cli->security;
    if (strchr(security->user, ':') != NULL) {
        return cli_usage_error("--user is only the name, without a colon; the password belongs "
                               "into TIERKV_PASSWORD or a --password-file. A user whose name has a "
                               "colon needs a token or a certificate",
                               "");
    }
    const char *file = cli->password_file;
    if (file == NULL && (security->password = cli_variable("TIERKV_PASSWORD", NULL)) != NULL) {
        return CLI_OK;
    }
    file = file != NULL ? file : cli_variable("TIERKV_PASSWORD_FILE", NULL);
    if (file == NULL && !(may_ask && secret_has_terminal())) {
        return cli_usage_error("--user needs a password: set TIERKV_PASSWORD, or name a "
                               "--password-file",
                               "");
    }
    int code;
    if (file != NULL) {
        code = secret_read(file, &cli->secret);
    } else {
        code = secret_ask("Password of", security->user, &cli->secret);
    }
    security->password = cli->secret;
    cli->password_file = file;
    return code;
}

/* Checks the text of --by or --note, and returns false if it is not UTF-8. A text that is too long
 * only causes a warning, and is truncated later. It may be a commit message that a CI job passes on
 * and cannot change. */
static bool remark_check(const struct cli *cli, const char *option, size_t bytes_max)
{
    const char *text = cli_item(cli, option);
    const size_t n = text != NULL ? strlen(text) : 0;
    if (n > 0 && utf8_prefix(text, n) < n) {
        fprintf(stderr, "tierkv: --%s is not UTF-8\n", option);
        return false;
    }
    if (n > bytes_max) {
        fprintf(stderr, "tierkv: warning: --%s has %zu bytes; the history keeps the first %zu\n",
                option, n, utf8_prefix(text, bytes_max));
    }
    return true;
}

static int remarks_check(const struct cli *cli)
{
    if (cli_item(cli, "by") != NULL &&
        (cli_copy_options.from_etcd != NULL || cli_copy_options.from_consul != NULL)) {
        return cli_usage_error("a copy from etcd or Consul records its source as the author; use "
                               "--note instead of --by",
                               "");
    }
    return remark_check(cli, "by", CALL_BY_BYTES_MAX) &&
                   remark_check(cli, "note", CALL_NOTE_BYTES_MAX)
               ? CLI_OK
               : CLI_USAGE;
}

/* Writes an HTTP header line of `name` and `text` to `header`, unless `text` is empty. The text is
 * truncated to `bytes_max`, and percent-encoded so that it may even contain line breaks. */
static void remark_encode(char *header, const char *name, const char *text, size_t bytes_max)
{
    if (text == NULL || *text == '\0') {
        return;
    }
    const size_t n = utf8_prefix(text, strnlen(text, bytes_max));
    endpoint_escape(stpcpy(header, name), text, n, "");
}

void identity_remarks_set(struct tierkv_client *client, const char *by, const char *note)
{
    remark_encode(client->by, "tierkv-by: ", by, CALL_BY_BYTES_MAX);
    remark_encode(client->note, "tierkv-note: ", note, CALL_NOTE_BYTES_MAX);
}

int identity_read(struct cli *cli, bool may_ask)
{
    struct tierkv_security *security = &cli->security;
    security->size = sizeof(*security);
    if (remarks_check(cli) != CLI_OK) {
        return CLI_USAGE;
    }
    if (names_count(cli) > 1) {
        return cli_usage_error(security->id_token_file != NULL
                                   ? "--id-token-file excludes --token, --token-file and a user"
                                   : "give only one of --token, --token-file and --user",
                               "");
    }
    if (security->id_token_file != NULL && *security->id_token_file == '\0') {
        return cli_usage_error("--id-token-file is empty", "");
    }
    if (security->token != NULL && *security->token == '\0') {
        /* An empty token would be ignored, and a client certificate would be used instead. */
        return cli_usage_error("--token is empty", "");
    }
    files_complete(security);
    names_complete(cli);
    if (security->id_token_file != NULL && strcmp(security->id_token_file, "-") == 0) {
        security->id_token_file = "/dev/stdin";
    }
    if (security->key != NULL && security->certificate == NULL) {
        return cli_usage_error("--key is the key file of a --certificate, which is missing", "");
    }
    if (input_file_pem_admit(&security->authority) != CLI_OK ||
        input_file_pem_admit(&security->certificate) != CLI_OK ||
        input_file_pem_admit(&security->key) != CLI_OK) {
        return CLI_FAILED;
    }
    if (security->user != NULL && *security->user != '\0') {
        return password_complete(cli, may_ask);
    }
    if (cli->password_file != NULL) {
        return cli_usage_error(
            "--password-file is the password of a --user; a new password comes by --password-stdin",
            "");
    }
    if (cli->token_file != NULL) {
        const int code = secret_read(cli->token_file, &cli->secret);
        if (code != CLI_OK) {
            return code;
        }
        secret_token_trim(cli->secret);
        security->token = cli->secret;
    }
    for (const char *at = security->token; at != NULL && *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || *at == 0x7f) {
            return cli_usage_error("the token has a control character, such as a line break", "");
        }
    }
    return CLI_OK;
}

void identity_close(struct cli *cli)
{
    secret_free(cli->secret);
    cli->secret = NULL;
}

static void wait_tell(const char *reason)
{
    fprintf(stderr, "tierkv: waiting: %s\n", reason);
}

/* Gives a further client the session of cli->client. The ID token may have expired by now. */
static void session_join(const struct cli *cli, struct tierkv_client *client)
{
    if (cli->client != NULL && cli->client != client && cli->client->session != NULL) {
        session_close(client->session);
        client->session = session_share(cli->client->session);
    }
}

int identity_client_open(const struct cli *cli, const char *endpoints, uint64_t timeout_ms,
                         struct tierkv_client **ret_client)
{
    const struct tierkv_client_options options = {.endpoints = endpoints,
                                                  .timeout_ms = (uint32_t)timeout_ms};
    const int status = tierkv_client_open_secure(&options, &cli->security, ret_client);
    if (status == 0) {
        const bool has_password = cli->password_file != NULL;
        (*ret_client)->wait_tell = wait_tell;
        if (cli->client != NULL) {
            /* Only the user's own endpoints can allow plain HTTP. */
            (*ret_client)->credentials.needs_remote_tls = cli->client->credentials.needs_remote_tls;
        }
        session_join(cli, *ret_client);
        identity_remarks_set(*ret_client, cli_item(cli, "by"), cli_item(cli, "note"));
        rotation_begin(*ret_client,
                       (struct rotation){
                           .secret_path = has_password ? cli->password_file : cli->token_file,
                           .user = has_password ? cli->security.user : NULL,
                           .secret_load = secret_reload,
                           .is_patient = cli->follow,
                           .has_worked = cli->client != NULL && cli->client->rotation.has_worked});
    }
    return status;
}

int identity_connect(struct cli *cli)
{
    const int code = identity_read(cli, true);
    if (code != CLI_OK) {
        return code;
    }
    const int status = identity_client_open(cli, cli->endpoints, cli->timeout_ms, &cli->client);
    if (status == TIERKV_INVALID) {
        return cli_usage_error("--endpoints must be HOST:PORT[,HOST:PORT]..., not ",
                               cli->endpoints);
    }
    return cli_report(cli, status);
}
