/* See lock.h. Runs on the loop's thread.
 *
 * Taking a lock: look whether the key holds data; make a lease, unless the client has one; write the
 * key with the lease as its holder; look up the token. If another lease holds the lock, the leader
 * lets the write wait (replica/lease/locks.h). The key exists while somebody holds it. A guard keeps
 * the write from data that has come since the look.
 *
 * Failure: a lease that was made here is ended again. That also takes back the lock of a client that
 * has gone away. A client whose right has ended while it waited gives the lock back, and gets no token. */
#include "api/native/lock.h"

#include "api/native/access_check.h"
#include "api/native/call.h"
#include "api/native/keys.h"
#include "api/native/lease.h"
#include "api/native/lock_wait.h"
#include "api/native/value_answer.h"
#include "common/base64.h"
#include "common/duration.h"
#include "front/request.h"
#include "http/parameters.h"
#include "http/respond.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TTL_MS_DEFAULT 15000
#define WAIT_MS_MAX    600000

/* In the request's pool. */
struct taking {
    struct runner *runner; /* For what is asked about the lease */
    uint64_t lease;
    bool is_made;      /* The lease was made for this lock */
    bool is_confirmed; /* This node has applied what was committed when the request came */
    uint64_t ttl_ms, wait_ms, waited_ms;
    const char *value;
    size_t value_len;
};

/* Nobody waits for the end, so that nobody could be redirected: any node passes it on. */
static void send_off(const struct request *request, struct replica_operation *operation)
{
    if (operation != NULL) {
        operation->forward = true;
        (void)caller_sign(request->loop, request->caller, operation); /* Or it goes unsigned */
    }
    request_send_off(request->loop, operation);
}

/* Deletes request->key if that lease holds it. */
static struct replica_operation *release_new(const struct request *request, uint64_t lease)
{
    const struct kv_bytes key = {request->key, request->key_len};

    return kv_write_operation(
        &(struct kv_write){.guards = {{key, KV_COMPARE_HOLDER, KV_EQUAL, lease}}, .n_guards = 1},
        &(struct kv_change){.type = KV_CHANGE_DELETE, .key = key}, 1);
}

/* ---- Taking ---- */

static void lease_give_up(struct request *request)
{
    const struct taking *taking = request->own;

    if (taking->is_made) {
        send_off(request, replica_lease_end_new(taking->lease));
    }
}

/* A lock ends with its holder. A key that a session of Consul holds, or once held, does not. 0: data. */
static uint64_t holder_of(const struct tiers_record *record)
{
    const struct tiers_claims *claims = tiers_record_claims(record);

    return record->has_claims && claims->lease == claims->holder ? claims->holder : 0;
}

static void data_answer(struct request *request)
{
    struct loop *loop = request->loop;

    respond_error(request_take(request), loop, 409, "no_lock",
                  "the key holds data and is no lock; choose another name", OUTCOME_NOT_APPLIED);
}

/* Answers 409 with the holder's value, which helps to find out who it is. */
static void locked_answer(struct request *request, const struct tiers_record *record)
{
    static const char message[] = "another lease holds the lock";
    struct loop *loop = request->loop;
    h2o_req_t *req = request_take(request);
    json_t *value = NULL, *answer;
    char *text;

    if (record != NULL) {
        value = json_stringn(tiers_record_value(record), record->value_len);
    }
    answer = json_pack("{s:{s:s, s:s, s:s}, s:o*}", "error", "code", "locked", "message", message,
                       "outcome", "not applied", "value", value);
    text = answer != NULL ? json_dumps(answer, JSON_COMPACT) : NULL;
    json_decref(answer);
    if (text == NULL) {
        respond_error(req, loop, 409, "locked", message, OUTCOME_NOT_APPLIED);
    } else {
        h2o_iovec_t line = h2o_concat(&req->pool, h2o_iovec_init(text, strlen(text)),
                                      h2o_iovec_init(H2O_STRLIT("\n")));
        respond_json(req, loop, 409, line.base, line.len);
    }
    free(text);
}

