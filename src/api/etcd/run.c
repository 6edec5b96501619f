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

/* Writing so many takes less than a millisecond, if no value is larger. */
#define KEYS_BYTES_AT_ONCE (256u << 10)

/* Lives in the request's pool. */
struct run {
    struct steps steps; /* First */
    const struct run_type *type;
    size_t next_key; /* To be written */
    size_t body_at;  /* Where the next object of a stream begins */
    struct text out;
};

static void run_disposed(void *pointer)
{
    struct run *run = pointer;

    steps_close(&run->steps);
    free(run->out.bytes);
}

/* ---- The answer ---- */

static void text_free(void *pointer)
{
    free(((struct text *)pointer)->bytes);
}

static void error_send(h2o_req_t *req, struct loop *loop, int status, int code, const char *message,
                       bool stream)
{
    struct text *text = h2o_mem_alloc_shared(&req->pool, sizeof(*text), text_free);

    *text = (struct text){0};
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

static void fail(struct run *run, enum etcd_error error)
{
    struct loop *loop = run->steps.loop;

    run_answer_refusal(request_take(run->steps.request), loop, error, run->type->stream);
}

/* Without a length: clients of a stream expect chunks. */
static void send_stream(h2o_req_t *req, const struct text *text)
{
    static h2o_generator_t generator;
    h2o_iovec_t piece = {.base = text->bytes, .len = text->n};

    respond_stream(req, &generator);
    h2o_send(req, &piece, 1, H2O_SEND_STATE_FINAL);
}

static void answer_end(struct run *run)
{
    if (run->type->write != NULL) {
        run->type->write(&run->out, &run->steps.call);
    }
    text_add_string(&run->out, run->type->stream ? "}}\n" : "}");
}

static void answer_begin(struct run *run)
{
    const struct etcd_header header = steps_header(run->steps.loop, run->steps.call.revision);

    if (run->type->stream) {
        text_add_string(&run->out, "{\"result\":");
    }
    json_write_header(&run->out, &header);
}

static void answer_send(struct run *run)
{
    struct loop *loop = run->steps.loop;

    if (run->out.failed ||
        (run->out.n >= BUFFERS_LARGE_BYTES && !buffers_admit(loop, run->out.n))) {
        (void)etcd_call_fail(&run->steps.call, ETCD_BUSY);
        fail(run, run->steps.call.error);
        return;
    }
    h2o_req_t *req = request_take(run->steps.request);
    respond_begin(req, loop, 200);
    h2o_add_header(&req->pool, &req->res.headers, H2O_TOKEN_CONTENT_TYPE, NULL,
                   H2O_STRLIT("application/json"));
    if (run->type->stream) {
        send_stream(req, &run->out);
    } else {
        respond_body(req, run->out.bytes, run->out.n, false);
    }
}

/* ---- The end of a call ---- */

static void keys_go_on(h2o_timeout_entry_t *entry);

/* Other requests get their turn between the parts. */
static void keys_write(struct run *run)
{
    if (json_write_kvs(&run->out, &run->steps.call.answers[0].kvs, &run->next_key,
                       KEYS_BYTES_AT_ONCE)) {
        answer_end(run);
        answer_send(run);
        return;
    }
    steps_pause(&run->steps, keys_go_on);
}

static void keys_go_on(h2o_timeout_entry_t *entry)
{
    struct run *run = H2O_STRUCT_FROM_MEMBER(struct run, steps.again, entry);

    if (run->steps.request->waits) {
        keys_write(run);
    }
}

static void body_begin(struct run *run);

static void done(struct steps *steps)
{
    struct run *run = (struct run *)steps;

    if (run->steps.call.error != ETCD_OK) {
        fail(run, run->steps.call.error);
        return;
    }
    answer_begin(run);
    if (run->type->keys) {
        keys_write(run);
        return;
    }
    answer_end(run);
    if (run->type->stream && run->body_at < run->steps.request->req->entity.len) {
        body_begin(run);
    } else {
        answer_send(run);
    }
}

/* ---- The request ---- */

static void body_begin(struct run *run)
{
    struct json_reader reader = {.arena = &run->steps.call.arena};
    const h2o_iovec_t *entity = &run->steps.request->req->entity;
    size_t used;
    json_t *body =
        json_read_body(&reader, run->body_at > 0 ? entity->base + run->body_at : entity->base,
                       entity->len - run->body_at, &used);

    if (body != NULL) {
        run->body_at += used;
        run->type->begin(&run->steps.call, &reader, body);
        json_decref(body);
    }
    if (reader.code != 0) {
        struct loop *loop = run->steps.loop;
        run_answer_error(request_take(run->steps.request), loop, reader.code, reader.fault,
                         run->type->stream);
        return;
    }
    steps_run(&run->steps);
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
    run = h2o_mem_alloc_shared(&req->pool, sizeof(*run), run_disposed);
    memset(run, 0, sizeof(*run));
    steps_open(&run->steps, request, done);
    run->type = type;
    body_begin(run);
}
