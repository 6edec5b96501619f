/* Serves etcd's methods over gRPC: finds the method, checks the caller's right, decodes the
 * request, runs it, and encodes the response. The watch, keep-alive and health streams are in
 * rpc_streams.c.
 *
 * Failures: the server gives up a request that waits too long, or for which it has no capacity. It
 * then calls refused(), which ends the gRPC call.
 */
#include "api/etcd/rpc.h"

#include "api/etcd/methods.h"
#include "api/etcd/proto_read.h"
#include "api/etcd/proto_write.h"
#include "api/etcd/rights.h"
#include "front/grpc/unfit.h"
#include "front/loop/buffers.h"

#include <string.h>

/* ---- Looking up a method, and checking that the caller may use it ---- */

static const struct grpc_method *find(const char *path, size_t length)
{
    for (size_t i = 0; i < etcd_methods_n && length > 0; i++) {
        const struct etcd_method *method = &etcd_methods[i];
        if (method->path_length == length && memcmp(method->rpc.path, path, length) == 0) {
            return method->rpc_stream != NULL ? method->rpc_stream : &method->rpc;
        }
    }
    return NULL;
}

/* Returns the call's entry in etcd_methods. Do not use this for the streams of rpc_streams.c: their
 * grpc_method is not embedded in an etcd_method. */
static const struct etcd_method *method_of(const struct grpc_call *call)
{
    return container_of(call->method, struct etcd_method, rpc);
}

/* Ends the call with an error unless the caller has the right to use the method. Also lowers the message size limit for methods that need no authentication. */
static void admit(struct grpc_call *call)
{
    const h2o_iovec_t post = h2o_iovec_init(H2O_STRLIT("POST"));
    const h2o_iovec_t path = h2o_iovec_init(call->method->path, strlen(call->method->path));
    const struct route *row = route_find(&etcd_rpc_rights, post, path.base, path.len);

    if (row == NULL) {
        grpc_end(call, GRPC_UNIMPLEMENTED, "unknown method");
        return;
    }
    if (row->rights == ROUTE_RIGHTS_PUBLIC &&
        call->message_bytes_max > ROUTE_PUBLIC_BODY_BYTES_MAX) {
        call->message_bytes_max = ROUTE_PUBLIC_BODY_BYTES_MAX;
    }
    /* The clients of etcd rely on calls that outlast their token. */
    caller_outlast_token(call->loop, &call->caller);
    const enum grants_verdict verdict = route_check(call->loop, &call->caller, row, post, path);
    if (verdict != GRANTS_VERDICT_ALLOWED) {
        rpc_fail(call, etcd_call_error_of_verdict(call->loop, &call->caller, verdict));
    }
}

const struct grpc_api etcd_rpc = {.find = find, .admit = admit};

/* ---- Responses ---- */

/* The Go client logs in before each watch stream, and gives up all its watches if that fails with a
 * code other than GRPC_UNAVAILABLE. So no passing failure of a login has another code. */
static void login_fail(struct grpc_call *call, enum etcd_error error)
{
    if (error == ETCD_LOGINS_BUSY || error == ETCD_BUSY || error == ETCD_TIMEOUT) {
        grpc_reject(call);
    } else {
        grpc_end(call, error == ETCD_LOGINS_SLOWED ? GRPC_UNAVAILABLE : etcd_error_code(error),
                 etcd_error_text(error));
    }
}

void rpc_fail(struct grpc_call *call, enum etcd_error error)
{
    if (error == ETCD_NO_LEADER && unfit_is(call->loop)) {
        grpc_reject(call);
    } else if (strcmp(call->method->path, "/etcdserverpb.Auth/Authenticate") == 0) {
        login_fail(call, error);
    } else {
        grpc_end(call, etcd_error_code(error), etcd_error_text(error));
    }
}

void rpc_call_sent(struct grpc_call *call)
{
    struct rpc *rpc = call->own;

    if (rpc->has_answered && request_waits(rpc->runner.request) && grpc_has_room(call)) {
        rpc->has_answered = false;
        runner_run(&rpc->runner);
    }
}

/* Encodes the response's fields after the header. A large response goes into a blob, a
 * reference-counted buffer that counts in the memory budget until it has been sent. */
