/* See watch_proto.h. */
#include "api/etcd/watch_proto.h"

#include "api/etcd/proto_write.h"

enum { FILTER_NO_PUTS, FILTER_NO_DELETES };

/* ---- Requests ---- */

static void filter_add(struct etcd_watch_create *create, uint64_t filter)
{
    create->no_puts = create->no_puts || filter == FILTER_NO_PUTS;
    create->no_deletes = create->no_deletes || filter == FILTER_NO_DELETES;
}

static void create_read(struct proto_reader *reader, struct kv_bytes message,
                        struct etcd_watch_create *create)
{
    struct proto_field field;
    uint64_t filter;

    while (proto_read_field(reader, &message, "bbnnpnnn", &field)) {
        switch (field.tag) {
        case PROTO_BYTES(1):
            create->key = field.bytes;
            break;
        case PROTO_BYTES(2):
            create->range_end = field.bytes;
            break;
        case PROTO_NUMBER(3):
            create->start_revision = (int64_t)field.value;
            break;
        case PROTO_NUMBER(4):
            create->progress_notify = field.value != 0;
            break;
        case PROTO_NUMBER(5):
            filter_add(create, field.value);
            break;
        case PROTO_BYTES(5):
            while (proto_number_take(&field.bytes, &filter)) {
                filter_add(create, filter);
            }
            proto_read_end(reader, field.bytes);
            break;
        case PROTO_NUMBER(6):
            create->prev_kv = field.value != 0;
            break;
        case PROTO_NUMBER(7):
            create->watch_id = (int64_t)field.value;
            break;
        case PROTO_NUMBER(8):
            create->fragment = field.value != 0;
            break;
        default:
            break;
        }
    }
    proto_read_end(reader, message);
}

void watch_proto_read(struct proto_reader *reader, struct kv_bytes message,
                      struct watch_request *ret_request)
{
    struct proto_field field;

    *ret_request = (struct watch_request){0};
    while (proto_read_field(reader, &message, "bbb", &field)) {
        if (field.tag == PROTO_BYTES(1)) {
            ret_request->type = WATCH_CREATE;
            create_read(reader, field.bytes, &ret_request->create);
        } else if (field.tag == PROTO_BYTES(2)) {
            ret_request->type = WATCH_CANCEL;
            proto_read_numbers(reader, field.bytes, &ret_request->cancel_id, 1);
        } else if (field.tag == PROTO_BYTES(3)) {
            ret_request->type = WATCH_PROGRESS;
        }
    }
    proto_read_end(reader, message);
}

/* ---- Answers ---- */

static void event_write(struct text *text, const struct etcd_event *event, bool is_first)
{
    size_t begin = proto_begin(text, 11);

    (void)is_first;
    proto_put_number(text, 1, event->deleted);
    proto_write_kv(text, 2, &event->kv);
    if (event->prev_kv != NULL) {
        proto_write_kv(text, 3, event->prev_kv);
    }
    proto_end(text, begin);
}

const struct watch_events_form watch_proto_events = {.event_write = event_write};

void watch_proto_answer(struct text *text, const struct etcd_watch_answer *answer)
{
    proto_put_number(text, 2, (uint64_t)answer->watch_id);
    proto_put_number(text, 3, answer->created);
    proto_put_number(text, 4, answer->canceled);
    proto_put_number(text, 5, answer->compact_revision);
    if (answer->cancel_reason != NULL) {
        proto_put_string(text, 6, answer->cancel_reason);
    }
    proto_put_number(text, 7, answer->fragment);
}
