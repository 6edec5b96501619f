/* Serves etcd's methods as JSON over HTTP: parses the body, runs the call, and sends the response.
 *
 * Failures: if a request waits too long, or the node has no capacity for it, the HTTP server sends
 * the error response through etcd_answer_error(), and not through this file.
 *
 * A call (struct kv_call) is one asynchronous operation of the key-value core.
 */
#include "api/etcd/json_endpoint.h"

#include "api/etcd/election.h"
#include "api/etcd/json_read.h"
#include "front/http/endpoint.h"
#include "front/http/gzip.h"
#include "front/http/h2o/guard_body.h"
#include "front/http/respond.h"
#include "front/http/waiter.h"
#include "front/loop/buffers.h"

#include <stdlib.h>
#include <string.h>

/* The approximate size of a response that contains no keys. */
#define HEADER_BYTES 256

/* The state of one request. It is allocated in the request's memory pool. */
struct run {
    struct runner runner;
    const struct etcd_method *method;
    size_t body_at; /* Offset of the next JSON object in the request body */
    struct text *out;
};

/* ---- Encoding and sending the response ---- */

static void error_send(h2o_req_t *req, struct loop *loop, int status, int code, const char *message,
                       bool stream)
{
    struct text *text = endpoint_text_new(req);

    json_write_error(text, code, message, stream);
    endpoint_begin(req, loop, status, ENDPOINT_JSON);
    respond_body(req, text->bytes, text->failed ? 0 : text->n, false);
}

void json_endpoint_answer_error(h2o_req_t *req, struct loop *loop, int code, const char *message,
                                bool stream)
{
    error_send(req, loop, json_http_status(code), code, message, stream);
}

void json_endpoint_answer_refusal(h2o_req_t *req, struct loop *loop, enum etcd_error error,
                                  bool stream)
{
    const int code = etcd_error_code(error);

    error_send(req, loop, error == ETCD_NO_IDENTITY ? 401 : json_http_status(code), code,
               etcd_error_text(error), stream);
}

/* Sends the text without Content-Length, because clients of a streaming method expect chunked
 * encoding. */
static void send_stream(h2o_req_t *req, const struct text *text)
{
    static h2o_generator_t generator;
    h2o_iovec_t piece = {.base = text->bytes, .len = text->n};

    respond_stream(req, &generator);
    h2o_send(req, &piece, 1, H2O_SEND_STATE_FINAL);
}

/* Sends run->out as a 200 response. The keys of a Range response are already encoded in a separate
 * buffer, call->page.blob, which is inserted after the first `head_bytes` of run->out. */
static void answer_send(struct run *run, size_t head_bytes)
{
    struct kv_call *call = &run->runner.call;
    struct loop *loop = run->runner.loop;
    struct text *out = run->out;
    const bool is_large =
        call->page.blob == NULL && !run->method->json_repeats && out->n >= BUFFERS_LARGE_BYTES;
    struct blob *blob = call->page.blob;

    if (is_large) {
        blob = kv_call_blob(call, out);
    }
    h2o_req_t *req = request_take(run->runner.request);

    if (is_large ? blob == NULL : out->failed) {
        json_endpoint_answer_refusal(req, loop, ETCD_TIMEOUT, run->method->json_repeats);
        return;
    }
    if (blob != NULL && !is_large) {
        blob = blob_retain(blob);
    }
    kv_call_answered(call);
    endpoint_begin(req, loop, 200, ENDPOINT_JSON);
    if (run->method->json_repeats) {
        send_stream(req, out);
    } else if (blob == NULL) {
        respond_body(req, out->bytes, out->n, false);
    } else if (is_large) {
        gzip_respond(req, loop, h2o_iovec_init("", 0), blob, h2o_iovec_init("", 0), false);
    } else {
        gzip_respond(req, loop, h2o_iovec_init(out->bytes, head_bytes), blob,
                     h2o_iovec_init(out->bytes + head_bytes, out->n - head_bytes), false);
    }
    blob_release(blob);
}

static void body_begin(struct run *run);

/* Sends the error of a finished call, or encodes its response. If the body of a streaming method
 * has a further request, that request runs before anything is sent. */
