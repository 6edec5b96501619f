/* Recognizes and reads the JSON dumps of TierKV, Consul and etcd, for import and diff. */
#include "client/cli/files/dump.h"

#include "base/base64.h"
#include "base/json/body_value.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

/* A larger text is scanned before it is parsed, because its JSON tree takes up to 50 times as much
 * memory. */
#define SMALL_BYTES (64u << 10)

/* Finds a member of `object`, which is JSON text that was already validated, and returns the start
 * of its value. Returns NULL if the member is missing, or if `object` is NULL or not an object. */
static const char *member_find(const char *object, const char *quoted_name)
{
    struct body_item item;
    if (object == NULL || *object != '{') {
        return NULL;
    }
    for (const char *at = object + 1; body_item_next(at, true, &item);
         at = body_value_end(item.value)) {
        if (strncasecmp(item.name.at, quoted_name, strlen(quoted_name)) == 0) {
            return item.value;
        }
    }
    return NULL;
}

static const char *first_item(const char *array)
{
    struct body_item item;
    return array != NULL && *array == '[' && body_item_next(array + 1, false, &item) ? item.value
                                                                                     : NULL;
}

bool dump_may_be(const char *text, size_t n)
{
    struct body_range root;
    struct body_error error;
    if (n <= SMALL_BYTES) {
        return true;
    }
    char *room = malloc(n);
    if (room == NULL) {
        return true;
    }
    const bool is_json = body_value_read((struct body_range){text, text + n}, room, &root, &error);
    free(room);
    if (!is_json) {
        return false;
    }
    const char *first = first_item(member_find(root.at, "\"keys\""));
    return member_find(first, "\"key\"") != NULL || member_find(first, "\"key_base64\"") != NULL ||
           member_find(root.at, "\"prefixes\"") != NULL ||
           member_find(root.at, "\"kvs\"") != NULL ||
           member_find(first_item(root.at), "\"flags\"") != NULL;
}

static bool has(const json_t *object, const char *name)
{
    return json_object_get(object, name) != NULL;
}

static bool has_only(const json_t *object, const char *const names[])
{
    size_t n = 0;
    for (; *names != NULL; names++) {
        n += has(object, *names);
    }
    return n == json_object_size(object);
}

static bool has_bytes(const json_t *object, const char *name, const char *coded_name)
{
    return json_is_string(json_object_get(object, name)) ||
           json_is_string(json_object_get(object, coded_name));
}

static enum dump_kind export_kind(const json_t *root, bool *ret_is_certain)
{
    static const char *const members[] = {"revision", "prefix", "keys", "prefixes", "next", NULL};
    const json_t *first = json_array_get(json_object_get(root, "keys"), 0);
    const bool has_prefix = has_bytes(json_object_get(root, "prefix"), "key", "key_base64");
    const bool has_revision = json_is_integer(json_object_get(root, "revision"));
    const bool is_bare = has_only(root, members);
    if (first == NULL) {
        *ret_is_certain = has_revision && has_prefix;
        return has_revision && (has_prefix || is_bare) ? DUMP_TIERKV : DUMP_NONE;
    }
    if (!has_bytes(first, "key", "key_base64")) {
        return DUMP_NONE;
    }
    *ret_is_certain = (has_revision && has_prefix) ||
                      (has(first, "revision") && (is_bare || has_revision || has_prefix));
    return *ret_is_certain || (is_bare && has_bytes(first, "value", "value_base64")) ? DUMP_TIERKV
                                                                                     : DUMP_NONE;
}

