/* The basic functions of libtierkv: opening a client, get, put and delete, and membership changes.
 * Each request function checks its arguments, runs one call (call.h), and parses the response. */
#include "tierkv/client.h"

#include "client/library/call.h"
#include "client/library/join.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIMEOUT_MS_DEFAULT 5000

const char *tierkv_strerror(int error)
{
    switch (error) {
    case 0:
        return "success";
#define X(name, code, message)                                                                     \
    case name:                                                                                     \
        return message;
        TIERKV_CLIENT_ERRORS(X)
#undef X
    default:
        return "unknown error";
    }
}

int tierkv_client_open(const struct tierkv_client_options *options,
                       struct tierkv_client **ret_client)
{
    return tierkv_client_open_secure(options, NULL, ret_client);
}

int tierkv_client_open_secure(const struct tierkv_client_options *options,
                              const struct tierkv_security *security,
                              struct tierkv_client **ret_client)
{
    return client_open_trusting(options, security, NULL, ret_client);
}

static int trust_take(struct tierkv_client *client, const struct client_trust *trust)
{
    client->credentials.prefers_tls = trust->tls == CLIENT_TLS_PREFERRED;
    for (size_t i = 0; trust->tls == CLIENT_TLS_REQUIRED && i < client->endpoints.n; i++) {
        char endpoint[ENDPOINT_BYTES_MAX];
        endpoint_with(client->endpoints.texts[i], true, endpoint);
        memcpy(client->endpoints.texts[i], endpoint, sizeof(endpoint));
    }
    client->credentials.trusts_system = trust->trusts_system;
    if (trust->authorities != NULL &&
        (client->credentials.authorities = strdup(trust->authorities)) == NULL) {
        return TIERKV_NO_MEMORY;
    }
    return 0;
}

static bool has_secret(const struct credentials *credentials)
{
    return credentials->authorization != NULL || credentials->id_token_file != NULL;
}

static enum endpoint_default scheme_implied(const struct credentials *credentials)
{
    if (credentials->authority != NULL || credentials->certificate != NULL) {
        return ENDPOINT_DEFAULT_TLS;
    }
    return has_secret(credentials) ? ENDPOINT_DEFAULT_REMOTE_TLS : ENDPOINT_DEFAULT_PLAIN;
}

int client_open_trusting(const struct tierkv_client_options *options,
                         const struct tierkv_security *security, const struct client_trust *trust,
                         struct tierkv_client **ret_client)
{
    if (options == NULL || options->endpoints == NULL) {
        return TIERKV_INVALID;
    }
    struct tierkv_client *client = calloc(1, sizeof(*client));
    if (client == NULL) {
        return TIERKV_NO_MEMORY;
    }
    client->timeout_ms = options->timeout_ms != 0 ? options->timeout_ms : TIMEOUT_MS_DEFAULT;
    client->may_forward = trust == NULL;
    const struct credentials *credentials = &client->credentials;
    int status = credentials_open(security, &client->credentials);
    if (status != 0) {
        goto done;
    }
    const enum endpoint_default scheme =
        trust == NULL ? scheme_implied(credentials) : ENDPOINT_DEFAULT_PLAIN;
    client->credentials.needs_remote_tls = trust == NULL && has_secret(credentials) &&
                                           strcasestr(options->endpoints, "http://") == NULL;
    status = endpoints_parse(options->endpoints, scheme, ENDPOINT_PORT, &client->endpoints);
    if (status != 0) {
        goto done;
    }
    if (trust != NULL) {
        status = trust_take(client, trust);
        if (status != 0) {
            goto done;
        }
    }
    if (credentials->id_token_file != NULL) {
        client->session = session_open(credentials->id_token_file);
        if (client->session == NULL) {
            status = TIERKV_NO_MEMORY;
            goto done;
        }
    }
    rotation_begin(client, (struct rotation){0});
    status = exchange_open(credentials, &client->exchange);
done:
    if (status != 0) {
        tierkv_client_close(client);
    } else {
        *ret_client = client;
    }
    return status;
}

void tierkv_client_close(struct tierkv_client *client)
{
    if (client == NULL) {
        return;
    }
    lookout_close(&client->lookout);
    exchange_close(client->exchange);
    session_close(client->session);
    endpoints_free(&client->endpoints);
    credentials_close(&client->credentials);
    free(client->change);
    free(client);
}

void tierkv_client_cancel(struct tierkv_client *client)
{
    exchange_cancel(client->exchange);
}

const char *tierkv_client_error_text(const struct tierkv_client *client)
{
    return client->error_text;
}

