/* Parses the JSON body of POST /txn into a struct kv_branch. The helper functions return false
 * after they have filled in place->error. */
#include "api/native/txn_body.h"

#include "api/native/change.h"
#include "base/base64.h"
#include "base/number.h"
#include "document/json/body_fault.h"
#include "document/json/body_list.h"
#include "front/http/body.h"
#include "tiers/tiers.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ITEMS_MAX   4096
#define MEMBERS_MAX 16
#define PLACE_BYTES 32

/* The parser's context, with its current place in the body. */
struct place {
    char text[PLACE_BYTES]; /* The place for error messages, such as "then[2]" */
    struct body_error *error;
    struct arena *arena;
    size_t value_bytes_max;
    struct txn_time *time;
};

static bool refuse(const struct place *place, const char *what)
{
    return body_refuse(place->error, 400, "invalid_body", "%s: %s", place->text, what);
}

static bool member_refuse(const struct place *place, const char *name, const char *what)
{
    return body_refuse(place->error, 400, "invalid_body", "%s: %s %s", place->text, name, what);
}

static bool out_of_memory(const struct place *place)
{
    return body_refuse(place->error, 503, "out_of_memory", "out of memory");
}

/* Copies the field NAME, or decodes the field NAME_base64, into the arena. ret_bytes->at stays NULL
 * if the object has neither field. */
static bool bytes_find(const struct place *place, const struct body_object *object,
                       const char *name, bool texts_only, struct kv_bytes *ret_bytes)
{
    char encoded_name[32];
    const struct body_member *plain = body_object_find(object, name);

    stpcpy(stpcpy(encoded_name, name), "_base64");
    const struct body_member *encoded = body_object_find(object, encoded_name);
    const struct body_member *member = plain != NULL ? plain : encoded;
    if (member == NULL) {
        return true;
    }
    if (plain != NULL && encoded != NULL) {
        return member_refuse(place, name, "stands there twice, as text and as base64");
    }
    if (plain != NULL && (plain->kind == BODY_NULL || (texts_only && plain->kind != BODY_TEXT))) {
        return member_refuse(place, name, texts_only ? "must be a text" : "must not be null");
    }
    char *copy = arena_copy(place->arena, member->value, member->value_len);
    *ret_bytes = (struct kv_bytes){copy, member->value_len};
    if (copy == NULL) {
        return out_of_memory(place);
    }
    if (plain != NULL) {
        return true;
    }
    if (encoded->kind != BODY_TEXT ||
        !base64_decode_in_place(copy, encoded->value_len, &ret_bytes->n)) {
        return member_refuse(place, encoded_name, "must be base64");
    }
    return true;
}

/* Parses an unsigned integer field, which may be a JSON number or a string. If the field is absent,
 * *ret_number stays unchanged. */
static bool number_find(const struct place *place, const struct body_object *object,
                        const char *name, uint64_t *ret_number)
{
    const struct body_member *member = body_object_find(object, name);
    char text[24];

    if (member == NULL) {
        return true;
    }
    if ((member->kind != BODY_NUMBER && member->kind != BODY_TEXT) || member->value_len == 0 ||
        member->value_len >= sizeof(text)) {
        return member_refuse(place, name, "must be a whole number from 0 on");
    }
    memcpy(text, member->value, member->value_len);
    text[member->value_len] = '\0';
    errno = 0;
    *ret_number = strtoull(text, NULL, 10);
    if (text[strspn(text, "0123456789")] != '\0' || errno != 0) {
        return member_refuse(place, name, "must be a whole number from 0 on");
    }
    return true;
}

static bool flag_find(const struct place *place, const struct body_object *object, const char *name,
                      bool *ret_flag)
{
    const struct body_member *member = body_object_find(object, name);

    if (member != NULL && member->kind != BODY_BOOLEAN) {
        return member_refuse(place, name, "must be true or false");
    }
    *ret_flag = member != NULL && member->value_len == strlen("true");
    return true;
}

static bool ttl_find(const struct place *place, const struct body_object *object, uint64_t *ret_ms)
{
    const struct body_member *member = body_object_find(object, "ttl");

    if (member == NULL) {
        return true;
    }
    if (!body_duration_read(member, ret_ms) || *ret_ms == 0) {
        return refuse(place, "ttl must be a duration such as \"30s\"");
    }
    return true;
}

static bool key_valid(const struct place *place, struct kv_bytes key)
{
    if (key.n == 0 || key.n > TIERS_LONG_KEY_BYTES_MAX) {
        return refuse(place, "a key has 1 to 2048 bytes");
    }
    return true;
}

