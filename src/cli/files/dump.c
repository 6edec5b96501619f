/* See dump.h. */
#include "cli/files/dump.h"

#include "client/row.h"
#include "common/base64.h"

#include <stdlib.h>
#include <string.h>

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

enum dump_kind dump_kind(const json_t *root, bool is_strict)
{
    static const char *const of_tierkv[] = {"revision", "prefix", "keys", "prefixes", "next", NULL};
    static const char *const of_etcd[] = {"header", "kvs", "count", "more", NULL};
    const json_t *keys = json_object_get(root, "keys"), *first = json_array_get(keys, 0);
    if (json_is_array(keys) && (has_only(root, of_tierkv) || (!is_strict && first != NULL)) &&
        (first == NULL || has(first, "key") || has(first, "key_base64"))) {
        return DUMP_TIERKV;
    }
    if (has(json_object_get(root, "header"), "revision") && has_only(root, of_etcd)) {
        return DUMP_ETCD;
    }
    first = json_array_get(root, 0);
    return json_is_array(root) && (first == NULL || (has(first, "key") && has(first, "flags")))
               ? DUMP_CONSUL
               : DUMP_NONE;
}

/* Both stores may leave out what is empty. */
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
    row->flags = row_number(entry, "flags");
    return coded_read(entry, "value", &row->value, &row->value_len) &&
           (kind == DUMP_ETCD ? coded_read(entry, "key", &row->key, &row->key_len)
                              : row_bytes_read(entry, "key", &row->key, &row->key_len) == 0);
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
    if (kind == DUMP_ETCD && json_is_true(json_object_get(root, "more"))) {
        return "has only a part of the keys: run etcdctl get without --limit";
    }
    return has_values ? NULL : "has no values: run etcdctl get without --keys-only";
}
