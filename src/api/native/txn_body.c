/* See txn_body.h. */
#include "api/native/txn_body.h"

#include "common/base64.h"
#include "http/body.h"
#include "tiers/tiers.h"
#include "json/body_fault.h"
#include "json/body_list.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ITEMS_MAX   4096
#define MEMBERS_MAX 16
#define PLACE_BYTES 32

static const char *const part_names[] = {"if", "then", "else"};

/* What is being read, for messages. */
struct place {
    char text[PLACE_BYTES];
    struct body_error *error;
};

static bool refuse(const struct place *place, const char *what)
{
    return body_refuse(place->error, 400, "invalid_body", "%s: %s", place->text, what);
}

static bool member_refuse(const struct place *place, const char *name, const char *what)
{
    return body_refuse(place->error, 400, "invalid_body", "%s: %s %s", place->text, name, what);
}

static bool base64_read(const struct body_member *member, const void **ret_bytes, size_t *ret_n)
{
    *ret_bytes = member->value;
    return base64_decode_in_place((char *)(uintptr_t)member->value, member->value_len, ret_n);
}

/* Finds NAME, or NAME_base64. *ret_found: whether there is one. */
static bool bytes_find(const struct place *place, const struct body_object *object,
                       const char *name, bool texts_only, const void **ret_bytes, size_t *ret_n,
                       bool *ret_found)
{
    char encoded[32];
    const struct body_member *member = body_object_find(object, name);

    snprintf(encoded, sizeof(encoded), "%s_base64", name);
    *ret_found = true;
    if (member != NULL) {
        if (body_object_find(object, encoded) != NULL) {
            return member_refuse(place, name, "stands there twice, as text and as base64");
        }
        if (member->kind == BODY_NULL || (texts_only && member->kind != BODY_TEXT)) {
            return member_refuse(place, name, texts_only ? "must be a text" : "must not be null");
        }
        *ret_bytes = member->value;
        *ret_n = member->value_len;
        return true;
    }
    member = body_object_find(object, encoded);
    *ret_found = member != NULL;
    return member == NULL || (member->kind == BODY_TEXT && base64_read(member, ret_bytes, ret_n)) ||
           member_refuse(place, encoded, "must be base64");
}

/* Reads a whole number that stands as a number or as a text. An absent one leaves *ret_number. */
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
    return (text[strspn(text, "0123456789")] == '\0' && errno == 0) ||
           member_refuse(place, name, "must be a whole number from 0 on");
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

    return member == NULL || (body_duration_read(member, ret_ms) && *ret_ms > 0) ||
           refuse(place, "ttl must be a duration such as \"30s\"");
}

static bool key_valid(const struct place *place, const struct txn_item *item)
{
    return (item->key_len >= 1 && item->key_len <= TIERS_KEY_BYTES_MAX) ||
           refuse(place, "a key has 1 to 511 bytes");
}

/* Whether the object has no other members than these, which end with NULL. */
static bool only(const struct place *place, const struct body_object *object,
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

static bool condition_read(const struct place *place, size_t value_bytes_max, struct txn_item *item)
{
    static const char *const names[] = {"key",          "key_base64", "not",      "value",
                                        "value_base64", "exists",     "revision", "created",
                                        "version",      "lease",      "token",    NULL};
    static const struct {
        const char *name;
        enum txn_kind kind;
    } numbers[] = {{"revision", TXN_REVISION},
                   {"created", TXN_CREATED},
                   {"version", TXN_VERSION},
                   {"lease", TXN_LEASE},
                   {"token", TXN_TOKEN}};
    const struct body_object *object = &item->object;
    bool found, exists = false;
    unsigned n = 0;

    (void)value_bytes_max;
    if (!only(place, object, names) ||
        !bytes_find(place, object, "key", true, &item->key, &item->key_len, &found) ||
        !key_valid(place, item) || !flag_find(place, object, "not", &item->is_not) ||
        !flag_find(place, object, "exists", &exists)) {
        return false;
    }
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        if (body_object_find(object, numbers[i].name) != NULL) {
            item->kind = numbers[i].kind;
            n++;
            if (!number_find(place, object, numbers[i].name, &item->number)) {
                return false;
            }
        }
    }
    if (body_object_find(object, "exists") != NULL) {
        item->kind = TXN_EXISTS;
        item->number = exists;
        n++;
    }
    if (!bytes_find(place, object, "value", false, &item->value, &item->value_len, &found)) {
        return false;
    }
    if (found) {
        item->kind = TXN_VALUE;
        n++;
    }
    return n == 1 || refuse(place, "a condition has exactly one of revision, created, version, "
                                   "lease, token, exists and value");
}

