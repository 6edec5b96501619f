/* Parses the JSON body of PUT /v1/txn into a list of operations. It does not use jansson, because a
 * key's flags may use all 64 bits. */
#include "api/consul/txn_ops.h"

#include "api/consul/scope.h"
#include "api/consul/session_id.h"
#include "base/array.h"
#include "document/json/body_fields.h"
#include "document/json/body_value.h"
#include "tiers/tiers.h"

#include <stdlib.h>
#include <string.h>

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

/* The list while it is parsed. */
struct parsing {
    struct txn_ops *body;
    size_t capacity, value_bytes_max;
};

/* The object "KV" of an operation. */
struct kv_fields {
    struct body_slice verb, key, value, session;
    uint64_t flags, index;
};

/* An element of the list, which has one kind of operation. */
struct element {
    const struct body_member *kv, *other;
};

/* Like body_fields_read(), but refuses an object that chooses a scope that this server lacks. */
static bool fields_check_and_read(struct body_reader *reader, const struct body_field *fields,
                                  const struct body_object *object, void *ret_struct)
{
    for (size_t i = 0; i < object->n; i++) {
        const struct body_member *member = &object->members[i];
        const char *refusal = scope_field_refusal(h2o_iovec_init(member->name, member->name_len),
                                                  h2o_iovec_init(member->value, member->value_len));
        if (member->kind != BODY_NULL && refusal != NULL) {
            return body_refuse(reader->error, 400, "", "%s", refusal);
        }
    }
    return body_fields_read(reader, fields, object, ret_struct);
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

#define KV_FIELD(name, type, member) BODY_FIELD(name, type, struct kv_fields, member)

static bool op_read(struct body_reader *reader, const struct body_object *object,
                    size_t value_bytes_max, struct txn_op *ret_op)
{
    static const struct body_field fields[] = {{KV_FIELD("Verb", BODY_AS_TEXT, verb)},
                                               {KV_FIELD("Key", BODY_AS_TEXT, key)},
                                               {KV_FIELD("Value", BODY_AS_BASE64, value)},
                                               {KV_FIELD("Session", BODY_AS_TEXT, session)},
                                               {KV_FIELD("Flags", BODY_AS_INTEGER, flags)},
                                               {KV_FIELD("Index", BODY_AS_INTEGER, index)},
                                               {0}};
    struct kv_fields kv = {.verb.at = "", .key.at = "", .value.at = "", .session.at = ""};
    enum txn_verb verb;

    if (!fields_check_and_read(reader, fields, object, &kv)) {
        return false;
    }
    if (!verb_read(kv.verb.at, kv.verb.n, &verb)) {
        return body_refuse(reader->error, 400, "", "unknown KV verb \"%.40s\"", kv.verb.at);
    }
    if (kv.key.n > TIERS_LONG_KEY_BYTES_MAX || (kv.key.n == 0 && !txn_verb_takes_prefix(verb))) {
        return body_refuse(reader->error, 400, "", "A key has 1 to 2048 bytes");
    }
    if (kv.value.n > value_bytes_max) {
        return body_refuse(reader->error, 413, "",
                           "Value for key \"%.100s\" is too large (%zu > %zu bytes)", kv.key.at,
                           kv.value.n, value_bytes_max);
    }
    *ret_op = (struct txn_op){.verb = verb,
                              .key = kv.key.at,
                              .key_len = kv.key.n,
                              .value = kv.value.at,
                              .value_len = kv.value.n,
                              .flags = kv.flags,
                              .index = kv.index,
                              .lease = session_id_read(kv.session.at, kv.session.n),
                              .has_session = kv.session.n > 0};
    return true;
}

/* Parses one element of the array, such as {"KV":{…}}, and appends its operation. */
static bool element_read(struct body_reader *reader, const struct body_object *object,
                         void *context)
{
    static const struct body_field fields[] = {
        {BODY_FIELD("KV", BODY_AS_MEMBER, struct element, kv)},
        {BODY_FIELD("Node", BODY_AS_MEMBER, struct element, other)},
        {BODY_FIELD("Service", BODY_AS_MEMBER, struct element, other)},
        {BODY_FIELD("Check", BODY_AS_MEMBER, struct element, other)},
        {0}};
    struct parsing *parsing = context;
    struct txn_ops *body = parsing->body;
    struct element element = {0};
    struct body_object kv;

    if (body->n == TXN_OPS_MAX) {
        return body_refuse(reader->error, 413, "",
                           "Transaction contains too many operations (more than %d)", TXN_OPS_MAX);
    }
    if (!array_reserve(&body->ops, &parsing->capacity, body->n + 1)) {
        return body_refuse(reader->error, 500, "", "out of memory");
    }
    if (!fields_check_and_read(reader, fields, object, &element)) {
        return false;
    }
    if (element.kv == NULL || element.other != NULL) {
        return body_refuse(reader->error, 400, "", "Only operations on KV are supported");
    }
    if (!body_object_read(element.kv->value, element.kv->value_len, BODY_FIELDS_MAX, &kv,
                          reader->error)) {
        return false;
    }
    const bool is_valid = op_read(reader, &kv, parsing->value_bytes_max, &body->ops[body->n]);
    body_object_free(&kv);
    body->n += is_valid;
    return is_valid;
}

bool txn_ops_read(const char *bytes, size_t n, size_t value_bytes_max, struct txn_ops *ret_body,
                  struct body_error *ret_error)
{
    /* Consul's messages about a malformed body begin like this. The element's index follows. */
    static const char name[] = "Failed to parse body: ";
    struct body_range array;

    *ret_body = (struct txn_ops){.ops = malloc(sizeof(struct txn_op)), .buffer = malloc(n + 1)};
    if (ret_body->ops == NULL || ret_body->buffer == NULL) {
        return body_refuse(ret_error, 500, "", "out of memory");
    }
    if (n > 0 && !body_value_read((struct body_range){bytes, bytes + n}, ret_body->buffer, &array,
                                  ret_error)) {
        return false;
    }
    if (n == 0 || *array.at != '[') {
        return body_refuse(ret_error, 400, "", "%sit is no array", name);
    }
    const struct body_member list = {.kind = BODY_NESTED,
                                     .name = name,
                                     .name_len = strlen(name),
                                     .value = array.at,
                                     .value_len = body_range_bytes(array)};
    struct body_reader reader = {.buffer = ret_body->buffer,
                                 .buffer_bytes = n,
                                 .error = ret_error,
                                 .skips_unknown = true,
                                 .is_lenient = true};
    return body_elements_read(
        &reader, &list, element_read,
        &(struct parsing){.body = ret_body, .capacity = 1, .value_bytes_max = value_bytes_max});
}

void txn_ops_free(struct txn_ops *body)
{
    free(body->buffer);
    free(body->ops);
    *body = (struct txn_ops){0};
}
