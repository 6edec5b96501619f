/* Serves reports: JSON responses that describe one node. With ?node=ID, a client gets the report of
 * another member:
 *
 * - This node sends that member a question: a struct asker, the path, a NUL and the query.
 * - The member checks the caller's rights, and writes the report.
 * - Its answer is the HTTP status as three digits, followed either by the body, or by the error's
 *   code, a NUL and its message.
 * - This node relays the answer to the client. If the member does not answer, the client gets 503.
 */
#include "front/http/report.h"

#include "base/bytes.h"
#include "cluster/replica/status.h"
#include "front/http/api.h"
#include "front/http/parts.h"
#include "front/http/respond.h"
#include "front/loop/newcomer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STATUS_BYTES    3
#define QUERY_BYTES_MAX 32768

/* The identity and address of the client that wants the report (a struct caller), in the format in
 * which they are sent to another member. */
struct asker {
    unsigned char kind, trusted, proof[8];
    struct source source;
    char name[GRANTS_NAME_BYTES_MAX + 1];
};
static_assert(sizeof(struct asker) == 26 + GRANTS_NAME_BYTES_MAX + 1, "it has no padding");

/* A report that another member has asked for. */
struct remote {
    struct report report;
    struct replica_operation *question;
    struct caller caller;
    h2o_mem_pool_t pool;
};

/* ---- Sending a finished report, or an error, to the client or to the asking member ---- */

/* Sends the answer to another member's question. For status 200, `code` is NULL and `rest` is the
 * body. Otherwise `rest` is the error message. */
static void question_answer(struct loop *loop, struct replica_operation *question, int status,
                            const char *code, h2o_iovec_t rest)
{
    struct text text = {0};
    char digits[16];

    snprintf(digits, sizeof(digits), "%d", status);
    text_add(&text, digits, STATUS_BYTES);
    if (code != NULL) {
        text_add(&text, code, strlen(code) + 1);
    }
    text_add(&text, rest.base, rest.len);
    free(question->message);
    question->message = text.bytes;
    question->message_bytes = text.failed ? 0 : text.n;
    replica_send(loop->server->options.replica, question, question);
}

static void waiting_end(const struct report *report)
{
    if (report->request != NULL && request_waits(report->request)) {
        request_take(report->request);
    }
}

static void report_end(struct report *report, int status, const char *code, h2o_iovec_t rest)
{
    waiting_end(report);
    if (report->req == NULL) {
        struct remote *remote = container_of(report, struct remote, report);
        question_answer(report->loop, remote->question, status, code, rest);
        h2o_mem_clear_pool(&remote->pool);
        if (report->request != NULL) {
            request_leave(report->request);
        }
        free(remote);
    } else if (code == NULL) {
        respond_json(report->req, report->loop, status, rest.base, rest.len);
    } else {
        respond_error(report->req, report->loop, status, code, rest.base, RESPOND_OUTCOME_NONE);
    }
}

void report_error(struct report *report, int status, const char *code, const char *message)
{
    report_end(report, status, code, h2o_iovec_init(message, strlen(message)));
}

void report_text(struct report *report, struct text *text)
{
    text_add_string(text, "\n");
    if (text->failed) {
        report_error(report, 503, "out_of_memory", "out of memory");
    } else {
        report_end(report, 200, NULL, h2o_iovec_init(text->bytes, text->n));
    }
    free(text->bytes);
}

void report_object(struct report *report, json_t *object, size_t flags)
{
    char *json = NULL;

    if (object != NULL) {
        json = json_dumps(object, flags);
    }
    const size_t n = json != NULL ? strlen(json) : 0;
    json_decref(object);
    report_text(report,
                &(struct text){.bytes = json, .n = n, .capacity = n + 1, .failed = json == NULL});
}

/* Ends the report with an error, because the client is unknown or lacks `rights`. If another member
 * has forwarded the request, the status is 403 and never 401. That member has accepted the client's
 * credentials, and this node's copy of the users may merely be out of date. */
void report_refuse(struct report *report, enum grants_verdict verdict, unsigned rights)
{
    char message[GRANTS_NAME_BYTES_MAX + 128];

    if (report->req != NULL) {
        waiting_end(report);
        caller_refuse(report->req, report->loop, verdict, rights);
        return;
    }
    snprintf(message, sizeof(message), "%s lacks the right %s for this",
             report->caller->identity.name, grants_right_name(rights));
    report_error(report, 403, "forbidden",
                 verdict == GRANTS_VERDICT_DENIED ? message
                                                  : "that member does not know the caller");
}

