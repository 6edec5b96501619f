/* Reads and writes the file with the node's name and ids. identity.h describes the format. */
#include "cluster/peer/identity.h"

#include "base/file.h"
#include "base/new_name.h"

#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>
#include <xxhash.h>

/* The file's format version. Format 1, the only one that release 0.1 accepts, has the same fields.
 */
#define FORMAT     2
#define TEXT_BYTES 512

static const char *const recovery_names[] = {[IDENTITY_RECOVERY_UNKNOWN] = "unknown",
                                             [IDENTITY_RECOVERY_ARMED] = "armed",
                                             [IDENTITY_RECOVERY_BEGUN] = "begun",
                                             [IDENTITY_RECOVERY_DONE] = "done"};

bool identity_name_valid(const char *name)
{
    size_t length =
        strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-");
    return length >= 1 && length <= 64 && name[length] == '\0';
}

uint64_t identity_raft_id(const char *name)
{
    uint64_t id = XXH3_64bits(name, strlen(name)) >> 2;
    return id == 0 ? 1 : id;
}

/* Computes the field "check": the checksum of the fields that all releases write. */
static uint64_t check_of(const struct identity *identity)
{
    char text[TEXT_BYTES];
    int length = snprintf(text, sizeof(text), "%s %" PRIx64 " %" PRIx64 " %" PRIx64, identity->name,
                          identity->raft_id, identity->incarnation, identity->cluster_id);
    return XXH3_64bits(text, (size_t)length);
}

/* Computes the field "check_all", a checksum that also covers "recovery". */
static uint64_t check_all_of(const struct identity *identity)
{
    char text[TEXT_BYTES];
    int length = snprintf(text, sizeof(text), "%" PRIx64 " %s", check_of(identity),
                          recovery_names[identity->recovery]);
    return XXH3_64bits(text, (size_t)length);
}

int identity_store(const char *path, const struct identity *identity)
{
    char text[TEXT_BYTES];
    int length = snprintf(
        text, sizeof(text),
        "{\"format\": %d, \"name\": \"%s\", \"raft_id\": \"%" PRIx64
        "\", \"incarnation\": \"%" PRIx64 "\", \"cluster_id\": \"%" PRIx64
        "\", \"check\": \"%" PRIx64 "\", \"recovery\": \"%s\", \"check_all\": \"%" PRIx64 "\"}\n",
        FORMAT, identity->name, identity->raft_id, identity->incarnation, identity->cluster_id,
        check_of(identity), recovery_names[identity->recovery], check_all_of(identity));
    return file_replace(path, text, (size_t)length);
}

static bool hex_field(const json_t *object, const char *name, uint64_t *ret_value)
{
    const char *text = json_string_value(json_object_get(object, name));
    if (text == NULL || *text == '\0' || *text == '-') {
        return false;
    }
    char *end;
    errno = 0;
    *ret_value = strtoull(text, &end, 16);
    return errno == 0 && *end == '\0';
}

/* Parses the fields that older releases do not write. Returns false if the file is damaged. */
static bool later_fields_parse(const json_t *object, struct identity *identity)
{
    const char *recovery = json_string_value(json_object_get(object, "recovery"));
    if (recovery == NULL && json_object_get(object, "check_all") == NULL) {
        return true;
    }
    size_t i = 0;
    while (recovery != NULL && i <= IDENTITY_RECOVERY_DONE &&
           strcmp(recovery, recovery_names[i]) != 0) {
        i++;
    }
    if (recovery == NULL || i > IDENTITY_RECOVERY_DONE) {
        return false;
    }
    identity->recovery = (enum identity_recovery)i;
    uint64_t check;
    return hex_field(object, "check_all", &check) && check == check_all_of(identity);
}

