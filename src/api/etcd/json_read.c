/* See json_read.h. */
#include "api/etcd/json_read.h"

#include "common/base64.h"
#include "replica/replica.h"
#include "json/tree.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BOM "\xef\xbb\xbf"

#define NAME_BYTES 40

void json_fault(struct json_reader *reader, const char *format, ...)
{
    va_list arguments;

    if (reader->code != 0) {
        return;
    }
    reader->code = 3;
    va_start(arguments, format);
    vsnprintf(reader->fault, sizeof(reader->fault), format, arguments);
    va_end(arguments);
}

/* ---- Bodies ---- */

static size_t blanks(const char *text, size_t n)
{
    size_t at = 0;

    while (at < n && text[at] != '\0' && strchr(" \t\r\n", text[at]) != NULL) {
        at++;
    }
    return at;
}

json_t *json_read_body(struct json_reader *reader, const char *text, size_t n, size_t *ret_used)
{
    json_error_t error;
    json_t *body;

    *ret_used = n;
    if (blanks(text, n) == n) {
        return json_object();
    }
    const size_t mark = n >= strlen(BOM) && memcmp(text, BOM, strlen(BOM)) == 0 ? strlen(BOM) : 0;
    if (!json_tree_fits(text + mark, n - mark)) {
        json_fault(reader, "%s", etcd_error_text(ETCD_TOO_LARGE));
        return NULL;
    }
    body = json_loadb(text + mark, n - mark, JSON_DISABLE_EOF_CHECK | JSON_DECODE_ANY, &error);
    if (body == NULL) {
        const char *quote = strstr(error.text, " near '"); /* It may be a password */
        json_fault(reader, "invalid JSON at byte %d: %.*s", error.position,
                   (int)(quote != NULL ? (size_t)(quote - error.text) : strlen(error.text)),
                   error.text);
        return NULL;
    }
    *ret_used = mark + (size_t)error.position;
    *ret_used += blanks(text + *ret_used, n - *ret_used);
    if (json_is_null(body)) {
        return json_object();
    }
    if (!json_is_object(body)) {
        json_fault(reader, "json: cannot unmarshal the body into an object");
        json_decref(body);
        return NULL;
    }
    return body;
}

/* ---- Members ---- */

/* min_mod_revision -> minModRevision */
static void name_to_camel(const char *name, char ret_name[NAME_BYTES])
{
    size_t n = 0;

    for (; *name != '\0' && n < NAME_BYTES - 1; name++) {
        if (*name == '_' && name[1] != '\0') {
            name++;
            ret_name[n++] = (char)toupper((unsigned char)*name);
        } else {
            ret_name[n++] = *name;
        }
    }
    ret_name[n] = '\0';
}

const json_t *json_member(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    char camel[NAME_BYTES];

    if (value == NULL && strchr(name, '_') != NULL) {
        name_to_camel(name, camel);
        value = json_object_get(object, camel);
    }
    return json_is_null(value) ? NULL : value;
}

int64_t json_read_number(struct json_reader *reader, const json_t *object, const char *name)
{
    const json_t *value = json_member(object, name);
    char *end;

    if (value == NULL) {
        return 0;
    }
    if (json_is_integer(value)) {
        return json_integer_value(value);
    }
    if (json_is_real(value)) { /* 1e3 */
        double real = json_real_value(value);
        if (real > -9.2e18 && real < 9.2e18 && (double)(int64_t)real == real) {
            return (int64_t)real;
        }
    }
    if (json_is_string(value) && json_string_length(value) > 0 &&
        !isspace((unsigned char)json_string_value(value)[0])) {
        errno = 0;
        int64_t number = strtoll(json_string_value(value), &end, 10);
        if (*end == '\0' && errno == 0) {
            return number;
        }
    }
    json_fault(reader, "json: cannot unmarshal the value of \"%s\" into a number of 64 bits", name);
    return 0;
}

bool json_read_flag(struct json_reader *reader, const json_t *object, const char *name)
{
    const json_t *value = json_member(object, name);

    if (value != NULL && !json_is_boolean(value)) {
        json_fault(reader, "json: cannot unmarshal the value of \"%s\" into Go value of type bool",
                   name);
    }
    return json_is_true(value);
}