/* ---- Helpers for the functions that produce reports ---- */

bool report_query_read(struct report *report, const struct parameter_list *list, void *ret_struct,
                       size_t struct_bytes, uint64_t *ret_given)
{
    char error_text[URI_ERROR_BYTES];

    if (parameters_parse_texts(list, report->query.base, report->query.len,
                               h2o_mem_alloc_pool(report->pool, report->query.len + 1), ret_struct,
                               struct_bytes, ret_given, error_text)) {
        return true;
    }
    report_error(report, 400, "invalid_query", error_text);
    return false;
}

static void remote_refused(struct request *request, int status)
{
    report_error(request->own, 503, status == REPLICA_SHUTDOWN ? "shutting_down" : "timeout",
                 request->cause != NULL ? request->cause : replica_strerror(status));
}

/* Creates the struct request that lets the report wait for a result. On failure, ends the report
 * with an error and returns NULL. */
static struct request *waiting_begin(struct report *report)
{
    struct request *request;
    int status;

    if (report->req != NULL) {
        request = request_new(report->req, report->loop);
    } else if ((request = request_new_call(report->loop, remote_refused, &status)) == NULL) {
        report_error(report, 503, "busy", replica_strerror(status));
    }
    if (request != NULL) {
        request->caller = report->caller;
        request->own = report;
        report->request = request;
    }
    return request;
}

static void runner_disposed(void *pointer)
{
    runner_close(pointer);
}

void *report_runner_new(struct report *report, size_t bytes, runner_done *done)
{
    if (waiting_begin(report) == NULL) {
        return NULL;
    }
    struct runner *runner = h2o_mem_alloc_shared(report->pool, bytes, runner_disposed);
    runner_open(memset(runner, 0, bytes), report->request, done);
    return runner;
}

/* ---- Asking another member for its report, and relaying the answer ---- */

/* A member's answer: the report, or an error. */
struct answer {
    int status;
    const char *code; /* NULL for status 200 */
    h2o_iovec_t rest; /* The body, or the error's message. A NUL follows it. */
};

static struct answer answer_error(int status, const char *code, const char *message)
{
    return (struct answer){status, code, h2o_iovec_init(message, strlen(message))};
}

/* The `n` bytes of `text` must be followed by a NUL. */
static struct answer answer_parse(const char *text, size_t n)
{
    size_t status = 0, code_len = 0;

    if (n > STATUS_BYTES) {
        status = h2o_strtosize(text, STATUS_BYTES);
    }
    if (status != 0) {
        code_len = strlen(text + STATUS_BYTES);
    }
    if (status == 200) {
        return (struct answer){200, NULL, h2o_iovec_init(text + STATUS_BYTES, n - STATUS_BYTES)};
    }
    if (status >= 400 && status < 600 && code_len < 64 && STATUS_BYTES + code_len < n) {
        return answer_error((int)status, text + STATUS_BYTES, text + STATUS_BYTES + code_len + 1);
    }
    return answer_error(503, "node_unreachable", "that member could not write its answer");
}

/* Reads the result of a question. The status is 0 if the question failed on this node. */
static struct answer answer_read(const struct replica_operation *operation)
{
    switch (operation->status) {
    case 0:
        return answer_parse(operation->message, operation->message_bytes);
    case REPLICA_NO_MEMBER:
        return answer_error(404, "no_such_member", "node must be the id of one of /members");
    case REPLICA_UNREACHABLE:
        return answer_error(503, "node_unreachable", "that member does not answer this node");
    default:
        return (struct answer){0};
    }
}

static void member_answered(struct request *request, const struct replica_operation *operation)
{
    const struct answer answer = answer_read(operation);

    if (answer.status != 0) {
        report_end(request->own, answer.status, answer.code, answer.rest);
    } else {
        respond_replica_error(request, operation->status, false);
    }
}

static h2o_iovec_t question_write(h2o_req_t *req, const char *path, h2o_iovec_t query)
{
    const struct caller *caller = caller_of(req);
    const struct grants_identity *identity = &caller->identity;
    struct asker asker = {.kind = (unsigned char)identity->kind,
                          .trusted = identity->trusted,
                          .source = caller->source};

    bytes_little_endian_put(asker.proof, identity->proof, 8);
    memcpy(asker.name, identity->name, strlen(identity->name) + 1);
    return h2o_concat(&req->pool, h2o_iovec_init(&asker, sizeof(asker)),
                      h2o_iovec_init(path, strlen(path) + 1), query);
}