static void done(struct runner *runner)
{
    struct run *run = container_of(runner, struct run, runner);
    const struct etcd_method *method = run->method;
    struct kv_call *call = &runner->call;
    union etcd_response buffer;
    size_t head_bytes = 0;

    if (call->error != KV_OK) {
        const enum etcd_error error = etcd_call_error(call);
        char text[ETCD_REFUSAL_BYTES];
        kv_call_answered(&runner->call);
        h2o_req_t *req = request_take(runner->request);
        if (etcd_call_refusal(call, text)) {
            json_endpoint_answer_error(req, runner->loop, etcd_error_code(error), text,
                                       method->json_repeats);
        } else {
            json_endpoint_answer_refusal(req, runner->loop, error, method->json_repeats);
        }
        return;
    }
    const struct etcd_header header = etcd_header_of(runner->loop, call->revision);
    (void)text_room(run->out, HEADER_BYTES + call->txn.answer_bytes);
    if (method->json_repeats) {
        json_write_result(run->out, &header, method->response,
                          etcd_result_of(method, call, &buffer));
        text_add(run->out, "\n", 1);
    } else if (method->json_lacks_header) {
        text_add(run->out, "{}", 2);
    } else {
        json_write_header(run->out, NULL, &header);
        head_bytes = run->out->n;
        if (call->page.blob != NULL && call->page.n > 0) {
            json_array_end(run->out);
        }
        json_write(run->out, method->response, etcd_result_of(method, call, &buffer));
        json_object_end(run->out);
    }
    if (method->json_repeats && run->body_at < runner->request->req->entity.len) {
        body_begin(run);
    } else {
        answer_send(run, head_bytes);
    }
}

/* ---- Parsing the request, and starting its call ---- */

/* Parses the next JSON object of the request body, and starts its call. Sends an error response if
 * the object is invalid. */
static void body_begin(struct run *run)
{
    struct json_reader reader = {.arena = &run->runner.call.arena};
    const h2o_iovec_t *entity = &run->runner.request->req->entity;
    struct etcd_asked asked;
    size_t used;
    json_t *body =
        json_read_body(&reader, run->body_at > 0 ? entity->base + run->body_at : entity->base,
                       entity->len - run->body_at, &used);

    if (body != NULL) {
        run->body_at += used;
        json_read(&reader, run->method->request, body, &asked.request);
        json_decref(body);
    }
    if (reader.code != 0) {
        struct loop *loop = run->runner.loop;
        json_endpoint_answer_error(request_take(run->runner.request), loop, reader.code,
                                   reader.fault, run->method->json_repeats);
        return;
    }
    asked.verb = run->method->verb;
    asked.encode = json_write_listed;
    run->method->begin(&run->runner.call, &asked);
    runner_run(&run->runner);
}

/* Checks the body's size, and starts a method that runs through the key-value core. */
static void call_run(h2o_req_t *req, struct loop *loop, const struct etcd_method *method)
{
    const struct front_server_options *options = &loop->server->options;
    size_t body_max = options->max_body_bytes > 2 * options->max_value_bytes
                          ? options->max_body_bytes
                          : 2 * options->max_value_bytes;

    if (guard_body_may_be_cut(req)) {
        respond_error(req, loop, 413, "body_too_large",
                      "the body is too large: see max_value_bytes and max_body_bytes",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    if (req->entity.len > body_max) {
        json_endpoint_answer_refusal(req, loop, ETCD_TOO_LARGE, method->json_repeats);
        return;
    }
    struct run *run = endpoint_runner_new(req, loop, RUNNER_OWNER_BYTES(run), done);
    if (run == NULL) {
        return;
    }
    etcd_call_open(&run->runner.call);
    run->out = endpoint_text_new(req);
    run->method = method;
    if (method->request == &etcd_election_requests[ELECTION_LOCK] ||
        method->request == &etcd_election_requests[ELECTION_CAMPAIGN]) {
        waiter_hold(req, loop, 0);
    }
    body_begin(run);
}

static void answer_at_once(h2o_req_t *req, struct loop *loop, const struct etcd_method *method)
{
    struct json_reader reader = {0};
    struct etcd_answer answer = {0};
    union etcd_request request;
    struct text *text = endpoint_text_new(req);
    size_t used;

    if (method->request != NULL) {
        json_t *body = json_read_body(&reader, req->entity.base, req->entity.len, &used);
        json_read(&reader, method->request, body, &request);
        json_decref(body);
    }
    if (reader.code != 0) {
        json_endpoint_answer_error(req, loop, reader.code, reader.fault, false);
        return;
    }
    method->answer(loop, &request, &answer);
    if (answer.has_header && !answer.is_empty_in_json) {
        json_write_header(text, NULL, &answer.state.header);
    } else {
        json_object_begin(text, NULL);
    }
    json_write(text, answer.type, &answer.state);
    json_object_end(text);
    if (answer.code != 0) {
        json_endpoint_answer_error(req, loop, answer.code, answer.refusal, false);
    } else if (text->failed) {
        json_endpoint_answer_refusal(req, loop, ETCD_BUSY, false);
    } else {
        respond_json(req, loop, 200, text->bytes, text->n);
    }
}

void json_endpoint_serve(h2o_req_t *req, struct loop *loop, const struct etcd_method *method)
{
    if (method->begin != NULL) {
        call_run(req, loop, method);
    } else if (method->json_stream != NULL) {
        method->json_stream(req, loop);
    } else if (method->answer != NULL) {
        answer_at_once(req, loop, method);
    } else {
        json_endpoint_answer_error(req, loop, GRPC_UNIMPLEMENTED, method->refusal, false);
    }
}
