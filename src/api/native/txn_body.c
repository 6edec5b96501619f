/* Parses the JSON body of POST /txn into a struct kv_branch. The helper functions return false
 * after they have filled in reader->error. */
#include "api/native/txn_body.h"

#include "api/native/change.h"
#include "base/number.h"
#include "document/json/body_fault.h"
#include "document/json/body_fields.h"
#include "tiers/tiers.h"

#include <string.h>

#define ITEMS_MAX   4096
#define CHANGES_MAX 65536 /* The most fields of a document that is checked as a whole */

/* One of the body's arrays, while its elements are parsed. */
struct items {
    struct arena *arena;
    size_t value_bytes_max;
    struct txn_time *time;
    bool has_sizes; /* The changes of a check have a size in place of a value */
    void *items;
    size_t n, n_max, capacity;
};

/* The fields that the elements of the arrays have. Each kind of element uses some of them. */
struct element {
    struct kv_bytes key, value;
    uint64_t number, flags, lease, ttl_ms, limit;
    bool is_prefix, is_not, exists, keeps, has_values;
};

#define FIELD(name, type, member) BODY_FIELD(name, type, struct element, member)

static bool out_of_memory(struct body_error *error)
{
    return body_refuse(error, 503, "out_of_memory", "out of memory");
}

/* Appends a copy of `item`, a struct of `size` bytes. */
static bool item_add(const struct body_reader *reader, struct items *items, const void *item,
                     size_t size)
{
    if (items->n == items->n_max) {
        return body_refuse(reader->error, 413, "too_many_operations",
                           "%.*s has more than %zu members", (int)strcspn(reader->place, "["),
                           reader->place, items->n_max);
    }
    if (!arena_reserve(items->arena, &items->items, items->n, &items->capacity, size)) {
        return out_of_memory(reader->error);
    }
    memcpy((char *)items->items + items->n++ * size, item, size);
    return true;
}

static bool has(const struct body_object *object, const char *name)
{
    return body_object_find(object, name) != NULL;
}

/* Checks the field "prefix", before its value chooses which other fields are known. */
static bool prefix_check(const struct body_reader *reader, const struct body_member *prefix)
{
    if (prefix != NULL && prefix->kind != BODY_BOOLEAN) {
        return body_reader_refuse(reader, "prefix must be true or false");
    }
    return true;
}

/* Reads an element's fields, and checks its key. */
static bool element_read(struct body_reader *reader, const struct body_field *fields,
                         const struct body_object *object, struct element *element)
{
    if (!body_fields_read(reader, fields, object, element)) {
        return false;
    }
    if (element->key.n == 0 || element->key.n > TIERS_LONG_KEY_BYTES_MAX) {
        return body_reader_refuse(reader, "a key has 1 to 2048 bytes");
    }
    return true;
}

/* ---- Conditions ---- */

/* Parses the field unchanged_since, which may be a time. */
static bool since_read(const struct body_reader *reader, const struct body_member *member,
                       struct txn_time *time, uint64_t *ret_revision)
{
    struct when when;

    if ((member->kind != BODY_NUMBER && member->kind != BODY_TEXT) ||
        !when_parse(member->value, member->value_len, &when)) {
        return body_reader_refuse(reader, "unchanged_since must be %s", WHEN_ALLOWED);
    }
    if (when.kind == WHEN_REVISION) {
        *ret_revision = when.value;
        return true;
    }
    if (time->when.kind != WHEN_REVISION &&
        (time->when.kind != when.kind || time->when.value != when.value)) {
        return body_reader_refuse(
            reader, "a transaction takes one time: GET /revision names the revisions of others");
    }
    time->when = when;
    *ret_revision = time->revision;
    return true;
}

/* Parses a condition that has "prefix": true. A prefix without keys is as it was at revision 0. */
static bool prefix_condition_read(struct body_reader *reader, const struct body_object *object,
                                  struct items *items)
{
    static const struct body_field fields[] = {
        {FIELD("key", BODY_AS_BYTES, key)},   {FIELD("prefix", BODY_AS_FLAG, is_prefix)},
        {FIELD("not", BODY_AS_FLAG, is_not)}, {FIELD("exists", BODY_AS_FLAG, exists)},
        {.name = "unchanged_since"},          {0}};
    const struct body_member *since = body_object_find(object, "unchanged_since");
    struct element given = {0};

