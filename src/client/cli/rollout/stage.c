/* Reads and writes the keys that store a rollout below STAGE_FOLDER. stage.h describes them. Start,
 * update, abort and promotion each use one conditional transaction.
 */
#include "client/cli/rollout/stage.h"

#include "client/cli/identity.h"
#include "client/cli/rollout/combined_check.h"
#include "client/cli/rows.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

char *stage_key(const char *prefix)
{
    char *key;
    return asprintf(&key, STAGE_FOLDER "%s", prefix) >= 0 ? key : NULL;
}

static int no_memory(struct tierkv_client *client)
{
    return call_fail(client, TIERKV_NO_MEMORY, "");
}

/* Reads the plan with a list request, which returns the store's revision even if there is no plan.
 * One row is enough, because the plan's key sorts before its candidates. */
int stage_read(struct tierkv_client *client, const char *prefix, struct stage *stage)
{
    char *key = stage_key(prefix);
    struct tierkv_rows *page = NULL;
    stage_free(stage);
    if (key == NULL) {
        return no_memory(client);
    }
    const struct tierkv_list_options options = {
        .prefix = key, .prefix_len = strlen(key), .limit = 1, .peek = 1};
    const int status = tierkv_list(client, &options, &page);
    const struct tierkv_row *row = status == 0 && page->n > 0 ? page->rows : NULL;
    if (row != NULL && row->key_len == options.prefix_len) {
        json_t *plan = row_json_load(row->value, row->value_len);
        *stage = (struct stage){plan != NULL ? plan : json_null(), row->revision, row->created,
                                row->lease, 0};
    }
    stage->read = status == 0 ? page->revision : 0;
    tierkv_rows_free(page);
    free(key);
    return status;
}

void stage_free(struct stage *stage)
{
    json_decref(stage->plan);
    *stage = (struct stage){0};
}

bool stage_is_denied(const struct tierkv_client *client)
{
    const long status = tierkv_client_status(client);
    return (status == 401 || status == 403) && !session_was_refused(client);
}

/* ---- Choosing hosts ---- */

void stage_rank(const char *id, const char *host, char ret_rank[static STAGE_RANK_BYTES])
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    char text[256];
    snprintf(text, sizeof(text), "%.16s%s", id, host);
    SHA256((const unsigned char *)text, strlen(text), hash);
    for (size_t i = 0; i < sizeof(hash); i++) {
        snprintf(ret_rank + 2 * i, 3, "%02x", hash[i]);
    }
}

bool stage_selects(const json_t *plan, const char *host)
{
    char rank[STAGE_RANK_BYTES];
    if (row_list_has(json_object_get(plan, "hosts"), host)) {
        return true;
    }
    stage_rank(row_text(plan, "id"), host, rank);
    return strcmp(rank, row_text(plan, "threshold")) <= 0;
}

/* ---- Reading a rollout's changes from the cluster ---- */

/* Converts one entry of the plan's "changes" into an operation on the real key, and adds it to
 * `changes`. A put takes its value from the cursor `candidates`, which has the same order as the
 * entries. Other keys are skipped, since a rollout of a subfolder may have keys in between. Returns
 * TIERKV_CHANGED if the candidate is missing. */
static int change_add(struct rows *candidates, const struct stage *stage, const json_t *change,
                      struct change_set *changes)
{
    const size_t skip = strlen(STAGE_FOLDER);
    const struct tierkv_row *row = NULL;
    const bool is_deleted = json_is_true(json_object_get(change, "deleted"));
    char *name = NULL;
    size_t n = 0;
    int status = row_bytes_read(change, "name", &name, &n);
    if (status != 0) {
        return status;
    }
    if (name == NULL) {
        return TIERKV_PROTOCOL;
    }
    const size_t key_len = candidates->options.prefix_len + n;
    char *key = cli_joined(candidates->options.prefix, candidates->options.prefix_len, name, n);
    if (key == NULL) {
        status = TIERKV_NO_MEMORY;
        goto done;
    }
    while (!is_deleted && (row == NULL || row->lease != stage->lease || row->key_len != key_len ||
                           memcmp(row->key, key, key_len) != 0)) {
        if (rows_next(candidates, &row) != CLI_OK) {
            status = candidates->status;
        } else if (row == NULL) {
            status = TIERKV_CHANGED;
        }
        if (status != 0) {
            goto done;
        }
    }
    const struct tierkv_operation operation = {.change = is_deleted ? TIERKV_CHANGE_DELETE
                                                                    : TIERKV_CHANGE_PUT,
                                               .key = key + skip,
                                               .key_len = key_len - skip,
                                               .value = row != NULL ? row->value : NULL,
                                               .value_len = row != NULL ? row->value_len : 0,
                                               .flags = row != NULL ? row->flags : 0};
    if (change_set_add(changes, operation, row_number(change, "base")) != CLI_OK) {
        status = TIERKV_NO_MEMORY;
    }
done:
    free(key);
    free(name);
    return status;
}