static void taken_answer(struct request *request, const struct tiers_claims *claims)
{
    char text[96], lease[LEASE_ID_BYTES];
    int n;

    lease_id_print(claims->holder, lease);
    n = snprintf(text, sizeof(text), "{\"token\":%" PRIu64 ",\"lease\":\"%s\"}\n",
                 claims->lock_token, lease);
    respond_json(request_take(request), request->loop, 200, text, (size_t)n);
}

/* The client may have waited for long. False: its right has ended, and the request was answered. */
static bool is_still_permitted(struct request *request)
{
    const struct taking *taking = request->own;
    struct loop *loop = request->loop;
    const enum verdict verdict =
        caller_check(loop, request->caller, RIGHT_LOCK, scope_key(request->key, request->key_len));

    if (verdict != VERDICT_ALLOWED) {
        send_off(request, taking->is_made ? replica_lease_end_new(taking->lease)
                                          : release_new(request, taking->lease));
        caller_refuse(request_take(request), loop, verdict, RIGHT_LOCK);
    }
    return verdict == VERDICT_ALLOWED;
}

/* The lock was taken, or was refused. */
static void outcome_read(struct request *request, int status, const struct tiers_record *record)
{
    const struct taking *taking = request->own;

    if (status == 0 && holder_of(record) == 0) {
        data_answer(request);
    } else if (status == 0 && holder_of(record) == taking->lease) {
        taken_answer(request, tiers_record_claims(record));
    } else {
        locked_answer(request, record);
    }
    if (status == 0) {
        tiers_record_release(record);
    }
}

static void locked(struct request *request, const struct replica_operation *operation)
{
    request->vanished = NULL;
    if (!is_still_permitted(request)) {
        return;
    }
    if (operation->status != 0) {
        lease_give_up(request);
    }
    if (operation->status != 0 && operation->status != REPLICA_REFUSED) {
        respond_replica_error(request, operation->status, true);
        return;
    }
    request->read_replied = outcome_read;
    request_read(request);
}

static void abandoned(const struct request *request, uint64_t lease)
{
    if (!caller_has(request->loop, request->caller, RIGHT_LOCK,
                    scope_key(request->key, request->key_len))) {
        send_off(request, release_new(request, lease));
    }
}

static void lock_submit(struct request *request)
{
    static const struct lock_wait_type wait_type = {locked, abandoned};
    const struct taking *taking = request->own;
    const struct kv_bytes key = {request->key, request->key_len};
    struct replica_operation *lock = kv_write_operation(
        &(struct kv_write){.guards = {{key, KV_COMPARE_IS_DATA, KV_EQUAL, 0}}, .n_guards = 1},
        &(struct kv_change){.type = KV_CHANGE_LOCK,
                            .key = key,
                            .value = {taking->value, taking->value_len},
                            .lease = taking->lease,
                            .ends_with_holder = true},
        1);

    if (lock != NULL) {
        lock->wait_ms = taking->wait_ms;
        lock->waited_ms = taking->waited_ms;
    }
    request->no_timeout = taking->wait_ms > 0;
    if (taking->wait_ms > 0 && !taking->is_made &&
        identity_is_checked(loop_grants(request->loop), &request->caller->identity)) {
        lock_wait_submit(request, lock, taking->lease, &wait_type);
    } else {
        request_submit(request, lock, locked);
    }
}

static void leased(struct runner *runner)
{
    if (runner->call.error != KV_OK) {
        runner->request->vanished = NULL;
    }
    if (!native_call_failed(runner, true)) {
        lock_submit(runner->request);
    }
}

/* Makes the lease, or checks that the caller may use its own. */
static void lease_prepare(struct request *request)
{
    const struct taking *taking = request->own;
    struct kv_call *call = &taking->runner->call;

    if (taking->is_made) {
        request->vanished = lease_give_up;
        kv_lease_grant(call, &(struct kv_grant){.id = taking->lease,
                                                .ttl_ms = taking->ttl_ms,
                                                .kind = LEASE_KIND_LOCK});
    } else {
        kv_lease_permit(call, (struct kv_lease_use){.lease = taking->lease,
                                                    .key = {request->key, request->key_len}});
    }
    runner_run(taking->runner);
}

static void confirmed(struct request *request, const struct replica_operation *operation);

