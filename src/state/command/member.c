/* Builds the commands that change members and the cluster, and converts members and the cluster id
 * to and from JSON.
 *
 * Ids are hexadecimal strings in JSON, because the integers of the JSON library (Jansson) end at
 * 2^63. Unknown fields are ignored, so that a later release may add some.
 */
#include "state/command/member.h"

#include "state/command/codec.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEX_DIGITS 16

bool command_member_equal(const struct command_member *a, const struct command_member *b)
{
    return a->raft_id == b->raft_id && a->incarnation == b->incarnation &&
           strcmp(a->name, b->name) == 0 && strcmp(a->http_address, b->http_address) == 0 &&
           strcmp(a->raft_address, b->raft_address) == 0 && strcmp(a->version, b->version) == 0 &&
           strcmp(a->etcd_address, b->etcd_address) == 0 && a->priority == b->priority;
}

/* ---- JSON ---- */

static bool text_valid(const char *text, size_t bytes_max)
{
    size_t length = strnlen(text, bytes_max + 1);
    return length >= 1 && length <= bytes_max;
}

/* Adds a string field to the object, unless `text` is empty. Returns false if the string is
 * invalid, or if memory runs out. */
static bool optional_set(json_t *object, const char *name, const char *text, size_t bytes_max)
{
    return *text == '\0' || (text_valid(text, bytes_max) &&
                             json_object_set_new(object, name, json_string(text)) == 0);
}

char *command_member_encode(const struct command_member *member)
{
    if (member->raft_id == 0 || !text_valid(member->name, COMMAND_NAME_BYTES_MAX) ||
        !text_valid(member->http_address, COMMAND_ADDRESS_BYTES_MAX) ||
        !text_valid(member->raft_address, COMMAND_ADDRESS_BYTES_MAX)) {
        return NULL;
    }
    char incarnation[HEX_DIGITS + 1];
    snprintf(incarnation, sizeof(incarnation), "%016" PRIx64, member->incarnation);
    /* json_pack fails for strings that are not UTF-8, because JSON cannot hold them. */
    json_t *object =
        json_pack("{s:s, s:s, s:s, s:s}", "name", member->name, "http", member->http_address,
                  "raft", member->raft_address, "incarnation", incarnation);
    if (object == NULL) {
        return NULL;
    }
    char *text = NULL;
    if (optional_set(object, "version", member->version, COMMAND_VERSION_BYTES_MAX) &&
        optional_set(object, "etcd", member->etcd_address, COMMAND_ADDRESS_BYTES_MAX) &&
        (member->priority == 0 ||
         json_object_set_new(object, "priority", json_integer(member->priority)) == 0)) {
        text = json_dumps(object, JSON_COMPACT | JSON_SORT_KEYS);
    }
    json_decref(object);
    return text;
}

/* Parses a JSON object, which the caller releases. Returns 0, TIERS_CORRUPT or TIERS_NO_MEMORY. */
static int object_load(const void *text, size_t bytes, json_t **ret_object)
{
    json_error_t error;
    json_t *object = json_loadb(text, bytes, JSON_REJECT_DUPLICATES, &error);
    if (object == NULL) {
        return json_error_code(&error) == json_error_out_of_memory ? TIERS_NO_MEMORY
                                                                   : TIERS_CORRUPT;
    }
    if (!json_is_object(object)) {
        json_decref(object);
        return TIERS_CORRUPT;
    }
    *ret_object = object;
    return 0;
}

static bool text_get(const json_t *object, const char *name, char *ret_text, size_t bytes_max)
{
    const json_t *value = json_object_get(object, name);
    size_t length = json_string_length(value);
    if (!json_is_string(value) || length < 1 || length > bytes_max) {
        return false;
    }
    memcpy(ret_text, json_string_value(value), length + 1);
    return true;
}

/* Reads a hexadecimal id. Accepts only 16 lower-case digits, so that each id has exactly one
 * spelling. */
static bool hex_get(const json_t *object, const char *name, uint64_t *ret_value)
{
    const json_t *value = json_object_get(object, name);
    if (json_string_length(value) != HEX_DIGITS ||
        strspn(json_string_value(value), "0123456789abcdef") != HEX_DIGITS) {
        return false;
    }
    *ret_value = strtoull(json_string_value(value), NULL, 16);
    return true;
}

