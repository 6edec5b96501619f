/* Parses the JSON body of PUT /v1/session/create. Unknown fields are ignored, as in Consul. */
#include "api/consul/session_body.h"

#include "api/consul/decode.h"
#include "base/duration.h"
#include "cluster/replica/replica.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TTL_MS_MIN       1000
#define TTL_MS_MAX       86400000
#define DELAY_MS_DEFAULT 15000
#define CHECK_OF_NODE    "serfHealth"

/* Returns the text of a duration, or "" if it is no string. */
static const char *text_of(const json_t *duration)
{
    return json_is_string(duration) ? json_string_value(duration) : "";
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

static void times_read(struct builder *builder, json_t *root, struct session_body *body)
{
    const json_t *ttl = decode_find(root, "TTL"), *delay = decode_find(root, "LockDelay");

    if (ttl != NULL &&
        (!duration_read(ttl, &body->ttl_ms) ||
         (body->ttl_ms != 0 && (body->ttl_ms < TTL_MS_MIN || body->ttl_ms > TTL_MS_MAX)))) {
        builder_fail(builder, 500, "Invalid Session TTL '%.40s', must be between [1s=24h0m0s]",
                     text_of(ttl));
    }
    if (delay != NULL && !duration_read(delay, &body->delay_ms)) {
        builder_fail(builder, 400, DECODE_FAILED "invalid LockDelay '%.40s'", text_of(delay));
    }
    if (body->delay_ms > COMMAND_LEASE_DELAY_MS_MAX) {
        body->delay_ms = COMMAND_LEASE_DELAY_MS_MAX;
    }
}

/* Encodes the session's properties for session_body.text. Returns NULL if the builder has an error.
 */
static const char *text_make(struct builder *builder, json_t *root, const struct session_body *body,
                             const char *node)
{
    json_t *older = decode_member(builder, root, "Checks", JSON_ARRAY);
    json_t *checks = decode_member(builder, root, "NodeChecks", JSON_ARRAY);
    const json_t *ttl = decode_find(root, "TTL");
    /* A numeric TTL is stored as a string like "15s", from which clients time their renewals. */
    char seconds[32];

    checks = json_incref(checks != NULL ? checks : older);
    if (checks == NULL) {
        checks = json_pack("[s]", CHECK_OF_NODE);
    }
    snprintf(seconds, sizeof(seconds), "%.9gs", (double)body->ttl_ms / 1000);
    json_t *object = json_pack(
        "{s:s, s:s, s:I, s:s, s:s, s:O, s:O?, s:O}", "Name", decode_text(builder, root, "Name", ""),
        "Node", decode_text(builder, root, "Node", node), "LockDelay",
        (json_int_t)body->delay_ms * 1000000, "Behavior", body->deletes ? "delete" : "release",
        "TTL", json_is_number(ttl) ? seconds : text_of(ttl), "NodeChecks", checks, "ServiceChecks",
        decode_member(builder, root, "ServiceChecks", JSON_ARRAY), "Checks",
        older != NULL ? older : checks);
    char *text = json_dumps(object, JSON_COMPACT);
    const char *fields = NULL;

    if (text == NULL) {
        builder_fail(builder, 500, "out of memory");
    } else if (builder->status == 0) {
        /* Without both braces, the fields can follow "ID" in another object. */
        fields = builder_print(builder, ",%.*s", (int)strlen(text) - 2, text + 1);
    }
    free(text);
    json_decref(checks);
    json_decref(object);
    return fields;
}

void session_body_read(struct builder *builder, h2o_iovec_t text, const char *node,
                       struct session_body *ret_body)
{
    json_t *root = decode_body(builder, text);
    const char *behavior = decode_text(builder, root, "Behavior", "release");

    *ret_body = (struct session_body){.delay_ms = DELAY_MS_DEFAULT,
                                      .deletes = strcmp(behavior, "delete") == 0};
    times_read(builder, root, ret_body);
    if (!ret_body->deletes && strcmp(behavior, "release") != 0) {
        builder_fail(builder, 500, "Invalid Behavior setting '%.40s'", behavior);
    }
    ret_body->text = text_make(builder, root, ret_body, node);
    builder_release(builder);
}