static void present_read(struct request *request, int status, const struct tiers_record *record)
{
    const struct taking *taking = request->own;
    struct loop *loop = request->loop;
    bool is_data = status == 0 && holder_of(record) == 0;

    if (status == 0) {
        tiers_record_release(record);
    }
    if (is_data && !taking->is_confirmed) {
        request_submit_consistent(request, confirmed);
    } else if (is_data) {
        data_answer(request);
    } else if (status != 0 && status != TIERS_NOT_FOUND) {
        value_answer_error(request_take(request), loop, status);
    } else {
        lease_prepare(request);
    }
}

/* This node has applied what the leader had. */
static void confirmed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, true);
    } else if (access_check_key(request, RIGHT_LOCK)) {
        ((struct taking *)request->own)->is_confirmed = true;
        request_read(request);
    }
}

/* Copies the value into the request's pool. false: the request was refused. */
static bool value_read(h2o_req_t *req, struct loop *loop, const struct body_object *body,
                       struct taking *taking)
{
    const struct body_member *text = body_object_find(body, "value");
    const struct body_member *encoded = body_object_find(body, "value_base64");
    const struct body_member *member = text != NULL ? text : encoded;
    char *copy;

    if (member == NULL) {
        return true;
    }
    copy = h2o_mem_alloc_pool(&req->pool, member->value_len + 1);
    memcpy(copy, member->value, member->value_len);
    taking->value = copy;
    taking->value_len = member->value_len;
    if (member->kind != BODY_TEXT || (text != NULL && encoded != NULL) ||
        (text == NULL && !base64_decode_in_place(copy, member->value_len, &taking->value_len))) {
        respond_error(req, loop, 400, "invalid_body",
                      "value must be a text, or value_base64 must be base64", OUTCOME_NOT_APPLIED);
        return false;
    }
    return true;
}

static bool body_read(h2o_req_t *req, struct loop *loop, struct taking *taking)
{
    static const char *const names[] = {"ttl", "wait", "value", "value_base64", "lease"};
    struct body_object body;
    bool valid;

    if (!lease_body_read(req, loop, names, sizeof(names) / sizeof(names[0]), &body)) {
        return false;
    }
    valid = lease_duration_read(req, loop, &body, "ttl", LEASE_TTL_MS_MIN, LEASE_TTL_MS_MAX,
                                &taking->ttl_ms) &&
            lease_duration_read(req, loop, &body, "wait", 0, WAIT_MS_MAX, &taking->wait_ms) &&
            lease_id_member_read(req, loop, &body, &taking->lease) &&
            value_read(req, loop, &body, taking);
    if (valid && taking->lease != 0 && taking->ttl_ms != 0) {
        respond_error(req, loop, 400, "invalid_body",
                      "the lease has a ttl of its own: send either lease or ttl",
                      OUTCOME_NOT_APPLIED);
        valid = false;
    }
    body_object_free(&body);
    return valid;
}

/* A header, since earlier releases refuse unknown members of the body. false: the request was refused. */
static bool waited_read(h2o_req_t *req, struct loop *loop, struct taking *taking)
{
    const ssize_t at = h2o_find_header_by_str(&req->headers, H2O_STRLIT("tierkv-waited"), -1);

    if (at >= 0) {
        const h2o_iovec_t value = req->headers.entries[at].value;
        if (!duration_parse(DURATION_NATIVE, h2o_strdup(&req->pool, value.base, value.len).base,
                            &taking->waited_ms)) {
            respond_error(req, loop, 400, "invalid_header",
                          "tierkv-waited must be a duration such as 90s", OUTCOME_NOT_APPLIED);
            return false;
        }
    }
    return true;
}

