/* See watch_json.h. */
#include "api/etcd/watch_json.h"

#include "api/etcd/call.h"
#include "api/etcd/json_write.h"

void watch_json_request(struct watches *watches, struct json_reader *reader, const json_t *object)
{
    struct etcd_watch_request request;

    json_read(reader, &etcd_watch_request, object, &request);
    if (reader->code == 0) {
        watches_request(watches, &request);
    }
}

static void event_write(struct text *text, const struct etcd_event *event)
{
    json_object_begin(text, NULL);
    if (event->deleted) {
        json_put_string(text, "type", "DELETE");
    }
    json_write_kv(text, "kv", &event->kv);
    if (event->prev_kv != NULL) {
        json_write_kv(text, "prev_kv", event->prev_kv);
    }
    json_object_end(text);
}

const struct watch_events_form watch_json_events = {.event_write = event_write};

const char *watch_json_answer(struct text *text, struct loop *loop,
                              const struct etcd_watch_answer *answer)
{
    const struct etcd_header header = etcd_header_of(loop, answer->revision);

    json_object_begin(text, NULL);
    json_write_header(text, "result", &header);
    json_write(text, &etcd_watch_response, answer);
    if (answer->events == NULL || answer->events->n == 0) {
        return "}}";
    }
    json_array_begin(text, "events");
    return "]}}";
}
