/* Reads the cluster's current rows (values and attributes) for a batch of keys that an import is
 * about to change, with one transaction of gets. If the cluster refuses the transaction, the batch
 * is halved. */
#include "client/cli/migrate/lookup.h"

#include "client/cli/rows.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

/* Builds the JSON of a transaction that reads the keys. The caller frees it. Returns NULL if out of
 * memory. */
static char *body_make(const struct tierkv_row *changes, size_t n)
{
    json_t *root = json_pack("{s[]}", "then"), *gets = json_object_get(root, "then");
    for (size_t i = 0; i < n; i++) {
        json_t *get = json_object();
        if (json_array_append_new(gets, get) != 0 ||
            !row_bytes_set(get, "get", changes[i].key, changes[i].key_len)) {
            json_decref(root);
            return NULL;
        }
    }
    return row_json_take(root);
}

struct results {
    const struct tierkv_row *changes;
    struct tierkv_row *stored;
    size_t n;
    size_t at; /* The first change that may belong to the next result */
    int status;
};

/* Parses the result for a key that the cluster has into its place in `stored`. The value is only
 * needed for a comparison with that of the change, so it is freed if the two lengths differ. */
static bool result_take(void *context, const json_t *result)
{
    struct results *results = context;
    struct tierkv_row row;
    results->status = row_read(result, &row);
    while (results->status == 0 && results->at < results->n &&
           row_compare(&row, &results->changes[results->at]) != 0) {
        results->at++;
    }
    if (results->status != 0 || results->at == results->n) {
        row_close(&row);
        return false;
    }
    if (row.value_len != results->changes[results->at].value_len) {
        free(row.value);
        row.value = NULL;
    }
    results->stored[results->at++] = row;
    return true;
}

/* Parses the transaction's response. Returns 0 or a TIERKV_ code. */
static int results_read(const char *answer, struct results *results)
{
    const struct splitter_reader reader = {"results", result_take, results};
    json_t *root = splitter_load(answer, strlen(answer), &reader);
    const bool is_whole = json_is_array(json_object_get(root, "results"));
    json_decref(root);
    if (is_whole) {
        return 0;
    }
    for (size_t i = 0; i < results->at; i++) {
        row_close(&results->stored[i]);
        results->stored[i] = (struct tierkv_row){0};
    }
    return results->status != 0 ? results->status : TIERKV_PROTOCOL;
}

/* Reads `n` keys with one transaction, and retries while the cluster is unavailable. Returns 0 or a
 * TIERKV_ code. */
static int part_look_up(struct target *target, const struct tierkv_row *changes,
                        struct tierkv_row *stored, size_t n)
{
    struct tierkv_client *client = target->cli->client;
    char *body = body_make(changes, n), *answer = NULL;
    if (body == NULL) {
        return call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
    }
    int status;
    do {
        status = tierkv_txn_json(client, body, &answer);
    } while (retry_helps(status) && retry_wait(&target->retry, tierkv_client_error_text(client)));
    free(body);
    if (status != 0) {
        return status;
    }
    retry_reset(&target->retry);
    status = results_read(answer, &(struct results){.changes = changes, .stored = stored, .n = n});
    free(answer);
    if (status != 0) {
        return call_fail(client, status, "the answer lacks the keys");
    }
    return 0;
}

int lookup_run(struct target *target, const struct tierkv_row *changes, struct tierkv_row *stored,
               size_t *n)
{
    /* After a refusal the values may be too large for one response, so halve the batch. */
    for (;; *n /= 2) {
        const int status = part_look_up(target, changes, stored, *n);
        if (status == 0) {
            return CLI_OK;
        }
        if (*n == 1 || retry_helps(status)) {
            return cli_report(target->cli, status);
        }
    }
}
