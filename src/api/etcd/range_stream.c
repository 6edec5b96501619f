/* Serves RangeStream. A client that merges all chunks gets the response to a Range. The steps are:
 *
 * - Read the first chunk at the request's read level. If the request has a limit, also count the
 *   keys of the whole range.
 * - Send the chunk, and wait until the client has taken it. The call holds no rows meanwhile.
 * - Read the next chunk at the revision of the first. This node has that revision, so it asks no
 *   leader. Each read checks the rights again.
 * - Add the header, `count` and `more` to the last chunk only.
 *
 * A sorted or filtered range cannot continue at a key, so it is one chunk.
 *
 * Failure: if the revision is compacted or leaves the history, the stream ends with that error.
 */
#include "api/etcd/range_stream.h"

#include "api/etcd/proto_write.h"
#include "base/number.h"
#include "core/kv/select.h"

#include <stdlib.h>

/* A chunk ends with the key that reaches one of these limits. Clients accept 4 MiB by default. */
#define CHUNK_BYTES (1u << 20)
#define CHUNK_KEYS  10000

/* The field of a RangeStreamResponse that holds a RangeResponse. */
#define FIELD_RANGE_RESPONSE 1

/* ---- Reading ---- */

/* Whether the request returns all keys of its range in key order, up to its limit. */
static bool has_chunks(const struct kv_range *request)
{
    struct kv_range first_key = *request;

    first_key.limit = 1;
    return select_keep(&first_key) == 1;
}

static uint64_t keys_left(const struct range_stream *stream)
{
    return stream->request.limit > 0 ? (uint64_t)stream->request.limit - stream->n_sent
                                     : UINT64_MAX;
}

/* Prepares the call for the chunk that begins at `from`, or for the first if `from` is empty. */
static void chunk_prepare(struct range_stream *stream, struct kv_bytes from)
{
    struct kv_range range = stream->request;
    struct kv_list list = {.encode = proto_write_listed,
                           .from = from,
                           .bytes_max = SIZE_MAX,
                           .counts = true,
                           .relists = range.range_end.n > 0};

    if (has_chunks(&range)) {
        list.counts = from.n == 0 && range.limit > 0;
        list.bytes_enough = CHUNK_BYTES;
        range.limit = (int64_t)number_min(keys_left(stream), CHUNK_KEYS);
    }
    if (range.revision <= 0) {
        range.revision = (int64_t)stream->revision;
    }
    kv_range(&stream->rpc.runner.call, &range, &list);
}

void range_stream_begin(struct kv_call *call, const struct etcd_asked *asked)
{
    struct range_stream *stream = container_of(call, struct range_stream, rpc.runner.call);

    stream->request = asked->request.range;
    call->freshness.level = stream->request.serializable ? KV_STALE : KV_CONFIRMED;
    chunk_prepare(stream, (struct kv_bytes){0});
}

/* Frees all that the call has allocated for the last chunk, so that a long stream does not grow.
 * Then prepares the call for the next chunk. */
static void next_chunk_prepare(struct range_stream *stream)
{
    struct kv_call *call = &stream->rpc.runner.call;
    struct arena spent = call->arena;
    struct kv_bytes from = call->page.next;

    call->arena = (struct arena){.account = spent.account, .forces = spent.forces};
    from.at = arena_copy(&call->arena, from.at, from.n);
    arena_clear(&spent);
    kv_call_answered(call);
    if (from.at == NULL) {
        call->resume = kv_fail_memory;
        return;
    }
    call->freshness.level = KV_STALE;
    chunk_prepare(stream, from);
}

void range_stream_sent(struct grpc_call *call)
{
    struct rpc *rpc = call->own;

    if (rpc->has_answered && request_waits(rpc->runner.request) && grpc_has_room(call)) {
        rpc->has_answered = false;
        request_restart(rpc->runner.request);
        runner_run(&rpc->runner);
    }
}

/* ---- Sending ---- */

/* Sends the rows that the call has read, followed by the encoded `fields` of a RangeResponse. */
static void chunk_send(struct rpc *rpc, const struct text *fields)
{
    struct blob *rows = rpc->runner.call.page.blob;
    struct text *out = grpc_message_begin(rpc->call);
    char head[PROTO_NUMBER_BYTES];
    const char *head_end = proto_head_at(head, FIELD_RANGE_RESPONSE, rows->bytes + fields->n);

    text_add(out, head, (size_t)(head_end - head));
    grpc_message_add_blob(rpc->call, rows);
    if (fields->n > 0) {
        text_add(out, fields->bytes, fields->n);
    }
    out->failed |= fields->failed;
    grpc_message_end(rpc->call);
}

/* Returns `count` and `more` of the whole response, once the last chunk is read. */
static struct kv_result summary_of(const struct range_stream *stream)
{
    const struct kv_page *page = &stream->rpc.runner.call.page;

    if (!has_chunks(&stream->request)) {
        return (struct kv_result){.count = page->count, .more = page->more};
    }
    if (page->next.n == 0) {
        return (struct kv_result){.count = stream->n_sent};
    }
    return (struct kv_result){.count = stream->count, .more = stream->count > stream->n_sent};
}

static void last_chunk_send(struct range_stream *stream)
{
    struct runner *runner = &stream->rpc.runner;
    const struct etcd_header header = etcd_header_of(runner->loop, stream->revision);
    const struct kv_result summary = summary_of(stream);
    struct text fields = {0};

    proto_write_header(&fields, &header);
    proto_write(&fields, &etcd_op_responses[KV_RANGE], &summary);
    chunk_send(&stream->rpc, &fields);
    free(fields.bytes);
    kv_call_answered(&runner->call);
    request_take(runner->request);
    grpc_end(stream->rpc.call, GRPC_OK, NULL);
}

void range_stream_respond(struct rpc *rpc)
{
    struct range_stream *stream = container_of(rpc, struct range_stream, rpc);
    const struct kv_call *call = &rpc->runner.call;

    if (stream->revision == 0) {
        stream->revision = call->revision;
        stream->count = call->page.count;
    }
    stream->n_sent += call->page.n;
    if (!has_chunks(&stream->request) || call->page.next.n == 0 || keys_left(stream) == 0) {
        last_chunk_send(stream);
        return;
    }
    chunk_send(rpc, &(struct text){0});
    next_chunk_prepare(stream);
    /* request_timeout limits each read, and idle_timeout limits the wait for a slow client. */
    rpc->runner.request->no_timeout = true;
    rpc->has_answered = true;
    range_stream_sent(rpc->call);
}
