/* etcdserverpb.Watch over gRPC: a stream that carries any number of watches (watches.h).
 *
 * Failure: a node that has long been without a leader ends its streams, since changes may be missing. Clients
 * open another stream by themselves, and go on after the last revision that they saw. */
#include "api/etcd/rpc_private.h"
#include "api/etcd/watches.h"
#include "base/clock.h"

/* Some clients open the next stream without a pause. So a stream lasts this long even without a leader. */
#define LEADERLESS_MS_MIN 1000

enum { FILTER_NO_PUTS, FILTER_NO_DELETES };

struct stream {
    struct watches watches; /* First */
    struct waiting_client client;
    struct grpc_call *call; /* NULL: no message has come */
    uint64_t began_ms;
};

static void stream_close(struct grpc_call *call)
{
    struct stream *stream = call->own;

    if (stream->call != NULL) {
        waiting_client_end(&stream->client);
        watches_close(&stream->watches);
    }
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

static bool has_room(const struct watches *watches)
{
    return grpc_has_room(((const struct stream *)watches)->call);
}

static bool answer_send(struct watches *watches, const struct etcd_watch_answer *answer)
{
    struct grpc_call *call = ((struct stream *)watches)->call;
    const struct etcd_header header = steps_header(call->loop, answer->revision);
    struct text *text = grpc_message_begin(call);

    proto_write_header(text, &header);
    proto_put_number(text, 2, (uint64_t)answer->watch_id);
    proto_put_number(text, 3, answer->created);
    proto_put_number(text, 4, answer->canceled);
    proto_put_number(text, 5, answer->compact_revision);
    if (answer->cancel_reason != NULL) {
        proto_put_string(text, 6, answer->cancel_reason);
    }
    proto_put_number(text, 7, answer->fragment);
    if (answer->events != NULL && answer->events->n > 0) {
        text_add(text, answer->events->bytes, answer->events->n);
    }
    grpc_message_end(call);
    return true;
}

/* Clients try again only after this code. */
static void stream_end(struct stream *stream, const char *reason)
{
    grpc_end(stream->call, GRPC_UNAVAILABLE, reason);
    stream_close(stream->call);
}

static void stream_fail(struct watches *watches, enum etcd_error error)
{
    stream_end((struct stream *)watches, etcd_error_text(error));
}

static void stream_sent(struct grpc_call *call)
{
    watches_go_on(call->own);
}

/* ---- Waiting ---- */

static void client_look(struct waiting_client *client, uint64_t now_ms)
{
    watches_look(&H2O_STRUCT_FROM_MEMBER(struct stream, client, client)->watches, now_ms);
}

/* After etcd's words for "no leader" the Go client gives up its watches. Only those who ask for that get
 * them. */
static bool client_end(struct waiting_client *client, enum waiter_end end)
{
    struct stream *stream = H2O_STRUCT_FROM_MEMBER(struct stream, client, client);

    if (end == WAITER_STOPPING) {
        stream_fail(&stream->watches, ETCD_STOPPED);
    } else if (stream->call->needs_leader) {
        stream_fail(&stream->watches, ETCD_NO_LEADER);
    } else if (clock_now_ms() - stream->began_ms >= LEADERLESS_MS_MIN) {
        stream_end(stream, "this member has lost its leader and may miss changes");
    } else {
        return false;
    }
    return true;
}

static void stream_open(struct stream *stream, struct grpc_call *call)
{
    static const struct watch_events_form events = {.event_write = event_write};
    static const struct watches_form form = {&events, has_room, answer_send, stream_fail};
    static const struct waiting_client_type type = {client_look, client_end};

    stream->call = call;
    stream->began_ms = clock_now_ms();
    watches_open(&stream->watches, call->loop, &form);
    waiting_client_begin(call->loop, &stream->client, &type, UINT64_MAX);
}

/* ---- Requests ---- */

static void filter_add(struct etcd_watch_create *create, uint64_t filter)
{
    create->no_puts = create->no_puts || filter == FILTER_NO_PUTS;
    create->no_deletes = create->no_deletes || filter == FILTER_NO_DELETES;
}

static void create_read(struct proto_reader *reader, struct etcd_bytes message,
                        struct etcd_watch_create *create)
{
    struct proto_field field;
    uint64_t filter;

    while (proto_next(&message, &field)) {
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

static void stream_message(struct grpc_call *call, const void *bytes, size_t n)
{
    enum { CREATE = PROTO_BYTES(1), CANCEL = PROTO_BYTES(2), PROGRESS = PROTO_BYTES(3) };
    struct stream *stream = call->own;
    struct proto_reader reader = {0};
    struct etcd_bytes message = {bytes, n};
    struct proto_field field, request = {0};
    struct etcd_watch_create create = {0};
    int64_t id = 0;

    while (proto_next(&message, &field)) {
        if (field.tag == CREATE || field.tag == CANCEL || field.tag == PROGRESS) {
            request = field;
        }
    }
    proto_read_end(&reader, message);
    if (request.tag == CREATE) {
        create_read(&reader, request.bytes, &create);
    } else if (request.tag == CANCEL) {
        proto_read_numbers(&reader, request.bytes, &id, 1);
    }
    if (stream->call == NULL) {
        stream_open(stream, call);
    }
    if (reader.code != 0) {
        grpc_end(call, reader.code, reader.fault);
    } else if (request.tag == CREATE) {
        watches_create(&stream->watches, &create);
    } else if (request.tag == CANCEL) {
        watches_cancel(&stream->watches, id);
    } else if (request.tag == PROGRESS) {
        watches_progress(&stream->watches);
    }
}

/* Watches go on after the client's last request. */
static void stream_finished(struct grpc_call *call)
{
    const struct stream *stream = call->own;

    if (stream->call == NULL) {
        grpc_end(call, GRPC_OK, NULL);
    }
}

#define WATCH_PATH "/etcdserverpb.Watch/Watch"

const struct rpc_method rpc_watch_methods[] = {
    {.method = {.path = WATCH_PATH,
                .own_bytes = sizeof(struct stream),
                .message = stream_message,
                .finished = stream_finished,
                .sent = stream_sent,
                .closed = stream_close},
     .path_length = sizeof(WATCH_PATH) - 1},
};
const size_t rpc_watch_n = sizeof(rpc_watch_methods) / sizeof(rpc_watch_methods[0]);