static int identity_parse(const char *path, const json_t *object, struct identity *ret_identity,
                          char *error_text, size_t error_text_size)
{
    const json_t *format = json_object_get(object, "format");
    const char *name = json_string_value(json_object_get(object, "name"));
    struct identity identity = {.format = (unsigned)json_integer_value(format)};
    if (json_is_integer(format) &&
        (json_integer_value(format) < 1 || json_integer_value(format) > FORMAT)) {
        snprintf(error_text, error_text_size, "%s: format %" JSON_INTEGER_FORMAT " is not known",
                 path, json_integer_value(format));
        return -1;
    }
    if (!json_is_integer(format) || name == NULL || !identity_name_valid(name) ||
        !hex_field(object, "raft_id", &identity.raft_id) || identity.raft_id == 0 ||
        !hex_field(object, "incarnation", &identity.incarnation) ||
        !hex_field(object, "cluster_id", &identity.cluster_id)) {
        snprintf(error_text, error_text_size, "%s: is damaged", path);
        return -1;
    }
    snprintf(identity.name, sizeof(identity.name), "%s", name);
    uint64_t check;
    /* The checksum is optional, because the oldest files have none. */
    if ((json_object_get(object, "check") != NULL &&
         (!hex_field(object, "check", &check) || check != check_of(&identity))) ||
        !later_fields_parse(object, &identity)) {
        snprintf(error_text, error_text_size, "%s: is damaged", path);
        return -1;
    }
    *ret_identity = identity;
    return 0;
}

static int identity_create(const char *path, const char *name, struct identity *ret_identity,
                           char *error_text, size_t error_text_size)
{
    if (!new_name_is_allowed(name)) {
        snprintf(error_text, error_text_size,
                 "node name \"%s\": a proxy would remove it from the path of a URL. Set another "
                 "node-id",
                 name);
        return -1;
    }
    struct identity identity = {
        .format = FORMAT, .raft_id = identity_raft_id(name), .recovery = IDENTITY_RECOVERY_ARMED};
    snprintf(identity.name, sizeof(identity.name), "%s", name);
    while (identity.incarnation == 0) {
        if (getrandom(&identity.incarnation, sizeof(identity.incarnation), 0) < 0) {
            goto fail;
        }
    }
    if (identity_store(path, &identity) != 0) {
        goto fail;
    }
    *ret_identity = identity;
    return 0;
fail:
    snprintf(error_text, error_text_size, "%s: %s", path, strerror(errno));
    return -1;
}

int identity_open(const char *path, const char *name, struct identity *ret_identity,
                  char *error_text, size_t error_text_size)
{
    if (*name != '\0' && !identity_name_valid(name)) {
        snprintf(error_text, error_text_size,
                 "node name \"%s\": 1 to 64 letters, digits, dots, dashes and underscores are "
                 "allowed",
                 name);
        return -1;
    }
    if (access(path, F_OK) != 0 && errno == ENOENT) {
        return identity_create(path, *name != '\0' ? name : IDENTITY_NAME_DEFAULT, ret_identity,
                               error_text, error_text_size);
    }
    FILE *in = fopen(path, "re");
    if (in == NULL) {
        return file_explain("read", path, error_text, error_text_size);
    }
    json_error_t error;
    json_t *object = json_loadf(in, 0, &error);
    if (object == NULL) {
        snprintf(error_text, error_text_size, "%s: %s", path,
                 ferror(in) ? strerror(errno) : error.text);
    }
    fclose(in);
    if (object == NULL) {
        return -1;
    }
    struct identity identity;
    int rv = identity_parse(path, object, &identity, error_text, error_text_size);
    json_decref(object);
    if (rv != 0) {
        return -1;
    }
    if (*name != '\0' && strcmp(identity.name, name) != 0) {
        snprintf(error_text, error_text_size,
                 "%s: this directory belongs to node \"%s\", not to \"%s\"", path, identity.name,
                 name);
        return -1;
    }
    *ret_identity = identity;
    return 0;
}

int identity_upgrade(const char *path, struct identity *identity)
{
    if (identity->format == FORMAT) {
        return 0;
    }
    identity->format = FORMAT;
    return identity_store(path, identity);
}

int identity_change(const char *path, struct identity *identity, uint64_t cluster_id,
                    enum identity_recovery recovery)
{
    identity->cluster_id = cluster_id;
    identity->recovery = recovery;
    return identity_store(path, identity);
}
