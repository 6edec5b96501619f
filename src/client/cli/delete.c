/* tierkv del: deletes one key, or all keys with a prefix.
 *
 * The server limits the number of keys that one request deletes. If it refuses a prefix for that
 * reason, the prefix is split into 256 longer prefixes by its next byte, recursively. That needs no
 * list of the keys, so the right to write is enough. Each longer prefix is visited once, so the
 * command ends even while other clients write.
 *
 * Each request is a transaction. If the leader changes, the client retries the request, and the
 * cluster answers with the counts of the first attempt.
 */
#include "client/cli/options.h"
#include "client/cli/own_rights.h"
#include "client/cli/prefix.h"

#include "client/library/call.h"
#include "client/library/row.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Number of longer prefixes that one request deletes. A smaller number needs more requests. With a
 * larger number, a refusal says less about which prefix has too many keys. */
#define GROUP_N 16
/* A status in addition to 0 and the TIERKV_ codes: the server refused the request because it would
 * delete too many keys. */
#define TOO_MANY 1

struct deletion {
    struct tierkv_client *client;
    /* The current prefix. The functions below take a length `n`, and work on the first `n` bytes of
     * this buffer. */
    unsigned char key[TIERKV_LONG_KEY_BYTES_MAX];
    bool cannot_list;
    uint64_t deleted, revision;
    uint64_t steps; /* Number of requests that deleted at least one key */
};

static json_t *operation_make(const void *key, size_t n, bool is_prefix)
{
    json_t *operation = json_pack("{s:b}", "prefix", is_prefix);

    if (operation != NULL && !row_bytes_set(operation, "delete", key, n)) {
        json_decref(operation);
        return NULL;
    }
    return operation;
}

/* Sends `operations` as one transaction, and counts the deleted keys. Takes ownership of
 * `operations`; NULL means that their allocation failed. Returns 0, TOO_MANY or a TIERKV_ code. */
static int step_run(struct deletion *deletion, json_t *operations)
{
    char *body = row_json_take(json_pack("{s:o}", "then", operations)), *response = NULL;
    int status;
    if (body != NULL) {
        status = tierkv_txn_json(deletion->client, body, &response);
    } else {
        status = call_fail(deletion->client, TIERKV_NO_MEMORY, "");
    }

    free(body);
    if (status != 0) {
        return status == TIERKV_REFUSED && strcmp(deletion->client->code, "too_many_keys") == 0
                   ? TOO_MANY
                   : status;
    }
    json_t *root = row_json_load(response, strlen(response));
    const json_t *results = json_object_get(root, "results"), *result;
    uint64_t deleted = 0;
    size_t i;
    json_array_foreach(results, i, result)
    {
        deleted += row_number(result, "deleted") + json_is_true(json_object_get(result, "existed"));
    }
    deletion->deleted += deleted;
    deletion->steps += deleted > 0;
    deletion->revision = row_number(root, "revision");
    if (!json_is_array(results)) {
        status = call_fail(deletion->client, TIERKV_PROTOCOL, "the answer has no results");
    }
    json_decref(root);
    free(response);
    return status;
}

static int prefix_try(struct deletion *deletion, size_t n)
{
    return step_run(deletion, json_pack("[o]", operation_make(deletion->key, n, true)));
}

/* Tries to delete, in one request, all keys whose byte after the prefix is in the range [first,
 * first + GROUP_N). */
static int group_try(struct deletion *deletion, size_t n, unsigned first)
{
    json_t *operations = json_array();

    for (unsigned byte = first; byte < first + GROUP_N && operations != NULL; byte++) {
        deletion->key[n] = (unsigned char)byte;
        if (json_array_append_new(operations, operation_make(deletion->key, n + 1, true)) != 0) {
            json_decref(operations);
            operations = NULL;
        }
    }
    return step_run(deletion, operations);
}

/* Finds the stem: the longest prefix of the first key that the server still refuses to delete. Keys
 * often share many more bytes than the given prefix, so splitting byte by byte would be slow. The
 * binary search really deletes each prefix that the server accepts. *ret_n is the length of the
 * stem, or `n` if no longer prefix is refused. */