static bool operation_read(const struct place *place, size_t value_bytes_max, struct txn_item *item)
{
    static const char *const names[] = {"put",   "put_base64", "value", "value_base64",
                                        "flags", "lease",      "ttl",   NULL};
    static const char *const delete_names[] = {"delete", "delete_base64", "prefix", NULL};
    static const char *const get_names[] = {"get", "get_base64", NULL};
    const struct body_object *object = &item->object;
    bool found, prefix = false;

    if (!bytes_find(place, object, "put", true, &item->key, &item->key_len, &found)) {
        return false;
    }
    if (found) {
        item->kind = TXN_PUT;
        if (!only(place, object, names) || !key_valid(place, item) ||
            !bytes_find(place, object, "value", false, &item->value, &item->value_len, &found)) {
            return false;
        }
        if (item->value_len > value_bytes_max) {
            return body_refuse(place->error, 413, "value_too_large",
                               "%s: the value has %zu bytes; max_value_bytes allows at most %zu",
                               place->text, item->value_len, value_bytes_max);
        }
        return (found || refuse(place, "a put needs a value")) &&
               number_find(place, object, "flags", &item->flags) &&
               number_find(place, object, "lease", &item->lease) &&
               ttl_find(place, object, &item->ttl_ms);
    }
    if (!bytes_find(place, object, "delete", true, &item->key, &item->key_len, &found) ||
        !flag_find(place, object, "prefix", &prefix)) {
        return false;
    }
    if (found) {
        item->kind = prefix ? TXN_DELETE_PREFIX : TXN_DELETE;
        return only(place, object, delete_names) && key_valid(place, item);
    }
    item->kind = TXN_GET;
    if (!bytes_find(place, object, "get", true, &item->key, &item->key_len, &found)) {
        return false;
    }
    return found ? only(place, object, get_names) && key_valid(place, item)
                 : refuse(place, "an operation is one of put, delete and get");
}

typedef bool (*item_reader)(const struct place *place, size_t value_bytes_max,
                            struct txn_item *item);

static bool items_read(const struct body_object *object, const char *name, item_reader read,
                       size_t value_bytes_max, struct txn_items *items,
                       struct body_error *ret_error)
{
    const struct body_member *member = body_object_find(object, name);
    struct place place = {.error = ret_error};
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
    for (size_t i = 0; body_list_next(&list, &text, &n); i++) {
        snprintf(place.text, sizeof(place.text), "%s[%zu]", name, i);
        if (i == ITEMS_MAX) {
            return body_refuse(ret_error, 413, "too_many_operations", "%s has more than %d members",
                               name, ITEMS_MAX);
        }
        if (i == capacity) {
            capacity = 2 * capacity + 8;
            struct txn_item *grown = realloc(items->items, capacity * sizeof(*grown));
            if (grown == NULL) {
                return body_refuse(ret_error, 503, "out_of_memory", "out of memory");
            }
            items->items = grown;
        }
        struct txn_item *item = &items->items[i];
        *item = (struct txn_item){0};
        if (text[0] != '{') {
            return refuse(&place, "must be an object");
        }
        if (!body_object_read(text, n, MEMBERS_MAX, &item->object, ret_error)) {
            return false;
        }
        items->n++;
        if (!read(&place, value_bytes_max, item)) {
            return false;
        }
    }
    return true;
}

bool txn_body_read(const char *bytes, size_t n, size_t value_bytes_max, struct txn_body *ret_body,
                   struct body_error *ret_error)
{
    static const char *const names[] = {"if", "then", "else", NULL};
    const struct place place = {.text = "the body", .error = ret_error};
    struct txn_body body = {0};
    struct body_object object;
    bool ok;

    if (!body_object_read(bytes, n, MEMBERS_MAX, &object, ret_error)) {
        body_fault_add_example(ret_error, "{\"then\":[{\"put\":\"key\",\"value\":\"text\"}]}");
        return false;
    }
    ok = only(&place, &object, names);
    for (int part = 0; part < TXN_PARTS && ok; part++) {
        ok = items_read(&object, part_names[part], part == TXN_IF ? condition_read : operation_read,
                        value_bytes_max, &body.parts[part], ret_error);
    }
    if (ok && body.parts[TXN_IF].n + body.parts[TXN_THEN].n + body.parts[TXN_ELSE].n == 0) {
        ok = refuse(&place, "there is nothing to do: name `if`, `then` or `else`");
    }
    body_object_free(&object);
    if (!ok) {
        txn_body_free(&body);
        return false;
    }
    *ret_body = body;
    return true;
}

/* A row as GET answers it. What the server sets itself, such as revisions, has no effect. */
static bool row_read(const struct place *place, size_t value_bytes_max, struct txn_item *item)
{
    const struct body_object *object = &item->object;
    bool found;

    item->kind = TXN_PUT;
    if (!bytes_find(place, object, "key", true, &item->key, &item->key_len, &found) ||
        !key_valid(place, item) || !number_find(place, object, "flags", &item->flags) ||
        !bytes_find(place, object, "value", false, &item->value, &item->value_len, &found)) {
        return false;
    }
    return found ? item->value_len <= value_bytes_max ||
                       refuse(place, "the value is larger than max_value_bytes")
                 : refuse(place, "a row needs a value: list the keys with their values");
}

bool txn_body_read_rows(const char *bytes, size_t n, size_t value_bytes_max,
                        struct txn_body *ret_body, struct body_error *ret_error)
{
    const struct place place = {.text = "the body", .error = ret_error};
    struct txn_body body = {0};
    struct body_object object;
    bool ok;

    if (!body_object_read(bytes, n, MEMBERS_MAX, &object, ret_error)) {
        body_fault_add_example(ret_error, "{\"keys\":[{\"key\":\"key\",\"value\":\"text\"}]}");
        return false;
    }
    ok = items_read(&object, "keys", row_read, value_bytes_max, &body.parts[TXN_THEN], ret_error) &&
         (body.parts[TXN_THEN].n > 0 || refuse(&place, "it has no rows in `keys`"));
    body_object_free(&object);
    if (!ok) {
        txn_body_free(&body);
        return false;
    }
    *ret_body = body;
    return true;
}

void txn_body_free(struct txn_body *body)
{
    for (int part = 0; part < TXN_PARTS; part++) {
        for (size_t i = 0; i < body->parts[part].n; i++) {
            body_object_free(&body->parts[part].items[i].object);
        }
        free(body->parts[part].items);
    }
    *body = (struct txn_body){0};
}