int stage_changes(struct cli *cli, const char *prefix, const struct stage *stage,
                  struct change_set *changes)
{
    const json_t *list = json_object_get(stage->plan, "changes");
    char *key = stage_key(prefix);
    struct rows candidates;
    int status = 0;
    if (key == NULL) {
        return no_memory(cli->client);
    }
    rows_open(&candidates, cli, key, strlen(key), 0);
    candidates.silent = true;
    for (size_t i = 0; i < json_array_size(list) && status == 0; i++) {
        status = change_add(&candidates, stage, json_array_get(list, i), changes);
    }
    rows_close(&candidates);
    free(key);
    return status;
}

int stage_is_overtaken(struct cli *cli, const char *prefix, const struct stage *stage,
                       bool *ret_is_overtaken)
{
    struct change_set changes = {.copies_values = true};
    struct stage present = {0};
    bool is_overtaken = false;
    int status = stage_changes(cli, prefix, stage, &changes);
    if (status == 0) {
        status = call_txn(cli->client, changes.conditions, changes.n, NULL, 0, 0, NULL);
        is_overtaken = status == TIERKV_CHANGED;
    }
    if (status != 0 && status != TIERKV_CHANGED) {
        goto done;
    }
    /* A promotion changes the real keys too, but it deletes the plan. */
    status = stage_read(cli->client, prefix, &present);
    if (status != 0) {
        goto done;
    }
    if (present.lease != stage->lease) {
        status = TIERKV_CHANGED;
        goto done;
    }
    *ret_is_overtaken = is_overtaken;
done:
    stage_free(&present);
    change_set_free(&changes);
    return status;
}

/* ---- The transactions that start, update, abort and promote a rollout ---- */

/* Adds `operation` to `txn`, with STAGE_FOLDER prepended to its key, on the condition that this key
 * has revision `present`. Returns false if the key is too long or memory runs out. */
static bool staged_add(struct change_set *txn, struct tierkv_operation operation, uint64_t present)
{
    char key[sizeof(STAGE_FOLDER) + TIERKV_LONG_KEY_BYTES_MAX] = STAGE_FOLDER;
    if (operation.key_len > TIERKV_LONG_KEY_BYTES_MAX) {
        return false;
    }
    memcpy(key + strlen(STAGE_FOLDER), operation.key, operation.key_len);
    operation.key = key;
    operation.key_len += strlen(STAGE_FOLDER);
    return change_set_add(txn, operation, present) == CLI_OK;
}

static bool plan_put_add(struct change_set *txn, const char *prefix, const struct stage *stage)
{
    char *text = json_dumps(stage->plan, JSON_COMPACT);
    const bool is_added =
        text != NULL && staged_add(txn,
                                   (struct tierkv_operation){.key = prefix,
                                                             .key_len = strlen(prefix),
                                                             .value = text,
                                                             .value_len = strlen(text),
                                                             .lease = stage->lease},
                                   stage->revision);
    free(text);
    return is_added;
}

/* Sends the first `n_conditions` conditions and `n_operations` operations of `txn`, and frees
 * `txn`. If `is_complete` is false, building `txn` has failed: nothing is sent, and the result is
 * TIERKV_NO_MEMORY. */
static int txn_send(struct tierkv_client *client, struct change_set *txn, bool is_complete,
                    size_t n_conditions, size_t n_operations, unsigned options,
                    uint64_t *ret_revision)
{
    int status;
    if (is_complete) {
        status = call_txn(client, txn->conditions, n_conditions, txn->operations, n_operations,
                          options, ret_revision);
    } else {
        status = no_memory(client);
    }
    change_set_free(txn);
    return status;
}

static bool add_real_changes(struct change_set *txn, const struct change_set *changes)
{
    bool is_added = true;
    for (size_t i = 0; i < changes->n && is_added; i++) {
        is_added =
            change_set_add(txn, changes->operations[i], changes->conditions[i].number) == CLI_OK;
    }
    return is_added;
}

