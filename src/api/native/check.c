/* Reads a request of POST /check/..., runs kv_undo_check(), and encodes the verdict.
 *
 * A cursor is URL-safe Base64 of an array of struct undo_growth. Any numbers are harmless there, since
 * they change only the verdict that their sender gets. */
#include "api/native/check.h"

#include "api/native/call.h"
#include "api/native/txn_body.h"
#include "base/base64.h"
#include "base/container.h"
#include "core/kv/undo/undo.h"
#include "document/json/writer.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"
#include "state/rules/rules.h"

#include <inttypes.h>
#include <stdio.h>

#define CURSOR_TEXT_BYTES BASE64_BYTES(UNDO_GROWTHS_MAX * sizeof(struct undo_growth))

struct checking {
    struct runner runner;
    struct kv_undo undo;
};

struct query {
    struct parameter_text rule, replaces, next;
    bool strict, typed, more;
};

#define AT(name) offsetof(struct query, name)
/* clang-format off */
static const struct parameter
    schemas_list[] = {
        {"rule",     PARAMETER_TEXT, AT(rule),     1, RULE_NAME_BYTES_MAX, NULL},
        {"replaces", PARAMETER_TEXT, AT(replaces), 0, TIERS_LONG_KEY_BYTES_MAX, NULL},
        {"strict",   PARAMETER_FLAG, AT(strict),   0, 0, NULL},
        {"typed",    PARAMETER_FLAG, AT(typed),    0, 0, NULL}},
    quotas_list[] = {
        {"more",     PARAMETER_FLAG, AT(more),     0, 0, NULL},
        {"next",     PARAMETER_TEXT, AT(next),     0, CURSOR_TEXT_BYTES, NULL}};
/* clang-format on */

static const struct parameter_list of_schemas = {"rule, replaces, strict and typed", schemas_list,
                                                 4},
                                   of_quotas = {"more and next", quotas_list, 2};

/* ---- The response ---- */

static void violation_write(struct text *text, const struct kv_undo *undo,
                            const struct rule_refusal *refusal)
{
    const struct document_fault *fault = &refusal->fault;

    json_put_bytes(text, "rule", refusal->rule, strlen(refusal->rule));
    json_put_bytes(text, "message", fault->message, strlen(fault->message));
    if (fault->has_pointer) {
        json_put_bytes(text, "pointer", fault->pointer, strlen(fault->pointer));
    }
    json_put_bool(text, "unchecked", undo->is_unchecked);
    json_put_bool(text, "with_stored", undo->given.has_stored);
}

static void excess_write(struct text *text, const struct kv_undo *undo)
{
    char message[96];

    snprintf(message, sizeof(message), "they reach %" PRIu64 " %s of %" PRIu64, undo->excess.amount,
             undo->excess.unit, undo->excess.limit);
    json_put_bytes(text, "rule", undo->culprit.at, undo->culprit.n);
    json_put_string(text, "message", message);
}

static void cursor_write(struct text *text, const struct undo_cursor *cursor)
{
    char encoded[CURSOR_TEXT_BYTES + 1];

    json_put_bool(text, "deletes_first", cursor->shrinks_first);
    json_put_stringn(
        text, "next", encoded,
        base64_encode_url(encoded, cursor->growths, cursor->n_growths * sizeof(*cursor->growths)));
}

static void done(struct runner *runner)
{
    const struct kv_undo *undo = &container_of(runner, struct checking, runner)->undo;
    const struct kv_call *call = &runner->call;
    const struct rule_refusal *refusal = runner->request->refusal;
    const bool violates =
        call->error == KV_REPLICA && call->cause == REPLICA_BREAKS_RULE && refusal != NULL;
    const bool exceeds = call->error == KV_TOO_LARGE && undo->culprit.n > 0;
    struct text text = {0};

    if (!violates && !exceeds && native_call_failed(runner, false)) {
        return;
    }
    json_object_begin(&text, NULL);
    json_put_bool(&text, "fits", !violates && !exceeds);
    if (violates) {
        violation_write(&text, undo, refusal);
    } else if (exceeds) {
        excess_write(&text, undo);
    } else if (undo->given.is_for_quotas) {
        cursor_write(&text, &undo->next);
    }
    json_object_end(&text);
    native_call_answer(runner, h2o_iovec_init("", 0), kv_call_blob(&runner->call, &text),
                       h2o_iovec_init("\n", 1));
}

