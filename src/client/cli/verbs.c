/* The basic subcommands of tierkv: put, patch, get, status and members. Most of them make one call
 * of libtierkv, and print its result. */
#include "client/cli/cluster/replace.h"
#include "client/cli/cluster/survey.h"
#include "client/cli/input_file.h"
#include "client/cli/key.h"
#include "client/cli/options.h"
#include "client/cli/rollout/rollout.h"
#include "client/cli/rows.h"

#include "base/clock.h"
#include "client/library/call.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static int put_plain(struct cli *cli, const struct cli_key_write *write)
{
    const struct tierkv_operation operation = {.key = write->key,
                                               .key_len = strlen(write->key),
                                               .value = write->body,
                                               .value_len = write->body_len,
                                               .ttl_ms = cli->ttl_ms,
                                               .lease = cli_key_options.lease};
    uint64_t revision;

    int status;
    if (cli->ttl_ms != 0 || cli_key_options.lease != 0) {
        status = tierkv_txn(cli->client, NULL, 0, &operation, 1, &revision);
    } else {
        status = tierkv_put(cli->client, operation.key, operation.key_len, write->body,
                            write->body_len, &revision);
    }
    if (status != 0) {
        return cli_report(cli, status);
    }
    return cli_print_revision(revision, cli->json);
}

/* Runs `tierkv put` or `tierkv patch` with the arguments KEY [BODY]. If BODY is missing or "-",
 * reads it from standard input. */
static int write_run(struct cli *cli, char **arguments, int n, bool is_patch)
{
    char query[80] = "", *end = query, *input = NULL;
    struct cli_key_write write = {.key = arguments[0],
                                  .query = query,
                                  .is_patch = is_patch,
                                  .is_conditional = cli_key_options.if_revision != NULL};
    int code = CLI_OK;

    if (cli_key_options.if_revision != NULL && strcmp(cli_key_options.if_revision, "0") != 0 &&
        !cli_number_read(cli_key_options.if_revision, &write.revision)) {
        return cli_usage_error("--if-revision takes a revision or 0, not ",
                               cli_key_options.if_revision);
    }
    if (cli->ttl_ms != 0) {
        end += snprintf(end, sizeof(query) / 2, "?ttl=%" PRIu64 "ms", cli->ttl_ms);
    }
    if (cli_key_options.lease != 0) {
        snprintf(end, sizeof(query) / 2, "%clease=%" PRIu64, end == query ? '?' : '&',
                 cli_key_options.lease);
    }
    if (n == 2 && strcmp(arguments[1], "-") != 0) {
        write.body = arguments[1];
        write.body_len = strlen(arguments[1]);
    } else {
        code = input_file_read("-", INPUT_FILE_VALUE, &input, &write.body_len);
        if (code != CLI_OK) {
            goto done;
        }
        write.body = input;
    }
    const char *text = write.body;
    if (is_patch && text[strspn(text, " \t\r\n\xef\xbb\xbf")] == '[') {
        code = cli_usage_error("patch takes a merge patch such as {\"port\":80}, not a JSON Patch. "
                               "An array would replace the whole value, as put does",
                               "");
        goto done;
    }
    const bool is_permanent = *query == '\0';
    if (!is_patch && is_permanent) {
        code = cli_key_shape_keep(cli, &write, query, sizeof(query));
        if (code != CLI_OK) {
            goto done;
        }
    }
    if (rollout_is_asked(cli)) {
        const struct tierkv_operation put = {
            .key = write.key,
            .key_len = strlen(write.key),
            .value = write.body,
            .value_len = write.body_len,
            .flags =
                is_permanent && *query != '\0' ? strtoull(query + strlen("?flags="), NULL, 10) : 0,
            .ttl_ms = cli->ttl_ms,
            .lease = cli_key_options.lease};
        code = rollout_put(cli, put, write.is_conditional ? &write.revision : NULL);
    } else if (is_patch || write.is_conditional || (is_permanent && *query != '\0')) {
        code = cli_key_write(cli, &write);
    } else {
        code = put_plain(cli, &write);
    }
done:
    free(input);
    return code;
}

int cli_run_put(struct cli *cli, char **arguments, int n)
{
    return write_run(cli, arguments, n, false);
}

int cli_run_patch(struct cli *cli, char **arguments, int n)
{
    return write_run(cli, arguments, n, true);
}

int cli_run_get(struct cli *cli, char **arguments, int)
{
    size_t key_len = strlen(arguments[0]);
    void *value;
    size_t length;
    uint64_t mod_revision;

    if (cli_key_options.pointer != NULL || cli->revision != 0) {
        return cli_key_print(cli, arguments[0]);
    }
    int status =
        tierkv_get(cli->client, arguments[0], key_len, cli->level, &value, &length, &mod_revision);
    if (status != 0) {
        return cli_report(cli, status);
    }
    const int code = cli_print_value(cli, arguments[0], value, length, mod_revision);
    free(value);
    return code;
}

int cli_run_status(struct cli *cli, char **, int)
{
    char *text;

    int status = tierkv_status(cli->client, &text);
    if (status != 0) {
        return cli_report(cli, status);
    }
    return cli_print_response(cli, text, NULL);
}