    if ((since != NULL) == has(object, "exists")) {
        return body_reader_refuse(
            reader, "a condition on a prefix has exactly one of unchanged_since and exists");
    }
    if (!element_read(reader, fields, object, &given) ||
        (since != NULL && !since_read(reader, since, items->time, &given.number))) {
        return false;
    }
    const struct kv_compare compare = {.key = given.key,
                                       .target = KV_COMPARE_PREFIX,
                                       .result =
                                           given.is_not != given.exists ? KV_NOT_EQUAL : KV_EQUAL,
                                       .number = (int64_t)number_min(given.number, INT64_MAX - 1)};
    return item_add(reader, items, &compare, sizeof(compare));
}

static bool key_condition_read(struct body_reader *reader, const struct body_object *object,
                               struct items *items)
{
    static const struct body_field fields[] = {{FIELD("key", BODY_AS_BYTES, key)},
                                               {FIELD("prefix", BODY_AS_FLAG, is_prefix)},
                                               {FIELD("not", BODY_AS_FLAG, is_not)},
                                               {FIELD("exists", BODY_AS_FLAG, exists)},
                                               {FIELD("value", BODY_AS_VALUE, value)},
                                               {FIELD("revision", BODY_AS_DIGITS, number)},
                                               {FIELD("created", BODY_AS_DIGITS, number)},
                                               {FIELD("version", BODY_AS_DIGITS, number)},
                                               {FIELD("lease", BODY_AS_DIGITS, number)},
                                               {FIELD("token", BODY_AS_DIGITS, number)},
                                               {0}};
    /* A key exists if its revision is not 0, so "exists" compares the revision with 0. */
    static const struct {
        const char *name;
        enum kv_compare_target target;
    } targets[] = {{"revision", KV_COMPARE_MOD},    {"created", KV_COMPARE_CREATE},
                   {"version", KV_COMPARE_VERSION}, {"lease", KV_COMPARE_LEASE},
                   {"token", KV_COMPARE_TOKEN},     {"exists", KV_COMPARE_MOD},
                   {"value", KV_COMPARE_VALUE},     {"value_base64", KV_COMPARE_VALUE}};
    struct element given = {0};
    unsigned n = 0;

    if (has(object, "unchanged_since")) {
        return body_reader_refuse(
            reader, "unchanged_since needs \"prefix\": true. For one key, use revision");
    }
    if (!element_read(reader, fields, object, &given)) {
        return false;
    }
    struct kv_compare compare = {.key = given.key,
                                 .value = given.value,
                                 .number = (int64_t)given.number,
                                 .result = given.is_not != given.exists ? KV_NOT_EQUAL : KV_EQUAL,
                                 .holds_if_absent = given.is_not};
    for (size_t i = 0; i < sizeof(targets) / sizeof(targets[0]); i++) {
        if (has(object, targets[i].name)) {
            compare.target = targets[i].target;
            n++;
        }
    }
    if (n != 1) {
        return body_reader_refuse(reader, "a condition has exactly one of revision, created, "
                                          "version, lease, token, exists and value");
    }
    return item_add(reader, items, &compare, sizeof(compare));
}

static bool condition_read(struct body_reader *reader, const struct body_object *object,
                           void *items)
{
    const struct body_member *prefix = body_object_find(object, "prefix");

    if (!prefix_check(reader, prefix)) {
        return false;
    }
    if (body_member_is_true(prefix)) {
        return prefix_condition_read(reader, object, items);
    }
    return key_condition_read(reader, object, items);
}

/* ---- Operations ---- */

static bool get_read(struct body_reader *reader, const struct body_object *object,
                     struct items *items)
{
    static const struct body_field of_key[] = {
        {FIELD("get", BODY_AS_BYTES, key)}, {FIELD("prefix", BODY_AS_FLAG, is_prefix)}, {0}};
    static const struct body_field of_prefix[] = {{FIELD("get", BODY_AS_BYTES, key)},
                                                  {FIELD("prefix", BODY_AS_FLAG, is_prefix)},
                                                  {FIELD("limit", BODY_AS_DIGITS, limit)},
                                                  {FIELD("values", BODY_AS_FLAG, has_values)},
                                                  {0}};
    const struct body_member *prefix = body_object_find(object, "prefix");
    struct element given = {.limit = UINT64_MAX, .has_values = true};

    if (!prefix_check(reader, prefix) ||
        !element_read(reader, body_member_is_true(prefix) ? of_prefix : of_key, object, &given)) {
        return false;
    }
    const struct kv_op op = {
        .type = KV_RANGE,
        .range = {.key = given.key,
                  .is_prefix = given.is_prefix,
                  .keys_only = !given.has_values,
                  .count_only = given.limit == 0,
                  .limit = given.limit <= INT64_MAX ? (int64_t)given.limit : 0}};
    return item_add(reader, items, &op, sizeof(op));
}