static bool candidates_add(struct change_set *txn, const struct change_set *changes,
                           enum tierkv_change change, uint64_t lease)
{
    bool is_added = true;
    for (size_t i = 0; i < changes->n && is_added; i++) {
        struct tierkv_operation operation = changes->operations[i];
        if (operation.change == TIERKV_CHANGE_PUT) {
            operation.change = change;
            operation.lease = lease;
            operation.ttl_ms = 0;
            is_added = staged_add(txn, operation, 0);
        }
    }
    return is_added;
}

int stage_begin(struct tierkv_client *client, const char *prefix, struct stage *stage,
                const struct change_set *changes, unsigned options)
{
    struct change_set txn = {.copies_values = true};
    bool is_complete = plan_put_add(&txn, prefix, stage) &&
                       candidates_add(&txn, changes, TIERKV_CHANGE_PUT, stage->lease);
    const size_t n_staged = txn.n;
    if (is_complete) {
        is_complete = add_real_changes(&txn, changes);
    }
    return txn_send(client, &txn, is_complete, txn.n, n_staged, options, &stage->revision);
}

int stage_update(struct tierkv_client *client, const char *prefix, struct stage *stage)
{
    struct change_set txn = {.copies_values = true};
    return txn_send(client, &txn, plan_put_add(&txn, prefix, stage), 1, 1, 0, &stage->revision);
}

int stage_abort(struct tierkv_client *client, const char *prefix, const struct stage *stage,
                const char *cause)
{
    const struct tierkv_operation end = {
        .change = TIERKV_CHANGE_DELETE, .key = prefix, .key_len = strlen(prefix)};
    struct change_set txn = {0};
    const bool is_complete = staged_add(&txn, end, stage->lease);
    if (is_complete) {
        txn.conditions->field = TIERKV_FIELD_LEASE;
    }
    char note[sizeof(client->note)];
    memcpy(note, client->note, sizeof(note));
    identity_remarks_set(client, NULL, cause);
    int status = txn_send(client, &txn, is_complete, 1, 1, 0, NULL);
    memcpy(client->note, note, sizeof(note));
    if (status == 0 && stage->lease != 0) {
        status = tierkv_lease_end(client, stage->lease);
    }
    return status == TIERKV_NOT_FOUND ? 0 : status;
}

int stage_abort_as_writer(struct tierkv_client *client, const char *prefix,
                          const struct stage *stage, const char *cause)
{
    char query[sizeof("&lease=18446744073709551615")], note[sizeof(client->note)];
    snprintf(query, sizeof(query), "&lease=%" PRIu64, stage->lease);
    char *target = endpoint_key_target("/rollouts?prefix=", prefix, strlen(prefix), query);
    memcpy(note, client->note, sizeof(note));
    identity_remarks_set(client, NULL, cause);
    const int status =
        call_write_at(client, target, (struct call){.method = "DELETE", .write = true}, NULL);
    memcpy(client->note, note, sizeof(note));
    return status;
}

/* Refuses a promotion if the change breaks a schema together with the keys written since the
 * rollout began.
 *
 * `tierkv put` may start a rollout although the keys together already violate their schema. The
 * plan then has "fits":false, and the check is skipped.
 */
static int recheck_schema(struct cli *cli, const struct stage *stage,
                          const struct change_set *changes)
{
    bool breaks;
    if (json_is_false(json_object_get(stage->plan, "fits"))) {
        return 0;
    }
    const int status = combined_check_judge(cli, NULL, changes, &breaks);
    if (status != 0) {
        return status;
    }
    if (breaks) {
        return call_fail(
            cli->client, TIERKV_REFUSED,
            "the change breaks a schema together with what was written since its start");
    }
    return 0;
}

int stage_promote(struct cli *cli, const char *prefix, const struct stage *stage,
                  const struct change_set *changes, uint64_t *ret_revision)
{
    cli->client->writes_files = json_is_true(json_object_get(stage->plan, "files"));
    const int status = recheck_schema(cli, stage, changes);
    if (status != 0) {
        return status;
    }
    const struct tierkv_operation end = {
        .change = TIERKV_CHANGE_DELETE, .key = prefix, .key_len = strlen(prefix)};
    struct change_set txn = {0};
    const bool is_complete = add_real_changes(&txn, changes) &&
                             staged_add(&txn, end, stage->revision) &&
                             candidates_add(&txn, changes, TIERKV_CHANGE_DELETE, 0);
    return txn_send(cli->client, &txn, is_complete, changes->n + 1, txn.n, 0, ret_revision);
}