struct kv_bytes json_read_bytes(struct json_reader *reader, const json_t *object, const char *name)
{
    static const char alphabet[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/-_=\r\n";
    const json_t *value = json_member(object, name);
    struct kv_bytes bytes = {0};

    if (value == NULL) {
        return bytes;
    }
    if (!json_is_string(value)) {
        json_fault(reader,
                   "json: cannot unmarshal the value of \"%s\" into Go value of type []uint8",
                   name);
        return bytes;
    }
    char *text = arena_copy(reader->arena, json_string_value(value), json_string_length(value));
    bytes.at = text;
    if (text == NULL) {
        json_fault(reader, "out of memory");
    } else if (!base64_decode_in_place(text, json_string_length(value), &bytes.n)) {
        json_fault(reader, "illegal base64 data at input byte %zu",
                   strspn(json_string_value(value), alphabet));
    }
    return bytes;
}

struct kv_bytes json_read_text(struct json_reader *reader, const json_t *object, const char *name)
{
    const json_t *value = json_member(object, name);

    if (value != NULL && !json_is_string(value)) {
        json_fault(reader,
                   "json: cannot unmarshal the value of \"%s\" into Go value of type string", name);
    }
    if (json_string_length(value) == 0) {
        return (struct kv_bytes){0};
    }
    const char *text =
        arena_copy(reader->arena, json_string_value(value), json_string_length(value));
    if (text == NULL) {
        json_fault(reader, "out of memory");
    }
    return (struct kv_bytes){text, text != NULL ? json_string_length(value) : 0};
}

int json_read_enum(struct json_reader *reader, const json_t *object, const char *member,
                   const char *const *names, int n)
{
    const json_t *value = json_member(object, member);

    if (json_is_string(value)) {
        for (int i = 0; i < n; i++) {
            if (strcmp(json_string_value(value), names[i]) == 0) {
                return i;
            }
        }
        json_fault(reader, "unknown value \"%.40s\" for enum %s", json_string_value(value), member);
        return 0;
    }
    int64_t number = json_read_number(reader, object, member);
    if (number < 0 || number >= n) {
        json_fault(reader, "unknown value %" PRId64 " for enum %s", number, member);
        return 0;
    }
    return (int)number;
}

#define ENUM_READ(reader, object, member, names)                                                   \
    json_read_enum(reader, object, member, names, (int)(sizeof(names) / sizeof((names)[0])))

/* ---- Requests ---- */

void json_read_range(struct json_reader *reader, const json_t *object, struct kv_range *ret_range)
{
    static const char *const orders[] = {"NONE", "ASCEND", "DESCEND"};
    static const char *const targets[] = {"KEY", "VERSION", "CREATE", "MOD", "VALUE"};

    *ret_range = (struct kv_range){
        .key = json_read_bytes(reader, object, "key"),
        .range_end = json_read_bytes(reader, object, "range_end"),
        .limit = json_read_number(reader, object, "limit"),
        .revision = json_read_number(reader, object, "revision"),
        .sort_order = (enum kv_sort_order)ENUM_READ(reader, object, "sort_order", orders),
        .sort_target = (enum kv_sort_target)ENUM_READ(reader, object, "sort_target", targets),
        .serializable = json_read_flag(reader, object, "serializable"),
        .keys_only = json_read_flag(reader, object, "keys_only"),
        .count_only = json_read_flag(reader, object, "count_only"),
        .min_mod_revision = json_read_number(reader, object, "min_mod_revision"),
        .max_mod_revision = json_read_number(reader, object, "max_mod_revision"),
        .min_create_revision = json_read_number(reader, object, "min_create_revision"),
        .max_create_revision = json_read_number(reader, object, "max_create_revision")};
}

void json_read_put(struct json_reader *reader, const json_t *object, struct kv_put *ret_put)
{
    *ret_put = (struct kv_put){.key = json_read_bytes(reader, object, "key"),
                               .value = json_read_bytes(reader, object, "value"),
                               .lease = json_read_number(reader, object, "lease"),
                               .prev_kv = json_read_flag(reader, object, "prev_kv"),
                               .ignore_value = json_read_flag(reader, object, "ignore_value"),
                               .ignore_lease = json_read_flag(reader, object, "ignore_lease")};
}

void json_read_delete_range(struct json_reader *reader, const json_t *object,
                            struct kv_delete *ret_delete_range)
{
    *ret_delete_range =
        (struct kv_delete){.key = json_read_bytes(reader, object, "key"),
                           .range_end = json_read_bytes(reader, object, "range_end"),
                           .prev_kv = json_read_flag(reader, object, "prev_kv")};
}

static void compare_read(struct json_reader *reader, const json_t *object,
                         struct kv_compare *ret_compare)
{
    static const char *const results[] = {"EQUAL", "GREATER", "LESS", "NOT_EQUAL"};
    static const char *const targets[] = {"VERSION", "CREATE", "MOD", "VALUE", "LEASE"};
    static const char *const members[] = {"version", "create_revision", "mod_revision", "value",
                                          "lease"};

