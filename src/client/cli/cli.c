/* Helpers for all subcommands (verbs) of tierkv: error messages, exit codes and the clock. Nothing
 * here calls a subcommand. */
#include "client/cli/cli.h"

#include "client/library/call.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* Whether a node has refused a token that is a JWT. A JWT begins with {" in Base64. */
static bool is_misplaced_jwt(const struct cli *cli)
{
    const char *token = cli->security.token;
    return cli->client != NULL && cli->client->status == 401 && token != NULL &&
           strncmp(token, "eyJ", 3) == 0 && strchr(token, '.') != strrchr(token, '.');
}

int cli_fail(int code, const char *format, ...)
{
    char whole[OUTPUT_FILTER_FORMAT_BYTES_MAX];
    va_list arguments;

    /* One format, so that the message is not mixed with that of another thread. */
    snprintf(whole, sizeof(whole), "tierkv: %s\n", format);
    va_start(arguments, format);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    vfprintf(stderr, whole, arguments);
#pragma GCC diagnostic pop
    va_end(arguments);
    return code;
}

int cli_report(const struct cli *cli, int error)
{
    if (error == 0) {
        return CLI_OK;
    }
    const char *detail = cli->client != NULL ? tierkv_client_error_text(cli->client) : "";
    const char *code = cli->client != NULL ? cli->client->code : "";
    char what[64];

    if (strcmp(code, SESSION_FILE_CODE) == 0) {
        return cli_fail(CLI_FAILED, "%s", detail);
    }
    if (error == TIERKV_NOT_FOUND && strcmp(code, "no_such_path") == 0) {
        return cli_fail(CLI_REFUSED,
                        "the server does not know this request: %s\ntierkv: if it is older than "
                        "this tierkv, upgrade the cluster, or use the tierkv of its release",
                        detail);
    }
    snprintf(what, sizeof(what), "%s", tierkv_strerror(error));
    if (cli->client != NULL && session_was_refused(cli->client)) {
        snprintf(what, sizeof(what), "cannot sign in");
    }
    /* TIERKV_NOT_FOUND may also mean a missing lease, user or the like, not a key. Take the noun
     * for the message from the server's error code, such as no_such_lease or no_user. */
    if (error == TIERKV_NOT_FOUND && strncmp(code, "no_such_", 8) == 0) {
        snprintf(what, sizeof(what), "no such %s", code + 8);
    } else if (error == TIERKV_NOT_FOUND && strncmp(code, "no_", 3) == 0) {
        snprintf(what, sizeof(what), "no such %s", code + 3);
    }
    const bool is_rate = error == TIERKV_UNAVAILABLE && strcmp(code, "quota_exceeded") == 0;
    fprintf(stderr, "tierkv: %s%s%s%s\n", what, *detail != '\0' ? ": " : "", detail,
            is_rate ? "; that is longer than --timeout lets this command wait" : "");
    if (is_misplaced_jwt(cli)) {
        fputs("tierkv: the token looks like a JWT; sign in with --id-token-file FILE instead\n",
              stderr);
    } else if (cli->client != NULL && cli->client->status == 401 && cli->client->session == NULL &&
               cli->client->credentials.authorization == NULL) {
        fputs("tierkv: to send a token, set TIERKV_TOKEN_FILE. Hooks and the command of exec do "
              "not inherit TIERKV_TOKEN or TIERKV_PASSWORD\n",
              stderr);
    }
    return cli_exit_of(error);
}

int cli_exit_of(int error)
{
    switch (error) {
    case TIERKV_NOT_FOUND:
    case TIERKV_CHANGED:
    case TIERKV_LOCKED:
        return CLI_NO;
    case TIERKV_INVALID:
        return CLI_USAGE;
    case TIERKV_UNREACHABLE:
    case TIERKV_TIMEOUT:
    case TIERKV_UNAVAILABLE:
        return CLI_UNAVAILABLE;
    case TIERKV_REFUSED:
    case TIERKV_GONE:
        return CLI_REFUSED;
    case TIERKV_OUTCOME_UNKNOWN:
        return CLI_OUTCOME_UNKNOWN;
    default:
        return CLI_FAILED;
    }
}

int cli_no_memory(void)
{
    return cli_fail(CLI_FAILED, "out of memory");
}

int cli_report_errno(const char *path)
{
    return cli_fail(CLI_FAILED, "%s: %s", path, strerror(errno));
}

char *cli_joined(const char *before, size_t before_len, const char *bytes, size_t n)
{
    char *text = calloc(1, before_len + n + 1);
    if (text != NULL) {
        memcpy(mempcpy(text, before, before_len), n > 0 ? bytes : "", n);
    }
    return text;
}

char *cli_copied(const char *bytes, size_t n)
{
    return cli_joined("", 0, bytes, n);
}

char *cli_folder(const char *prefix)
{
    const bool is_open = *prefix != '\0' && !ispunct((unsigned char)prefix[strlen(prefix) - 1]);
    char *folder;
    return asprintf(&folder, "%s%s", prefix, is_open ? "/" : "") >= 0 ? folder : NULL;
}

const char *cli_variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);
    return value != NULL && *value != '\0' ? value : otherwise;
}

uint64_t cli_now_ms(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}
