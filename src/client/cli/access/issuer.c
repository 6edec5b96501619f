/* tierkv issuer: manages the identity providers whose ID tokens the cluster accepts (see
 * docs/operating/sign-in.md). A client secret is never passed as an argument, because other users
 * of the machine could see it. */
#include "client/cli/access/access.h"
#include "client/cli/input_file.h"
#include "client/cli/options.h"
#include "client/cli/rows.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Each setting's name on the command line, and its JSON member. The first TEXTS_N are plain
 * strings. */
static const struct {
    const char *option, *member;
    bool is_hidden; /* The server shows only whether it is set. True in a request keeps it */
} settings[] = {
    {.option = "url", .member = "url"},
    {.option = "audience", .member = "audience"},
    {.option = "client-id", .member = "client_id"},
    {.option = "name-claim", .member = "name_claim"},
    {.option = "scope", .member = "scopes"},
    {.option = "audit-claim", .member = "audit_claims"},
    {.option = "longest-session", .member = "longest_session_ms"},
    {.option = "accept-unverified-email", .member = "accept_unverified_email"},
    {.option = "client-secret", .member = "client_secret", .is_hidden = true},
    {.option = "authority", .member = "authority", .is_hidden = true},
    {.option = "keys", .member = "keys", .is_hidden = true},
};
#define SETTINGS_N (sizeof(settings) / sizeof(settings[0]))
#define TEXTS_N    4

/* ---- Printing issuers ---- */

static void setting_print(const char *label, const char *text)
{
    if (*text != '\0') {
        printf("  %-14s %s\n", label, cli_line_of(text).text);
    }
}

static void list_print(const char *label, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        setting_print(label, text != NULL ? text : "");
    }
}

/* Prints a time in the largest unit that keeps it exact, and nothing for 0. */
static void time_print(const char *label, uint64_t ms)
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {{3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};
    size_t i = 0;
    while (ms % units[i].ms != 0) {
        i++;
    }
    char text[32];
    snprintf(text, sizeof(text), "%" PRIu64 "%s", ms / units[i].ms, units[i].name);
    setting_print(label, ms != 0 ? text : "");
}

static void issuer_print(const json_t *issuer)
{
    const char *name = row_text(issuer, "name");
    printf("%s\n", cli_line_of(name).text);
    for (size_t i = 0; i < TEXTS_N; i++) {
        setting_print(settings[i].option, row_text(issuer, settings[i].member));
    }
    list_print("scope", json_object_get(issuer, "scopes"));
    list_print("audit-claim", json_object_get(issuer, "audit_claims"));
    time_print("longest-session", row_number(issuer, "longest_session_ms"));
    setting_print("accept-unverified-email",
                  json_is_true(json_object_get(issuer, "accept_unverified_email")) ? "yes" : "");
    setting_print("client-secret",
                  json_is_true(json_object_get(issuer, "client_secret")) ? "yes" : "");
    setting_print("authority", json_is_true(json_object_get(issuer, "authority")) ? "yes" : "");
    char keys[32];
    snprintf(keys, sizeof(keys), "%zu stored", (size_t)row_number(issuer, "keys"));
    setting_print("keys", row_number(issuer, "keys") != 0 ? keys : "fetched");
    const json_t *trusts = json_object_get(issuer, "trusts");
    for (size_t i = 0; i < json_array_size(trusts); i++) {
        const json_t *trust = json_array_get(trusts, i);
        printf("  %-14s %s", "role", row_text(trust, "role"));
        access_claims_print(trust);
    }
}

static int issuers_print(json_t *answer)
{
    const json_t *issuers = json_object_get(answer, "issuers");
    for (size_t i = 0; i < json_array_size(issuers); i++) {
        issuer_print(json_array_get(issuers, i));
    }
    return cli_print_finish();
}

static int issuer_list(struct cli *cli, char **)
{
    return access_show(cli, (struct access_request){.kind = "issuers"}, issuers_print);
}

/* ---- Building the request body. Each function returns an exit code. ---- */

