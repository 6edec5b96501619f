/* tierkv role: shows and changes roles. A role has rights on the whole cluster, and grants. A grant
 * is a set of rights on a range of keys or services. A trust gives the role to the ID tokens of an
 * issuer that have certain claims. See docs/operating/security.md. */
#include "client/cli/access/access.h"
#include "client/cli/options.h"
#include "client/cli/prefix.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

#define RIGHTS_WIDTH ((int)strlen("read,write,watch,lock"))

/* The ways to specify the range of a grant: each command-line option with its JSON member. */
static const struct {
    const char *option, *member;
} forms[] = {
    {"prefix", "prefix"}, {"exact", "key"},       {"from", "from"},
    {"to", "to"},         {"service", "service"}, {"service-prefix", "service_prefix"},
};
#define FORMS_N (sizeof(forms) / sizeof(forms[0]))

/* ---- Printing roles ---- */

/* Prints the range of a grant as the options that would create it, such as "--prefix app/". */
static void range_print(const json_t *grant)
{
    for (size_t i = 0; i < FORMS_N; i++) {
        char *bytes = NULL;
        size_t n = 0;
        if (row_bytes_read(grant, forms[i].member, &bytes, &n) == 0 && bytes != NULL) {
            printf(" --%s %s%s", forms[i].option, n == 0 ? "''" : "",
                   cli_line(bytes, n, SIZE_MAX).text);
        }
        free(bytes);
    }
    putchar('\n');
}

/* Prints a role: one line for its rights on the cluster, and one line for each grant and trust. */
static void role_lines_print(const json_t *role, int name_width)
{
    const json_t *allow = json_object_get(role, "allow"), *grants = json_object_get(role, "grants");
    if (json_array_size(allow) > 0 || json_array_size(grants) == 0) {
        printf("%-*s  ", name_width, row_text(role, "name"));
        access_list_print(stdout, allow);
        putchar('\n');
    }
    for (size_t i = 0; i < json_array_size(grants); i++) {
        const json_t *grant = json_array_get(grants, i);
        printf("%-*s  ", name_width, row_text(role, "name"));
        const int used = access_list_print(stdout, json_object_get(grant, "allow"));
        printf("%*s ", used < RIGHTS_WIDTH ? RIGHTS_WIDTH - used : 0, "");
        range_print(grant);
    }
    const json_t *trusts = json_object_get(role, "trusts");
    for (size_t i = 0; i < json_array_size(trusts); i++) {
        const json_t *trust = json_array_get(trusts, i);
        printf("%-*s  %-*s  --issuer %s", name_width, row_text(role, "name"), RIGHTS_WIDTH, "trust",
               row_text(trust, "issuer"));
        access_claims_print(trust);
    }
}

static int role_print(json_t *role)
{
    role_lines_print(role, 0);
    return cli_print_finish();
}

static int roles_print(json_t *answer)
{
    const json_t *roles = json_object_get(answer, "roles");
    int width = 0;
    for (size_t i = 0; i < json_array_size(roles); i++) {
        const int length = (int)strlen(row_text(json_array_get(roles, i), "name"));
        width = length > width ? length : width;
    }
    for (size_t i = 0; i < json_array_size(roles); i++) {
        role_lines_print(json_array_get(roles, i), width);
    }
    return cli_print_finish();
}

static int role_list(struct cli *cli, char **)
{
    return access_show(cli, (struct access_request){.kind = "roles"}, roles_print);
}

static int role_show(struct cli *cli, char **arguments)
{
    return access_show(cli, (struct access_request){.kind = "roles", .name = arguments[0]},
                       role_print);
}

/* ---- Building request bodies ---- */

/* Whether the right is one of the words. "read write" would match two of them, but is no right. */
static bool is_among(const json_t *right, const char *words)
{
    return strchr(json_string_value(right), ' ') == NULL &&
           cli_words_have(words, json_string_value(right));
}

/* Splits the comma-separated rights in `text` into rights on the cluster and rights on ranges.
 * `text` may be NULL. Returns an exit code. */
