/* Builds and sends transactions, and rolls a key back to an earlier value. Also has the wrappers of
 * call_run() that free the target, or return the response as a string or as JSON. */
#include "base/text.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int call_text(struct tierkv_client *client, const struct call *call, char **ret_text)
{
    struct exchange_answer answer;

    int status = call_run(client, call, &answer);
    if (status != 0) {
        return status;
    }
    if (answer.body == NULL) {
        return call_fail(client, TIERKV_PROTOCOL, "the answer is empty");
    }
    *ret_text = answer.body;
    return 0;
}

int call_run_at(struct tierkv_client *client, char *target, struct call call,
                struct exchange_answer *ret_answer)
{
    if (target == NULL) {
        (void)call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
        return TIERKV_NO_MEMORY;
    }
    call.target = target;
    const int status = call_run(client, &call, ret_answer);
    free(target);
    return status;
}

/* Parses the response, and frees it. */
static int answer_parse(struct tierkv_client *client, struct exchange_answer *answer,
                        json_t **ret_root)
{
    json_t *root = row_json_load(answer->body, answer->body_len);
    exchange_answer_free(answer);
    if (root == NULL) {
        return call_fail(client, TIERKV_PROTOCOL, "the answer is no JSON");
    }
    if (ret_root != NULL) {
        *ret_root = root;
    } else {
        json_decref(root);
    }
    return 0;
}

int call_write(struct tierkv_client *client, const struct call *call, json_t **ret_root)
{
    struct exchange_answer answer;

    const int status = call_run(client, call, &answer);
    if (status != 0) {
        return status;
    }
    return answer_parse(client, &answer, ret_root);
}

int call_write_at(struct tierkv_client *client, char *target, struct call call, json_t **ret_root)
{
    struct exchange_answer answer;

    const int status = call_run_at(client, target, call, &answer);
    if (status != 0) {
        return status;
    }
    return answer_parse(client, &answer, ret_root);
}

int call_write_key(struct tierkv_client *client, const char *prefix, const void *key,
                   size_t key_len, const char *query, struct call call, json_t **ret_root)
{
    char *target = NULL;

    const int status = call_target(client, prefix, key, key_len, query, &target);
    if (status != 0) {
        return status;
    }
    return call_write_at(client, target, call, ret_root);
}

int tierkv_rollback(struct tierkv_client *client, const void *key, size_t key_len,
                    uint64_t revision, uint64_t *ret_revision)
{
    char query[40];
    json_t *root = NULL;

    snprintf(query, sizeof(query), "?from=%" PRIu64, revision);
    const int status =
        call_write_key(client, "/key/", key, key_len, query,
                       (struct call){.method = "PUT", .write = true, .once = true}, &root);
    if (status == 0 && ret_revision != NULL) {
        *ret_revision = row_number(root, "revision");
    }
    json_decref(root);
    return status;
}