enum dump_kind dump_kind(const json_t *root, bool *ret_is_certain)
{
    static const char *const of_etcd[] = {"header", "kvs", "count", "more", NULL};
    const json_t *header = json_object_get(root, "header"), *first = json_array_get(root, 0);
    *ret_is_certain = true;
    if (json_is_array(json_object_get(root, "keys"))) {
        return export_kind(root, ret_is_certain);
    }
    if (has(header, "revision") && has_only(root, of_etcd) &&
        (has(header, "cluster_id") || json_is_array(json_object_get(root, "kvs")))) {
        return DUMP_ETCD;
    }
    return json_is_array(root) && (first == NULL || (has(first, "key") && has(first, "flags")) ||
                                   (has(first, "Key") && has(first, "Flags")))
               ? DUMP_CONSUL
               : DUMP_NONE;
}

bool dump_is_error(const json_t *root)
{
    static const char *const members[] = {"error", "code", "message", "details", "oldest", NULL};
    const json_t *inner = json_object_get(root, "error"),
                 *error = json_is_object(inner) ? inner : root;
    return has_only(root, members) && has(error, "code") && has(error, "message");
}

/* Decodes the Base64 member `name` into a buffer that the caller frees. A missing or null member
 * counts as empty, because etcd and Consul may omit empty values. */
static bool coded_read(const json_t *object, const char *name, char **ret_bytes, size_t *ret_n)
{
    const json_t *member = json_object_get(object, name);
    char *bytes = *ret_bytes = strdup(row_text(object, name));
    if (bytes == NULL || !base64_decode_in_place(bytes, strlen(bytes), ret_n)) {
        return false;
    }
    bytes[*ret_n] = '\0';
    return member == NULL || json_is_null(member) || json_is_string(member);
}

static bool entry_read(enum dump_kind kind, const json_t *entry, struct tierkv_row *row)
{
    if (kind == DUMP_TIERKV) {
        return row_read(entry, row) == 0 && row->value != NULL;
    }
    if (kind == DUMP_ETCD) {
        row->lease = row_number(entry, "lease");
        return coded_read(entry, "value", &row->value, &row->value_len) &&
               coded_read(entry, "key", &row->key, &row->key_len);
    }
    const bool is_of_api = has(entry, "Key");
    row->flags = row_number(entry, is_of_api ? "Flags" : "flags");
    row->holder = *row_text(entry, "Session") != '\0' || *row_text(entry, "session") != '\0';
    return coded_read(entry, is_of_api ? "Value" : "value", &row->value, &row->value_len) &&
           row_bytes_read(entry, is_of_api ? "Key" : "key", &row->key, &row->key_len) == 0;
}

const char *dump_read(enum dump_kind kind, const json_t *root, struct input *input)
{
    const json_t *entries =
        kind == DUMP_CONSUL ? root : json_object_get(root, kind == DUMP_ETCD ? "kvs" : "keys");
    bool has_values = kind != DUMP_ETCD || json_array_size(entries) == 0;
    input->is_export = kind == DUMP_TIERKV;
    input->has_flags = kind != DUMP_ETCD;
    input->rows = calloc(json_array_size(entries) + 1, sizeof(*input->rows));
    if (input->rows == NULL) {
        return "out of memory";
    }
    while (input->n < json_array_size(entries)) {
        const json_t *entry = json_array_get(entries, input->n);
        struct tierkv_row *row = &input->rows[input->n++];
        if (!entry_read(kind, entry, row) || row->key_len == 0) {
            return "an entry has no key or no value, or one that is not base64";
        }
        has_values = has_values || has(entry, "value");
    }
    (void)row_bytes_read(json_object_get(root, "prefix"), "key", &input->prefix,
                         &input->prefix_len);
    input->may_be_page = kind == DUMP_TIERKV && input->prefix == NULL;
    if (has(root, "next") || json_array_size(json_object_get(root, "prefixes")) > 0) {
        input->doubt = "the file lists only a part of the keys. tierkv export prints all";
    }
    if (kind == DUMP_ETCD && json_is_true(json_object_get(root, "more"))) {
        return "has only a part of the keys: run etcdctl get without --limit";
    }
    return has_values ? NULL : "has no values: run etcdctl get without --keys-only";
}