/* ---- The request ---- */

static bool cursor_read(struct parameter_text text, struct undo_cursor *ret_cursor)
{
    char bytes[CURSOR_TEXT_BYTES];
    size_t n = 0;

    if ((text.n > 0 && !base64_decode(text.bytes, text.n, bytes, &n)) ||
        n > sizeof(ret_cursor->growths) || n % sizeof(*ret_cursor->growths) != 0) {
        return false;
    }
    memcpy(ret_cursor->growths, bytes, n);
    ret_cursor->n_growths = n / sizeof(*ret_cursor->growths);
    return true;
}

/* Fails if a key is repeated. */
static bool changes_sort(struct kv_rows *changes, struct body_error *ret_error)
{
    kv_rows_sort(changes);
    for (size_t i = 1; i < changes->n; i++) {
        if (kv_bytes_compare(changes->rows[i - 1].key, changes->rows[i].key) == 0) {
            return body_refuse(ret_error, 400, "invalid_body",
                               "a key is listed twice; send only its last change");
        }
    }
    return true;
}

static bool given_read(h2o_req_t *req, struct kv_call *call, struct kv_undo *undo,
                       struct body_error *ret_error)
{
    const h2o_iovec_t text = parts_query(req);
    char *texts = arena_take(&call->arena, text.len + 1);
    struct undo_given *given = &undo->given;
    char error_text[URI_ERROR_BYTES];
    struct query query = {0};

    if (texts == NULL) {
        return body_refuse(ret_error, 503, "out_of_memory", "out of memory");
    }
    if (!parameters_parse_texts(given->is_for_quotas ? &of_quotas : &of_schemas, text.base,
                                text.len, texts, &query, sizeof(query), NULL, error_text)) {
        return body_refuse(ret_error, 400, "invalid_query", "%s", error_text);
    }
    if (!cursor_read(query.next, &undo->cursor)) {
        return body_refuse(ret_error, 400, "invalid_query",
                           "next must be the text from the previous response");
    }
    given->rule = (struct kv_bytes){query.rule.bytes, query.rule.n};
    given->replaced = (struct kv_bytes){query.replaces.bytes, query.replaces.n};
    given->is_strict = query.strict;
    given->is_typed = query.typed;
    given->has_more = query.more;
    if (!txn_body_read_changes(&call->arena, req->entity.base, req->entity.len,
                               given->is_for_quotas, &given->changes, ret_error)) {
        return false;
    }
    return changes_sort(&given->changes, ret_error);
}

static void check_begin(const struct write_request *write, bool is_for_quotas)
{
    struct body_error error;

    struct checking *checking =
        native_call_new(write->req, write->loop, NULL, RUNNER_OWNER_BYTES(checking), done);
    if (checking == NULL) {
        return;
    }
    struct runner *runner = &checking->runner;
    checking->undo.given.is_for_quotas = is_for_quotas;
    if (!given_read(write->req, &runner->call, &checking->undo, &error)) {
        respond_error(request_take(runner->request), runner->loop, error.status, error.code,
                      error.message, RESPOND_OUTCOME_NOT_APPLIED);
        return;
    }
    /* A check is safe to repeat, so its Idempotency-Key is not recorded. */
    runner->request->id = NULL;
    runner->call.request_id = (struct kv_bytes){0};
    kv_undo_check(&runner->call, &checking->undo);
    runner_run(runner);
}

void check_schemas_endpoint(const struct write_request *write)
{
    check_begin(write, false);
}

void check_quotas_endpoint(const struct write_request *write)
{
    check_begin(write, true);
}