static void lock_take(h2o_req_t *req, struct loop *loop, const char *key, size_t key_len)
{
    struct taking *taking = h2o_mem_alloc_pool(&req->pool, sizeof(*taking));
    struct runner *runner;

    *taking = (struct taking){0};
    if (!body_read(req, loop, taking) || !waited_read(req, loop, taking) ||
        (runner = native_call_new(req, loop, NULL, sizeof(*runner), leased)) == NULL) {
        return;
    }
    struct request *request = runner->request;
    taking->runner = runner;
    if (taking->lease == 0) {
        taking->is_made = true;
        taking->lease = kv_lease_id_new();
        taking->ttl_ms = taking->ttl_ms != 0 ? taking->ttl_ms : TTL_MS_DEFAULT;
    }
    request->own = taking;
    request->key = key;
    request->key_len = key_len;
    request->read_replied = present_read;
    if (loop->view.role == REPLICA_LEADER) {
        request_read(request);
    } else {
        request_submit_consistent(request, confirmed);
    }
}

/* ---- Giving back ---- */

struct giving {
    uint64_t lease;
    bool ends_lease; /* It was made for this lock, and the caller may end its other keys */
};

static void lock_lost(struct request *request)
{
    respond_error(request_take(request), request->loop, 409, "lock_lost",
                  "the lease does not hold the lock", OUTCOME_NOT_APPLIED);
}

static void released(struct request *request, const struct replica_operation *operation)
{
    const struct giving *giving = request->own;
    char text[64];
    int n;

    if (operation->status == REPLICA_REFUSED) {
        lock_lost(request);
        return;
    }
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, true);
        return;
    }
    if (giving->ends_lease) {
        send_off(request, replica_lease_end_new(giving->lease));
    }
    n = snprintf(text, sizeof(text), "{\"revision\":%" PRIu64 "}\n", operation->revision);
    respond_json(request_take(request), request->loop, 200, text, (size_t)n);
}

/* Asks what kind the lease is, and then whether the caller may end it. */
static void lease_found(struct runner *runner)
{
    struct request *request = runner->request;
    struct giving *giving = request->own;
    struct kv_call *call = &runner->call;

    if (call->error == KV_LEASE_DENIED) {
        giving->ends_lease = false;
    } else if (native_call_failed(runner, true)) {
        return;
    } else if (!giving->ends_lease &&
               h2o_memis(call->lease.kind.at, call->lease.kind.n, H2O_STRLIT(LEASE_KIND_LOCK))) {
        giving->ends_lease = true;
        kv_lease_permit(call, (struct kv_lease_use){.lease = giving->lease, .is_question = true});
        runner_run(runner);
        return;
    }
    request_submit(request, release_new(request, giving->lease), released);
}

static bool giving_read(h2o_req_t *req, struct loop *loop, struct giving *ret_giving)
{
    static const struct parameter parameters[] = {
        {"lease", PARAMETER_NUMBER, offsetof(struct giving, lease), 1, INT64_MAX, NULL}};
    static const struct parameter_list list = {"lease", parameters, 1};
    char error_text[URI_ERROR_BYTES] = "the parameter lease is missing: who gives the lock back?";

    if (req->query_at != SIZE_MAX &&
        parameters_parse(&list, req->path.base + req->query_at + 1,
                         req->path.len - req->query_at - 1, ret_giving, sizeof(*ret_giving), NULL,
                         error_text) &&
        ret_giving->lease != 0) {
        return true;
    }
    respond_error(req, loop, 400, "invalid_query", error_text, OUTCOME_NOT_APPLIED);
    return false;
}

static void lock_give(h2o_req_t *req, struct loop *loop, const char *key, size_t key_len)
{
    struct giving *giving = h2o_mem_alloc_pool(&req->pool, sizeof(*giving));
    struct runner *runner;

    *giving = (struct giving){0};
    if (!giving_read(req, loop, giving) ||
        (runner = native_call_new(req, loop, NULL, sizeof(*runner), lease_found)) == NULL) {
        return;
    }
    runner->request->own = giving;
    runner->request->key = key;
    runner->request->key_len = key_len;
    kv_lease_find(&runner->call, giving->lease);
    runner_run(runner);
}

void lock_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    bool takes = h2o_memis(req->method.base, req->method.len, H2O_STRLIT("POST"));
    const char *key;
    size_t key_len;

    if (key_decode(req, loop, path, path_len, &key, &key_len) &&
        caller_may(req, loop, RIGHT_LOCK, scope_key(key, key_len)) &&
        lease_is_taken_here(req, loop)) {
        (takes ? lock_take : lock_give)(req, loop, key, key_len);
    }
}