static bool has_member(const json_t *list, const char *name)
{
    const json_t *one;
    size_t i, n = strlen(name);
    json_array_foreach(list, i, one)
    {
        const char *key;
        json_t *value;
        json_object_foreach((json_t *)(uintptr_t)one, key, value)
        {
            /* Compare only the beginning, to match NAME_base64 too. */
            if (strncmp(key, name, n) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Whether the server remembers this transaction's result under its idempotency key, so that a retry
 * is safe. The server does not remember transactions with "else", a "get", or a condition on a
 * value. */
static bool is_remembered(const json_t *root)
{
    return root != NULL && json_object_get(root, "else") == NULL &&
           !has_member(json_object_get(root, "then"), "get") &&
           !has_member(json_object_get(root, "if"), "value");
}

static bool has_change(const json_t *operations)
{
    return has_member(operations, "put") || has_member(operations, "delete");
}

/* Whether the server treats this transaction as a read. */
static bool is_read_only(const json_t *root)
{
    return !has_change(json_object_get(root, "then")) &&
           !has_change(json_object_get(root, "else")) &&
           !has_member(json_object_get(root, "if"), "token");
}

/* What the client must know about a transaction to send it. */
struct traits {
    bool is_read_only, is_remembered;
    size_t n_operations; /* Matters only together with the options of call_txn() */
};

static int body_send(struct tierkv_client *client, const char *body, enum tierkv_level level,
                     unsigned options, struct traits traits, char **ret_json)
{
    const bool is_dry = (options & CALL_DRY) != 0;
    const bool writes = !is_dry && !traits.is_read_only;
    char target[32];

    if ((unsigned)level > TIERKV_LEVEL_STALE) {
        return call_fail(client, TIERKV_INVALID, "no such level");
    }
    if (level != TIERKV_LEVEL_DEFAULT) {
        snprintf(target, sizeof(target), "/txn?level=%s", call_levels[level]);
    } else {
        snprintf(target, sizeof(target), "/txn%s%s", is_dry ? "?dry_run" : "",
                 (options & CALL_ASSUMES_WRITE) != 0 ? "&assume_write" : "");
    }
    return call_text(
        client,
        &(struct call){.method = "POST",
                       .target = target,
                       .body = body,
                       .body_len = strlen(body),
                       .content_type = "application/json",
                       .may_split = (options & CALL_MAY_SPLIT) != 0 && traits.n_operations > 1,
                       .anywhere = level == TIERKV_LEVEL_STALE,
                       .write = writes,
                       .is_dry = is_dry,
                       .once = writes && traits.is_remembered,
                       .fragile = writes && !traits.is_remembered},
        ret_json);
}

int tierkv_txn_json(struct tierkv_client *client, const char *body, char **ret_json)
{
    return tierkv_txn_read_json(client, body, TIERKV_LEVEL_DEFAULT, ret_json);
}

int tierkv_txn_read_json(struct tierkv_client *client, const char *body, enum tierkv_level level,
                         char **ret_json)
{
    json_t *root = row_json_load(body, strlen(body));
    const struct traits traits = {.is_read_only = root != NULL && is_read_only(root),
                                  .is_remembered = is_remembered(root)};
    json_decref(root);
    return body_send(client, body, level, 0, traits, ret_json);
}

/* ---- Building the request body ---- */

/* Stores a number as a JSON string, because jansson's integers end below 2^63. */
static bool number_set(json_t *object, const char *name, uint64_t number)
{
    char text[24];
    snprintf(text, sizeof(text), "%" PRIu64, number);
    return json_object_set_new(object, name, json_string(text)) == 0;
}

/* Stores the fields of a condition in `object`. Returns false if out of memory. */
static bool condition_encode(json_t *object, const struct tierkv_condition *condition)
{
    static const char *const names[] = {
        [TIERKV_FIELD_REVISION] = "revision", [TIERKV_FIELD_CREATED] = "created",
        [TIERKV_FIELD_VERSION] = "version",   [TIERKV_FIELD_LEASE] = "lease",
        [TIERKV_FIELD_TOKEN] = "token",       [TIERKV_FIELD_UNCHANGED_SINCE] = "unchanged_since"};
    if (!row_compact_set(object, "key", condition->key, condition->key_len)) {
        return false;
    }
    if (condition->field == TIERKV_FIELD_VALUE) {
        if (!row_compact_set(object, "value", condition->value, condition->value_len)) {
            return false;
        }
    } else if (!number_set(object, names[condition->field], condition->number)) {
        return false;
    }
    if (condition->field == TIERKV_FIELD_UNCHANGED_SINCE &&
        json_object_set_new(object, "prefix", json_true()) != 0) {
        return false;
    }
    if (condition->differs) {
        return json_object_set_new(object, "not", json_true()) == 0;
    }
    return true;
}

/* Stores the fields of a put or delete in `object`. With `keeps`, a put keeps the key's lease and
 * expiry. Returns false if out of memory. */
static bool operation_encode(json_t *object, const struct tierkv_operation *operation, bool keeps)
{
    const bool is_put = operation->change == TIERKV_CHANGE_PUT;
    const bool is_permanent = operation->ttl_ms == CALL_PERMANENT;

    if (!row_compact_set(object, is_put ? "put" : "delete", operation->key, operation->key_len)) {
        return false;
    }
    if (operation->change == TIERKV_CHANGE_DELETE_PREFIX) {
        return json_object_set_new(object, "prefix", json_true()) == 0;
    }
    if (!is_put) {
        return true;
    }
    if (!row_compact_set(object, "value", operation->value, operation->value_len)) {
        return false;
    }
    if (keeps && !is_permanent && json_object_set_new(object, "keep", json_true()) != 0) {
        return false;
    }
    /* Also send the flags 0, or the key would keep its format flags. */
    if (!number_set(object, "flags", operation->flags)) {
        return false;
    }
    if (operation->lease != 0 && !number_set(object, "lease", operation->lease)) {
        return false;
    }
    if (operation->ttl_ms != 0 && !is_permanent) {
        return json_object_set_new(object, "ttl",
                                   json_sprintf("%" PRIu64 "ms", operation->ttl_ms)) == 0;
    }
    return true;
}

static int text_append(const char *bytes, size_t n, void *text)
{
    text_add(text, bytes, n);
    return 0;
}

/* Appends item number `i` of an array to the body, and frees the item. An incomplete item fails the
 * body. */
static void item_write(struct text *body, size_t i, json_t *item, bool is_complete)
{
    if (i > 0) {
        text_add_string(body, ",");
    }
    if (!is_complete || json_dump_callback(item, text_append, body, JSON_COMPACT) != 0) {
        body->failed = true;
    }
    json_decref(item);
}

/* Writes one item at a time. A tree of all items would scatter tens of thousands of small blocks over
 * the heap, which slows every later allocation. Returns NULL if out of memory. */
static char *body_make(const struct tierkv_condition *conditions, size_t n_conditions,
                       const struct tierkv_operation *operations, size_t n_operations, bool keeps)
{
    struct text body = {0};

    text_add_string(&body, "{\"if\":[");
    for (size_t i = 0; i < n_conditions; i++) {
        json_t *item = json_object();
        const bool is_complete = condition_encode(item, &conditions[i]);
        item_write(&body, i, item, is_complete);
    }
    text_add_string(&body, "],\"then\":[");
    for (size_t i = 0; i < n_operations; i++) {
        json_t *item = json_object();
        const bool is_complete = operation_encode(item, &operations[i], keeps);
        item_write(&body, i, item, is_complete);
    }
    text_add(&body, "]}", sizeof("]}"));
    if (body.failed) {
        free(body.bytes);
        return NULL;
    }
    return body.bytes;
}

/* Gives what is_read_only() and is_remembered() would find in the body. */
static struct traits traits_of(const struct tierkv_condition *conditions, size_t n_conditions,
                               size_t n_operations)
{
    struct traits traits = {
        .is_read_only = n_operations == 0, .is_remembered = true, .n_operations = n_operations};
    for (size_t i = 0; i < n_conditions; i++) {
        traits.is_read_only &= conditions[i].field != TIERKV_FIELD_TOKEN;
        traits.is_remembered &= conditions[i].field != TIERKV_FIELD_VALUE;
    }
    return traits;
}

int call_txn(struct tierkv_client *client, const struct tierkv_condition *conditions,
             size_t n_conditions, const struct tierkv_operation *operations, size_t n_operations,
             unsigned options, uint64_t *ret_revision)
{
    char *answer = NULL;
    char *body =
        body_make(conditions, n_conditions, operations, n_operations, (options & CALL_KEEPS) != 0);
    if (body == NULL) {
        return call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
    }
    int status = body_send(client, body, TIERKV_LEVEL_DEFAULT, options,
                           traits_of(conditions, n_conditions, n_operations), &answer);
    free(body);
    if (status != 0) {
        return status;
    }
    json_t *root = NULL;
    if (answer != NULL) {
        root = row_json_load(answer, strlen(answer));
    }
    if (!json_is_boolean(json_object_get(root, "succeeded"))) {
        status = call_fail(client, TIERKV_PROTOCOL, "the answer is not that of a transaction");
    } else if (json_is_false(json_object_get(root, "succeeded"))) {
        status = call_fail(client, TIERKV_CHANGED, tierkv_strerror(TIERKV_CHANGED));
    } else if (ret_revision != NULL) {
        *ret_revision = row_number(root, "revision");
    }
    json_decref(root);
    free(answer);
    return status;
}

int tierkv_txn(struct tierkv_client *client, const struct tierkv_condition *conditions,
               size_t n_conditions, const struct tierkv_operation *operations, size_t n_operations,
               uint64_t *ret_revision)
{
    return call_txn(client, conditions, n_conditions, operations, n_operations, 0, ret_revision);
}