static int stem_find(struct deletion *deletion, size_t n, size_t *ret_n)
{
    const struct tierkv_list_options options = {
        .prefix = deletion->key, .prefix_len = n, .limit = 1, .keys_only = 1};
    struct tierkv_rows *rows = NULL;
    size_t accepted = n;

    deletion->cannot_list =
        deletion->cannot_list || tierkv_list(deletion->client, &options, &rows) != 0;
    if (rows != NULL && rows->n > 0 && rows->rows->key_len > n &&
        rows->rows->key_len <= sizeof(deletion->key)) {
        memcpy(deletion->key + n, rows->rows->key + n, rows->rows->key_len - n);
        accepted = rows->rows->key_len;
    }
    tierkv_rows_free(rows);
    while (accepted > n + 1) {
        const size_t middle = (n + accepted) / 2;
        const int status = prefix_try(deletion, middle);
        if (status < 0) {
            return status;
        }
        if (status == TOO_MANY) {
            n = middle;
        } else {
            accepted = middle;
        }
    }
    *ret_n = n;
    return 0;
}

static int refused_delete(struct deletion *deletion, size_t n);

/* Deletes a prefix in parts: first the key that equals the prefix, then the 256 prefixes that are
 * one byte longer. */
static int parts_delete(struct deletion *deletion, size_t n)
{
    int status = step_run(deletion, json_pack("[o]", operation_make(deletion->key, n, false)));

    for (unsigned first = 0; first < 256 && n < sizeof(deletion->key) && status == 0;
         first += GROUP_N) {
        status = group_try(deletion, n, first);
        /* After status 413, delete the group's prefixes one by one. That status means too many
         * keys, or a request body that is too large for the server. */
        if (status == 0 || tierkv_client_status(deletion->client) != 413) {
            continue;
        }
        status = 0;
        for (unsigned byte = first; byte < first + GROUP_N && status == 0; byte++) {
            deletion->key[n] = (unsigned char)byte;
            status = prefix_try(deletion, n + 1);
            if (status == TOO_MANY) {
                status = refused_delete(deletion, n + 1);
            }
        }
    }
    return status == TOO_MANY ? TIERKV_REFUSED : status;
}

/* Deletes a prefix that the server has refused as a whole. Each level of recursion adds a byte. */
static int refused_delete(struct deletion *deletion, size_t n)
{
    size_t stem_len = n;
    int status = stem_find(deletion, n, &stem_len);

    assert(stem_len >= n && stem_len <= sizeof(deletion->key));
    if (status != 0) {
        return status;
    }
    if (stem_len > n) {
        status = parts_delete(deletion, stem_len);
        if (status == 0) {
            status = prefix_try(deletion, n);
        }
        if (status != TOO_MANY) {
            return status;
        }
    }
    return parts_delete(deletion, n);
}

static int prefix_delete(struct cli *cli, const char *prefix, size_t n)
{
    struct deletion deletion = {.client = cli->client};
    int status = step_run(&deletion, json_pack("[o]", operation_make(prefix, n, true)));
    const bool in_steps = status == TOO_MANY && n <= sizeof(deletion.key);

    if (in_steps) {
        deletion.cannot_list = !own_rights_may_list(cli, prefix, n);
        fputs(
            "tierkv: too many keys for one request: deleting them in steps, which is not atomic\n",
            stderr);
        memcpy(deletion.key, prefix, n);
        status = refused_delete(&deletion, n);
    }
    if (status != 0) {
        const int code = cli_report(cli, status);
        if (in_steps) {
            fprintf(stderr,
                    "tierkv: at least %" PRIu64
                    " keys were deleted before that; repeat the command for the rest\n",
                    deletion.deleted);
        }
        return code;
    }
    if (in_steps) {
        fprintf(stderr, "tierkv: deleted %" PRIu64 " keys in %" PRIu64 " steps\n", deletion.deleted,
                deletion.steps);
    } else if (!cli->json) {
        fprintf(stderr, "tierkv: deleted %" PRIu64 " key%s\n", deletion.deleted,
                deletion.deleted == 1 ? "" : "s");
    }
    if (!cli->json) {
        return cli_print_revision(deletion.revision, false);
    }
    printf("{\"revision\":%" PRIu64 ",\"deleted\":%" PRIu64 ",\"atomic\":%s}\n", deletion.revision,
           deletion.deleted, in_steps ? "false" : "true");
    return cli_print_finish();
}

int cli_run_delete(struct cli *cli, char **arguments, int)
{
    const size_t key_len = strlen(arguments[0]);
    uint64_t revision;

    if (cli->prefix && key_len == 0) { /* An empty prefix may come from an unset shell variable */
        return cli_usage_error("del --prefix needs a KEY that is not empty", "");
    }
    if (cli->prefix) {
        const int code = prefix_check(cli, arguments[0]);
        if (code != CLI_OK) {
            return code;
        }
        return prefix_delete(cli, arguments[0], key_len);
    }
    int status = tierkv_delete(cli->client, arguments[0], key_len, &revision);
    if (status != 0) {
        return cli_report(cli, status);
    }
    return cli_print_revision(revision, cli->json);
}
