/* Parses and validates the JSON bodies of POST /key, POST /join and POST /transfer. A "member" in
 * this file is a field of a JSON object. */
#include "front/http/body.h"

#include "base/utf8.h"
#include "document/json/body_fault.h"
#include "front/http/parameters.h"
#include "runtime/address.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The most JSON fields in the body of POST /join or POST /transfer. Unknown fields are ignored. */
#define REQUEST_MEMBERS_MAX 64

static bool add_put(struct body_puts *puts, const struct body_member *member,
                    size_t value_bytes_max, struct body_error *ret_error)
{
    size_t shown = utf8_prefix(member->name, member->name_len < 100 ? member->name_len : 100);

    if (member->name_len == 0 || member->name_len > TIERS_LONG_KEY_BYTES_MAX) {
        return body_refuse(ret_error, 400, "invalid_key",
                           "a key has %zu bytes; 1 to %d are allowed", member->name_len,
                           TIERS_LONG_KEY_BYTES_MAX);
    }
    if (member->kind == BODY_NULL) {
        return body_refuse(ret_error, 400, "invalid_value",
                           "the value of key \"%.*s\" is null; to remove a key send "
                           "DELETE /key/KEY",
                           (int)shown, member->name);
    }
    if (member->value_len > value_bytes_max) {
        return body_refuse(ret_error, 413, "value_too_large",
                           "the value of key \"%.*s\" has %zu bytes; at most %zu are allowed "
                           "(max_value_bytes)",
                           (int)shown, member->name, member->value_len, value_bytes_max);
    }
    puts->puts[puts->n++] = (struct replica_put){.key = member->name,
                                                 .key_len = member->name_len,
                                                 .value = member->value,
                                                 .value_len = member->value_len};
    return true;
}

bool body_puts_parse(const char *bytes, size_t n, size_t value_bytes_max,
                     struct body_puts *ret_puts, struct body_error *ret_error)
{
    struct body_puts puts = {0};

    if (!body_object_read(bytes, n, REPLICA_PUTS_MAX, &puts.object, ret_error)) {
        body_fault_add_example(ret_error, "{\"key\":\"value\"}, or PUT the value to /key/KEY");
        return false;
    }
    if (puts.object.n == 0) {
        body_refuse(ret_error, 400, "invalid_body",
                    "the object is empty; name the keys to set and their values");
        goto fail;
    }
    puts.puts = malloc(puts.object.n * sizeof(*puts.puts));
    if (puts.puts == NULL) {
        body_refuse(ret_error, 503, "out_of_memory", "out of memory");
        goto fail;
    }
    for (size_t i = 0; i < puts.object.n; i++) {
        if (!add_put(&puts, &puts.object.members[i], value_bytes_max, ret_error)) {
            goto fail;
        }
    }
    *ret_puts = puts;
    return true;
fail:
    body_puts_free(&puts);
    return false;
}

void body_puts_free(struct body_puts *puts)
{
    free(puts->puts);
    body_object_free(&puts->object);
}

/* Copies the required string field `name` to `out`, with a terminating NUL. Fails if the string is
 * empty, is too long or contains a NUL. */
static bool text_member(const struct body_object *object, const char *name, char *out, size_t size,
                        struct body_error *ret_error)
{
    const struct body_member *member = body_object_find(object, name);

    if (member == NULL || member->kind != BODY_TEXT || member->value_len == 0 ||
        member->value_len >= size || memchr(member->value, '\0', member->value_len) != NULL) {
        return body_refuse(ret_error, 400, "invalid_body",
                           "\"%s\" must be a text of 1 to %zu bytes", name, size - 1);
    }
    memcpy(out, member->value, member->value_len);
    out[member->value_len] = '\0';
    return true;
}

static bool address_member(const struct body_object *object, const char *name, char *out,
                           size_t size, struct body_error *ret_error)
{
    struct address address;

    if (!text_member(object, name, out, size, ret_error)) {
        return false;
    }
    if (!address_parse(out, &address) || address.port == 0 || address_is_wildcard(&address)) {
        return body_refuse(ret_error, 400, "invalid_body",
                           "\"%s\" must be HOST:PORT, as others can reach it", name);
    }
    return true;
}

/* Parses the optional field "incarnation", a hexadecimal number in a string. If the field is
 * absent, *ret_incarnation is unchanged. */
static bool incarnation_member(const struct body_object *object, uint64_t *ret_incarnation,
                               struct body_error *ret_error)
{
    char text[17];

    if (body_object_find(object, "incarnation") == NULL) {
        return true;
    }
    if (!text_member(object, "incarnation", text, sizeof(text), ret_error) ||
        text[strspn(text, "0123456789abcdefABCDEF")] != '\0') {
        return body_refuse(ret_error, 400, "invalid_body",
                           "\"incarnation\" must be a text of 1 to 16 hexadecimal digits");
    }
    *ret_incarnation = strtoull(text, NULL, 16);
    return true;
}

/* Reads an optional boolean field. An absent field counts as false. */
static bool flag_member(const struct body_object *object, const char *name, bool *ret_flag,
                        struct body_error *ret_error)
{
    const struct body_member *member = body_object_find(object, name);

    *ret_flag = member != NULL && member->value_len == strlen("true");
    if (member != NULL && member->kind != BODY_BOOLEAN) {
        return body_refuse(ret_error, 400, "invalid_body", "\"%s\" must be true or false", name);
    }
    return true;
}

/* Reads the JSON fields of POST /join into `join`. Returns false at the first invalid field. */
static bool read_join_fields(const struct body_object *object, struct replica_join *join,
                             struct body_error *ret_error)
{
    if (!text_member(object, "id", join->name, sizeof(join->name), ret_error)) {
        return false;
    }
    if (!address_member(object, "httpAddr", join->http_address, sizeof(join->http_address),
                        ret_error)) {
        return false;
    }
    if (!address_member(object, "raftAddr", join->raft_address, sizeof(join->raft_address),
                        ret_error)) {
        return false;
    }
    if (body_object_find(object, "etcdAddr") != NULL &&
        !address_member(object, "etcdAddr", join->etcd_address, sizeof(join->etcd_address),
                        ret_error)) {
        return false;
    }
    if (!incarnation_member(object, &join->incarnation, ret_error)) {
        return false;
    }
    if (!flag_member(object, "ifMember", &join->if_member, ret_error)) {
        return false;
    }
    if (body_object_find(object, "version") == NULL) {
        return true;
    }
    return text_member(object, "version", join->version, sizeof(join->version), ret_error);
}

bool body_join_parse(const char *bytes, size_t n, struct replica_join *ret_join,
                     struct body_error *ret_error)
{
    struct body_object object;
    struct replica_join join = {0};
    bool ok;

    if (!body_object_read(bytes, n, REQUEST_MEMBERS_MAX, &object, ret_error)) {
        return false;
    }
    ok = read_join_fields(&object, &join, ret_error);
    body_object_free(&object);
    if (ok) {
        *ret_join = join;
    }
    return ok;
}

bool body_transfer_parse(const char *bytes, size_t n, char ret_name[static 65],
                         struct body_error *ret_error)
{
    struct body_object object = {0};
    char name[65] = "";
    bool ok;

    if (n > 0 && !body_object_read(bytes, n, REQUEST_MEMBERS_MAX, &object, ret_error)) {
        return false;
    }
    ok = body_object_find(&object, "id") == NULL ||
         text_member(&object, "id", name, sizeof(name), ret_error);
    body_object_free(&object);
    if (ok) {
        memcpy(ret_name, name, sizeof(name));
    }
    return ok;
}
