/* Serves GET /backup/history, one piece of the history per request. The client's cursor holds the
 * position, so the node keeps no state between requests. Runs on the loop's thread. */
#include "api/ops/backup_history.h"

#include "base/number.h"
#include "front/http/call_error.h"
#include "front/http/endpoint.h"
#include "front/http/parameters.h"
#include "front/http/request.h"
#include "front/http/respond.h"
#include "front/loop/runner.h"

#include <inttypes.h>
#include <stdio.h>

#define PIECE_BYTES  (1u << 20)
#define WORD_DIGITS  16
#define CURSOR_BYTES ((size_t)HISTORY_CURSOR_WORDS * WORD_DIGITS)

struct query {
    uint64_t revision;
    struct parameter_text cursor;
};

static bool cursor_parse(struct parameter_text text, uint64_t ret_words[HISTORY_CURSOR_WORDS])
{
    for (size_t i = 0; i < text.n; i++) {
        const int digit = number_of_hex_digit(text.bytes[i]);
        if (digit < 0) {
            return false;
        }
        ret_words[i / WORD_DIGITS] = ret_words[i / WORD_DIGITS] << 4 | (uint64_t)digit;
    }
    return true;
}

static bool query_read(h2o_req_t *req, struct loop *loop, struct history_copy *ret_copy)
{
    static const struct parameter list[] = {{.name = "revision",
                                             .kind = PARAMETER_NUMBER,
                                             .at = offsetof(struct query, revision),
                                             .max = UINT64_MAX},
                                            {.name = "cursor",
                                             .kind = PARAMETER_TEXT,
                                             .at = offsetof(struct query, cursor),
                                             .min = CURSOR_BYTES,
                                             .max = CURSOR_BYTES}};
    static const struct parameter_list parameters = {.known = "revision and cursor", list, 2};
    struct query query = {.revision = UINT64_MAX};

    if (!endpoint_query_read(req, loop, &parameters, &query, sizeof(query), NULL)) {
        return false;
    }
    if (query.revision == UINT64_MAX || !cursor_parse(query.cursor, ret_copy->cursor)) {
        return endpoint_refuse(req, loop, 400, "invalid_query",
                               "give the revision of a backup, and the last answer's cursor");
    }
    ret_copy->upto = query.revision;
    return true;
}

static void piece_send(struct runner *runner)
{
    struct loop *loop = runner->loop;

    if (runner->call.error == KV_REPLICA && runner->call.status == REPLICA_BUSY) {
        respond_unavailable(request_take(runner->request), loop, "backup_waits",
                            "this node is busy, or still writes or erases versions in its history",
                            RESPOND_OUTCOME_NONE);
        return;
    }
    if (runner->call.error != KV_OK) {
        call_error_respond(runner, false);
        return;
    }
    const struct history_copy *copy = runner->call.reply->copy;
    h2o_req_t *req = request_take(runner->request);
    char *body = h2o_mem_alloc_pool(&req->pool, CURSOR_BYTES + 1 + copy->n), *at = body;
    for (size_t i = 0; i < HISTORY_CURSOR_WORDS && !copy->is_last; i++) {
        at += snprintf(at, WORD_DIGITS + 1, "%016" PRIx64, copy->cursor[i]);
    }
    *at++ = '\n';
    if (copy->n > 0) {
        memcpy(at, copy->bytes, copy->n);
    }
    endpoint_send(req, loop, 200, "application/octet-stream", body, (size_t)(at - body) + copy->n);
}

void backup_history_endpoint(h2o_req_t *req, struct loop *loop)
{
    const struct front_server_options *options = &loop->server->options;
    struct history_copy copy = {.bytes_max = PIECE_BYTES};
    struct replica_status status;
    struct tiers_position applied;
    struct runner *runner;

    if (!query_read(req, loop, &copy)) {
        return;
    }
    replica_status(options->replica, &status);
    tiers_position_applied(options->tiers, &applied);
    if (applied.revision < copy.upto) {
        respond_unavailable(req, loop, "backup_waits", "this node has not reached that revision",
                            RESPOND_OUTCOME_NONE);
    } else if (status.history_copying) {
        respond_unavailable(req, loop, "backup_waits",
                            "this node is still copying the history from another member",
                            RESPOND_OUTCOME_NONE);
    } else if ((runner = endpoint_runner_new(req, loop, sizeof(*runner), piece_send)) != NULL) {
        struct replica_operation *operation = replica_history_copy_new();
        if (operation != NULL) {
            *operation->copy = copy;
        }
        kv_operate(&runner->call, operation);
        runner_run(runner);
    }
}