/* Checks that the object has no other fields than those in `names`, a NULL-terminated array. */
static bool has_only_fields(const struct place *place, const struct body_object *object,
                            const char *const *names)
{
    for (size_t i = 0; i < object->n; i++) {
        const struct body_member *member = &object->members[i];
        size_t k = 0;
        while (names[k] != NULL && (strlen(names[k]) != member->name_len ||
                                    memcmp(names[k], member->name, member->name_len) != 0)) {
            k++;
        }
        if (names[k] == NULL) {
            return body_refuse(place->error, 400, "invalid_body", "%s: unknown member \"%.*s\"",
                               place->text, member->name_len < 40 ? (int)member->name_len : 40,
                               member->name);
        }
    }
    return true;
}

/* Parses the field unchanged_since, which may be a time. */
static bool since_find(const struct place *place, const struct body_object *object,
                       uint64_t *ret_revision)
{
    const struct body_member *member = body_object_find(object, "unchanged_since");
    struct txn_time *time = place->time;
    struct when when;

    if (member == NULL) {
        return true;
    }
    if ((member->kind != BODY_NUMBER && member->kind != BODY_TEXT) ||
        !when_parse(member->value, member->value_len, &when)) {
        return refuse(place, "unchanged_since must be " WHEN_ALLOWED);
    }
    if (when.kind == WHEN_REVISION) {
        *ret_revision = when.value;
        return true;
    }
    if (time->when.kind != WHEN_REVISION &&
        (time->when.kind != when.kind || time->when.value != when.value)) {
        return refuse(place,
                      "a transaction takes one time: GET /revision names the revisions of others");
    }
    time->when = when;
    *ret_revision = time->revision;
    return true;
}

/* Parses a condition that has "prefix": true. A prefix without keys is as it was at revision 0. */
static bool prefix_condition_read(const struct place *place, const struct body_object *object,
                                  struct kv_compare *compare)
{
    static const char *const names[] = {"key",    "key_base64",      "prefix", "not",
                                        "exists", "unchanged_since", NULL};
    bool is_not = false, exists = false;
    uint64_t revision = 0;

    if ((body_object_find(object, "unchanged_since") != NULL) ==
        (body_object_find(object, "exists") != NULL)) {
        return refuse(place,
                      "a condition on a prefix has exactly one of unchanged_since and exists");
    }
    if (!has_only_fields(place, object, names) || !flag_find(place, object, "not", &is_not) ||
        !flag_find(place, object, "exists", &exists) || !since_find(place, object, &revision)) {
        return false;
    }
    compare->target = KV_COMPARE_PREFIX;
    compare->result = is_not != exists ? KV_NOT_EQUAL : KV_EQUAL;
    compare->number = (int64_t)number_min(revision, INT64_MAX - 1);
    return true;
}

static bool key_condition_read(const struct place *place, const struct body_object *object,
                               struct kv_compare *compare)
{
    static const char *const names[] = {
        "key",     "key_base64", "prefix", "not",   "value", "value_base64", "exists", "revision",
        "created", "version",    "lease",  "token", NULL};
    static const struct {
        const char *name;
        enum kv_compare_target target;
    } numbers[] = {{"revision", KV_COMPARE_MOD},
                   {"created", KV_COMPARE_CREATE},
                   {"version", KV_COMPARE_VERSION},
                   {"lease", KV_COMPARE_LEASE},
                   {"token", KV_COMPARE_TOKEN}};
    bool is_not = false, exists = false;
    uint64_t number = 0;
    unsigned n = 0;

    if (body_object_find(object, "unchanged_since") != NULL) {
        return refuse(place, "unchanged_since needs \"prefix\": true. For one key, use revision");
    }
    if (!has_only_fields(place, object, names) || !flag_find(place, object, "not", &is_not) ||
        !flag_find(place, object, "exists", &exists)) {
        return false;
    }
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        if (body_object_find(object, numbers[i].name) != NULL) {
            compare->target = numbers[i].target;
            n++;
            if (!number_find(place, object, numbers[i].name, &number)) {
                return false;
            }
        }
    }
    if (body_object_find(object, "exists") != NULL) {
        /* A key exists if its revision is not 0, so compare the revision with 0. */
        compare->target = KV_COMPARE_MOD;
        n++;
    }
    if (!bytes_find(place, object, "value", false, &compare->value)) {
        return false;
    }
    if (compare->value.at != NULL) {
        compare->target = KV_COMPARE_VALUE;
        n++;
    }
    compare->number = (int64_t)number;
    compare->result = is_not != exists ? KV_NOT_EQUAL : KV_EQUAL;
    compare->holds_if_absent = is_not;
    if (n != 1) {
        return refuse(place, "a condition has exactly one of revision, created, version, "
                             "lease, token, exists and value");
    }
    return true;
}