const char *tierkv_client_error_code(const struct tierkv_client *client)
{
    return client->code;
}

long tierkv_client_status(const struct tierkv_client *client)
{
    return client->status;
}

int tierkv_get(struct tierkv_client *client, const void *key, size_t key_len,
               enum tierkv_level level, void **ret_value, size_t *ret_value_len,
               uint64_t *ret_mod_revision)
{
    static const char *const queries[] = {
        [TIERKV_LEVEL_DEFAULT] = "?raw",
        [TIERKV_LEVEL_CONSISTENT] = "?raw&level=consistent",
        [TIERKV_LEVEL_STALE] = "?raw&level=stale",
    };
    struct exchange_answer answer;
    char *target = NULL;

    if ((size_t)level >= sizeof(queries) / sizeof(queries[0])) {
        return call_fail(client, TIERKV_INVALID, "no such level");
    }
    int status = call_target(client, "/key/", key, key_len, queries[level], &target);
    if (status != 0) {
        return status;
    }
    status = call_run_at(client, target,
                         (struct call){.method = "GET", .anywhere = level == TIERKV_LEVEL_STALE},
                         &answer);
    if (status != 0) {
        return status;
    }
    if (answer.etag == 0) {
        exchange_answer_free(&answer);
        return call_fail(client, TIERKV_PROTOCOL, "the answer has no revision in its ETag");
    }
    if (answer.body == NULL && (answer.body = calloc(1, 1)) == NULL) {
        return call_fail(client, TIERKV_NO_MEMORY, tierkv_strerror(TIERKV_NO_MEMORY));
    }
    *ret_value = answer.body;
    *ret_value_len = answer.body_len;
    if (ret_mod_revision != NULL) {
        *ret_mod_revision = answer.etag;
    }
    return 0;
}

/* Puts or deletes a key. The server answers with {"revision":N}. */
static int key_write(struct tierkv_client *client, const void *key, size_t key_len,
                     struct call call, uint64_t *ret_revision)
{
    struct exchange_answer answer;
    json_int_t revision = 0;
    char *target = NULL;

    int status = call_target(client, "/key/", key, key_len, "", &target);
    if (status != 0) {
        return status;
    }
    call.write = call.once = call.fragile = true;
    status = call_run_at(client, target, call, &answer);
    if (status != 0) {
        return status;
    }
    json_t *root = row_json_load(answer.body, answer.body_len);
    if (root == NULL || json_unpack(root, "{s:I}", "revision", &revision) != 0 || revision < 0) {
        status = call_fail(client, TIERKV_PROTOCOL, "the answer names no revision");
    } else if (ret_revision != NULL) {
        *ret_revision = (uint64_t)revision;
    }
    json_decref(root);
    exchange_answer_free(&answer);
    return status;
}

int tierkv_put(struct tierkv_client *client, const void *key, size_t key_len, const void *value,
               size_t value_len, uint64_t *ret_revision)
{
    return key_write(client, key, key_len,
                     (struct call){.method = "PUT",
                                   .body = value_len > 0 ? value : "",
                                   .body_len = value_len,
                                   .content_type = "application/octet-stream"},
                     ret_revision);
}

int tierkv_delete(struct tierkv_client *client, const void *key, size_t key_len,
                  uint64_t *ret_revision)
{
    return key_write(client, key, key_len, (struct call){.method = "DELETE"}, ret_revision);
}

/* Sends a GET request to any node, and returns the response body unchanged. */
static int get_text(struct tierkv_client *client, const char *target, char **ret_text)
{
    return call_text(client, &(struct call){.method = "GET", .target = target, .anywhere = true},
                     ret_text);
}

int tierkv_status(struct tierkv_client *client, char **ret_json)
{
    return get_text(client, "/status", ret_json);
}

int tierkv_members(struct tierkv_client *client, char **ret_json)
{
    return get_text(client, "/members", ret_json);
}

/* Returns the JSON request body that describes a node; the caller frees it. Returns NULL if the
 * name or an address is missing or not UTF-8. */
static char *node_body(const struct tierkv_node *node, struct client_join join)
{
    char hex[17];
    const char *incarnation = NULL;
    json_t *if_member = NULL;

    if (node->incarnation != 0) {
        snprintf(hex, sizeof(hex), "%016" PRIx64, node->incarnation);
        incarnation = hex;
    }
    if (join.if_member) {
        if_member = json_true();
    }
    /* A member with a * is left out if it is NULL. */
    return row_json_take(json_pack("{ss ss ss ss* ss* ss* so*}", "id", node->name, "httpAddr",
                                   node->http_address, "raftAddr", node->raft_address,
                                   "incarnation", incarnation, "version", node->version, "etcdAddr",
                                   join.etcd_address, "ifMember", if_member));
}

