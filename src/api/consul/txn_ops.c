/* Parses the JSON body of PUT /v1/txn into a list of operations. Numbers are converted from their
 * text here, because a key's flags may use all 64 bits. */
#include "api/consul/txn_ops.h"

#include "api/consul/scope.h"
#include "api/consul/session_id.h"
#include "base/base64.h"
#include "document/json/body_list.h"
#include "tiers/tiers.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define MEMBERS_MAX 32

static const char *const verbs[] = {
    [TXN_SET] = "set",
    [TXN_CAS] = "cas",
    [TXN_LOCK] = "lock",
    [TXN_UNLOCK] = "unlock",
    [TXN_GET] = "get",
    [TXN_GET_OR_EMPTY] = "get-or-empty",
    [TXN_GET_TREE] = "get-tree",
    [TXN_CHECK_INDEX] = "check-index",
    [TXN_CHECK_SESSION] = "check-session",
    [TXN_CHECK_NOT_EXISTS] = "check-not-exists",
    [TXN_DELETE] = "delete",
    [TXN_DELETE_CAS] = "delete-cas",
    [TXN_DELETE_TREE] = "delete-tree",
};

/* Returns the first field with this name in any letter case, or NULL if it is absent or null. */
static const struct body_member *member_find(const struct body_object *object, const char *name,
                                             size_t n)
{
    for (size_t i = 0; i < object->n; i++) {
        const struct body_member *found = &object->members[i];
        if (found->name_len == n && found->kind != BODY_NULL &&
            strncasecmp(found->name, name, found->name_len) == 0) {
            return found;
        }
    }
    return NULL;
}

static const struct body_member *member(const struct body_object *object, const char *name)
{
    return member_find(object, name, strlen(name));
}

/* Checks that no field has another value in another spelling, or chooses a scope that this server
 * lacks. */
static bool members_check(const struct body_object *object, struct body_error *error)
{
    for (const struct body_member *field = object->members; field < object->members + object->n;
         field++) {
        if (field->kind == BODY_NULL) {
            continue;
        }
        const struct body_member *first = member_find(object, field->name, field->name_len);
        if (first != field &&
            !h2o_memis(first->value, first->value_len, field->value, field->value_len)) {
            return body_refuse(error, 400, "",
                               "Failed to parse body: %.*s is given twice, with different values",
                               field->name_len < 40 ? (int)field->name_len : 40, field->name);
        }
        const char *refusal = scope_field_refusal(h2o_iovec_init(field->name, field->name_len),
                                                  h2o_iovec_init(field->value, field->value_len));
        if (refusal != NULL) {
            return body_refuse(error, 400, "", "%s", refusal);
        }
    }
    return true;
}

static bool text_read(const struct body_object *object, const char *name, const char **ret_text,
                      size_t *ret_n)
{
    const struct body_member *found = member(object, name);

    if (found != NULL) {
        *ret_text = found->value;
        *ret_n = found->value_len;
    }
    return found == NULL || found->kind == BODY_TEXT;
}

static bool number_read(const struct body_object *object, const char *name, uint64_t *ret_number)
{
    const struct body_member *found = member(object, name);
    char text[24];

    if (found == NULL) {
        return true;
    }
    if (found->kind != BODY_NUMBER || found->value_len >= sizeof(text)) {
        return false;
    }
    memcpy(text, found->value, found->value_len);
    text[found->value_len] = '\0';
    errno = 0;
    *ret_number = strtoull(text, NULL, 10);
    return text[strspn(text, "0123456789")] == '\0' && errno == 0;
}

static bool verb_read(const char *text, size_t n, enum txn_verb *ret_verb)
{
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (n == strlen(verbs[i]) && memcmp(text, verbs[i], n) == 0) {
            *ret_verb = (enum txn_verb)i;
            return true;
        }
    }
    return false;
}

static bool op_read(const struct body_object *object, size_t value_bytes_max, struct txn_op *op,
                    struct body_error *error)
{
    const char *verb = "", *session = "";
    size_t verb_len = 0, session_len = 0;

