/* See etcd_message.h. */
#include "chaos/etcd_message.h"

#include "base/base64.h"
#include "base/clock.h"
#include "lib/etcd_ask.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Calls ---- */

static void grpc_send(struct grpc_client_call *call, const char *body, bool is_last)
{
    const struct protobuf message = etcd_ask_protobuf(body);

    grpc_client_send(call, message.bytes, message.n, is_last);
}

static bool grpc_call(struct client *client, const char *path, const char *body)
{
    struct grpc_client_call *call = client_call(client, path);
    const char *bytes;
    size_t n;

    if (call == NULL) {
        return false;
    }
    grpc_send(call, body, true);
    const bool answered = grpc_client_next_within(call, CLIENT_TIMEOUT_MS, &bytes, &n);
    if (answered) {
        client_keep(client, bytes, n);
        grpc_client_next_within(call, CLIENT_TIMEOUT_MS, &bytes, &n); /* The end of the call */
    }
    grpc_client_cancel(call);
    return answered;
}

/* Streams wrap their messages. */
static const json_t *unwrapped(const json_t *object)
{
    const json_t *result = json_object_get(object, "result");

    return json_object_get(object, "error") != NULL ? NULL : result != NULL ? result : object;
}

bool etcd_call(struct client *client, const struct etcd_method *method,
               struct etcd_message *ret_response, const char *format, ...)
{
    char body[ETCD_BODY_BYTES];
    va_list arguments;

    va_start(arguments, format);
    const int n = vsnprintf(body, sizeof(body), format, arguments);
    va_end(arguments);
    assert_in_range(n, 1, sizeof(body) - 1);
    *ret_response = (struct etcd_message){0};
    if (client->api == &api_etcd_json) {
        char *text = etcd_ask_json(body);
        const struct request request = {.method = "POST", .path = method->json_path, .body = text};
        if (client_request(client, &request) == 200) {
            ret_response->json = unwrapped(client_json(client));
        }
        free(text);
    } else if (grpc_call(client, method->grpc_path, body)) {
        ret_response->field = (struct field){.bytes = client->body, .n = client->body_len};
    }
    return etcd_exists(*ret_response);
}

static void json_stream(struct client *client, struct request request,
                        const char (*bodies)[ETCD_BODY_BYTES], size_t n)
{
    char *all = NULL;
    size_t size;
    FILE *out = open_memstream(&all, &size);

    assert_non_null(out);
    for (size_t i = 0; i < n; i++) {
        char *text = etcd_ask_json(bodies[i]);
        fputs(text, out);
        free(text);
    }
    fclose(out);
    request.body = all;
    client_request(client, &request);
    free(all);
}

void etcd_stream(struct client *client, const struct etcd_method *method,
                 const char (*bodies)[ETCD_BODY_BYTES], size_t n, uint64_t duration_ms,
                 void (*take)(void *context, struct etcd_message response), void *context)
{
    if (client->api == &api_etcd_json) {
        json_stream(client,
                    (struct request){
                        .method = "POST", .path = method->json_path, .timeout_ms = duration_ms},
                    bodies, n);
        for (const char *line = client->body, *end; (end = strchr(line, '\n')) != NULL;
             line = end + 1) {
            json_t *object = json_loadb(line, (size_t)(end - line), 0, NULL);
            if (unwrapped(object) != NULL) {
                take(context, (struct etcd_message){.json = unwrapped(object)});
            }
            json_decref(object);
        }
        return;
    }
    struct grpc_client_call *call = client_call(client, method->grpc_path);
    const uint64_t until_ms = clock_now_ms() + duration_ms;
    struct etcd_message response = {0};
    if (call == NULL) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        grpc_send(call, bodies[i], false);
    }
    for (uint64_t now_ms; (now_ms = clock_now_ms()) < until_ms &&
                          grpc_client_next_within(call, until_ms - now_ms, &response.field.bytes,
                                                  &response.field.n);) {
        take(context, response);
    }
    grpc_client_cancel(call);
}

struct etcd_range etcd_range(const char *key, bool is_prefix)
{
    struct etcd_range range;
    const int n = (int)strlen(key) - 1;

    if (is_prefix) {
        snprintf(range.text, sizeof(range.text), "'key#1': <%s>, 'range_end#2': <%.*s%c>", key, n,
                 key, key[n] + 1);
    } else {
        snprintf(range.text, sizeof(range.text), "'key#1': <%s>", key);
    }
    return range;
}

/* ---- Responses ---- */

bool etcd_exists(struct etcd_message message)
{
    return message.json != NULL || message.field.bytes != NULL;
}

struct etcd_message etcd_child(struct etcd_message message, const char *name, size_t index)
{
    const size_t n = strcspn(name, "#");
    const json_t *child = json_object_getn(message.json, name, n);

    return (struct etcd_message){
        .json = json_is_array(child) ? json_array_get(child, index) : child,
        .field = protobuf_field(message.field, (unsigned)strtoul(name + n + 1, NULL, 10), index)};
}

uint64_t etcd_number(struct etcd_message message, const char *name)
{
    const struct etcd_message child = etcd_child(message, name, 0);
    const char *text = json_string_value(child.json);

    if (text != NULL) {
        return strcmp(text, "DELETE") == 0 ? 1 : (uint64_t)strtoll(text, NULL, 10);
    }
    return json_is_true(child.json) ? 1 : child.field.number;
}

uint64_t etcd_revision(struct etcd_message response)
{
    return etcd_number(etcd_child(response, "header#1", 0), "revision#3");
}

/* Ends with a NUL. The caller frees it. */
static char *bytes_of(struct etcd_message message, const char *name, size_t *ret_n)
{
    const struct etcd_message child = etcd_child(message, name, 0);
    const size_t coded_len = json_string_length(child.json);
    char *bytes = calloc(1, coded_len + child.field.n + 1);

    assert_non_null(bytes);
    *ret_n = child.field.n;
    if (coded_len > 0) {
        assert_true(base64_decode(json_string_value(child.json), coded_len, bytes, ret_n));
    } else if (child.field.n > 0) {
        memcpy(bytes, child.field.bytes, child.field.n);
    }
    return bytes;
}

void etcd_key(struct etcd_message message, const char *name, char ret_key[KEY_BYTES])
{
    size_t n;
    char *key = bytes_of(message, name, &n);

    snprintf(ret_key, KEY_BYTES, "%s", key);
    free(key);
}

struct etcd_pair etcd_pair(struct etcd_message key_value)
{
    struct etcd_pair pair = {.revision = etcd_number(key_value, "mod_revision#3")};

    etcd_key(key_value, "key#1", pair.key);
    pair.value = bytes_of(key_value, "value#5", &pair.value_len);
    return pair;
}