    *ret_compare = (struct kv_compare){
        .result = (enum kv_compare_result)ENUM_READ(reader, object, "result", results),
        .target = (enum kv_compare_target)ENUM_READ(reader, object, "target", targets),
        .key = json_read_bytes(reader, object, "key"),
        .range_end = json_read_bytes(reader, object, "range_end")};
    if (ret_compare->target == KV_COMPARE_VALUE) {
        ret_compare->value = json_read_bytes(reader, object, "value");
    } else {
        ret_compare->number = json_read_number(reader, object, members[ret_compare->target]);
    }
}

static void op_read(struct json_reader *reader, const json_t *object, struct kv_op *ret_op)
{
    const json_t *put = json_member(object, "request_put");
    const json_t *range = json_member(object, "request_range");
    const json_t *delete_range = json_member(object, "request_delete_range");
    const json_t *txn = json_member(object, "request_txn");

    if (json_is_object(put)) {
        ret_op->type = KV_PUT;
        json_read_put(reader, put, &ret_op->put);
    } else if (json_is_object(range)) {
        ret_op->type = KV_RANGE;
        json_read_range(reader, range, &ret_op->range);
    } else if (json_is_object(delete_range)) {
        ret_op->type = KV_DELETE;
        json_read_delete_range(reader, delete_range, &ret_op->delete_range);
    } else if (json_is_object(txn) && reader->depth == ETCD_DEPTH_MAX) {
        json_fault(reader, "%s", etcd_error_text(ETCD_NESTED));
    } else if (json_is_object(txn)) {
        ret_op->type = KV_BRANCH;
        reader->depth++;
        json_read_txn(reader, txn, &ret_op->txn);
        reader->depth--;
    } else {
        json_fault(reader, "an operation of the transaction has no request");
    }
}

/* An array with zeros for as many items as the member has. NULL: none. */
static void *items_make(struct json_reader *reader, const json_t *object, const char *name,
                        size_t size, const json_t **ret_list, size_t *ret_n)
{
    const json_t *list = json_member(object, name);
    void *items;

    *ret_list = list;
    *ret_n = 0;
    if (list == NULL) {
        return NULL;
    }
    if (!json_is_array(list)) {
        json_fault(reader, "json: cannot unmarshal the value of \"%s\" into a list", name);
        return NULL;
    }
    reader->n_items += json_array_size(list);
    if (reader->n_items > 3 * COMMAND_OPS_MAX) {
        json_fault(reader, "%s", etcd_error_text(ETCD_TOO_MANY_OPS));
        return NULL;
    }
    items = arena_take_zeros(reader->arena, json_array_size(list), size);
    if (items == NULL) {
        json_fault(reader, "out of memory");
        return NULL;
    }
    *ret_n = json_array_size(list);
    return items;
}

static void ops_read(struct json_reader *reader, const json_t *object, const char *name,
                     struct kv_ops *ret_ops)
{
    const json_t *list;

    ret_ops->ops = items_make(reader, object, name, sizeof(*ret_ops->ops), &list, &ret_ops->n);
    for (size_t i = 0; i < ret_ops->n && reader->code == 0; i++) {
        op_read(reader, json_array_get(list, i), &ret_ops->ops[i]);
    }
}

void json_read_txn(struct json_reader *reader, const json_t *object, struct kv_branch *ret_txn)
{
    const json_t *list;

    ret_txn->compares = items_make(reader, object, "compare", sizeof(*ret_txn->compares), &list,
                                   &ret_txn->n_compares);
    for (size_t i = 0; i < ret_txn->n_compares && reader->code == 0; i++) {
        compare_read(reader, json_array_get(list, i), &ret_txn->compares[i]);
    }
    ops_read(reader, object, "success", &ret_txn->success);
    ops_read(reader, object, "failure", &ret_txn->failure);
}