/* Discards the response to the previous membership change. Called before each new one. */
static void change_begin(struct tierkv_client *client)
{
    client->status = 0;
    free(client->change);
    client->change = NULL;
}

/* Sends a membership change, and keeps the response body for tierkv_client_change(). */
static int change_run(struct tierkv_client *client, const char *method, const char *target,
                      const char *body)
{
    struct exchange_answer answer;
    /* A leadership transfer that names no successor has the body "{}". It must not be retried,
     * because that would move the leadership again. */
    const bool fragile = body != NULL && strcmp(body, "{}") == 0;
    int status = call_run(client,
                          &(struct call){.method = method,
                                         .target = target,
                                         .body = body,
                                         .body_len = body != NULL ? strlen(body) : 0,
                                         .content_type = body != NULL ? "application/json" : NULL,
                                         .fragile = fragile,
                                         .write = true},
                          &answer);
    if (status == 0) {
        client->change = answer.body;
    }
    return status;
}

const char *tierkv_client_change(const struct tierkv_client *client)
{
    return client->change != NULL ? client->change : "";
}

static int node_request(struct tierkv_client *client, const char *target,
                        const struct tierkv_node *node, struct client_join join)
{
    char *body = node_body(node, join);
    if (body == NULL) {
        return call_fail(client, TIERKV_INVALID, "an address or the name is missing or not UTF-8");
    }
    int status = change_run(client, "POST", target, body);
    free(body);
    return status;
}

int client_join(struct tierkv_client *client, const struct tierkv_node *node,
                struct client_join join)
{
    change_begin(client);
    return node_request(client, join.observer ? "/observers" : "/join", node, join);
}

int client_leave(struct tierkv_client *client, const struct tierkv_node *node)
{
    change_begin(client);
    return node_request(client, "/leave", node, (struct client_join){0});
}

int tierkv_join(struct tierkv_client *client, const struct tierkv_node *node)
{
    return client_join(client, node, (struct client_join){0});
}

int tierkv_observe(struct tierkv_client *client, const struct tierkv_node *node)
{
    return client_join(client, node, (struct client_join){.observer = true});
}

/* Whether `name` is a valid member name. The server allows only letters, digits, dots, dashes and
 * underscores, so a valid name needs no escaping. */
static bool name_valid(const char *name)
{
    size_t length = strlen(name);
    return length >= 1 && length <= 64 &&
           strspn(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-") ==
               length;
}

/* Begins a membership change, and builds its path: /members/NAME followed by `suffix`. Returns 0,
 * or TIERKV_INVALID for an invalid name. */
static int member_target(struct tierkv_client *client, const char *name, const char *suffix,
                         int force, char target[static 128])
{
    change_begin(client);
    if (!name_valid(name)) {
        return call_fail(client, TIERKV_INVALID, "a member has no such name");
    }
    snprintf(target, 128, "/members/%s%s%s", name, suffix, force ? "?force=true" : "");
    return 0;
}

/* Sends a request without a body to the path that member_target() builds. */
static int member_change(struct tierkv_client *client, const char *method, const char *name,
                         const char *suffix, int force)
{
    char target[128];

    const int status = member_target(client, name, suffix, force, target);
    if (status != 0) {
        return status;
    }
    return change_run(client, method, target, NULL);
}

int tierkv_member_remove(struct tierkv_client *client, const char *name, int force)
{
    return member_change(client, "DELETE", name, "", force);
}

int tierkv_member_replace(struct tierkv_client *client, const char *name,
                          const struct tierkv_node *node, int force)
{
    char target[128];
    int status = member_target(client, name, "/replace", force, target);
    if (status != 0) {
        return status;
    }
    return node_request(client, target, node, (struct client_join){0});
}

int tierkv_member_promote(struct tierkv_client *client, const char *name)
{
    return member_change(client, "POST", name, "/promote", 0);
}

int tierkv_member_demote(struct tierkv_client *client, const char *name, int force)
{
    return member_change(client, "POST", name, "/demote", force);
}

int tierkv_transfer(struct tierkv_client *client, const char *name)
{
    char body[96] = "{}";
    change_begin(client);
    if (name != NULL && !name_valid(name)) {
        return call_fail(client, TIERKV_INVALID, "a member has no such name");
    }
    if (name != NULL) {
        snprintf(body, sizeof(body), "{\"id\":\"%s\"}", name);
    }
    return change_run(client, "POST", "/transfer", body);
}