    if (!members_check(object, error)) {
        return false;
    }
    if (!text_read(object, "Verb", &verb, &verb_len) ||
        !text_read(object, "Key", &op->key, &op->key_len) ||
        !text_read(object, "Value", &op->value, &op->value_len) ||
        !text_read(object, "Session", &session, &session_len) ||
        !number_read(object, "Flags", &op->flags) || !number_read(object, "Index", &op->index)) {
        return body_refuse(error, 400, "", "Failed to parse body: a member has a wrong type");
    }
    if (!base64_decode_in_place((char *)(uintptr_t)op->value, op->value_len, &op->value_len)) {
        return body_refuse(error, 400, "", "Failed to parse body: a Value is not base64");
    }
    if (!verb_read(verb, verb_len, &op->verb)) {
        return body_refuse(error, 400, "", "unknown KV verb \"%.*s\"",
                           verb_len < 40 ? (int)verb_len : 40, verb);
    }
    if (op->key_len > TIERS_LONG_KEY_BYTES_MAX ||
        (op->key_len == 0 && !txn_verb_takes_prefix(op->verb))) {
        return body_refuse(error, 400, "", "A key has 1 to 2048 bytes");
    }
    if (op->value_len > value_bytes_max) {
        return body_refuse(error, 413, "", "Value for key \"%.*s\" is too large (%zu > %zu bytes)",
                           op->key_len < 100 ? (int)op->key_len : 100, op->key, op->value_len,
                           value_bytes_max);
    }
    op->lease = session_id_read(session, session_len);
    op->has_session = session_len > 0;
    return true;
}

/* Parses the operation of an element into `ret_object`. */
static bool kv_read(const struct body_object *element, struct body_object *ret_object,
                    struct body_error *error)
{
    const struct body_member *kv = member(element, "KV");

    if (kv == NULL || member(element, "Node") != NULL || member(element, "Service") != NULL ||
        member(element, "Check") != NULL) {
        return body_refuse(error, 400, "", "Only operations on KV are supported");
    }
    if (!members_check(element, error)) {
        return false;
    }
    return body_object_read(kv->value, kv->value_len, MEMBERS_MAX, ret_object, error);
}

/* Parses one element of the array, of the form {"KV":{…}}, and appends its operation to `body`. */
static bool element_read(struct txn_ops *body, const char *text, size_t n, size_t value_bytes_max,
                         struct body_error *error)
{
    struct body_object element = {0}, *object = &body->objects[body->n];
    struct txn_op *op = &body->ops[body->n];

    if (!body_object_read(text, n, MEMBERS_MAX, &element, error)) {
        return false;
    }
    *op = (struct txn_op){.key = "", .value = ""};
    const bool valid = kv_read(&element, object, error);
    body_object_free(&element);
    if (!valid) {
        return false;
    }
    body->n++;
    return op_read(object, value_bytes_max, op, error);
}

static bool elements_read(struct txn_ops *body, const struct body_object *root,
                          size_t value_bytes_max, struct body_error *error)
{
    struct body_list list;
    const char *text;
    size_t n;

    if (!body_list_open(&root->members[0], &list)) {
        return body_refuse(error, 400, "", "Failed to parse body: it is no array");
    }
    size_t n_ops = 1;
    for (struct body_list counted = list;
         n_ops < TXN_OPS_MAX && body_list_next(&counted, &text, &n);) {
        n_ops++;
    }
    body->ops = calloc(n_ops, sizeof(*body->ops));
    body->objects = calloc(n_ops, sizeof(*body->objects));
    if (body->ops == NULL || body->objects == NULL) {
        return body_refuse(error, 500, "", "out of memory");
    }
    while (body_list_next(&list, &text, &n)) {
        if (body->n == TXN_OPS_MAX) {
            return body_refuse(error, 413, "",
                               "Transaction contains too many operations (more than %d)",
                               TXN_OPS_MAX);
        }
        assert(body->n < n_ops);
        if (!element_read(body, text, n, value_bytes_max, error)) {
            return false;
        }
    }
    return true;
}

/* The body is a JSON array, but body_object_read() parses only objects. So the body is first
 * wrapped as {"":BODY}. */
bool txn_ops_read(const char *bytes, size_t n, size_t value_bytes_max, struct txn_ops *ret_body,
                  struct body_error *ret_error)
{
    static const char before[] = "{\"\":";
    size_t size = sizeof(before) - 1 + n + 1;
    char *text = malloc(size);
    struct body_object root = {0};
    bool valid;

    *ret_body = (struct txn_ops){0};
    if (text == NULL) {
        return body_refuse(ret_error, 500, "", "out of memory");
    }
    memcpy(text, before, sizeof(before) - 1);
    memcpy(text + sizeof(before) - 1, bytes, n);
    text[size - 1] = '}';
    valid = body_object_read(text, size, 1, &root, ret_error) &&
            elements_read(ret_body, &root, value_bytes_max, ret_error);
    body_object_free(&root);
    free(text);
    return valid;
}

void txn_ops_free(struct txn_ops *body)
{
    for (size_t i = 0; i < body->n; i++) {
        body_object_free(&body->objects[i]);
    }
    free(body->objects);
    free(body->ops);
    *body = (struct txn_ops){0};
}
