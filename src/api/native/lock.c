/* Serves POST and DELETE /lock/K with kv_lock() and kv_unlock(). Runs on the loop's thread.
 *
 * An attempt to take a lock keeps waiting if its client disconnects. It also keeps waiting after its
 * client was refused for the loss of its access, and may then still get the lock. So that kv_lock() can still handle that result,
 * its state is allocated with request_runner_new_lasting(), and outlives the HTTP request.
 */
#include "api/native/lock.h"

#include "api/native/call.h"
#include "api/native/change.h"
#include "api/native/keys.h"
#include "api/native/lease.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/number.h"
#include "core/kv/lease/lock.h"
#include "front/http/endpoint.h"
#include "front/http/fields.h"
#include "front/http/forward.h"
#include "front/http/respond.h"
#include "front/http/waiter.h"
#include "front/loop/buffers.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TTL_MS_DEFAULT 15000
#define WAIT_MS_MAX    600000
/* A wait ends this long after its caller's session token has expired. The margin makes sure that the
 * response is 401 and not "locked", although the leader's clock measures the wait. */
#define EXPIRED_MS 100

struct locking {
    struct runner runner;
    struct kv_lock lock;
    char key[];
};

/* ---- Responses ---- */

/* Sends 409 "locked". The response includes the lock key's value, which helps the client to
 * identify the holder. */
static void locked_answer(h2o_req_t *req, struct loop *loop, const struct tiers_record *record)
{
    static const char message[] = "another lease holds the lock";
    json_t *value = NULL;

    if (record != NULL) {
        value = json_stringn(tiers_record_value(record), record->value_len);
    }
    json_t *answer = json_pack("{s:{s:s, s:s, s:s}, s:o*}", "error", "code", "locked", "message",
                               message, "outcome", "not applied", "value", value);
    char *text = json_dumps(answer, JSON_COMPACT);
    json_decref(answer);
    if (text == NULL) {
        respond_error(req, loop, 409, "locked", message, RESPOND_OUTCOME_NOT_APPLIED);
    } else {
        h2o_iovec_t line = h2o_concat(&req->pool, h2o_iovec_init(text, strlen(text)),
                                      h2o_iovec_init(H2O_STRLIT("\n")));
        respond_json(req, loop, 409, line.base, line.len);
    }
    free(text);
}

