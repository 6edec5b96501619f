/* Builds the requests of POST /check/schemas and POST /check/quotas, and reads their verdicts. Only the
 * changes that a rule concerns are sent. */
#include "client/cli/rules/server_check.h"

#include "client/cli/changes/changes.h"
#include "client/cli/changes/patience.h"
#include "client/cli/rules/rulebook.h"
#include "client/library/call.h"
#include "client/library/endpoint.h"
#include "client/library/row.h"
#include "document/json/writer.h"

#include <stdlib.h>
#include <string.h>

#define BODY_HEAD "{\"keys\":["

/* Begins the JSON object of one change. */
static void change_begin(struct text *body, const struct tierkv_operation *change)
{
    if (body->n == 0) {
        text_add_string(body, BODY_HEAD);
    }
    json_object_begin(body, NULL);
    json_put_bytes(body, "key", change->key, change->key_len);
}

/* Sends the changes in `body`, and empties it. The target is `path`, the escaped `text`, and `tail`.
 * Returns 0 or a TIERKV_ code. */
static int request_send(struct cli *cli, const char *path, const char *text, const char *tail,
                        struct text *body, json_t **ret_answer)
{
    struct tierkv_client *client = cli->client;
    struct patience patience = patience_begin();
    char *target = endpoint_key_target(path, text, strlen(text), tail);
    int status = 0;

    text_add_string(body, body->n == 0 ? BODY_HEAD "]}" : "]}");
    if (target == NULL || body->failed) {
        status = call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
    }
    const struct call call = {.method = "POST",
                              .target = target,
                              .body = body->bytes,
                              .body_len = body->n,
                              .content_type = "application/json"};
    for (bool is_due = status == 0; is_due;
         is_due = cli->is_patient && patience_waits(&patience, client, status)) {
        status = call_write(client, &call, ret_answer);
    }
    free(target);
    free(body->bytes);
    *body = (struct text){0};
    if (status == TIERKV_NOT_FOUND) {
        return call_fail(client, TIERKV_PROTOCOL,
                         "the server is too old to check whole schemas and quotas. Upgrade it to "
                         "0.10.0, or use the tierkv of its release");
    }
    return status;
}

/* ---- The whole schema of one rule ---- */

void server_check_schema_add(struct server_check_schema *check,
                             const struct tierkv_operation *change)
{
    const bool is_put = change->change == TIERKV_CHANGE_PUT;
    const struct document_key key = {.key = change->key,
                                     .key_len = change->key_len,
                                     .value = change->value,
                                     .value_len = change->value_len,
                                     .flags = change->flags,
                                     .lease = change->lease,
                                     .is_field = check->takes_all};

    if (document_rule_folder(check->document_rule, key.key, key.key_len) >= key.key_len ||
        (is_put && !document_rule_is_setting(check->document_rule, &key))) {
        return;
    }
    change_begin(&check->body, change);
    if (is_put) {
        json_put_bytes(&check->body, "value", change->value, change->value_len);
        json_put_u64(&check->body, "flags", change->flags);
    }
    json_object_end(&check->body);
}

static void verdict_read(const json_t *answer, struct server_check_schema *check)
{
    struct document_fault *fault = &check->fault;

    check->verdict = json_is_true(json_object_get(answer, "fits"))        ? SERVER_CHECK_FITS
                     : json_is_true(json_object_get(answer, "unchecked")) ? SERVER_CHECK_UNCHECKED
                                                                          : SERVER_CHECK_BREAKS;
    check->has_stored = json_is_true(json_object_get(answer, "with_stored"));
    fault->has_pointer = json_object_get(answer, "pointer") != NULL;
    snprintf(fault->pointer, sizeof(fault->pointer), "%s", row_text(answer, "pointer"));
    snprintf(fault->message, sizeof(fault->message), "%s", row_text(answer, "message"));
}