static void fields_write(struct rpc *rpc, struct text *out)
{
    struct kv_call *call = &rpc->runner.call;
    const struct etcd_method *method = method_of(rpc->call);
    union etcd_response buffer;
    const void *result = etcd_result_of(method, call, &buffer);
    struct text text = {0};

    if (call->txn.answer_bytes < BUFFERS_LARGE_BYTES) {
        proto_write(out, method->response, result);
        return;
    }
    (void)text_room(&text, call->txn.answer_bytes);
    proto_write(&text, method->response, result);
    struct blob *blob = kv_call_blob(call, &text);
    if (blob != NULL) {
        grpc_message_add_blob(rpc->call, blob);
    }
    out->failed |= blob == NULL;
    blob_release(blob);
}

/* Sends the response or the error once the key-value core has finished the operation. If the method
 * streams responses, the operation is resumed to produce the next response. */
static void done(struct runner *runner)
{
    struct rpc *rpc = container_of(runner, struct rpc, runner);
    struct kv_call *call = &runner->call;

    if (call->error != KV_OK) {
        const enum etcd_error error = etcd_call_error(call);
        char text[ETCD_REFUSAL_BYTES];
        if (etcd_call_refusal(call, text)) {
            grpc_end(rpc->call, etcd_error_code(error), text);
        } else {
            rpc_fail(rpc->call, error);
        }
        request_take(runner->request);
        return;
    }
    if (method_of(rpc->call)->rpc_respond != NULL) {
        method_of(rpc->call)->rpc_respond(rpc);
        return;
    }
    const struct etcd_header header = etcd_header_of(runner->loop, call->revision);
    struct text *out = grpc_message_begin(rpc->call);
    proto_write_header(out, &header);
    if (call->page.blob != NULL) {
        grpc_message_add_blob(rpc->call, call->page.blob);
    }
    fields_write(rpc, out);
    grpc_message_end(rpc->call);
    if (rpc->call->method->sent == NULL) {
        kv_call_answered(call);
        request_take(runner->request);
        grpc_end(rpc->call, 0, NULL);
    } else {
        rpc->has_answered = true;
        rpc_call_sent(rpc->call);
    }
}

/* ---- Requests ---- */

static void refused(struct request *request, int status)
{
    const struct rpc *rpc = container_of(request->runner, struct rpc, runner);

    rpc_fail(rpc->call, etcd_call_error_of_replica(status));
}

void rpc_call_message(struct grpc_call *call, const void *bytes, size_t n)
{
    struct rpc *rpc = call->own;
    const struct etcd_method *method = method_of(call);
    struct etcd_asked asked;
    int status;
    struct request *request = request_new_call(call->loop, refused, &status);

    if (request == NULL) {
        rpc_fail(call, etcd_call_error_of_replica(status));
        return;
    }
    request->caller = &call->caller;
    request->client = grpc_connection(call);
    request->needs_leader = call->needs_leader;
    runner_open(&rpc->runner, request, done);
    rpc->runner.reservation.reader = grpc_connection(call);
    etcd_call_open(&rpc->runner.call);
    rpc->call = call;
    struct proto_reader reader = {.arena = &rpc->runner.call.arena};
    proto_read(&reader, method->request, (struct kv_bytes){bytes, n}, &asked.request);
    if (reader.code != 0) {
        request_take(request);
        grpc_end(call, reader.code, reader.fault);
        return;
    }
    asked.verb = method->verb;
    asked.encode = proto_write_listed;
    method->begin(&rpc->runner.call, &asked);
    runner_run(&rpc->runner);
}

void rpc_call_closed(struct grpc_call *call)
{
    struct rpc *rpc = call->own;

    if (rpc->runner.request != NULL) {
        runner_close(&rpc->runner);
        request_leave(rpc->runner.request);
    }
}

void rpc_answer_message(struct grpc_call *call, const void *bytes, size_t n)
{
    const struct etcd_method *method = method_of(call);
    struct proto_reader reader = {0};
    struct etcd_answer answer = {0};
    union etcd_request request;

    proto_read(&reader, method->request, (struct kv_bytes){bytes, n}, &request);
    if (reader.code != 0) {
        grpc_end(call, reader.code, reader.fault);
        return;
    }
    if (method->answer == NULL) {
        grpc_end(call, GRPC_UNIMPLEMENTED, method->refusal);
        return;
    }
    method->answer(call->loop, &request, &answer);
    if (answer.code == 0) {
        struct text *text = grpc_message_begin(call);
        if (answer.has_header) {
            proto_write_header(text, &answer.state.header);
        }
        proto_write(text, answer.type, &answer.state);
        grpc_message_end(call);
    }
    grpc_end(call, answer.code, answer.refusal);
}