static void lock_done(struct runner *runner)
{
    const struct kv_lock *lock = &container_of(runner, struct locking, runner)->lock;
    struct loop *loop = runner->loop;

    if (request_runner_is_orphan(runner) || native_call_failed(runner, true)) {
        return;
    }
    h2o_req_t *req = request_take(runner->request);
    if (lock->outcome == KV_LOCK_DATA) {
        respond_error(req, loop, 409, "no_lock",
                      "the key holds data and is no lock; choose another name",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if (lock->outcome == KV_LOCK_OTHER) {
        locked_answer(req, loop, runner->call.fetch.is_unreadable ? NULL : runner->call.record);
    } else {
        endpoint_print(req, loop, 200, "{\"token\":%" PRIu64 ",\"lease\":\"%" PRIu64 "\"}\n",
                       lock->token, lock->lease);
    }
}

/* Refuses a client whose access has ended while it waits for the lock. */
static void lock_look(struct request *request)
{
    struct loop *loop = request->loop;

    if (request->state == REQUEST_ORPHANED) {
        return;
    }
    const enum grants_verdict verdict = kv_lock_check_waiter(&request->runner->call);
    if (verdict != GRANTS_VERDICT_ALLOWED) {
        caller_refuse(request_runner_make_orphan(request->runner), loop, verdict,
                      GRANTS_RIGHT_LOCK);
    }
}

static void unlock_done(struct runner *runner)
{
    if (native_call_failed(runner, true)) {
        return;
    }
    h2o_req_t *req = request_take(runner->request);
    if (container_of(runner, struct locking, runner)->lock.outcome == KV_LOCK_DONE) {
        change_answer(req, runner->loop, runner->call.revision);
    } else {
        respond_error(req, runner->loop, 409, "lock_lost", "the lease does not hold the lock",
                      RESPOND_OUTCOME_NOT_APPLIED);
    }
}

/* ---- Requests ---- */

static bool body_read(h2o_req_t *req, struct loop *loop, struct kv_lock *lock)
{
    static const struct body_field fields[] = {
        {LEASE_TTL_FIELD(struct kv_lock)},
        {BODY_FIELD("wait", BODY_AS_DURATION, struct kv_lock, wait_ms), .max = WAIT_MS_MAX,
         .allowed = "a duration such as \"30s\", of at most 10 minutes"},
        {LEASE_ID_FIELD(struct kv_lock, lease)},
        {BODY_FIELD("value", BODY_AS_BYTES, struct kv_lock, value)},
        {0}};

    if (fields_read(req, loop, fields, LEASE_BODY_EXAMPLE, lock) == NULL) {
        return false;
    }
    if (lock->lease != 0 && lock->ttl_ms != 0) {
        return endpoint_refuse(req, loop, 400, "invalid_body",
                               "the lease has a ttl of its own: send either lease or ttl");
    }
    return true;
}

/* Parses the header tierkv-waited, in which a retry says how long the client has waited already.
 * If it is invalid, sends 400 and returns false. */
static bool waited_read(h2o_req_t *req, struct loop *loop, struct kv_lock *lock)
{
    const ssize_t at = h2o_find_header_by_str(&req->headers, H2O_STRLIT("tierkv-waited"), -1);

    if (at >= 0) {
        const h2o_iovec_t value = req->headers.entries[at].value;
        if (!duration_parse(DURATION_NATIVE, h2o_strdup(&req->pool, value.base, value.len).base,
                            &lock->waited_ms)) {
            return endpoint_refuse(req, loop, 400, "invalid_header",
                                   "tierkv-waited must be a duration such as 90s");
        }
    }
    return true;
}

/* Decodes the lock's key from the path. Checks the caller's right `lock`, and that this node can
 * take the write. Returns false after sending an error or a redirect. */
static bool key_read(const struct write_request *write, struct kv_bytes *ret_key)
{
    return key_decode(write->req, write->loop, write->rest.base, write->rest.len, &ret_key->at,
                      &ret_key->n) &&
           caller_may(write->req, write->loop, GRANTS_RIGHT_LOCK,
                      grants_scope_key(ret_key->at, ret_key->n)) &&
           write_is_taken_here(write->req, write->loop);
}

/* Shortens a wait that would outlast the caller's session token. */
static uint64_t wait_limit(struct loop *loop, const struct caller *caller, uint64_t wait_ms)
{
    const uint64_t end_ms = caller->identity.session_end_ms, now_ms = clock_wall_ms();

    if (end_ms == 0 || !grants_identity_is_checked(loop_grants(loop), &caller->identity)) {
        return wait_ms;
    }
    return number_min(wait_ms, number_max(end_ms, now_ms) - now_ms + EXPIRED_MS);
}

/* Charges the memory of a request that may wait. Returns false after sending 429. */
static bool wait_admit(h2o_req_t *req, struct loop *loop, const struct kv_lock *lock)
{
    if (lock->wait_ms == 0) {
        return true;
    }
    if (buffers_are_full(loop->server)) {
        waiter_refuse_crowded(req, loop);
        return false;
    }
    /* The value is twice in the pool and once in the command. The key is in the runner too. */
    waiter_hold(req, loop, 3 * lock->value.n + 4 * lock->key.n);
    return true;
}

void lock_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    struct kv_lock lock = {0};
    struct request *request;
    struct locking *locking;

    if (!key_read(write, &lock.key) || !body_read(req, loop, &lock) ||
        !waited_read(req, loop, &lock) || !wait_admit(req, loop, &lock) ||
        (request = request_new(req, loop)) == NULL ||
        (locking = request_runner_new_lasting(request, RUNNER_OWNER_BYTES(locking) + lock.key.n,
                                              lock_done)) == NULL) {
        return;
    }
    lock.key.at = memcpy(locking->key, lock.key.at, lock.key.n);
    lock.ttl_ms = lock.ttl_ms != 0 ? lock.ttl_ms : TTL_MS_DEFAULT;
    lock.wait_ms = wait_limit(loop, request->caller, lock.wait_ms);
    locking->lock = lock;
    request->look = lock_look;
    locking->runner.call.redirects = !forward_wanted(req, loop);
    locking->runner.call.freshness.level = KV_LEADER;
    kv_lock(&locking->runner.call, &locking->lock);
    runner_run(&locking->runner);
}

void lock_release_endpoint(const struct write_request *write)
{
    struct kv_lock lock = {.lease = write->query.lease};
    struct locking *locking;

    if (!key_read(write, &lock.key)) {
        return;
    }
    if (lock.lease == 0) {
        respond_error(write->req, write->loop, 400, "invalid_query",
                      "the parameter lease is missing: who gives the lock back?",
                      RESPOND_OUTCOME_NOT_APPLIED);
    } else if ((locking = native_call_new(write->req, write->loop, NULL,
                                          RUNNER_OWNER_BYTES(locking), unlock_done)) != NULL) {
        locking->lock = lock;
        kv_unlock(&locking->runner.call, &locking->lock);
        runner_run(&locking->runner);
    }
}
