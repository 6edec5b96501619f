/* See rpc.h and rpc_private.h.
 *
 * Failures: the server itself gives up a request that waits too long, or for which there is no room: refused(). */
#include "api/etcd/rpc.h"

#include "api/etcd/call.h"
#include "api/etcd/rights.h"
#include "api/etcd/rpc_private.h"
#include "http/buffers.h"

#include <string.h>

/* ---- Methods ---- */

static const struct {
    const struct rpc_method *methods;
    const size_t *n;
} groups[] = {
    {rpc_kv_methods, &rpc_kv_n},
    {rpc_watch_methods, &rpc_watch_n},
    {rpc_lease_methods, &rpc_lease_n},
    {rpc_cluster_methods, &rpc_cluster_n},
    {rpc_maintenance_methods, &rpc_maintenance_n},
    {rpc_election_methods, &rpc_election_n},
    {rpc_auth_methods, &rpc_auth_n},
    {rpc_health_methods, &rpc_health_n},
};

const char *etcd_rpc_path(size_t number)
{
    for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); number -= *groups[i++].n) {
        if (number < *groups[i].n) {
            return groups[i].methods[number].method.path;
        }
    }
    return NULL;
}

static const struct grpc_method *find(const char *path, size_t length)
{
    for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++) {
        for (size_t k = 0; k < *groups[i].n; k++) {
            const struct rpc_method *method = &groups[i].methods[k];
            if (method->path_length == length && memcmp(method->method.path, path, length) == 0) {
                return &method->method;
            }
        }
    }
    return NULL;
}

static void admit(struct grpc_call *call)
{
    const struct rpc_method *method = (const struct rpc_method *)call->method;
    const h2o_iovec_t post = h2o_iovec_init(H2O_STRLIT("POST"));
    const h2o_iovec_t path = h2o_iovec_init(method->method.path, method->path_length);
    const struct route_right *row = gate_row(&etcd_rpc_rights, post, path.base, path.len);

    if (row == NULL) {
        grpc_end(call, GRPC_UNIMPLEMENTED, "unknown method");
        return;
    }
    if (gate_is_shut(call->loop, row)) {
        rpc_fail(call, ETCD_NO_LEADER);
        return;
    }
    if (row->rights == RIGHTS_PUBLIC && call->message_bytes_max > PUBLIC_BODY_BYTES_MAX) {
        call->message_bytes_max = PUBLIC_BODY_BYTES_MAX;
    }
    const enum verdict verdict = gate_check(call->loop, &call->caller, row, post, path);
    if (verdict != VERDICT_ALLOWED) {
        rpc_fail(call, etcd_call_error_of_verdict(call->loop, &call->caller, verdict));
    }
}

const struct grpc_api etcd_rpc = {.find = find, .admit = admit};

/* ---- Answers ---- */

void rpc_fail(struct grpc_call *call, enum etcd_error error)
{
    grpc_end(call, etcd_error_code(error), etcd_error_text(error));
}

void rpc_fixed(struct grpc_call *call, const void *bytes, size_t n)
{
    const struct rpc_method *method = (const struct rpc_method *)call->method;

    (void)bytes;
    (void)n;
    grpc_end(call, method->code, method->text);
}

void *rpc_room(struct proto_reader *reader, size_t size)
{
    void *room = arena_take_zeros(reader->arena, 1, size);

    if (room == NULL) {
        proto_fault(reader, etcd_error_code(ETCD_BUSY), etcd_error_text(ETCD_BUSY));
    }
    return room;
}

void rpc_sent(struct grpc_call *call)
{
    struct rpc *rpc = call->own;

    if (rpc->has_answered && rpc->runner.request->waits && grpc_has_room(call)) {
        rpc->has_answered = false;
        runner_run(&rpc->runner);
    }
}

/* A large answer stays counted until it has left. */
static void fields_write(struct rpc *rpc, struct text *out)
{
    struct kv_call *call = &rpc->runner.call;
    struct text text = {0};

    if (call->txn.answer_bytes < BUFFERS_LARGE_BYTES) {
        rpc->type->write(out, call);
        return;
    }
    (void)text_room(&text, call->txn.answer_bytes);
    rpc->type->write(&text, call);
    struct blob *blob = kv_call_blob(call, &text);
    if (blob != NULL) {
        grpc_message_add_blob(rpc->call, blob);
    }
    out->failed |= blob == NULL;
    blob_release(blob);
}

static void done(struct runner *runner)
{
    struct rpc *rpc = (struct rpc *)runner;
    struct kv_call *call = &runner->call;

    if (call->error != KV_OK) {
        rpc_fail(rpc->call, etcd_call_error(call));
        request_take(runner->request);
        return;
    }
    const struct etcd_header header = etcd_header_of(runner->loop, call->revision);
    struct text *out = grpc_message_begin(rpc->call);
    proto_write_header(out, &header);
    if (call->page.blob != NULL) {
        grpc_message_add_blob(rpc->call, call->page.blob);
    }
    if (rpc->type->write != NULL) {
        fields_write(rpc, out);
    }
    grpc_message_end(rpc->call);
    if (rpc->call->method->sent == NULL) {
        kv_call_answered(call);
        request_take(runner->request);
        grpc_end(rpc->call, 0, NULL);
    } else {
        rpc->has_answered = true;
        rpc_sent(rpc->call);
    }
}

/* ---- Requests ---- */

static void refused(struct request *request, int status)
{
    const struct rpc *rpc = request->own;

    rpc_fail(rpc->call, etcd_call_error_of_replica(status));
}

void rpc_message(struct grpc_call *call, const void *bytes, size_t n)
{
    struct rpc *rpc = call->own;
    int status;
    struct request *request = request_new_call(call->loop, refused, &status);

    if (request == NULL) {
        rpc_fail(call, etcd_call_error_of_replica(status));
        return;
    }
    request->caller = &call->caller;
    request->own = rpc;
    runner_open(&rpc->runner, request, done);
    etcd_call_open(&rpc->runner.call);
    rpc->call = call;
    rpc->type = &((const struct rpc_method *)call->method)->type;
    struct proto_reader reader = {.arena = &rpc->runner.call.arena};
    rpc->type->begin(&rpc->runner.call, &reader, (struct kv_bytes){bytes, n});
    if (reader.code != 0) {
        request_take(request);
        grpc_end(call, reader.code, reader.fault);
        return;
    }
    runner_run(&rpc->runner);
}

void rpc_closed(struct grpc_call *call)
{
    struct rpc *rpc = call->own;

    if (rpc->runner.request != NULL) {
        runner_close(&rpc->runner);
        request_leave(rpc->runner.request);
    }
}