static int texts_set(const struct cli *cli, json_t *body)
{
    for (size_t i = 0; i < TEXTS_N; i++) {
        const char *text = cli_item(cli, settings[i].option);
        if (text != NULL && access_text_set(body, settings[i].member, text) != CLI_OK) {
            return CLI_USAGE;
        }
    }
    return CLI_OK;
}

static int scopes_set(const struct cli *cli, json_t *body)
{
    return access_names_set(cli, "scope", false, "scopes", body);
}

static int audit_claims_set(const struct cli *cli, json_t *body)
{
    if (cli_item(cli, "audit-claim") == NULL) {
        return CLI_OK;
    }
    json_t *names = json_array();
    if (json_object_set_new(body, "audit_claims", names) != 0) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < cli->n_items; i++) {
        const struct cli_item *item = &cli->items[i];
        if (strcmp(item->option, "audit-claim") == 0 &&
            json_array_append_new(names, json_string(item->text)) != 0) {
            return cli_usage_error("--audit-claim must be UTF-8, not ", item->text);
        }
    }
    return CLI_OK;
}

static int longest_session_set(const struct cli *cli, json_t *body)
{
    const char *text = cli_item(cli, "longest-session");
    uint64_t ms;
    if (text == NULL) {
        return CLI_OK;
    }
    if (!cli_time_read(text, 30 * CLI_DAY_MS, &ms) || ms < 1000) {
        return cli_usage_error("--longest-session must be a time from 1s to 30d, not ", text);
    }
    if (json_object_set_new(body, "longest_session_ms", json_integer((json_int_t)ms)) != 0) {
        return cli_no_memory();
    }
    return CLI_OK;
}

static int unverified_email_set(const struct cli *cli, json_t *body)
{
    if (cli_item(cli, "accept-unverified-email") != NULL &&
        json_object_set_new(body, "accept_unverified_email", json_true()) != 0) {
        return cli_no_memory();
    }
    return CLI_OK;
}

static int authority_set(const struct cli *cli, json_t *body)
{
    const char *path = cli_item(cli, "authority");
    if (path == NULL) {
        return CLI_OK;
    }
    char *text = NULL;
    size_t n = 0;
    int code = input_file_read_text(path, INPUT_FILE_ISSUER, &text, &n);
    if (code != CLI_OK) {
        return code;
    }
    if (memmem(text, n, "PRIVATE KEY-----", strlen("PRIVATE KEY-----")) != NULL) {
        code = cli_file_fail(path, "it has a private key; --authority takes only certificates");
    } else if (json_object_set_new(body, "authority", json_stringn(text, n)) != 0) {
        code = cli_file_fail(path, "it is not in PEM format");
    }
    free(text);
    return code;
}

static int keys_set(const struct cli *cli, json_t *body)
{
    const char *path = cli_item(cli, "keys");
    if (path == NULL) {
        return CLI_OK;
    }
    char *text = NULL;
    size_t n = 0;
    const int code = input_file_read_text(path, INPUT_FILE_ISSUER, &text, &n);
    if (code != CLI_OK) {
        return code;
    }
    json_error_t error;
    json_t *keys = json_loadb(text, n, 0, &error);
    free(text);
    if (keys == NULL) {
        /* The parser's quote of the file is left out, because it may be part of a secret. */
        const char *near = strstr(error.text, " near ");
        return cli_file_fail(
            path, "it is no JSON Web Key Set: line %d, column %d: %.*s", error.line, error.column,
            near != NULL ? (int)(near - error.text) : JSON_ERROR_TEXT_LENGTH, error.text);
    }
    if (!json_is_array(json_object_get(keys, "keys"))) {
        json_decref(keys);
        return cli_file_fail(path, "it is no JSON Web Key Set, which looks like {\"keys\":[...]}");
    }
    if (json_object_set_new(body, "keys", keys) != 0) {
        return cli_no_memory();
    }
    return CLI_OK;
}

static int secret_set(const struct cli *cli, json_t *body)
{
    return access_secret_set(cli, "client-secret-stdin", "client_secret", body);
}

