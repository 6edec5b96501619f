/* Serves /lease: grants, renews, shows and revokes leases. Runs on the loop's thread.
 *
 * Only the leader tracks how long a lease still lasts. So another node forwards the request to the
 * leader, or redirects the client. A lease that has ended gets 404. core/kv/lease/lease_rule.h says who may
 * use a lease.
 *
 * A call (struct kv_call) is one operation of the key-value core. A runner executes a call for a
 * request, and then invokes a callback.
 */
#include "api/native/lease.h"

#include "api/native/call.h"
#include "api/native/keys.h"
#include "document/json/body_fault.h"
#include "document/json/writer.h"
#include "front/http/body.h"
#include "front/http/respond.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MEMBERS_MAX 8

/* The most keys that GET /lease/ID lists. */
#define KEYS_MAX 1000

/* ---- Lease ids ---- */

uint64_t lease_id_read(const char *text, size_t n)
{
    uint64_t id = 0;

    for (size_t i = 0; i < n; i++) {
        uint64_t digit = (uint64_t)(text[i] - '0');
        if (digit > 9 || id > (UINT64_MAX - digit) / 10) {
            return 0;
        }
        id = 10 * id + digit;
    }
    return id;
}

void lease_id_print(uint64_t id, char ret_text[LEASE_ID_BYTES])
{
    snprintf(ret_text, LEASE_ID_BYTES, "%" PRIu64, id);
}

/* ---- Request bodies ---- */

static void body_answer(h2o_req_t *req, struct loop *loop, const char *message)
{
    respond_error(req, loop, 400, "invalid_body", message, RESPOND_OUTCOME_NOT_APPLIED);
}

static bool is_known(const struct body_member *member, const char *const *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (h2o_memis(member->name, member->name_len, names[i], strlen(names[i]))) {
            return true;
        }
    }
    return false;
}

bool lease_body_read(h2o_req_t *req, struct loop *loop, const char *const *names, size_t n,
                     struct body_object *ret_body)
{
    struct body_error error;
    char message[160];

    *ret_body = (struct body_object){0};
    if (req->entity.len == 0) {
        return true;
    }
    if (!body_object_read(req->entity.base, req->entity.len, MEMBERS_MAX, ret_body, &error)) {
        body_fault_add_example(&error, "{\"ttl\":\"30s\"}");
        respond_error(req, loop, error.status, error.code, error.message,
                      RESPOND_OUTCOME_NOT_APPLIED);
        return false;
    }
    for (size_t i = 0; i < ret_body->n; i++) {
        const struct body_member *member = &ret_body->members[i];
        if (!is_known(member, names, n)) {
            snprintf(message, sizeof(message), "unknown member \"%.*s\"",
                     member->name_len < 64 ? (int)member->name_len : 64, member->name);
            body_object_free(ret_body);
            body_answer(req, loop, message);
            return false;
        }
    }
    return true;
}

bool lease_duration_read(h2o_req_t *req, struct loop *loop, const struct body_object *body,
                         const char *name, uint64_t min_ms, uint64_t max_ms, uint64_t *ret_ms)
{
    const struct body_member *member = body_object_find(body, name);
    char message[160];
    uint64_t ms;

    if (member == NULL) {
        return true;
    }
    if (!body_duration_read(member, &ms) || ms < min_ms || ms > max_ms) {
        snprintf(message, sizeof(message),
                 "%s must be a duration such as \"30s\", from %" PRIu64 " s to %" PRIu64 " s", name,
                 min_ms / 1000, max_ms / 1000);
        body_answer(req, loop, message);
        return false;
    }
    *ret_ms = ms;
    return true;
}

static void id_refuse(h2o_req_t *req, struct loop *loop)
{
    respond_error(req, loop, 400, "invalid_lease", "a lease has a number from 1 to 2^63-1",
                  RESPOND_OUTCOME_NOT_APPLIED);
}

bool lease_id_member_read(h2o_req_t *req, struct loop *loop, const struct body_object *body,
                          uint64_t *ret_id)
{
    const struct body_member *member = body_object_find(body, "lease");
    uint64_t id;

    if (member == NULL) {
        return true;
    }
    id = lease_id_read(member->value, member->value_len);
    if (id == 0 || id > INT64_MAX) {
        id_refuse(req, loop);
        return false;
    }
    *ret_id = id;
    return true;
}

/* ---- Responses ---- */

void lease_seconds_write(struct text *text, const char *name, uint64_t ms)
{
    char digits[32];
    int n = snprintf(digits, sizeof(digits), "%" PRIu64 ".%03u", ms / 1000, (unsigned)(ms % 1000));

    while (digits[n - 1] == '0') {
        n--;
    }
    json_put_raw(text, name, digits, (size_t)n - (digits[n - 1] == '.'));
}

