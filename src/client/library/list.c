/* Reads keys with their metadata: one key, a page of a list, or several prefixes. Also counts keys. */
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void tierkv_row_free(struct tierkv_row *row)
{
    if (row != NULL) {
        row_close(row);
        free(row);
    }
}

/* Reads one key with its metadata. With `peeks`, the read does not influence in which tier the
 * value is kept. */
static int row_ask(struct tierkv_client *client, const void *key, size_t key_len,
                   enum tierkv_level level, uint64_t revision, bool peeks,
                   struct tierkv_row **ret_row)
{
    char query[80];
    json_t *root = NULL;

    if ((unsigned)level > TIERKV_LEVEL_STALE) {
        return call_fail(client, TIERKV_INVALID, "no such level");
    }
    int n = snprintf(query, sizeof(query), "?meta&level=%s%s", call_levels[level],
                     peeks ? "&peek" : "");
    if (revision != 0) {
        snprintf(query + n, sizeof(query) - (size_t)n, "&revision=%" PRIu64, revision);
    }
    int status = call_write_key(
        client, "/key/", key, key_len, query,
        (struct call){.method = "GET", .anywhere = level == TIERKV_LEVEL_STALE}, &root);
    if (status != 0) {
        return status;
    }
    struct tierkv_row *row = calloc(1, sizeof(*row));
    if (row == NULL) {
        status = call_fail(client, TIERKV_NO_MEMORY, "out of memory");
    } else if ((status = row_read(root, row)) != 0) {
        call_fail(client, status, "the answer is no row");
        tierkv_row_free(row);
    } else {
        *ret_row = row;
    }
    json_decref(root);
    return status;
}

int tierkv_get_row(struct tierkv_client *client, const void *key, size_t key_len,
                   enum tierkv_level level, uint64_t revision, struct tierkv_row **ret_row)
{
    return row_ask(client, key, key_len, level, revision, false, ret_row);
}

int call_peek_row(struct tierkv_client *client, const void *key, size_t key_len,
                  enum tierkv_level level, uint64_t revision, struct tierkv_row **ret_row)
{
    return row_ask(client, key, key_len, level, revision, true, ret_row);
}

void tierkv_rows_free(struct tierkv_rows *rows)
{
    if (rows == NULL) {
        return;
    }
    for (size_t i = 0; i < rows->n; i++) {
        row_close(&rows->rows[i]);
    }
    for (size_t i = 0; i < rows->n_prefixes; i++) {
        free(rows->prefixes[i]);
    }
    free(rows->rows);
    free(rows->prefixes);
    free(rows->next);
    free(rows->json);
    free(rows);
}

/* Parses the JSON response of a list into `rows`. Returns 0 or a TIERKV_ code. The caller frees
 * `rows` even after a failure. */
static int rows_read(const json_t *root, struct tierkv_rows *rows)
{
    const json_t *keys = json_object_get(root, "keys"), *one;
    const json_t *prefixes = json_object_get(root, "prefixes");
    const char *next = json_string_value(json_object_get(root, "next"));
    size_t i;
    int status = json_is_array(keys) ? 0 : TIERKV_PROTOCOL;

    rows->revision = row_number(root, "revision");
    rows->rows = calloc(json_array_size(keys) + 1, sizeof(*rows->rows));
    rows->prefixes = calloc(json_array_size(prefixes) + 1, sizeof(*rows->prefixes));
    if (next != NULL) {
        rows->next = strdup(next);
    }
    if (rows->rows == NULL || rows->prefixes == NULL || (next != NULL && rows->next == NULL)) {
        return TIERKV_NO_MEMORY;
    }
    json_array_foreach(keys, i, one)
    {
        status = row_read(one, &rows->rows[rows->n++]);
        if (status != 0) {
            break;
        }
    }
    json_array_foreach(prefixes, i, one)
    {
        struct tierkv_row beginning = {0};
        const char *text = json_string_value(one);
        /* A prefix that is not UTF-8 comes as an object with "key_base64", like an element of
         * "keys". */
        if (text == NULL && row_read(one, &beginning) != 0) {
            row_close(&beginning);
            return TIERKV_PROTOCOL;
        }
        char *copy = beginning.key;
        if (text != NULL) {
            copy = strdup(text);
        }
        if (copy == NULL) {
            return TIERKV_NO_MEMORY;
        }
        rows->prefixes[rows->n_prefixes++] = copy;
    }
    return status;
}

/* Builds *ret_rows from the response. Takes ownership of the response body, even on failure. */
static int answer_read(struct tierkv_client *client, struct exchange_answer *answer,
                       struct tierkv_rows **ret_rows)
{
    struct tierkv_rows *rows = calloc(1, sizeof(*rows));
    json_t *root = row_json_load(answer->body, answer->body_len);
    int status;

    if (rows == NULL) {
        status = TIERKV_NO_MEMORY;
    } else {
        status = rows_read(root, rows);
    }
    json_decref(root);
    if (status != 0) {
        tierkv_rows_free(rows);
        exchange_answer_free(answer);
        return call_fail(client, status,
                         status == TIERKV_PROTOCOL ? "the answer has no list of keys"
                                                   : tierkv_strerror(status));
    }
    rows->json = answer->body;
    *ret_rows = rows;
    return 0;
}

/* Returns the path and query for the keys that `options` selects, followed by `query`. Returns NULL
 * if out of memory. */