/* Copies the leader's name from the JSON member list to `ret_name`, so that the caller can ask
 * the leader. Only the leader's own list has each member's progress and last contact. The result is
 * empty if the list already comes from the leader, or if there is no leader. */
static void find_leader_to_ask(const char *members, char *ret_name, size_t size)
{
    json_t *root = json_loads(members, 0, NULL);
    const json_t *list = json_object_get(root, "members"), *member;
    size_t i;

    *ret_name = '\0';
    json_array_foreach(list, i, member)
    {
        const char *name = json_string_value(json_object_get(member, "id"));
        if (json_object_get(member, "matchIndex") != NULL) {
            *ret_name = '\0';
            break;
        }
        if (name != NULL && json_is_true(json_object_get(member, "leader"))) {
            snprintf(ret_name, size, "%s", name);
        }
    }
    json_decref(root);
}

/* Replaces the JSON member list *text by the leader's own list. The request goes to one of the
 * configured endpoints, which relays it to the leader. Leaves *text unchanged on failure. */
static void leader_ask(const struct cli *cli, char **text)
{
    char name[SURVEY_NAME_BYTES], target[SURVEY_NAME_BYTES + 16];
    struct exchange_answer answer;

    find_leader_to_ask(*text, name, sizeof(name));
    snprintf(target, sizeof(target), "/members?node=%s", name);
    const struct call call = {.method = "GET",
                              .target = target,
                              .anywhere = true,
                              .until_ms = clock_now_ms() + SURVEY_RELAY_MS_MAX};
    if (*name != '\0' && call_run(cli->client, &call, &answer) == 0 && answer.body != NULL) {
        free(*text);
        *text = answer.body;
    }
}

static int members_list(struct cli *cli)
{
    char *text;
    int status = tierkv_members(cli->client, &text);

    if (status != 0) {
        return cli_report(cli, status);
    }
    leader_ask(cli, &text);
    return cli_print_response(cli, text, "members");
}

/* Parses the arguments ID HTTP-ADDRESS RAFT-ADDRESS [INCARNATION]. Returns false if INCARNATION is
 * not a non-zero hexadecimal number. */
static bool node_read(char **arguments, int n, struct tierkv_node *ret_node)
{
    char *end = NULL;

    *ret_node = (struct tierkv_node){
        .name = arguments[0], .http_address = arguments[1], .raft_address = arguments[2]};
    if (n < 4) {
        return true;
    }
    ret_node->incarnation = strtoull(arguments[3], &end, 16);
    return *arguments[3] != '\0' && *end == '\0' && ret_node->incarnation != 0;
}

static int members_add(struct cli *cli, char **arguments, int n)
{
    struct tierkv_node node;

    if (!node_read(arguments, n, &node)) {
        return TIERKV_INVALID;
    }
    return tierkv_join(cli->client, &node);
}

static int members_remove(struct cli *cli, char **arguments, int)
{
    return tierkv_member_remove(cli->client, arguments[0], cli->force);
}

static int members_promote(struct cli *cli, char **arguments, int)
{
    return tierkv_member_promote(cli->client, arguments[0]);
}

static int members_demote(struct cli *cli, char **arguments, int)
{
    return tierkv_member_demote(cli->client, arguments[0], cli->force);
}

static int members_transfer(struct cli *cli, char **arguments, int n)
{
    return tierkv_transfer(cli->client, n > 0 ? arguments[0] : NULL);
}

static const struct members_verb {
    const char *name;
    int n_min, n_max; /* Allowed number of arguments after the name */
    int (*run)(struct cli *cli, char **arguments, int n);
} members_verbs[] = {
    {"add", 3, 4, members_add},           {"remove", 1, 1, members_remove},
    {"transfer", 0, 1, members_transfer}, {"promote", 1, 1, members_promote},
    {"demote", 1, 1, members_demote},
};

/* Runs `tierkv members replace`. The arguments are either NAME, or OLD NAME HTTP RAFT
 * [INCARNATION]. Returns an exit code. */
static int members_replace(struct cli *cli, char **arguments, int n)
{
    struct tierkv_node node = {.name = arguments[0]};

    if (n != 1 && !node_read(arguments + 1, n - 1, &node)) {
        return cli_usage_error("INCARNATION is a hexadecimal number, not ", arguments[4]);
    }
    return replace_member(cli, arguments[0], &node);
}

int cli_run_members(struct cli *cli, char **arguments, int n)
{
    if (n == 0) {
        return members_list(cli);
    }
    if (strcmp(arguments[0], "replace") == 0 && (n == 2 || n >= 5)) {
        return members_replace(cli, arguments + 1, n - 1);
    }
    for (size_t i = 0; i < sizeof(members_verbs) / sizeof(members_verbs[0]); i++) {
        const struct members_verb *verb = &members_verbs[i];
        if (strcmp(arguments[0], verb->name) != 0 || n - 1 < verb->n_min || n - 1 > verb->n_max) {
            continue;
        }
        int status = verb->run(cli, arguments + 1, n - 1);
        if (status != 0) {
            return cli_report(cli, status);
        }
        if (cli->json) {
            return cli_print_text(tierkv_client_change(cli->client));
        }
        return CLI_OK;
    }
    return cli_fail(CLI_USAGE, "wrong arguments for members; see tierkv members --help");
}
