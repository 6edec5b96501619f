/* See backlog.h. */
#include "client/cli/import/backlog.h"

#include "client/cli/rows.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A transaction ends with the revision that brings it to this. */
#define DIVIDE_N     (CHANGES_MAX / 2)
#define DIVIDE_BYTES (CHANGES_BYTES_MAX / 4)

bool backlog_is_due(const struct backlog *backlog, bool is_between_revisions)
{
    return is_between_revisions ? backlog->n >= DIVIDE_N || backlog->bytes >= DIVIDE_BYTES
                                : backlog->n == CHANGES_MAX || backlog->bytes >= CHANGES_BYTES_MAX;
}

static char *bytes_copy(const char *bytes, size_t n)
{
    char *copy = calloc(1, n + 1);
    return copy != NULL ? memcpy(copy, bytes, n) : NULL;
}

int backlog_add(struct backlog *backlog, const struct tierkv_row *change)
{
    assert(backlog->n < CHANGES_MAX);
    size_t at = 0;
    while (at < backlog->n && row_compare(&backlog->changes[at], change) != 0) {
        at++;
    }
    struct tierkv_row *own = &backlog->changes[at];
    row_close(own);
    *own = *change;
    own->key = bytes_copy(change->key, change->key_len);
    own->value = bytes_copy(change->value, change->value_len);
    backlog->n += at == backlog->n;
    backlog->bytes += change->key_len + change->value_len;
    return own->key != NULL && own->value != NULL ? CLI_OK : cli_no_memory();
}

void backlog_clear(struct backlog *backlog)
{
    for (size_t i = 0; i < backlog->n; i++) {
        row_close(&backlog->changes[i]);
        row_close(&backlog->stored[i]);
        backlog->changes[i] = backlog->stored[i] = (struct tierkv_row){0};
    }
    backlog->n = backlog->bytes = 0;
}

/* ---- Reading the cluster ---- */

/* A transaction that gets the keys. From malloc; NULL: out of memory. */
static char *body_make(const struct tierkv_row *changes, size_t n)
{
    json_t *root = json_pack("{s[]}", "then"), *gets = json_object_get(root, "then");
    bool is_good = root != NULL;
    for (size_t i = 0; i < n && is_good; i++) {
        json_t *get = json_object();
        is_good = json_array_append_new(gets, get) == 0 &&
                  row_bytes_set(get, "get", changes[i].key, changes[i].key_len);
    }
    char *body = is_good ? json_dumps(root, JSON_COMPACT) : NULL;
    json_decref(root);
    return body;
}

/* A TIERKV_ code. */
static int results_read(struct backlog *backlog, const json_t *results, size_t first, size_t n)
{
    int status = json_array_size(results) == n ? 0 : TIERKV_PROTOCOL;
    for (size_t i = 0; i < n && status == 0; i++) {
        const json_t *result = json_array_get(results, i);
        struct tierkv_row *stored = &backlog->stored[first + i];
        status = json_is_null(result) ? 0 : row_read(result, stored);
        if (stored->value_len != backlog->changes[first + i].value_len) {
            free(stored->value);
            stored->value = NULL;
        }
    }
    return status;
}

/* A TIERKV_ code. */
static int part_look_up(struct backlog *backlog, struct target *target, size_t first, size_t n)
{
    struct tierkv_client *client = target->cli->client;
    char *body = body_make(&backlog->changes[first], n), *answer = NULL;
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
    status = results_read(backlog, json_object_get(root, "results"), first, n);
    json_decref(root);
    free(answer);
    return status == 0 ? 0 : call_fail(client, status, "the answer lacks the keys");
}

int backlog_look_up(struct backlog *backlog, struct target *target)
{
    for (size_t first = 0, most = backlog->n; first < backlog->n;) {
        const size_t n = backlog->n - first < most ? backlog->n - first : most;
        const int status = part_look_up(backlog, target, first, n);
        if (status == 0) {
            first += n;
        } else if (n > 1 && !retry_helps(status)) { /* The values may not fit into one answer */
            most = n / 2;
        } else {
            return cli_report(target->cli, status);
        }
    }
    return CLI_OK;
}