void report_spread(h2o_req_t *req, struct loop *loop, const char *path, h2o_iovec_t query)
{
    const h2o_iovec_t question = question_write(req, path, query);
    struct replica_status status;

    replica_status(loop->server->options.replica, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        const char *name = status.members[i].name;
        if (strcmp(name, loop->server->options.name) != 0) {
            request_send_off(loop, replica_ask_new(name, question.base, question.len));
        }
    }
}

static void member_ask(struct report *report, const char *name, const struct route *route)
{
    const h2o_iovec_t question = question_write(report->req, route->path, report->query);

    if (waiting_begin(report) != NULL) {
        request_submit(report->request, replica_ask_new(name, question.base, question.len),
                       member_answered);
    }
}

/* Copies all query parameters except `node` to report->query, and sets *ret_node to the value of
 * `node`. Returns how many times `node` occurs. */
static size_t query_split(struct report *report, h2o_iovec_t *ret_node)
{
    const h2o_iovec_t query = parts_query(report->req);
    struct parameter_text rest = {query.len, query.base};
    h2o_iovec_t *others = &report->query;
    size_t n_nodes = 0;

    others->base = h2o_mem_alloc_pool(report->pool, query.len + 1);
    for (struct uri_pair pair; uri_pair_take(&rest, &pair);) {
        if (text_begins(pair.whole.bytes, pair.whole.n, "node=")) {
            *ret_node = h2o_iovec_init(pair.value.bytes, pair.value.n);
            n_nodes++;
        } else if (pair.whole.n > 0) {
            memcpy(others->base + others->len, pair.whole.bytes, pair.whole.n);
            others->len += pair.whole.n;
            others->base[others->len++] = '&';
        }
    }
    others->len -= others->len > 0;
    return n_nodes;
}

void report_begin(h2o_req_t *req, struct loop *loop, const struct route *route)
{
    struct report *report = h2o_mem_alloc_pool(&req->pool, sizeof(*report));
    h2o_iovec_t node = {0};
    char name[256] = "";
    char error_text[URI_ERROR_BYTES];

    *report =
        (struct report){.loop = loop, .caller = caller_of(req), .pool = &req->pool, .req = req};
    const size_t n_nodes = query_split(report, &node);
    long n = 0;
    if (n_nodes == 1 && node.len < sizeof(name)) {
        n = uri_query_decode(node.base, node.len, name);
    }
    if (n_nodes > 0 && (n < 1 || strlen(name) != (size_t)n)) {
        report_error(report, 400, "invalid_query", "node takes the id of one member");
    } else if (!route->reads_query &&
               !parameters_parse_none("node", report->query.base, report->query.len, error_text)) {
        report_error(report, 400, "invalid_query", error_text);
    } else if (n_nodes == 0 || strcmp(name, loop->server->options.name) == 0) {
        route->report(report);
    } else if (report->query.len > QUERY_BYTES_MAX) {
        report_error(report, 400, "invalid_query", "a query with node may have 32 KiB");
    } else if (newcomer_is(loop)) {
        report_error(report, 503, "no_leader", NEWCOMER_TEXT);
    } else {
        member_ask(report, name, route);
    }
}

/* ---- Asking several members at once, for this node's own use ---- */

static void round_end(struct request *request, int error)
{
    struct report_round *round = request->own;

    if (request_waits(request)) {
        request_take(request);
    }
    request_leave(request);
    round->done(round, error);
}

static void round_answered(struct request *request, const struct replica_operation *operation)
{
    struct report_round *round = request->own;
    struct report_question *question = round->questions;
    const struct answer answer = answer_read(operation);

    if (answer.status == 0) {
        round_end(request, operation->status);
        return;
    }
    while (question->operation != operation) {
        question++;
    }
    question->operation = NULL;
    question->status = answer.status;
    if (answer.code == NULL) {
        question->body = json_loadb(answer.rest.base, answer.rest.len, JSON_ALLOW_NUL, NULL);
    }
    snprintf(question->error_text, sizeof(question->error_text), "%s",
             answer.code == NULL      ? "its answer could not be read"
             : operation->status != 0 ? "this node cannot reach it"
                                      : answer.rest.base);
    if (--round->n_open == 0) {
        round_end(request, 0);
    }
}