static bool put_read(struct body_reader *reader, const struct body_object *object,
                     struct items *items)
{
    static const struct body_field fields[] = {{FIELD("put", BODY_AS_BYTES, key)},
                                               {FIELD("value", BODY_AS_VALUE, value)},
                                               {FIELD("flags", BODY_AS_DIGITS, flags)},
                                               {FIELD("lease", BODY_AS_DIGITS, lease)},
                                               {FIELD("ttl", BODY_AS_DURATION, ttl_ms), .min = 1},
                                               {FIELD("keep", BODY_AS_FLAG, keeps)},
                                               {0}};
    struct element given = {0};

    if (!element_read(reader, fields, object, &given)) {
        return false;
    }
    if (given.value.at == NULL) {
        return body_reader_refuse(reader, "a put needs a value");
    }
    if (given.value.n > items->value_bytes_max) {
        return body_refuse(reader->error, 413, "value_too_large",
                           "%s: the value has %zu bytes; max_value_bytes allows at most %zu",
                           reader->place, given.value.n, items->value_bytes_max);
    }
    const struct kv_op op = {.type = KV_PUT,
                             .put = {.key = given.key,
                                     .value = given.value,
                                     .flags = given.flags,
                                     .names_flags = has(object, "flags"),
                                     .sets_flags = !given.keeps || has(object, "flags"),
                                     .lease = (int64_t)given.lease,
                                     .keeps_lease = given.keeps && !has(object, "lease"),
                                     .expires_ms = change_expires_ms(given.ttl_ms),
                                     .keeps_expiry = given.keeps && given.ttl_ms == 0}};
    return item_add(reader, items, &op, sizeof(op));
}

static bool delete_read(struct body_reader *reader, const struct body_object *object,
                        struct items *items)
{
    static const struct body_field fields[] = {
        {FIELD("delete", BODY_AS_BYTES, key)}, {FIELD("prefix", BODY_AS_FLAG, is_prefix)}, {0}};
    struct element given = {0};

    if (!element_read(reader, fields, object, &given)) {
        return false;
    }
    const struct kv_op op = {.type = KV_DELETE,
                             .delete_range = {.key = given.key, .is_prefix = given.is_prefix}};
    return item_add(reader, items, &op, sizeof(op));
}

static bool operation_read(struct body_reader *reader, const struct body_object *object,
                           void *items)
{
    if (has(object, "put") || has(object, "put_base64")) {
        return put_read(reader, object, items);
    }
    if (has(object, "delete") || has(object, "delete_base64")) {
        return delete_read(reader, object, items);
    }
    if (has(object, "get") || has(object, "get_base64")) {
        return get_read(reader, object, items);
    }
    return body_reader_refuse(reader, "an operation is one of put, delete and get");
}

static const struct body_field row_fields[] = {{FIELD("key", BODY_AS_BYTES, key)},
                                               {FIELD("value", BODY_AS_VALUE, value)},
                                               {FIELD("flags", BODY_AS_DIGITS, flags)},
                                               {0}};

/* Parses one key of a list response (GET /key?prefix=) into a put. */
static bool row_read(struct body_reader *reader, const struct body_object *object, void *context)
{
    struct items *items = context;
    struct element given = {0};

    if (!element_read(reader, row_fields, object, &given)) {
        return false;
    }
    if (given.value.at == NULL) {
        return body_reader_refuse(reader, "a row needs a value: list the keys with their values");
    }
    if (given.value.n > items->value_bytes_max) {
        return body_reader_refuse(reader, "the value is larger than max_value_bytes");
    }
    const struct kv_op op = {.type = KV_PUT,
                             .put = {.key = given.key,
                                     .value = given.value,
                                     .flags = given.flags,
                                     .names_flags = has(object, "flags"),
                                     .sets_flags = true}};
    return item_add(reader, items, &op, sizeof(op));
}

/* Parses a change of POST /check/... into a struct kv_row. */
static bool checked_read(struct body_reader *reader, const struct body_object *object,
                         void *context)
{
    static const struct body_field with_size[] = {
        {FIELD("key", BODY_AS_BYTES, key)},
        {FIELD("size", BODY_AS_DIGITS, number), .max = UINT32_MAX,
         .allowed = "a whole number from 0 to 4294967295"},
        {0}};
    struct items *items = context;
    struct element given = {0};

    if (!element_read(reader, items->has_sizes ? with_size : row_fields, object, &given)) {
        return false;
    }
    const struct kv_row row = {
        .key = given.key,
        .value = {given.value.at, items->has_sizes ? given.number : given.value.n},
        .flags = given.flags,
        .mod_revision = given.value.at != NULL || has(object, "size")};
    return item_add(reader, items, &row, sizeof(row));
}

/* ---- The body ---- */