static bool condition_read(const struct place *place, const struct body_object *object, void *item)
{
    struct kv_compare *compare = item;
    bool is_prefix = false;

    if (!bytes_find(place, object, "key", true, &compare->key) || !key_valid(place, compare->key) ||
        !flag_find(place, object, "prefix", &is_prefix)) {
        return false;
    }
    if (is_prefix) {
        return prefix_condition_read(place, object, compare);
    }
    return key_condition_read(place, object, compare);
}

static bool get_read(const struct place *place, const struct body_object *object,
                     struct kv_range *range)
{
    static const char *const key_names[] = {"get", "get_base64", "prefix", NULL};
    static const char *const prefix_names[] = {"get",   "get_base64", "prefix",
                                               "limit", "values",     NULL};
    uint64_t limit = UINT64_MAX;
    bool values = false;

    if (!has_only_fields(place, object, range->is_prefix ? prefix_names : key_names) ||
        !key_valid(place, range->key) || !number_find(place, object, "limit", &limit) ||
        !flag_find(place, object, "values", &values)) {
        return false;
    }
    range->keys_only = !values && body_object_find(object, "values") != NULL;
    range->count_only = limit == 0;
    range->limit = limit <= INT64_MAX ? (int64_t)limit : 0;
    return true;
}

static bool put_read(const struct place *place, const struct body_object *object,
                     struct kv_put *put)
{
    static const char *const names[] = {
        "put", "put_base64", "value", "value_base64", "flags", "lease", "ttl", "keep", NULL};
    uint64_t lease = 0, ttl_ms = 0;
    bool keeps = false;

    if (!has_only_fields(place, object, names) || !key_valid(place, put->key) ||
        !bytes_find(place, object, "value", false, &put->value)) {
        return false;
    }
    if (put->value.n > place->value_bytes_max) {
        return body_refuse(place->error, 413, "value_too_large",
                           "%s: the value has %zu bytes; max_value_bytes allows at most %zu",
                           place->text, put->value.n, place->value_bytes_max);
    }
    const bool is_valid = (put->value.at != NULL || refuse(place, "a put needs a value")) &&
                          number_find(place, object, "flags", &put->flags) &&
                          number_find(place, object, "lease", &lease) &&
                          ttl_find(place, object, &ttl_ms) &&
                          flag_find(place, object, "keep", &keeps);
    put->names_flags = body_object_find(object, "flags") != NULL;
    put->sets_flags = !keeps || put->names_flags;
    put->keeps_lease = keeps && body_object_find(object, "lease") == NULL;
    put->keeps_expiry = keeps && ttl_ms == 0;
    put->lease = (int64_t)lease;
    put->expires_ms = change_expires_ms(ttl_ms);
    return is_valid;
}

static bool operation_read(const struct place *place, const struct body_object *object, void *item)
{
    static const char *const delete_names[] = {"delete", "delete_base64", "prefix", NULL};
    struct kv_op *op = item;
    struct kv_bytes key = {0};
    bool is_prefix = false;

    if (!bytes_find(place, object, "put", true, &key)) {
        return false;
    }
    if (key.at != NULL) {
        *op = (struct kv_op){.type = KV_PUT, .put.key = key};
        return put_read(place, object, &op->put);
    }
    if (!bytes_find(place, object, "delete", true, &key) ||
        !flag_find(place, object, "prefix", &is_prefix)) {
        return false;
    }
    if (key.at != NULL) {
        *op =
            (struct kv_op){.type = KV_DELETE, .delete_range = {.key = key, .is_prefix = is_prefix}};
        return has_only_fields(place, object, delete_names) && key_valid(place, key);
    }
    if (!bytes_find(place, object, "get", true, &key)) {
        return false;
    }
    *op = (struct kv_op){.type = KV_RANGE, .range = {.key = key, .is_prefix = is_prefix}};
    if (key.at == NULL) {
        return refuse(place, "an operation is one of put, delete and get");
    }
    return get_read(place, object, &op->range);
}

/* Parses one key of a list response (GET /key?prefix=) into a put. Only key, value and flags are
 * used. Other fields, such as revisions, are ignored. */
static bool row_read(const struct place *place, const struct body_object *object, void *item)
{
    struct kv_op *op = item;
    struct kv_put *put = &op->put;

    *op = (struct kv_op){.type = KV_PUT, .put.sets_flags = true};
    put->names_flags = body_object_find(object, "flags") != NULL;
    if (!bytes_find(place, object, "key", true, &put->key) || !key_valid(place, put->key) ||
        !number_find(place, object, "flags", &put->flags) ||
        !bytes_find(place, object, "value", false, &put->value)) {
        return false;
    }
    if (put->value.at == NULL) {
        return refuse(place, "a row needs a value: list the keys with their values");
    }
    if (put->value.n > place->value_bytes_max) {
        return refuse(place, "the value is larger than max_value_bytes");
    }
    return true;
}

