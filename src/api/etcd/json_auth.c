/* See json_auth.h. */
#include "api/etcd/json_auth.h"

#include "api/etcd/auth.h"
#include "api/etcd/json_read.h"
#include "json/text.h"

static const char *const type_names[] = {"READ", "WRITE", "READWRITE"};

/* ---- Requests ---- */

static const char *name_member(enum etcd_auth_verb verb)
{
    if (verb == AUTH_ROLE_GET || verb == AUTH_ROLE_DELETE || verb == AUTH_ROLE_REVOKE) {
        return "role";
    }
    return verb == AUTH_USER_GRANT ? "user" : "name";
}

static void request_begin(struct kv_call *call, struct json_reader *reader, const json_t *body,
                          enum etcd_auth_verb verb)
{
    struct etcd_auth *auth = arena_take_zeros(reader->arena, 1, sizeof(*auth));
    const json_t *permission = verb == AUTH_ROLE_GRANT    ? json_member(body, "perm")
                               : verb == AUTH_ROLE_REVOKE ? body
                                                          : NULL;

    if (auth == NULL) {
        json_fault(reader, "out of memory");
        return;
    }
    auth->verb = verb;
    auth->name = json_read_text(reader, body, name_member(verb));
    if (verb == AUTH_AUTHENTICATE || verb == AUTH_USER_ADD || verb == AUTH_USER_PASSWORD) {
        auth->password = json_read_text(reader, body, "password");
    } else if (verb == AUTH_USER_GRANT || verb == AUTH_USER_REVOKE) {
        auth->role = json_read_text(reader, body, "role");
    }
    auth->no_password = verb == AUTH_USER_ADD &&
                        json_read_flag(reader, json_member(body, "options"), "no_password");
    auth->has_permission = permission != NULL;
    auth->permission = (struct etcd_permission){
        .type = (enum etcd_permission_type)json_read_enum(reader, permission, "permType",
                                                          type_names, ETCD_READ_WRITE + 1),
        .key = json_read_bytes(reader, permission, "key"),
        .range_end = json_read_bytes(reader, permission, "range_end")};
    etcd_call_auth(call, auth);
}

/* ---- Answers ---- */

/* The bytes are UTF-8. */
static void quoted_write(struct text *text, struct kv_bytes bytes)
{
    text_add_string(text, "\"");
    char *out = text_room(text, JSON_ESCAPE_BYTES * bytes.n + JSON_SLACK_BYTES);
    if (out != NULL) {
        text->n += (size_t)(json_text_write(out, bytes.at, bytes.n) - out);
    }
    text_add_string(text, "\"");
}

static void permission_write(struct text *text, const struct etcd_permission *permission)
{
    const size_t begin = text->n;

    if (permission->type != ETCD_READ) {
        text_add_string(text, ",\"permType\":\"");
        text_add_string(text, type_names[permission->type]);
        text_add_string(text, "\"");
    }
    json_write_bytes(text, "key", permission->key);
    json_write_bytes(text, "range_end", permission->range_end);
    text_add_string(text, "}");
    if (!text->failed) {
        text->bytes[begin] = '{'; /* In place of the first comma */
    }
}

static void answer_write(struct text *text, const struct kv_call *call)
{
    const struct etcd_auth *auth = auth_of(call);
    const char *list = auth->verb == AUTH_USER_LIST ? ",\"users\":[" : ",\"roles\":[";

    json_write_flag(text, "enabled", auth->enabled);
    json_write_number(text, "authRevision", auth->version);
    if (auth->token.n > 0) {
        text_add_string(text, ",\"token\":");
        quoted_write(text, auth->token);
    }
    for (size_t i = 0; i < auth->n_names; i++) {
        text_add_string(text, i == 0 ? list : ",");
        quoted_write(text, auth->names[i]);
    }
    for (size_t i = 0; i < auth->n_permissions; i++) {
        text_add_string(text, i == 0 ? ",\"perm\":[" : ",");
        permission_write(text, &auth->permissions[i]);
    }
    text_add_string(text, auth->n_names + auth->n_permissions > 0 ? "]" : "");
}

#define BEGIN(verb, method, path, rights)                                                          \
    static void begin_##verb(struct kv_call *call, struct json_reader *reader, const json_t *body) \
    {                                                                                              \
        request_begin(call, reader, body, verb);                                                   \
    }
#define TYPE(verb, method, path, rights) [verb] = {.begin = begin_##verb, .write = answer_write},

AUTH_CALLS(BEGIN)

const struct run_type json_auth_types[AUTH_VERBS_N] = {AUTH_CALLS(TYPE)};