static int rights_sort(const char *text, json_t *on_cluster, json_t *on_ranges)
{
    json_t *all = json_array();
    bool good = text == NULL || access_list_split(all, text);
    for (size_t i = 0; i < json_array_size(all) && good; i++) {
        json_t *right = json_array_get(all, i);
        json_t *list = NULL;
        if (is_among(right, "monitor join admin")) {
            list = on_cluster;
        } else if (is_among(right, "read write watch lock schema")) {
            list = on_ranges;
        }
        good = json_array_append(list, right) == 0;
    }
    json_decref(all);
    if (!good) {
        return cli_usage_error("RIGHTS are read, write, watch, lock, schema, monitor, join and "
                               "admin, with commas between them, not ",
                               text);
    }
    return CLI_OK;
}

/* Appends to `grants` one grant with the given `rights` for each range that the options specify.
 * Returns an exit code. */
static int ranges_collect(const struct cli *cli, json_t *rights, json_t *grants)
{
    for (size_t i = 0; i < cli->n_items; i++) {
        const struct cli_item *item = &cli->items[i];
        const bool ends = strcmp(item->option, "to") == 0;
        if (ends && (i == 0 || strcmp(item[-1].option, "from") != 0)) {
            return cli_usage_error("--to must follow a --from", "");
        }
        bool good = ends || json_array_append_new(grants, json_pack("{sO}", "allow", rights)) == 0;
        json_t *grant = json_array_get(grants, json_array_size(grants) - 1);
        for (size_t j = 0; j < FORMS_N && good; j++) {
            good = strcmp(forms[j].option, item->option) != 0 ||
                   row_bytes_set(grant, forms[j].member, item->text, strlen(item->text));
        }
        if (!good) {
            return cli_no_memory();
        }
    }
    return CLI_OK;
}

static int rights_check(bool revokes, const json_t *on_ranges, const json_t *body)
{
    const bool has_rights = json_array_size(on_ranges) > 0;
    const bool has_ranges = json_array_size(json_object_get(body, "grants")) > 0;

    if (revokes && has_rights) {
        return cli_fail(CLI_USAGE, "revoke takes all rights on a range: name only the range. To "
                                   "keep some, grant these again");
    }
    if (revokes && !has_ranges && json_array_size(json_object_get(body, "allow")) == 0) {
        return cli_fail(CLI_USAGE,
                        "revoke needs rights on the cluster, or a range such as --prefix app/");
    }
    if (!revokes && has_rights && !has_ranges) {
        return cli_fail(CLI_USAGE,
                        "read, write, watch and lock need a range, such as --prefix app/ or "
                        "--exact KEY; schema needs --prefix; --prefix '' is all keys");
    }
    if (!revokes && has_ranges && !has_rights) {
        return cli_fail(CLI_USAGE,
                        "a range needs some of the rights read, write, watch, lock and schema");
    }
    return CLI_OK;
}

static int prefixes_check(const struct cli *cli)
{
    int code = CLI_OK;
    for (size_t i = 0; i < cli->n_items && code == CLI_OK; i++) {
        const struct cli_item *item = &cli->items[i];
        if (strchr(item->text, '*') != NULL) {
            fprintf(stderr,
                    "tierkv: warning: * is no wildcard: --%s matches only a real *. For all "
                    "that begins alike, grant a prefix without it\n",
                    item->option);
        }
        if (strcmp(item->option, "prefix") == 0) {
            code = prefix_check(cli, item->text);
        } else if (strcmp(item->option, "service-prefix") == 0) {
            code = prefix_of_services_check(cli, item->text);
        }
    }
    return code;
}

/* Fills the request body from the comma-separated `rights` and the range options. `on_ranges` is an
 * empty array that receives the rights on ranges. Returns an exit code. */
static int body_fill(const struct cli *cli, const char *rights, bool revokes, json_t *on_ranges,
                     json_t *body)
{
    if (on_ranges == NULL || body == NULL) {
        return cli_no_memory();
    }
    int code = rights_sort(rights, json_object_get(body, "allow"), on_ranges);
    if (code != CLI_OK) {
        return code;
    }
    code = ranges_collect(cli, on_ranges, json_object_get(body, "grants"));
    if (code != CLI_OK) {
        return code;
    }
    code = rights_check(revokes, on_ranges, body);
    if (code != CLI_OK || revokes) {
        return code;
    }
    return prefixes_check(cli);
}

/* Adds the argument of one --claim, NAME=VALUE, to `claims`. Returns an exit code. */
static int claim_add(json_t *claims, const char *text)
{
    const size_t n = strcspn(text, "=");
    if (n == 0 || text[n] == '\0' || text[n + 1] == '\0') {
        return cli_usage_error("--claim must be NAME=VALUE, not ", text);
    }
    if (json_object_getn(claims, text, n) != NULL) {
        return cli_usage_error("a trust has one value for each claim; add another trust for ",
                               text);
    }
    if (json_object_setn_new(claims, text, n, json_string(text + n + 1)) != 0) {
        return cli_usage_error("--claim is not UTF-8", "");
    }
    return CLI_OK;
}

