/* See etcd_ask.h. */
#include "lib/etcd_ask.h"

#include "lib/gateway.h"
#include "lib/http.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Bodies ---- */

char *etcd_ask_json(const char *body)
{
    char *text = gateway_body(body, 0);

    for (char *at = text; (at = strchr(at, '#')) != NULL;) {
        const char *rest = at + 1 + strspn(at + 1, "0123456789");
        memmove(at, rest, strlen(rest) + 1);
    }
    return text;
}

static struct protobuf message_of(json_t *object);

static void value_add(struct protobuf *message, unsigned field, json_t *value)
{
    if (json_is_array(value)) {
        for (size_t i = 0; i < json_array_size(value); i++) {
            value_add(message, field, json_array_get(value, i));
        }
    } else if (json_is_object(value)) {
        const struct protobuf inner = message_of(value);
        protobuf_add_bytes(message, field, inner.bytes, inner.n);
    } else if (json_is_string(value)) {
        protobuf_add_bytes(message, field, json_string_value(value), json_string_length(value));
    } else {
        protobuf_add_number(message, field,
                            json_is_true(value) ? 1 : (uint64_t)json_integer_value(value));
    }
}

static struct protobuf message_of(json_t *object)
{
    struct protobuf message = {0};
    const char *name;
    json_t *value;

    json_object_foreach(object, name, value)
    {
        const char *number = name + strcspn(name, "#");
        assert_int_equal(*number, '#');
        value_add(&message, (unsigned)strtoul(number + 1, NULL, 10), value);
    }
    return message;
}

struct protobuf etcd_ask_protobuf(const char *body)
{
    char text[1024];

    assert_true((size_t)snprintf(text, sizeof(text), "%s", body) < sizeof(text));
    for (char *at = text; (at = strpbrk(at, "'<>")) != NULL;) {
        *at = '"';
    }
    json_t *object = json_loads(text, JSON_ALLOW_NUL, NULL);
    assert_non_null(object);
    const struct protobuf message = message_of(object);
    json_decref(object);
    return message;
}

/* ---- Requests ---- */

static void bytes_keep(struct etcd_reply *reply, const char *bytes, size_t n)
{
    assert_true(n < sizeof(reply->bytes));
    memcpy(reply->bytes, n > 0 ? bytes : "", n);
    reply->n = n;
}

static void json_ask(struct etcd_reply *reply, struct http_request request, const char *token)
{
    char field[512], *body = etcd_ask_json(request.body);
    struct http_answer answer;

    snprintf(field, sizeof(field), "Authorization: %s", token != NULL ? token : "");
    request.headers[0] = token != NULL ? field : NULL;
    request.body = request.method != NULL ? body : NULL;
    http_run(&request, &answer);
    assert_int_equal(answer.failure, 0);
    reply->status = answer.status;
    bytes_keep(reply, answer.body, answer.body_len);
    json_t *object = json_loads(answer.body, JSON_DISABLE_EOF_CHECK, NULL);
    const json_t *inner = json_object_get(object, "error"); /* An object, in a stream */
    const json_t *error = json_is_object(inner) ? inner : object;
    if (inner != NULL) {
        reply->code = (int)json_integer_value(json_object_get(error, "code"));
        snprintf(reply->error, sizeof(reply->error), "%s",
                 json_string_value(json_object_get(error, "message")));
    }
    assert_int_equal(reply->code == 0, answer.status == 200);
    json_decref(object);
    http_free(&answer);
    free(body);
}

struct grpc_client_call *etcd_ask_begin(struct grpc_client *client, const char *token,
                                        const char *path, const char *body, bool last)
{
    const char *const fields[] = {token != NULL ? "token" : NULL, token, NULL};
    const struct protobuf message = etcd_ask_protobuf(body);
    struct grpc_client_call *call = grpc_client_begin(client, path, fields);

    grpc_client_send(call, message.bytes, message.n, last);
    return call;
}

struct etcd_reply etcd_ask(const char *address, const char *token, const char *path,
                           const char *body)
{
    struct etcd_reply reply = {0};
    const char *bytes;
    size_t n;

    if (strchr(path, '.') == NULL) {
        const char *method = strncmp(path, "/v3/", 4) == 0 ? "POST" : NULL;
        json_ask(
            &reply,
            (struct http_request){.method = method, .address = address, .path = path, .body = body},
            token);
        return reply;
    }
    struct grpc_client *client = grpc_client_open(address);
    struct grpc_client_call *call = etcd_ask_begin(client, token, path, body, true);
    if (grpc_client_next(call, &bytes, &n)) {
        bytes_keep(&reply, bytes, n);
    } else {
        const struct grpc_result result = grpc_client_wait(call);
        reply.code = result.code;
        snprintf(reply.error, sizeof(reply.error), "%s", result.message);
    }
    grpc_client_close(client);
    return reply;
}
