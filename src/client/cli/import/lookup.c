/* Reads the cluster's current rows (values and attributes) for a batch of keys that an import is
 * about to change, with one transaction of gets. If the cluster refuses the transaction, the batch
 * is halved. */
#include "client/cli/import/lookup.h"

#include "client/library/call.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

/* Builds the JSON of a transaction that reads the keys. The caller frees it. Returns NULL if out of
 * memory. */
static char *body_make(const struct tierkv_row *changes, size_t n)
{
    json_t *root = json_pack("{s[]}", "then"), *gets = json_object_get(root, "then");
    bool is_good = root != NULL;
    for (size_t i = 0; i < n && is_good; i++) {
        json_t *get = json_object();
        is_good = json_array_append_new(gets, get) == 0 &&
                  row_bytes_set(get, "get", changes[i].key, changes[i].key_len);
    }
    char *body = NULL;
    if (is_good) {
        body = json_dumps(root, JSON_COMPACT);
    }
    json_decref(root);
    return body;
}

/* Parses the transaction's results into `stored`. The value of stored[i] is only needed for a
 * comparison with changes[i], so it is freed if the two lengths differ. Returns 0 or a TIERKV_
 * code. */
static int results_read(const json_t *results, const struct tierkv_row *changes,
                        struct tierkv_row *stored, size_t n)
{
    int status = json_array_size(results) == n ? 0 : TIERKV_PROTOCOL;
    for (size_t i = 0; i < n && status == 0; i++) {
        const json_t *result = json_array_get(results, i);
        if (!json_is_null(result)) {
            status = row_read(result, &stored[i]);
        }
        if (stored[i].value_len != changes[i].value_len) {
            free(stored[i].value);
            stored[i].value = NULL;
        }
    }
    return status;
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
    json_t *root = row_json_load(answer, strlen(answer));
    status = results_read(json_object_get(root, "results"), changes, stored, n);
    json_decref(root);
    free(answer);
    if (status != 0) {
        return call_fail(client, status, "the answer lacks the keys");
    }
    return 0;
}

int lookup_run(struct target *target, const struct tierkv_row *changes, struct tierkv_row *stored,
               size_t n_all)
{
    for (size_t first = 0, most = n_all; first < n_all;) {
        const size_t n = n_all - first < most ? n_all - first : most;
        const int status = part_look_up(target, &changes[first], &stored[first], n);
        if (status == 0) {
            first += n;
        } else if (n > 1 && !retry_helps(status)) {
            /* The values may be too large for one response, so halve the batch. */
            most = n / 2;
        } else {
            return cli_report(target->cli, status);
        }
    }
    return CLI_OK;
}