static void keys_write(struct text *text, const struct kv_lease *lease)
{
    lease_seconds_write(text, "left", lease->left_ms);
    json_array_begin(text, "keys");
    for (size_t i = 0; i < lease->n_keys; i++) {
        json_object_begin(text, NULL);
        json_put_bytes(text, "key", lease->keys[i].at, lease->keys[i].n);
        json_object_end(text);
    }
    json_array_end(text);
    if (lease->more_keys) {
        json_put_bool(text, "more", true);
    }
}

/* Sends the response to any finished lease call. The request's HTTP method decides which fields it
 * has. */
static void answer(struct runner *runner)
{
    struct kv_call *call = &runner->call;
    const h2o_req_t *req = runner->request->req;
    const bool ends = native_method_is(req, "DELETE"),
               looks = !ends && !native_method_is(req, "POST");
    char id[LEASE_ID_BYTES];
    struct text text = {0};

    if (native_call_failed(runner, !looks)) {
        return;
    }
    if (!ends && !call->lease.exists) {
        respond_replica_error(runner->request, REPLICA_NO_LEASE, !looks);
        return;
    }
    json_object_begin(&text, NULL);
    if (ends) {
        json_put_u64(&text, "revision", call->revision);
    } else {
        lease_id_print(call->lease.id, id);
        json_put_string(&text, "lease", id);
        lease_seconds_write(&text, "ttl", call->lease.ttl_ms);
    }
    if (looks) {
        keys_write(&text, &call->lease);
    }
    json_object_end(&text);
    native_call_answer(runner, h2o_iovec_init("", 0), kv_call_blob(call, &text),
                       h2o_iovec_init("\n", 1));
}

/* ---- Requests ---- */

void lease_grant_endpoint(const struct write_request *write)
{
    h2o_req_t *req = write->req;
    struct loop *loop = write->loop;
    static const char *const names[] = {"ttl", "lease"};
    struct kv_grant grant = {0};
    struct body_object body;
    struct runner *runner;

    if (!write_is_taken_here(req, loop) || !lease_body_read(req, loop, names, 2, &body)) {
        return;
    }
    if (lease_id_member_read(req, loop, &body, &grant.id) &&
        lease_duration_read(req, loop, &body, "ttl", LEASE_TTL_MS_MIN, LEASE_TTL_MS_MAX,
                            &grant.ttl_ms)) {
        if (grant.ttl_ms == 0) {
            body_answer(req, loop, "the body has no ttl: {\"ttl\":\"30s\"}");
        } else if ((runner = native_call_new(req, loop, NULL, sizeof(*runner), answer)) != NULL) {
            kv_lease_grant(&runner->call, &grant);
            runner_run(runner);
        }
    }
    body_object_free(&body);
}

/* Parses the lease id in `path`, and creates the runner for a call on that lease. Returns NULL
 * after sending an error or a redirect. */
static struct runner *runner_for(h2o_req_t *req, struct loop *loop, h2o_iovec_t path,
                                 uint64_t *ret_id)
{
    *ret_id = lease_id_read(path.base, path.len);
    if (*ret_id == 0) {
        id_refuse(req, loop);
        return NULL;
    }
    if (!write_is_taken_here(req, loop)) {
        return NULL;
    }
    return native_call_new(req, loop, NULL, sizeof(struct runner), answer);
}

void lease_renew_endpoint(const struct write_request *write)
{
    struct body_object body;
    uint64_t id;

    if (!lease_body_read(write->req, write->loop, NULL, 0, &body)) {
        /* The body was invalid, and an error has been sent. A renewal accepts no fields, because a
         * client that sends a ttl would expect it to take effect. */
        return;
    }
    body_object_free(&body);
    struct runner *runner = runner_for(write->req, write->loop, write->rest, &id);
    if (runner != NULL) {
        runner->request->renews = true;
        kv_lease_renew(&runner->call, id);
        runner_run(runner);
    }
}

void lease_revoke_endpoint(const struct write_request *write)
{
    uint64_t id;
    struct runner *runner = runner_for(write->req, write->loop, write->rest, &id);

    if (runner != NULL) {
        kv_lease_revoke(&runner->call, id);
        runner_run(runner);
    }
}

void lease_look_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    uint64_t id;
    struct runner *runner = runner_for(req, loop, h2o_iovec_init(path, path_len), &id);

    if (runner != NULL) {
        kv_lease_look(&runner->call, id, KEYS_MAX, true);
        runner_run(runner);
    }
}