static char *selection_make(const struct tierkv_list_options *options, const char *query)
{
    char *target = endpoint_key_target("/key?prefix=", options->prefix, options->prefix_len, query);
    if (options->start != NULL) {
        target = endpoint_parameter_add(target, "start", options->start, options->start_len);
    }
    if (options->revision == 0) {
        return target;
    }
    char number[24];
    const int n = snprintf(number, sizeof(number), "%" PRIu64, options->revision);
    return endpoint_parameter_add(target, "revision", number, (size_t)n);
}

/* Returns the path and query of a list request, or NULL if out of memory. The caller frees it. */
static char *target_make(const struct tierkv_list_options *options)
{
    /* `peek` keeps a list from moving values between tiers. A list without values does not need it,
     * and later pages inherit it from the first page. */
    const bool peeks = options->peek && !options->keys_only && options->next == NULL;
    char query[160];
    int n = snprintf(query, sizeof(query), "&level=%s%s%s%s", call_levels[options->level],
                     options->keys_only ? "&values=false" : "", peeks ? "&peek" : "",
                     options->details ? "&details" : "");
    if (options->limit != 0) {
        snprintf(query + n, sizeof(query) - (size_t)n, "&limit=%u", options->limit);
    }
    if (options->next != NULL) {
        return endpoint_key_target("/key?next=", options->next, strlen(options->next), query);
    }
    return endpoint_text_add(selection_make(options, query), "delimiter", options->delimiter);
}

int tierkv_list(struct tierkv_client *client, const struct tierkv_list_options *options,
                struct tierkv_rows **ret_rows)
{
    struct exchange_answer answer;

    if ((unsigned)options->level > TIERKV_LEVEL_STALE) {
        return call_fail(client, TIERKV_INVALID, "no such level");
    }
    const int status = call_run_at(
        client, target_make(options),
        (struct call){.method = "GET", .anywhere = options->level == TIERKV_LEVEL_STALE}, &answer);
    if (status != 0) {
        return status;
    }
    return answer_read(client, &answer, ret_rows);
}

int tierkv_count(struct tierkv_client *client, const struct tierkv_list_options *options,
                 uint64_t *ret_count, uint64_t *ret_revision)
{
    char query[40];
    json_t *root = NULL;

    if ((unsigned)options->level > TIERKV_LEVEL_STALE) {
        return call_fail(client, TIERKV_INVALID, "no such level");
    }
    snprintf(query, sizeof(query), "&count&level=%s", call_levels[options->level]);
    int status = call_write_at(
        client, selection_make(options, query),
        (struct call){.method = "GET", .anywhere = options->level == TIERKV_LEVEL_STALE}, &root);
    if (status == 0 && !json_is_integer(json_object_get(root, "count"))) {
        status = call_fail(client, TIERKV_PROTOCOL, "the answer has no count");
    }
    if (status == 0) {
        *ret_count = row_number(root, "count");
    }
    if (status == 0 && ret_revision != NULL) {
        *ret_revision = row_number(root, "revision");
    }
    json_decref(root);
    return status;
}

/* ---- Reading several prefixes in one transaction ---- */

/* Returns the body of a transaction that gets the prefixes, or NULL if out of memory. */
static char *gets_make(const struct tierkv_prefix *prefixes, size_t n)
{
    json_t *root = json_pack("{s:[]}", "then");
    json_t *gets = json_object_get(root, "then");

    for (size_t i = 0; i < n; i++) {
        json_t *get = json_pack("{s:b}", "prefix", true);
        if (json_array_append_new(gets, get) != 0 ||
            !row_compact_set(get, "get", prefixes[i].prefix, prefixes[i].prefix_len)) {
            json_decref(root);
            return NULL;
        }
    }
    return row_json_take(root);
}

/* Parses the `n` results of a transaction into `lists`, which is zeroed. Returns 0 or a TIERKV_
 * code. The caller frees the lists even after a failure. */
static int results_read(const json_t *root, struct tierkv_rows **lists, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        lists[i] = calloc(1, sizeof(*lists[i]));
        if (lists[i] == NULL) {
            return TIERKV_NO_MEMORY;
        }
        const int status = rows_read(json_array_get(json_object_get(root, "results"), i), lists[i]);
        if (status != 0) {
            return status;
        }
        lists[i]->revision = row_number(root, "revision");
    }
    return 0;
}

int tierkv_list_prefixes(struct tierkv_client *client, const struct tierkv_prefix *prefixes,
                         size_t n, enum tierkv_level level, struct tierkv_rows **ret_rows)
{
    struct tierkv_rows **lists = calloc(n + 1, sizeof(*lists));
    char *body = gets_make(prefixes, n), *answer = NULL;
    json_t *root = NULL;
    int status;

    if (lists == NULL || body == NULL) {
        status = call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
        goto done;
    }
    status = tierkv_txn_read_json(client, body, level, &answer);
    if (status != 0) {
        goto done;
    }
    root = row_json_load(answer, strlen(answer));
    status = results_read(root, lists, n);
    if (status != 0) {
        call_fail(client, status, tierkv_strerror(status));
        for (size_t i = 0; i < n; i++) {
            tierkv_rows_free(lists[i]);
        }
        goto done;
    }
    memcpy(ret_rows, lists, n * sizeof(*lists));
done:
    json_decref(root);
    free(answer);
    free(body);
    free(lists);
    return status;
}
