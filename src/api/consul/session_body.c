/* Parses the JSON body of PUT /v1/session/create. Field names are case-insensitive, because clients
 * differ in their spelling. Unknown fields are ignored, as in Consul. */
#include "api/consul/session_body.h"

#include "api/consul/json_body.h"
#include "base/duration.h"
#include "cluster/replica/replica.h"
#include "document/json/tree.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define TTL_MS_MIN       1000
#define TTL_MS_MAX       86400000
#define DELAY_MS_DEFAULT 15000
#define CHECK_OF_NODE    "serfHealth"

/* Returns the field with this name in any letter case, or NULL if it is absent or null. */
static json_t *member(json_t *root, const char *name)
{
    const char *key;
    json_t *value;

    json_object_foreach(root, key, value)
    {
        if (strcasecmp(key, name) == 0 && !json_is_null(value)) {
            return value;
        }
    }
    return NULL;
}

static const char *text_of(json_t *root, const char *name)
{
    const char *text = json_string_value(member(root, name));

    return text != NULL ? text : "";
}

/* Parses a duration, which is a string such as "15s", or a number. A number below 1000 means
 * seconds, and any other number nanoseconds. */
static bool duration_read(const json_t *value, uint64_t *ret_ms)
{
    const char *text = json_string_value(value);

    if (json_is_number(value)) {
        double number = json_number_value(value);
        return duration_of_ns(number < 1000 ? number * 1e9 : number, ret_ms);
    }
    return text != NULL && duration_parse(DURATION_GO, *text != '\0' ? text : "0", ret_ms);
}

/* Returns the name of the first field that has a wrong JSON type, or NULL. */
static const char *mistyped_find(json_t *root)
{
    static const struct {
        const char *name;
        json_type type;
    } members[] = {{"Name", JSON_STRING},      {"Node", JSON_STRING},
                   {"Behavior", JSON_STRING},  {"Checks", JSON_ARRAY},
                   {"NodeChecks", JSON_ARRAY}, {"ServiceChecks", JSON_ARRAY}};

    for (size_t i = 0; i < sizeof(members) / sizeof(members[0]); i++) {
        const json_t *value = member(root, members[i].name);
        if (value != NULL && json_typeof(value) != members[i].type) {
            return members[i].name;
        }
    }
    return NULL;
}

static int refuse(char error_text[static 160], int status, const char *format, const char *value)
{
    /* The format is safe: all callers pass a string literal. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    snprintf(error_text, 160, format, value);
#pragma GCC diagnostic pop
    return status;
}

static int times_read(json_t *root, struct session_body *body, char error_text[static 160])
{
    const json_t *ttl = member(root, "TTL"), *delay = member(root, "LockDelay");

    if (ttl != NULL &&
        (!duration_read(ttl, &body->ttl_ms) ||
         (body->ttl_ms != 0 && (body->ttl_ms < TTL_MS_MIN || body->ttl_ms > TTL_MS_MAX)))) {
        return refuse(error_text, 500, "Invalid Session TTL '%.40s', must be between [1s=24h0m0s]",
                      text_of(root, "TTL"));
    }
    body->delay_ms = DELAY_MS_DEFAULT;
    if (delay != NULL && !duration_read(delay, &body->delay_ms)) {
        return refuse(error_text, 400, "Request decode failed: invalid LockDelay '%.40s'",
                      text_of(root, "LockDelay"));
    }
    if (body->delay_ms > COMMAND_LEASE_DELAY_MS_MAX) {
        body->delay_ms = COMMAND_LEASE_DELAY_MS_MAX;
    }
    return 0;
}

/* Encodes the session's properties for session_body.text. The caller frees the result. Returns NULL
 * if out of memory. */
static char *text_make(json_t *root, const struct session_body *body, const char *node)
{
    json_t *checks = member(root, "NodeChecks"), *older = member(root, "Checks");
    /* A numeric TTL is stored as a string like "15s", from which clients time their renewals. */
    char ttl[32];

    checks = checks != NULL ? checks : older;
    if (checks != NULL) {
        json_incref(checks);
    } else {
        checks = json_pack("[s]", CHECK_OF_NODE);
    }
    snprintf(ttl, sizeof(ttl), "%.9gs", (double)body->ttl_ms / 1000);
    json_t *object = json_pack(
        "{s:s, s:s, s:I, s:s, s:s, s:O, s:O?, s:O}", "Name", text_of(root, "Name"), "Node", node,
        "LockDelay", (json_int_t)body->delay_ms * 1000000, "Behavior",
        body->deletes ? "delete" : "release", "TTL",
        json_is_number(member(root, "TTL")) ? ttl : text_of(root, "TTL"), "NodeChecks", checks,
        "ServiceChecks", member(root, "ServiceChecks"), "Checks", older != NULL ? older : checks);
    char *text = json_dumps(object, JSON_COMPACT);

    json_decref(checks);
    json_decref(object);
    if (text != NULL) {
        /* Remove both braces, so that the fields can follow "ID" in another object. */
        text[0] = ',';
        text[strlen(text) - 1] = '\0';
    }
    return text;
}

static int members_read(json_t *root, const char *node,

                        struct session_body *body, char error_text[static 160])
{
    const char *mistyped = mistyped_find(root);
    const char *behavior = text_of(root, "Behavior"), *other = text_of(root, "Node");
    int status = times_read(root, body, error_text);

    body->deletes = strcmp(behavior, "delete") == 0;
    if (status != 0) {
        return status;
    }
    if (!body->deletes && *behavior != '\0' && strcmp(behavior, "release") != 0) {
        return refuse(error_text, 500, "Invalid Behavior setting '%.40s'", behavior);
    }
    if (mistyped != NULL) {
        return refuse(error_text, 400, "Request decode failed: %s has a wrong type", mistyped);
    }
    body->text = text_make(root, body, *other != '\0' ? other : node);
    if (body->text == NULL) {
        return refuse(error_text, 500, "out of memory%s", "");
    }
    return 0;
}

int session_body_read(const char *bytes, size_t n, const char *node,

                      struct session_body *ret_body, char error_text[static 160])
{
    json_error_t error = {0};
    int status;

    *ret_body = (struct session_body){0};
    if (!json_tree_fits(bytes, n)) {
        return refuse(error_text, 413, "Request body is too large: %s", JSON_TREE_REFUSAL);
    }
    json_t *root;
    if (n == 0) {
        root = json_object();
    } else {
        root = json_body_load(h2o_iovec_init(bytes, n), &error);
    }
    if (!json_is_object(root) && !json_is_null(root)) {
        status = refuse(error_text, 400, "Request decode failed: %.130s",
                        root == NULL ? error.text : "the body is no object");
    } else {
        status = members_read(root, node, ret_body, error_text);
    }
    json_decref(root);
    return status;
}