/* Sets each member that --unset names to null. */
static int unset_mark(const struct cli *cli, json_t *body)
{
    for (size_t i = 0; i < cli->n_items; i++) {
        const struct cli_item *item = &cli->items[i];
        if (strcmp(item->option, "unset") != 0) {
            continue;
        }
        size_t k = 0;
        while (k < SETTINGS_N && strcmp(settings[k].option, item->text) != 0) {
            k++;
        }
        if (k == SETTINGS_N) {
            return cli_usage_error("--unset takes a setting as issuer list prints it, not ",
                                   item->text);
        }
        if (json_object_get(body, settings[k].member) != NULL) {
            return cli_usage_error("this setting is named twice: ", item->text);
        }
        if (json_object_set_new(body, settings[k].member, json_null()) != 0) {
            return cli_no_memory();
        }
    }
    return CLI_OK;
}

/* Adds the settings of `stored` that the body does not name, and removes those that are unset.
 * `stored` is NULL for a new issuer. */
static int unnamed_keep(const json_t *stored, json_t *body)
{
    for (size_t i = 0; i < SETTINGS_N; i++) {
        const char *member = settings[i].member;
        const json_t *named = json_object_get(body, member);
        json_t *kept = json_object_get(stored, member);
        if (settings[i].is_hidden) {
            kept = json_is_true(kept) || row_number(stored, member) > 0 ? json_true() : NULL;
        }
        if (json_is_null(named)) {
            json_object_del(body, member);
        } else if (named == NULL && kept != NULL && json_object_set(body, member, kept) != 0) {
            return cli_no_memory();
        }
    }
    return CLI_OK;
}

static int stored_merge(struct cli *cli, const char *name, json_t *body)
{
    json_t *answer = NULL;
    int code = access_ask(cli, (struct access_request){.kind = "issuers"}, &answer);
    if (code != CLI_OK) {
        return code;
    }
    code = unnamed_keep(row_find(json_object_get(answer, "issuers"), "name", name), body);
    json_decref(answer);
    return code;
}

static int body_fill(struct cli *cli, const char *name, json_t *body)
{
    static int (*const steps[])(const struct cli *, json_t *) = {
        texts_set,  scopes_set,    audit_claims_set, longest_session_set, unverified_email_set,
        secret_set, authority_set, keys_set,         unset_mark};
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        const int code = steps[i](cli, body);
        if (code != CLI_OK) {
            return code;
        }
    }
    const int code = stored_merge(cli, name, body);
    if (code != CLI_OK) {
        return code;
    }
    if (json_object_get(body, "url") == NULL) {
        return cli_usage_error("an issuer needs --url, the claim iss of the provider's tokens", "");
    }
    if (json_object_get(body, "audience") == NULL && json_object_get(body, "client_id") == NULL) {
        return cli_usage_error("an issuer needs --audience or --client-id", "");
    }
    return CLI_OK;
}

/* ---- Actions that change an issuer ---- */

static int issuer_set(struct cli *cli, char **arguments)
{
    return access_change(
        cli, (struct access_request){
                 .method = "PUT", .kind = "issuers", .name = arguments[0], .fill = body_fill});
}

static int issuer_remove(struct cli *cli, char **arguments)
{
    return access_change(
        cli, (struct access_request){
                 .method = "DELETE", .kind = "issuers", .name = arguments[0], .fragile = true});
}

int cli_run_issuer(struct cli *cli, char **arguments, int n)
{
    static const struct access_action actions[] = {
        {"set",
         "NAME [--url URL] [--audience TEXT] [--client-id ID] [--client-secret-stdin] "
         "[--name-claim CLAIM] [--scope SCOPE]... [--authority FILE] [--keys FILE] "
         "[--longest-session TIME] [--audit-claim CLAIM]... [--accept-unverified-email] "
         "[--unset SETTING]...",
         1, 1, true, issuer_set},
        {"list", "", 0, 0, false, issuer_list},
        {"remove", "NAME", 1, 1, true, issuer_remove},
        {0},
    };
    return access_run(cli, "issuer", actions, arguments, n);
}