int command_member_decode(uint64_t raft_id, const void *text, size_t bytes,
                          struct command_member *ret_member)
{
    json_t *object;
    int error = object_load(text, bytes, &object);
    if (error != 0) {
        return error;
    }
    struct command_member member = {
        .raft_id = raft_id,
        .priority = (unsigned)json_integer_value(json_object_get(object, "priority"))};
    /* The field "version" is optional, because earlier releases did not write it. */
    bool version_valid = json_object_get(object, "version") == NULL ||
                         text_get(object, "version", member.version, COMMAND_VERSION_BYTES_MAX);
    bool etcd_valid = json_object_get(object, "etcd") == NULL ||
                      text_get(object, "etcd", member.etcd_address, COMMAND_ADDRESS_BYTES_MAX);
    if (raft_id != 0 && version_valid && etcd_valid &&
        text_get(object, "name", member.name, COMMAND_NAME_BYTES_MAX) &&
        text_get(object, "http", member.http_address, COMMAND_ADDRESS_BYTES_MAX) &&
        text_get(object, "raft", member.raft_address, COMMAND_ADDRESS_BYTES_MAX) &&
        hex_get(object, "incarnation", &member.incarnation)) {
        *ret_member = member;
    } else {
        error = TIERS_CORRUPT;
    }
    json_decref(object);
    return error;
}

char *command_cluster_encode(uint64_t cluster_id)
{
    char *text;
    return asprintf(&text, "{\"id\":\"%016" PRIx64 "\"}", cluster_id) < 0 ? NULL : text;
}

int command_cluster_decode(const void *text, size_t bytes, uint64_t *ret_cluster_id)
{
    json_t *object;
    int error = object_load(text, bytes, &object);
    if (error != 0) {
        return error;
    }
    uint64_t cluster_id = 0;
    if (hex_get(object, "id", &cluster_id) && cluster_id != 0) {
        *ret_cluster_id = cluster_id;
    } else {
        error = TIERS_CORRUPT;
    }
    json_decref(object);
    return error;
}

/* ---- Commands ---- */

static void *encode_one(enum command_type type, struct command_op op, uint64_t id, uint64_t time_ms,
                        size_t *ret_bytes)
{
    unsigned char key[COMMAND_ID_BYTES];
    command_id_encode(id, key);
    op.key = key;
    op.key_len = sizeof(key);
    size_t bytes = command_size(type, &op, 1);
    void *command = NULL;
    if (bytes > 0) {
        command = malloc(bytes);
    }
    if (command != NULL) {
        command_encode(type, &op, 1, time_ms, command);
        *ret_bytes = bytes;
    }
    return command;
}

void *command_member_set(const struct command_member *member, uint64_t time_ms, size_t *ret_bytes)
{
    char *text = command_member_encode(member);
    if (text == NULL) {
        return NULL;
    }
    struct command_op op = {.type = COMMAND_OP_PUT, .value = text, .value_len = strlen(text)};
    void *command = encode_one(COMMAND_MEMBER_SET, op, member->raft_id, time_ms, ret_bytes);
    free(text);
    return command;
}

void *command_member_remove(uint64_t raft_id, uint64_t time_ms, size_t *ret_bytes)
{
    struct command_op op = {.type = COMMAND_OP_DELETE};
    return encode_one(COMMAND_MEMBER_REMOVE, op, raft_id, time_ms, ret_bytes);
}

void *command_cluster_init(uint64_t cluster_id, uint64_t time_ms, size_t *ret_bytes)
{
    struct command_op op = {.type = COMMAND_OP_PUT};
    return encode_one(COMMAND_CLUSTER_INIT, op, cluster_id, time_ms, ret_bytes);
}

void *command_cluster_reset(uint64_t cluster_id, uint64_t raft_id, uint64_t skipped_last,
                            uint64_t time_ms, size_t *ret_bytes)
{
    unsigned char survivor[COMMAND_ID_BYTES];
    command_id_encode(raft_id, survivor);
    struct command_op op = {.type = COMMAND_OP_PUT,
                            .value = survivor,
                            .value_len = sizeof(survivor),
                            .flags = skipped_last};
    return encode_one(COMMAND_CLUSTER_RESET, op, cluster_id, time_ms, ret_bytes);
}

void *command_cluster_version(uint64_t cluster_version, uint64_t time_ms, size_t *ret_bytes)
{
    struct command_op op = {.type = COMMAND_OP_PUT};
    return encode_one(COMMAND_CLUSTER_VERSION, op, cluster_version, time_ms, ret_bytes);
}