/* The parsed elements of a JSON array. `read` parses one element into a struct of `size` bytes. */
struct items {
    bool (*read)(const struct place *place, const struct body_object *object, void *item);
    size_t size;
    void *items;
    size_t n;
};

/* Parses the JSON object in `text` into the next element of `items`, which is already allocated. */
static bool item_read(const struct place *place, const char *text, size_t n, struct items *items)
{
    struct body_object object;

    if (text[0] != '{') {
        return refuse(place, "must be an object");
    }
    if (!body_object_read(text, n, MEMBERS_MAX, &object, place->error)) {
        return false;
    }
    void *item = memset((char *)items->items + items->n * items->size, 0, items->size);
    const bool is_valid = items->read(place, &object, item);
    body_object_free(&object);
    return is_valid;
}

/* Parses the body's array `name`, if there is one, into `items`. Each element must be an object. */
static bool items_read(struct place place, const struct body_object *body, const char *name,
                       struct items *items)
{
    const struct body_member *member = body_object_find(body, name);
    struct body_list list;
    const char *text;
    size_t n, capacity = 0;

    snprintf(place.text, sizeof(place.text), "%s", name);
    if (member == NULL) {
        return true;
    }
    if (!body_list_open(member, &list)) {
        return refuse(&place, "must be an array");
    }
    for (; body_list_next(&list, &text, &n); items->n++) {
        snprintf(place.text, sizeof(place.text), "%s[%zu]", name, items->n);
        if (items->n == ITEMS_MAX) {
            return body_refuse(place.error, 413, "too_many_operations",
                               "%s has more than %d members", name, ITEMS_MAX);
        }
        if (!arena_reserve(place.arena, &items->items, items->n, &capacity, items->size)) {
            return out_of_memory(&place);
        }
        if (!item_read(&place, text, n, items)) {
            snprintf(place.error->place, sizeof(place.error->place), "%s", place.text);
            return false;
        }
    }
    return true;
}

static struct kv_branch *branch_keep(const struct place *place, const struct kv_branch *branch)
{
    struct kv_branch *copy = arena_copy(place->arena, branch, sizeof(*branch));

    if (copy == NULL) {
        (void)out_of_memory(place);
    }
    return copy;
}

struct kv_branch *txn_body_read(struct arena *arena, const char *bytes, size_t n,
                                size_t value_bytes_max, struct txn_time *time,
                                struct body_error *ret_error)
{
    static const char *const names[] = {"if", "then", "else", NULL};
    const struct place place = {"the body", ret_error, arena, value_bytes_max, time};
    struct items conditions = {.read = condition_read, .size = sizeof(struct kv_compare)};
    struct items success = {.read = operation_read, .size = sizeof(struct kv_op)},
                 failure = success;
    struct body_object object;

    if (!body_object_read(bytes, n, MEMBERS_MAX, &object, ret_error)) {
        body_fault_add_example(ret_error, "{\"then\":[{\"put\":\"key\",\"value\":\"text\"}]}");
        return NULL;
    }
    const bool is_valid = has_only_fields(&place, &object, names) &&
                          items_read(place, &object, "if", &conditions) &&
                          items_read(place, &object, "then", &success) &&
                          items_read(place, &object, "else", &failure);
    body_object_free(&object);
    if (!is_valid) {
        return NULL;
    }
    if (conditions.n + success.n + failure.n == 0) {
        (void)refuse(&place, "there is nothing to do: name `if`, `then` or `else`");
        return NULL;
    }
    return branch_keep(&place, &(struct kv_branch){conditions.items,
                                                   conditions.n,
                                                   {success.items, success.n},
                                                   {failure.items, failure.n}});
}

struct kv_branch *txn_body_read_rows(struct arena *arena, const char *bytes, size_t n,
                                     size_t value_bytes_max, struct body_error *ret_error)
{
    const struct place place = {"the body", ret_error, arena, value_bytes_max, NULL};
    struct items rows = {.read = row_read, .size = sizeof(struct kv_op)};
    struct body_object object;

    if (!body_object_read(bytes, n, MEMBERS_MAX, &object, ret_error)) {
        body_fault_add_example(ret_error, "{\"keys\":[{\"key\":\"key\",\"value\":\"text\"}]}");
        return NULL;
    }
    const bool is_valid = items_read(place, &object, "keys", &rows);
    body_object_free(&object);
    if (!is_valid) {
        return NULL;
    }
    if (rows.n == 0) {
        (void)refuse(&place, "it has no rows in `keys`");
        return NULL;
    }
    return branch_keep(&place, &(struct kv_branch){.success = {rows.items, rows.n}});
}