/* Returns 0 or a REPLICA_ code. */
static int question_send(struct request *request, h2o_req_t *req, struct report_question *question)
{
    const h2o_iovec_t text = question_write(
        req, question->path, h2o_iovec_init(question->query, strlen(question->query)));
    struct replica_operation *operation = replica_ask_new(question->member, text.base, text.len);

    if (operation == NULL) {
        return REPLICA_NO_MEMORY;
    }
    question->operation = operation;
    return request_try_submit(request, operation, round_answered);
}

void report_round_begin(struct report_round *round, h2o_req_t *req)
{
    int error = 0;
    struct request *request = request_new_call(round->loop, round_end, &error);

    if (request == NULL) {
        round->done(round, error);
        return;
    }
    request->own = round;
    round->n_open = 0;
    for (size_t i = 0; i < round->n_questions && error == 0; i++) {
        if (round->questions[i].member != NULL) {
            error = question_send(request, req, &round->questions[i]);
            round->n_open++;
        }
    }
    if (error != 0 || round->n_open == 0) {
        round_end(request, error);
    }
}

/* ---- Producing a report that another member has asked for ---- */

/* Decodes the caller and the query from a question, and returns the route of the requested report.
 * Returns NULL if the question is malformed, or its path is not a report. */
static const struct route *question_read(struct remote *remote)
{
    const struct replica_operation *question = remote->question;
    struct asker asker;

    if (question->message_bytes < sizeof(asker)) {
        return NULL;
    }
    memcpy(&asker, question->message, sizeof(asker));
    const char *path = question->message + sizeof(asker);
    const size_t length = strlen(path), n = question->message_bytes - sizeof(asker);
    if (length >= n || asker.kind > GRANTS_IDENTITY_NODE) {
        return NULL;
    }
    const uint64_t proof = bytes_little_endian_get(asker.proof, 8);
    remote->caller = (struct caller){
        {.kind = asker.kind, .trusted = asker.trusted != 0, .proof = proof}, asker.source};
    memcpy(remote->caller.identity.name, asker.name, GRANTS_NAME_BYTES_MAX);
    remote->report.query = h2o_iovec_init(path + length + 1, n - length - 1);

    const struct http_api *api = remote->report.loop->server->options.api;
    const struct route *route =
        route_find(api->table_of(path, length), h2o_iovec_init(H2O_STRLIT("GET")), path, length);
    return route != NULL && route->report != NULL ? route : NULL;
}

/* Starts the report that another member asks for, if this node can serve it and the caller has the
 * right. Otherwise answers with an error. */
static void remote_begin(struct remote *remote)
{
    struct report *report = &remote->report;
    struct loop *loop = report->loop;
    const struct route *route = question_read(remote);

    if (route == NULL) {
        report_error(report, 404, "no_such_path", "that member has nothing at this path");
        return;
    }
    /* Refuse if this node cannot serve the report now. That includes a shutdown, because a stopping
     * loop would never end a report that waits. */
    if (atomic_load(&loop->stopping) || route_is_shut(loop, route) ||
        replica_has_wrong_data(loop->server->options.replica)) {
        report_error(report, 503, "node_unreachable", "that member no longer serves requests");
        return;
    }
    const enum grants_verdict verdict = caller_check(
        loop, report->caller, route->rights, (struct grants_scope){.shape = GRANTS_SCOPE_SOME});
    if (newcomer_shuts(loop, route->rights)) {
        report_error(report, 503, "node_unreachable", "that member has no state yet");
    } else if (verdict == GRANTS_VERDICT_ALLOWED) {
        route->report(report);
    } else {
        report_refuse(report, verdict, route->rights);
    }
}

void report_questions_take(struct loop *loop)
{
    struct inbox_item *item = inbox_take(replica_questions(loop->server->options.replica));

    while (item != NULL) {
        struct replica_operation *question = container_of(item, struct replica_operation, item);
        struct remote *remote = malloc(sizeof(*remote));
        item = item->next;
        if (remote == NULL) {
            question_answer(loop, question, 503, "out_of_memory",
                            h2o_iovec_init(H2O_STRLIT("out of memory")));
            continue;
        }
        *remote = (struct remote){
            .report = {.loop = loop, .caller = &remote->caller, .pool = &remote->pool},
            .question = question};
        h2o_mem_init_pool(&remote->pool);
        remote_begin(remote);
    }
}
