/* See run.h.
 *
 * Failures: the server itself answers a request that waits too long, or for which there is no room. Those
 * answers come through etcd_answer_error(). */
#include "api/etcd/run.h"

#include "api/etcd/json_read.h"
#include "http/buffers.h"
#include "http/respond.h"

#include <stdlib.h>
#include <string.h>

/* Of an answer without keys, about. */
#define HEADER_BYTES 256

/* Lives in the request's pool. */
struct run {
    struct runner runner; /* First */
    const struct run_type *type;
    size_t body_at; /* Where the next object of a stream begins */
    struct text *out;
};

/* ---- The answer ---- */

static void text_free(void *pointer)
{
    free(((struct text *)pointer)->bytes);
}

/* In the request's pool. */
static struct text *text_new(h2o_req_t *req)
{
    struct text *text = h2o_mem_alloc_shared(&req->pool, sizeof(*text), text_free);

    *text = (struct text){0};
    return text;
}

static void error_send(h2o_req_t *req, struct loop *loop, int status, int code, const char *message,
                       bool stream)
{
    struct text *text = text_new(req);

    json_write_error(text, code, message, stream);
    respond_begin(req, loop, status);
    h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL,
                   H2O_STRLIT("application/json"));
    respond_body(req, text->bytes, text->failed ? 0 : text->n, false);
}

void run_answer_error(h2o_req_t *req, struct loop *loop, int code, const char *message, bool stream)
{
    error_send(req, loop, json_http_status(code), code, message, stream);
}

void run_answer_refusal(h2o_req_t *req, struct loop *loop, enum etcd_error error, bool stream)
{
    const int code = etcd_error_code(error);

    error_send(req, loop, error == ETCD_NO_IDENTITY ? 401 : json_http_status(code), code,
               etcd_error_text(error), stream);
}

/* Without a length: clients of a stream expect chunks. */
static void send_stream(h2o_req_t *req, const struct text *text)
{
    static h2o_generator_t generator;
    h2o_iovec_t piece = {.base = text->bytes, .len = text->n};

    respond_stream(req, &generator);
    h2o_send(req, &piece, 1, H2O_SEND_STATE_FINAL);
}

/* `head_bytes` of the text stand before the keys of a range. */
static void answer_send(struct run *run, size_t head_bytes)
{
    struct kv_call *call = &run->runner.call;
    struct loop *loop = run->runner.loop;
    struct text *out = run->out;
    const bool is_large =
        call->page.blob == NULL && !run->type->stream && out->n >= BUFFERS_LARGE_BYTES;
    struct blob *blob = is_large ? kv_call_blob(call, out) : call->page.blob;
    h2o_req_t *req = request_take(run->runner.request);

    if (is_large ? blob == NULL : out->failed) {
        run_answer_refusal(req, loop, ETCD_TIMEOUT, run->type->stream);
        return;
    }
    blob = blob != NULL && !is_large ? blob_retain(blob) : blob;
    kv_call_answered(call);
    respond_begin(req, loop, 200);
    h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL,
                   H2O_STRLIT("application/json"));
    if (run->type->stream) {
        send_stream(req, out);
    } else if (blob == NULL) {
        respond_body(req, out->bytes, out->n, false);
    } else if (is_large) {
        respond_blob(req, loop, h2o_iovec_init("", 0), blob, h2o_iovec_init("", 0), false);
    } else {
        respond_blob(req, loop, h2o_iovec_init(out->bytes, head_bytes), blob,
                     h2o_iovec_init(out->bytes + head_bytes, out->n - head_bytes), false);
    }
    blob_release(blob);
}

static void body_begin(struct run *run);

static void done(struct runner *runner)
{
    struct run *run = (struct run *)runner;
    const struct kv_call *call = &runner->call;

    if (call->error != KV_OK) {
        const enum etcd_error error = etcd_call_error(call);
        kv_call_answered(&runner->call);
        run_answer_refusal(request_take(runner->request), runner->loop, error, run->type->stream);
        return;
    }
    const struct etcd_header header = etcd_header_of(runner->loop, call->revision);
    (void)text_room(run->out, HEADER_BYTES + call->txn.answer_bytes);
    text_add_string(run->out, run->type->stream ? "{\"result\":" : "");
    json_write_header(run->out, &header);
    const size_t head_bytes = run->out->n;
    if (run->type->write != NULL) {
        run->type->write(run->out, call);
    }
    text_add_string(run->out, run->type->stream ? "}}\n" : "}");
    if (run->type->stream && run->body_at < runner->request->req->entity.len) {
        body_begin(run);
    } else {
        answer_send(run, head_bytes);
    }
}

/* ---- The request ---- */

static void body_begin(struct run *run)
{
    struct json_reader reader = {.arena = &run->runner.call.arena};
    const h2o_iovec_t *entity = &run->runner.request->req->entity;
    size_t used;
    json_t *body =
        json_read_body(&reader, run->body_at > 0 ? entity->base + run->body_at : entity->base,
                       entity->len - run->body_at, &used);

    if (body != NULL) {
        run->body_at += used;
        run->type->begin(&run->runner.call, &reader, body);
        json_decref(body);
    }
    if (reader.code != 0) {
        struct loop *loop = run->runner.loop;
        run_answer_error(request_take(run->runner.request), loop, reader.code, reader.fault,
                         run->type->stream);
        return;
    }
    runner_run(&run->runner);
}

void run_request(h2o_req_t *req, struct loop *loop, const struct run_type *type)
{
    const struct http_server_options *options = &loop->server->options;
    size_t body_max = options->max_body_bytes > 2 * options->max_value_bytes
                          ? options->max_body_bytes
                          : 2 * options->max_value_bytes;
    struct request *request;
    struct run *run;

    if (req->entity.len > body_max) {
        run_answer_error(req, loop, etcd_error_code(ETCD_TOO_LARGE),
                         etcd_error_text(ETCD_TOO_LARGE), type->stream);
        return;
    }
    request = request_new(req, loop);
    if (request == NULL) {
        return;
    }
    run = runner_new(request, sizeof(*run), done);
    etcd_call_open(&run->runner.call);
    run->out = text_new(req);
    run->type = type;
    body_begin(run);
}