/* Parses the body's outer object, which the caller frees, and prepares a reader for its arrays. */
static bool body_open(struct arena *arena, struct kv_bytes text, const char *example,
                      struct body_object *ret_object, struct body_reader *reader)
{
    if (!body_object_read(text.at, text.n, BODY_FIELDS_MAX, ret_object, reader->error)) {
        body_fault_add_example(reader->error, example);
        return false;
    }
    reader->buffer = arena_take(arena, text.n);
    reader->buffer_bytes = text.n;
    if (reader->buffer == NULL) {
        body_object_free(ret_object);
        return out_of_memory(reader->error);
    }
    return true;
}

static struct kv_branch *branch_keep(struct arena *arena, const struct kv_branch *branch,
                                     struct body_error *ret_error)
{
    struct kv_branch *copy = arena_copy(arena, branch, sizeof(*branch));

    if (copy == NULL) {
        (void)out_of_memory(ret_error);
    }
    return copy;
}

struct kv_branch *txn_body_read(struct arena *arena, const char *bytes, size_t n,
                                size_t value_bytes_max, struct txn_time *time,
                                struct body_error *ret_error)
{
    static const struct body_field fields[] = {
        {.name = "if"}, {.name = "then"}, {.name = "else"}, {0}};
    struct body_reader reader = {.error = ret_error, .place = "the body"};
    struct items conditions = {
        .arena = arena, .value_bytes_max = value_bytes_max, .time = time, .n_max = ITEMS_MAX};
    struct items success = conditions, failure = conditions;
    struct body_object body;

    if (!body_open(arena, (struct kv_bytes){bytes, n},
                   "{\"then\":[{\"put\":\"key\",\"value\":\"text\"}]}", &body, &reader)) {
        return NULL;
    }
    const bool is_valid =
        body_fields_read(&reader, fields, &body, NULL) &&
        body_elements_read(&reader, body_object_find(&body, "if"), condition_read, &conditions) &&
        body_elements_read(&reader, body_object_find(&body, "then"), operation_read, &success) &&
        body_elements_read(&reader, body_object_find(&body, "else"), operation_read, &failure);
    body_object_free(&body);
    if (!is_valid) {
        return NULL;
    }
    if (conditions.n + success.n + failure.n == 0) {
        body_reader_refuse(&reader, "there is nothing to do: name `if`, `then` or `else`");
        return NULL;
    }
    return branch_keep(
        arena,
        &(struct kv_branch){
            conditions.items, conditions.n, {success.items, success.n}, {failure.items, failure.n}},
        ret_error);
}

struct kv_branch *txn_body_read_rows(struct arena *arena, const char *bytes, size_t n,
                                     size_t value_bytes_max, struct body_error *ret_error)
{
    /* A list response has further fields, such as revisions. */
    struct body_reader reader = {.error = ret_error, .place = "the body", .skips_unknown = true};
    struct items rows = {.arena = arena, .value_bytes_max = value_bytes_max, .n_max = ITEMS_MAX};
    struct body_object body;

    if (!body_open(arena, (struct kv_bytes){bytes, n},
                   "{\"keys\":[{\"key\":\"key\",\"value\":\"text\"}]}", &body, &reader)) {
        return NULL;
    }
    const bool is_valid =
        body_elements_read(&reader, body_object_find(&body, "keys"), row_read, &rows);
    body_object_free(&body);
    if (!is_valid) {
        return NULL;
    }
    if (rows.n == 0) {
        body_reader_refuse(&reader, "it has no rows in `keys`");
        return NULL;
    }
    return branch_keep(arena, &(struct kv_branch){.success = {rows.items, rows.n}}, ret_error);
}

bool txn_body_read_changes(struct arena *arena, const char *bytes, size_t n, bool has_sizes,
                           struct kv_rows *ret_changes, struct body_error *ret_error)
{
    static const struct body_field fields[] = {{.name = "keys"}, {0}};
    struct body_reader reader = {.error = ret_error, .place = "the body"};
    struct items rows = {
        .arena = arena, .has_sizes = has_sizes, .n_max = has_sizes ? ITEMS_MAX : CHANGES_MAX};
    struct body_object body;

    if (!body_open(arena, (struct kv_bytes){bytes, n}, "{\"keys\":[{\"key\":\"key\"}]}", &body,
                   &reader)) {
        return false;
    }
    const bool is_valid =
        body_fields_read(&reader, fields, &body, NULL) &&
        body_elements_read(&reader, body_object_find(&body, "keys"), checked_read, &rows);
    body_object_free(&body);
    *ret_changes = (struct kv_rows){rows.items, rows.n, rows.capacity};
    return is_valid;
}