/* Fills the request body from --issuer and --claim. Returns an exit code. */
static int trust_fill(struct cli *cli, const char *, json_t *body)
{
    const char *issuer = cli_item(cli, "issuer");
    if (issuer == NULL) {
        return cli_usage_error("a trust needs --issuer", "");
    }
    int code = access_text_set(body, "issuer", issuer);
    if (code != CLI_OK || cli_item(cli, "claim") == NULL) {
        return code;
    }
    json_t *claims = json_object();
    if (json_object_set_new(body, "claims", claims) != 0 ||
        (cli->force && json_object_set_new(body, "force", json_true()) != 0)) {
        return cli_no_memory();
    }
    for (size_t i = 0; i < cli->n_items && code == CLI_OK; i++) {
        if (strcmp(cli->items[i].option, "claim") == 0) {
            code = claim_add(claims, cli->items[i].text);
        }
    }
    return code;
}

/* ---- Actions that change a role ---- */

static int rights_send(struct cli *cli, char **arguments, struct access_request request)
{
    const bool revokes = request.part != NULL && strcmp(request.part, "revoke") == 0;
    json_t *on_ranges = json_array(), *body = json_pack("{s[] s[]}", "allow", "grants");
    const int code = body_fill(cli, arguments[1], revokes, on_ranges, body);
    json_decref(on_ranges);
    if (code != CLI_OK) {
        json_decref(body);
        return code;
    }
    request.kind = "roles";
    request.name = arguments[0];
    request.body = body;
    return access_change(cli, request);
}

static int role_add(struct cli *cli, char **arguments)
{
    return rights_send(
        cli, arguments,
        (struct access_request){.method = "PUT", .header = "If-None-Match: *", .fragile = true});
}

static int role_grant(struct cli *cli, char **arguments)
{
    return rights_send(cli, arguments, (struct access_request){.method = "POST", .part = "grant"});
}

static int role_revoke(struct cli *cli, char **arguments)
{
    return rights_send(
        cli, arguments,
        (struct access_request){.method = "POST", .part = "revoke", .fragile = true});
}

static int role_remove(struct cli *cli, char **arguments)
{
    return access_change(
        cli, (struct access_request){
                 .method = "DELETE", .kind = "roles", .name = arguments[0], .fragile = true});
}

static int trust_send(struct cli *cli, const char *role, struct access_request request)
{
    request.method = "POST";
    request.kind = "roles";
    request.name = role;
    request.fill = trust_fill;
    return access_change(cli, request);
}

static int role_trust(struct cli *cli, char **arguments)
{
    if (cli_item(cli, "claim") == NULL) {
        return cli_usage_error("a trust needs a --claim, because an issuer may sign tokens for "
                               "strangers too",
                               "");
    }
    return trust_send(cli, arguments[0], (struct access_request){.part = "trust"});
}

static int role_distrust(struct cli *cli, char **arguments)
{
    return trust_send(cli, arguments[0],
                      (struct access_request){.part = "distrust", .fragile = true});
}

#define RANGES                                                                                     \
    "[--prefix PREFIX|--exact KEY|--from KEY [--to KEY]|--service NAME|--service-prefix "          \
    "PREFIX]..."

int cli_run_role(struct cli *cli, char **arguments, int n)
{
    static const struct access_action actions[] = {
        {"add", "NAME [RIGHTS] " RANGES " [--force]", 1, 2, true, role_add},
        {"list", "", 0, 0, false, role_list},
        {"show", "NAME", 1, 1, false, role_show},
        {"remove", "NAME", 1, 1, true, role_remove},
        {"grant", "NAME RIGHTS " RANGES " [--force]", 2, 2, true, role_grant},
        {"revoke", "NAME [RIGHTS] " RANGES, 1, 2, true, role_revoke},
        {"trust", "NAME --issuer ISSUER --claim NAME=VALUE... [--force]", 1, 1, true, role_trust},
        {"distrust", "NAME --issuer ISSUER [--claim NAME=VALUE]...", 1, 1, true, role_distrust},
        {0},
    };
    return access_run(cli, "role", actions, arguments, n);
}
