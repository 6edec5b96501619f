/* Serves GET /key/K?pointer=P: returns the part of a JSON value that a JSON Pointer (RFC 6901)
 * selects. The part is sent without a copy from the key's record, which the call keeps alive. Runs
 * on the loop's thread. */
#include "api/native/pointer.h"

#include "api/native/call.h"
#include "api/native/keys.h"
#include "api/native/value_answer.h"
#include "document/json/pointer.h"
#include "front/http/endpoint.h"
#include "front/http/preferences.h"
#include "front/http/respond.h"

/* The state of one request. It is allocated in the request's memory pool. */
struct pointing {
    struct runner runner;
    struct body_range pointer;
};

/* Sends the part of the value that the pointer selects, subject to If-Match and If-None-Match. If
 * the memory budget has no room for it, the call waits and then reads the key again. */
static void part_answer(struct runner *runner, struct kv_row row, struct body_range pointer)
{
    h2o_req_t *req = runner->request->req;
    struct loop *loop = runner->loop;
    const bool is_known = preferences_has(req, row.mod_revision);
    const bool head = is_known || endpoint_method_is(req, "HEAD");
    struct body_error error;
    struct body_range part;
    const bool is_found = json_pointer_find(
        (struct body_range){row.value.at, row.value.at + row.value.n}, pointer, &part, &error);

    if (is_found && !head && !runner_answer_admit(runner, body_range_bytes(part))) {
        return;
    }
    (void)request_take(runner->request);
    value_answer_add_etag(req, row.mod_revision);
    if (!is_found) {
        respond_error(req, loop, error.status, error.code, error.message, RESPOND_OUTCOME_NONE);
    } else if (!preferences_match_holds(req, row.mod_revision)) {
        respond_error(req, loop, 412, "changed", preferences_mismatch_text(req),
                      RESPOND_OUTCOME_NONE);
    } else {
        endpoint_begin(req, loop, is_known ? 304 : 200, ENDPOINT_JSON);
        respond_body(req, part.at, body_range_bytes(part), head);
    }
}

static void pointer_done(struct runner *runner)
{
    if (native_call_failed(runner, false)) {
        return;
    }
    if (runner->call.record == NULL) {
        value_answer_error(request_take(runner->request), runner->loop, TIERS_NOT_FOUND);
    } else {
        part_answer(runner, row_of_record(runner->call.record),
                    container_of(runner, struct pointing, runner)->pointer);
    }
}

void pointer_endpoint(h2o_req_t *req, struct loop *loop, const struct uri_query *query,
                      struct kv_bytes key)
{
    const struct body_range pointer = {query->pointer.bytes,
                                       query->pointer.bytes + query->pointer.n};
    struct pointing *pointing;

    if (!json_pointer_is_valid(pointer)) {
        respond_error(req, loop, 400, "invalid_query",
                      "pointer must begin with a slash, as in /db/port; in a name, write ~0 for ~ "
                      "and ~1 for /",
                      RESPOND_OUTCOME_NONE);
    } else if ((pointing = native_call_new(req, loop, query, RUNNER_OWNER_BYTES(pointing),
                                           pointer_done)) != NULL) {
        pointing->pointer = pointer;
        kv_get(&pointing->runner.call, key, query->revision);
        runner_run(&pointing->runner);
    }
}