int server_check_schema_finish(struct cli *cli, struct server_check_schema *check)
{
    struct tierkv_client *client = cli->client;
    char *tail = NULL;
    json_t *answer = NULL;

    if (check->body.n == 0 && !check->body.failed) {
        return 0;
    }
    if (check->replaced != NULL) {
        tail = endpoint_key_target("&replaces=", check->replaced, strlen(check->replaced), "");
        check->body.failed |= tail == NULL;
    }
    const char *path =
        check->is_typed ? "/check/schemas?strict&typed&rule=" : "/check/schemas?strict&rule=";
    const int status =
        request_send(cli, path, check->rule, tail != NULL ? tail : "", &check->body, &answer);
    free(tail);
    if (status == 0) {
        verdict_read(answer, check);
    }
    json_decref(answer);
    /* The user lacks a right, the changes are too large, or a stored value is lost. */
    if (status == TIERKV_REFUSED || (status != 0 && strcmp(client->code, "corrupt") == 0)) {
        check->verdict = SERVER_CHECK_UNCHECKED;
        snprintf(check->fault.message, sizeof(check->fault.message),
                 "the whole schema cannot be checked: %s", tierkv_client_error_text(client));
        return 0;
    }
    return status;
}

/* ---- The quotas ---- */

static bool has_quota(struct cli *cli, const struct tierkv_operation *change)
{
    struct rule_index_search search = rulebook_search(cli, change->key, change->key_len);

    while (rule_index_next(&search)) {
        if (rulebook_has_quota(search.rule) &&
            rulebook_matches(search.rule, change->key, change->key_len)) {
            return true;
        }
    }
    return false;
}

static int step_send_sizes(struct cli *cli, struct server_check_quotas *check, bool has_more)
{
    json_t *answer = NULL;
    int code = CLI_OK;

    const int status =
        request_send(cli, "/check/quotas?next=", check->next != NULL ? check->next : "",
                     has_more ? "&more" : "", &check->body, &answer);
    free(check->next);
    check->next = strdup(row_text(answer, "next"));
    check->deletes_first |= json_is_true(json_object_get(answer, "deletes_first"));
    if (status == TIERKV_REFUSED) {
        fprintf(stderr, "tierkv: warning: the steps are not summed against the quotas: %s\n",
                tierkv_client_error_text(cli->client));
        check->is_unchecked = true;
    } else if (status != 0) {
        code = cli_report(cli, status);
    } else if (check->next == NULL) {
        code = cli_no_memory();
    } else if (!json_is_true(json_object_get(answer, "fits"))) {
        code = cli_fail(CLI_REFUSED, "the changes exceed the quota of rule \"%s\": %s",
                        row_text(answer, "rule"), row_text(answer, "message"));
    }
    json_decref(answer);
    return code;
}

void server_check_quotas_step(struct cli *cli, struct server_check_quotas *check)
{
    check->n = check->bytes = 0;
    if (check->body.n > 0 || check->body.failed) {
        check->code = step_send_sizes(cli, check, true);
    }
}

void server_check_quotas_add(struct cli *cli, struct server_check_quotas *check,
                             const struct tierkv_operation *change)
{
    if (changes_lack_room(check->n, check->bytes, change)) {
        server_check_quotas_step(cli, check);
    }
    check->n++;
    check->bytes += change->key_len + change->value_len;
    check->is_unchecked |= rulebook_read(cli) == NULL;
    if (check->code != CLI_OK || check->is_unchecked || !has_quota(cli, change)) {
        return;
    }
    change_begin(&check->body, change);
    if (change->change == TIERKV_CHANGE_PUT) {
        json_put_u64(&check->body, "size", change->value_len);
    }
    json_object_end(&check->body);
}

int server_check_quotas_finish(struct cli *cli, struct server_check_quotas *check)
{
    server_check_quotas_step(cli, check);
    if (check->code == CLI_OK && !check->is_unchecked && check->next != NULL) {
        check->code = step_send_sizes(cli, check, false);
    }
    return check->code;
}

void server_check_quotas_clear(struct server_check_quotas *check)
{
    free(check->body.bytes);
    free(check->next);
    *check = (struct server_check_quotas){0};
}
