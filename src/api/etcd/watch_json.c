/* See watch_json.h. */
#include "api/etcd/watch_json.h"

#include "api/etcd/call.h"
#include "api/etcd/json_write.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---- Requests ---- */

static void filters_read(struct json_reader *reader, const json_t *object,
                         struct etcd_watch_create *create)
{
    const json_t *filters = json_member(object, "filters");

    for (size_t i = 0; i < json_array_size(filters); i++) {
        const json_t *filter = json_array_get(filters, i);
        const char *name = json_is_string(filter) ? json_string_value(filter) : "";
        if (strcmp(name, "NOPUT") == 0 ||
            (json_is_integer(filter) && json_integer_value(filter) == 0)) {
            create->no_puts = true;
        } else if (strcmp(name, "NODELETE") == 0 ||
                   (json_is_integer(filter) && json_integer_value(filter) == 1)) {
            create->no_deletes = true;
        } else {
            json_fault(reader, "unknown value \"%.40s\" for enum filters", name);
        }
    }
}

static void create_read(struct json_reader *reader, const json_t *object,
                        struct etcd_watch_create *ret_create)
{
    *ret_create = (struct etcd_watch_create){
        .key = json_read_bytes(reader, object, "key"),
        .range_end = json_read_bytes(reader, object, "range_end"),
        .start_revision = json_read_number(reader, object, "start_revision"),
        .watch_id = json_read_number(reader, object, "watch_id"),
        .progress_notify = json_read_flag(reader, object, "progress_notify"),
        .prev_kv = json_read_flag(reader, object, "prev_kv"),
        .fragment = json_read_flag(reader, object, "fragment")};
    filters_read(reader, object, ret_create);
}

void watch_json_request(struct watches *watches, struct json_reader *reader, const json_t *object)
{
    const json_t *create = json_member(object, "create_request");
    const json_t *cancel = json_member(object, "cancel_request");
    struct etcd_watch_create request;

    if (json_is_object(create)) {
        create_read(reader, create, &request);
        if (reader->code == 0) {
            watches_create(watches, &request);
        }
    } else if (json_is_object(cancel)) {
        int64_t id = json_read_number(reader, cancel, "watch_id");
        if (reader->code == 0) {
            watches_cancel(watches, id);
        }
    } else if (json_is_object(json_member(object, "progress_request"))) {
        watches_progress(watches);
    }
}

/* ---- Answers ---- */

static void event_write(struct text *text, const struct etcd_event *event, bool is_first)
{
    text_add_string(text, is_first ? "{" : ",{");
    text_add_string(text, event->deleted ? "\"type\":\"DELETE\",\"kv\":" : "\"kv\":");
    json_write_kv(text, &event->kv);
    if (event->prev_kv != NULL) {
        text_add_string(text, ",\"prev_kv\":");
        json_write_kv(text, event->prev_kv);
    }
    text_add_string(text, "}");
}

const struct watch_events_form watch_json_events = {.event_write = event_write};

const char *watch_json_answer(struct text *text, struct loop *loop,
                              const struct etcd_watch_answer *answer)
{
    const struct etcd_header header = etcd_header_of(loop, answer->revision);
    char id[48];

    text_add_string(text, "{\"result\":");
    json_write_header(text, &header);
    if (answer->watch_id != 0) {
        snprintf(id, sizeof(id), ",\"watch_id\":\"%" PRId64 "\"", answer->watch_id);
        text_add_string(text, id);
    }
    json_write_flag(text, "created", answer->created);
    json_write_flag(text, "canceled", answer->canceled);
    json_write_number(text, "compact_revision", answer->compact_revision);
    if (answer->cancel_reason != NULL) {
        text_add_string(text, ",\"cancel_reason\":\"");
        text_add_string(text, answer->cancel_reason);
        text_add_string(text, "\"");
    }
    json_write_flag(text, "fragment", answer->fragment);
    if (answer->events == NULL || answer->events->n == 0) {
        return "}}";
    }
    text_add_string(text, ",\"events\":[");
    return "]}}";
}
