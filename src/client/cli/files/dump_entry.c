/* Parses the entries of the dumps of TierKV, Consul and etcd. See dump_entry.h.
 *
 * It uses the parser of request bodies, which is several times as fast as jansson.
 */
#include "client/cli/files/dump_entry.h"

#include "base/base64.h"
#include "base/number.h"
#include "client/library/row.h"

#include <stdlib.h>
#include <string.h>

#define MEMBERS_MAX 4096

json_t *dump_entry_load(struct body_range text)
{
    const size_t n = body_range_bytes(text);
    char *wrapped = malloc(n + 2);
    if (wrapped == NULL) {
        return NULL;
    }
    wrapped[0] = '[';
    memcpy(wrapped + 1, text.at, n);
    wrapped[n + 1] = ']';
    json_t *list = row_json_load(wrapped, n + 2);
    json_t *value = json_incref(json_array_get(list, 0));
    json_decref(list);
    free(wrapped);
    return value;
}

bool dump_entry_is_json(struct body_range text)
{
    struct body_range value;
    struct body_error error;
    char *buffer = malloc(body_range_bytes(text));
    /* The parser skips a byte-order mark, which only a whole file may have. */
    const bool is_json = buffer != NULL && (unsigned char)*text.at < 0x80 &&
                         body_value_read(text, buffer, &value, &error);
    free(buffer);
    return is_json;
}

/* Parses a JSON object. Of two members with the same name, the last one counts. */
static bool object_read(struct body_range text, struct body_object *ret_object)
{
    struct body_error error;
    if (*text.at != '{') {
        return false;
    }
    if (body_object_read(text.at, body_range_bytes(text), MEMBERS_MAX, ret_object, &error)) {
        return true;
    }
    /* That parser refuses a repeated name, which jansson drops. */
    json_t *tree = dump_entry_load(text);
    char *plain = json_dumps(tree, JSON_COMPACT);
    const bool is_read =
        plain != NULL && body_object_read(plain, strlen(plain), MEMBERS_MAX, ret_object, &error);
    free(plain);
    json_decref(tree);
    return is_read;
}

json_t *dump_entry_sketch(struct body_range text)
{
    struct body_object object = {0};
    json_t *sketch = json_object();
    (void)object_read(text, &object);
    for (size_t i = 0; i < object.n && sketch != NULL; i++) {
        const struct body_member *member = &object.members[i];
        (void)json_object_setn_new(sketch, member->name, member->name_len,
                                   member->kind == BODY_TEXT ? json_string("") : json_null());
    }
    body_object_free(&object);
    return sketch;
}

/* Like body_object_find(). This is inlined, so that the name's length is a constant. */
static inline const struct body_member *find(const struct body_object *object, const char *name)
{
    for (size_t i = 0; i < object->n; i++) {
        const struct body_member *member = &object->members[i];
        if (member->name_len == strlen(name) && memcmp(member->name, name, strlen(name)) == 0) {
            return member;
        }
    }
    return NULL;
}

/* Returns an integer, which may be written as a string. Anything else counts as 0. */
static uint64_t number_of(const struct body_member *member)
{
    char digits[64];
    if (member == NULL || (member->kind != BODY_TEXT && member->kind != BODY_NUMBER)) {
        return 0;
    }
    const size_t n = number_min(member->value_len, sizeof(digits) - 1);
    char *end = NULL;
    memcpy(digits, member->value, n);
    digits[n] = '\0';
    const uint64_t number = strtoull(digits, &end, 10);
    return member->kind == BODY_TEXT || *end == '\0' ? number : 0;
}

struct faults {
    const char *missing, *not_text, *not_base64;
};

/* Gives the bytes of the member `plain`, or else decodes the member `coded` in place. Either may be
 * NULL. Returns NULL, or one of the `faults`. */
static const char *bytes_read(const struct body_member *plain, const struct body_member *coded,
                              const struct faults *faults, char **ret_bytes, size_t *ret_n)
{
    const struct body_member *member = plain != NULL ? plain : coded;
    if (member == NULL) {
        return faults->missing;
    }
    if (member->kind != BODY_TEXT) {
        return faults->not_text;
    }
    char *bytes = (char *)(uintptr_t)member->value;
    size_t n = member->value_len;
    if (plain == NULL && !base64_decode_in_place(bytes, member->value_len, &n)) {
        return faults->not_base64;
    }
    *ret_bytes = bytes;
    *ret_n = n;
    return NULL;
}

