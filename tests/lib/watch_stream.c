/* See watch_stream.h. */
#include "lib/watch_stream.h"

#include "lib/protobuf.h"
#include "lib/test.h"
#include "lib/websocket.h"

#include <jansson.h>
#include <resolv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Requests ---- */

/* Takes over the object. */
static void request_send(struct watch_stream *stream, unsigned field, const struct protobuf *inner,
                         json_t *object)
{
    struct protobuf message = {0};
    char *text = json_dumps(object, 0);

    protobuf_add_bytes(&message, field, inner->bytes, inner->n);
    if (stream->call != NULL) {
        grpc_client_send(stream->call, message.bytes, message.n, false);
    } else {
        websocket_client_send(stream->fd, FRAME_TEXT, text);
    }
    free(text);
    json_decref(object);
}

static json_t *encoded(const char *text)
{
    char base64[128];

    assert_true(b64_ntop((const unsigned char *)text, strlen(text), base64, sizeof(base64)) >= 0);
    return json_string(base64);
}

void watch_stream_create(struct watch_stream *stream, struct watch_wish wish)
{
    const char *end = wish.end != NULL ? wish.end : "";
    struct protobuf create = {0};

    protobuf_add_bytes(&create, 1, wish.key, strlen(wish.key));
    protobuf_add_bytes(&create, 2, end, strlen(end));
    protobuf_add_number(&create, 3, wish.start);
    protobuf_add_number(&create, 4, wish.progress_notify);
    protobuf_add_bytes(&create, 5, "", wish.no_puts);
    protobuf_add_number(&create, 6, wish.prev_kv);
    protobuf_add_number(&create, 7, wish.id);
    protobuf_add_number(&create, 8, wish.fragment);
    request_send(stream, 1, &create,
                 json_pack("{s{so so sI sb s[s*] sb sI sb}}", "create_request", "key",
                           encoded(wish.key), "range_end", encoded(end), "start_revision",
                           (json_int_t)wish.start, "progress_notify", wish.progress_notify,
                           "filters", wish.no_puts ? "NOPUT" : NULL, "prev_kv", wish.prev_kv,
                           "watch_id", (json_int_t)wish.id, "fragment", wish.fragment));
}

void watch_stream_cancel(struct watch_stream *stream, uint64_t id)
{
    struct protobuf cancel = {0};

    protobuf_add_number(&cancel, 1, id);
    request_send(stream, 2, &cancel,
                 json_pack("{s{sI}}", "cancel_request", "watch_id", (json_int_t)id));
}

void watch_stream_progress(struct watch_stream *stream)
{
    request_send(stream, 3, &(struct protobuf){0}, json_pack("{s{}}", "progress_request"));
}

/* ---- Answers ---- */

/* A part of an answer, in one of the two forms. */
struct part {
    struct field field;
    const json_t *json;
};

static struct part part_of(struct part whole, unsigned field, const char *name)
{
    return (struct part){protobuf_field(whole.field, field, 0), json_object_get(whole.json, name)};
}

static bool is_there(struct part part)
{
    return part.json != NULL || part.field.number != 0;
}

static long long number_of(struct part part)
{
    return part.json != NULL ? strtoll(json_string_value(part.json), NULL, 10)
                             : (long long)part.field.number;
}

static void bytes_print(FILE *out, const char *before, struct part part)
{
    char base64[13];
    unsigned char bytes[16] = "";

    if (part.json != NULL) {
        snprintf(base64, sizeof(base64), "%s", json_string_value(part.json));
        assert_true(b64_pton(base64, bytes, sizeof(bytes)) > 0);
    } else if (part.field.n > 0) {
        memcpy(bytes, part.field.bytes, part.field.n < 8 ? part.field.n : 8);
    }
    fprintf(out, "%s%.8s", is_there(part) ? before : "", (const char *)bytes);
}

static void answer_print(FILE *out, struct part answer)
{
    const struct part reason = part_of(answer, 6, "cancel_reason");

    fprintf(out, "%lld:%s%s%s%s", number_of(part_of(answer, 2, "watch_id")),
            is_there(part_of(answer, 3, "created")) ? " created" : "",
            is_there(part_of(answer, 4, "canceled")) ? " canceled" : "",
            is_there(part_of(answer, 5, "compact_revision")) ? " compacted" : "",
            is_there(part_of(answer, 7, "fragment")) ? " fragment" : "");
    if (reason.json != NULL) {
        fprintf(out, " (%s)", json_string_value(reason.json));
    } else if (reason.field.n > 0) {
        fprintf(out, " (%.*s)", (int)reason.field.n, reason.field.bytes);
    }
    for (size_t i = 0;; i++) {
        const struct part event = {protobuf_field(answer.field, 11, i),
                                   json_array_get(json_object_get(answer.json, "events"), i)};
        const struct part kv = part_of(event, 2, "kv");
        if (!is_there(event)) {
            return;
        }
        bytes_print(out, is_there(part_of(event, 1, "type")) ? " -" : " ", part_of(kv, 1, "key"));
        bytes_print(out, "=", part_of(kv, 5, "value"));
        bytes_print(out, "<", part_of(part_of(event, 3, "prev_kv"), 5, "value"));
    }
}

const char *watch_stream_next(struct watch_stream *stream)
{
    FILE *out = fmemopen(stream->answer, sizeof(stream->answer), "w");
    struct part answer = {0};
    json_t *object = NULL;

    assert_non_null(out);
    if (stream->call != NULL) {
        assert_true(grpc_client_next(stream->call, &answer.field.bytes, &answer.field.n));
    } else {
        char *text = websocket_client_next(stream->fd, FRAME_TEXT);
        assert_null(strchr(text, '\n'));
        object = json_loads(text, 0, NULL);
        free(text);
        answer.json = json_object_get(object, "result");
        assert_non_null(answer.json);
    }
    stream->revision = (uint64_t)number_of(part_of(part_of(answer, 1, "header"), 3, "revision"));
    answer_print(out, answer);
    fclose(out);
    json_decref(object);
    return stream->answer;
}
