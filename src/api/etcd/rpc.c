/* See rpc.h and rpc_private.h.
 *
 * Failures: the server itself gives up a request that waits too long, or for which there is no room: refused(). */
#include "api/etcd/rpc.h"

#include "api/etcd/permit.h"
#include "api/etcd/rights.h"
#include "api/etcd/rpc_private.h"
#include "http/buffers.h"

#include <string.h>

/* Writing so many takes less than a millisecond, if no value is larger. */
#define KEYS_BYTES_AT_ONCE (256u << 10)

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
        rpc_fail(call, permit_error(call->loop, &call->caller, verdict));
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

static void answer_end(struct rpc *rpc)
{
    if (rpc->type->write != NULL) {
        rpc->type->write(rpc->out, &rpc->steps.call);
    }
    grpc_message_end(rpc->call);
    if (rpc->call->method->sent == NULL) {
        request_take(rpc->steps.request);
        grpc_end(rpc->call, 0, NULL);
    } else {
        rpc_sent(rpc->call);
    }
}

void rpc_sent(struct grpc_call *call)
{
    struct rpc *rpc = call->own;

    if (rpc->out != NULL && rpc->steps.request->waits && grpc_has_room(call)) {
        rpc->out = NULL;
        steps_run(&rpc->steps);
    }
}

static void keys_go_on(h2o_timeout_entry_t *entry);

/* Other requests get their turn between the parts. */
static void keys_write(struct rpc *rpc)
{
    if (proto_write_kvs(rpc->out, &rpc->steps.call.answers[0].kvs, &rpc->next_key,
                        KEYS_BYTES_AT_ONCE)) {
        answer_end(rpc);
    } else {
        steps_pause(&rpc->steps, keys_go_on);
    }
}

static void keys_go_on(h2o_timeout_entry_t *entry)
{
    struct rpc *rpc = H2O_STRUCT_FROM_MEMBER(struct rpc, steps.again, entry);

    if (rpc->steps.request->waits) {
        keys_write(rpc);
    }
}

/* The core holds a copy of what it has read, so that the answer is not larger. */
static bool has_room(const struct rpc *rpc)
{
    size_t bytes = rpc->steps.call.work.bytes;

    return bytes < BUFFERS_LARGE_BYTES || buffers_admit(rpc->steps.loop, bytes);
}

static void done(struct steps *steps)
{
    struct rpc *rpc = (struct rpc *)steps;

    if (steps->call.error == ETCD_OK && !has_room(rpc)) {
        (void)etcd_call_fail(&steps->call, ETCD_BUSY);
    }
    if (steps->call.error != ETCD_OK) {
        request_take(steps->request);
        rpc_fail(rpc->call, steps->call.error);
        return;
    }
    const struct etcd_header header = steps_header(steps->loop, steps->call.revision);
    rpc->out = grpc_message_begin(rpc->call);
    proto_write_header(rpc->out, &header);
    if (rpc->type->keys) {
        keys_write(rpc);
    } else {
        answer_end(rpc);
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
    steps_open(&rpc->steps, request, done);
    rpc->call = call;
    rpc->type = &((const struct rpc_method *)call->method)->type;
    struct proto_reader reader = {.arena = &rpc->steps.call.arena};
    rpc->type->begin(&rpc->steps.call, &reader, (struct etcd_bytes){bytes, n});
    if (reader.code != 0) {
        request_take(request);
        grpc_end(call, reader.code, reader.fault);
        return;
    }
    steps_run(&rpc->steps);
}

void rpc_closed(struct grpc_call *call)
{
    struct rpc *rpc = call->own;

    if (rpc->steps.request != NULL) {
        steps_close(&rpc->steps);
        request_leave(rpc->steps.request);
    }
}