static bool key_read(const struct body_member *plain, const struct body_member *coded,
                     struct dump_entry *entry)
{
    static const struct faults faults = {"has no key", "has a key that is not a string",
                                         "has a key that is not base64"};
    entry->fault = bytes_read(plain, coded, &faults, &entry->row.key, &entry->row.key_len);
    if (entry->fault == NULL && entry->row.key_len == 0) {
        entry->fault = "has an empty key";
    }
    return entry->fault == NULL;
}

static bool value_read(const struct body_member *plain, const struct body_member *coded,
                       struct dump_entry *entry)
{
    static const struct faults faults = {"has no value", "has a value that is not a string",
                                         "has a value that is not base64"};
    entry->fault = bytes_read(plain, coded, &faults, &entry->row.value, &entry->row.value_len);
    return entry->fault == NULL;
}

/* Decodes a Base64 value. A missing or null one is empty, because etcd and Consul write it so. */
static bool coded_value_read(const struct body_member *member, struct dump_entry *entry)
{
    entry->has_value = member != NULL;
    return member == NULL || member->kind == BODY_NULL || value_read(NULL, member, entry);
}

static uint64_t holder_of(const struct body_member *lock)
{
    struct body_object object = {0};
    if (lock == NULL || lock->kind != BODY_NESTED ||
        !object_read((struct body_range){lock->value, lock->value + lock->value_len}, &object)) {
        return 0;
    }
    const uint64_t holder = number_of(find(&object, "lease"));
    body_object_free(&object);
    return holder;
}

static bool tierkv_read(struct dump_entry *entry)
{
    const struct body_object *object = &entry->object;
    struct tierkv_row *row = &entry->row;
    row->revision = number_of(find(object, "revision"));
    row->flags = number_of(find(object, "flags"));
    row->expires_ms = number_of(find(object, "expires_ms"));
    row->lease = number_of(find(object, "lease"));
    row->holder = holder_of(find(object, "lock"));
    entry->has_value = true;
    return key_read(find(object, "key"), find(object, "key_base64"), entry) &&
           value_read(find(object, "value"), find(object, "value_base64"), entry);
}

static bool etcd_read(struct dump_entry *entry)
{
    const struct body_object *object = &entry->object;
    struct tierkv_row *row = &entry->row;
    row->lease = number_of(find(object, "lease"));
    return key_read(NULL, find(object, "key"), entry) &&
           coded_value_read(find(object, "value"), entry);
}

static bool has_text(const struct body_member *member)
{
    return member != NULL && member->kind == BODY_TEXT && member->value_len > 0;
}

/* Consul's API writes the names with capitals, and its command line does not. */
static bool consul_read(struct dump_entry *entry)
{
    const struct body_object *object = &entry->object;
    struct tierkv_row *row = &entry->row;
    const bool is_of_api = find(object, "Key") != NULL;
    row->flags = number_of(find(object, is_of_api ? "Flags" : "flags"));
    row->holder = has_text(find(object, "Session")) || has_text(find(object, "session"));
    return key_read(find(object, is_of_api ? "Key" : "key"), find(object, "key_base64"), entry) &&
           coded_value_read(find(object, is_of_api ? "Value" : "value"), entry);
}

enum dump_entry_result dump_entry_read(struct dump_entry *entry, enum dump_kind kind,
                                       struct body_range text)
{
    struct tierkv_row *row = &entry->row;
    dump_entry_close(entry);
    if (!object_read(text, &entry->object)) {
        entry->fault = *text.at == '{' ? "has too many members" : "is not an object";
        return dump_entry_is_json(text) ? DUMP_ENTRY_UNFIT : DUMP_ENTRY_NOT_JSON;
    }
    bool is_fit;
    if (kind == DUMP_TIERKV) {
        is_fit = tierkv_read(entry);
    } else if (kind == DUMP_ETCD) {
        is_fit = etcd_read(entry);
    } else {
        is_fit = consul_read(entry);
    }
    if (!is_fit) {
        return DUMP_ENTRY_UNFIT;
    }
    /* Each NUL replaces a spare byte, or the first byte of a name that is no longer needed. After a
     * member with an empty name that byte may be a value's, but no value that was read. */
    row->key[row->key_len] = '\0';
    if (row->value == NULL) {
        row->value = &row->key[row->key_len];
    }
    row->value[row->value_len] = '\0';
    return DUMP_ENTRY_GOOD;
}

void dump_entry_shrink(struct dump_entry *entry)
{
    body_object_free(&entry->object);
    entry->object = (struct body_object){0};
    entry->row.value = &entry->row.key[entry->row.key_len];
    entry->row.value_len = 0;
}

void dump_entry_close(struct dump_entry *entry)
{
    body_object_free(&entry->object);
    *entry = (struct dump_entry){0};
}
