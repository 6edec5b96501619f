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
#include "document/json/text.h"
#include "document/json/writer.h"
#include "front/http/endpoint.h"
#include "front/http/fields.h"
#include "front/http/respond.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The most keys that GET /lease/ID lists. */
#define KEYS_MAX 1000

/* ---- Lease ids ---- */

void lease_id_write(struct text *text, const char *name, uint64_t id)
{
    char digits[JSON_NUMBER_BYTES];
    json_put_stringn(text, name, digits, (size_t)(json_number_write(digits, id) - digits));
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
    const bool ends = endpoint_method_is(req, "DELETE"),
               looks = !ends && !endpoint_method_is(req, "POST");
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
        lease_id_write(&text, "lease", call->lease.id);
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
    static const struct body_field fields[] = {
        {LEASE_TTL_FIELD(struct kv_grant), .is_required = true},
        {LEASE_ID_FIELD(struct kv_grant, id)},
        {0}};
    struct kv_grant grant = {0};

    if (!write_is_taken_here(req, loop) ||
        fields_read(req, loop, fields, LEASE_BODY_EXAMPLE, &grant) == NULL) {
        return;
    }
    struct runner *runner = native_call_new(req, loop, NULL, sizeof(*runner), answer);
    if (runner != NULL) {
        kv_lease_grant(&runner->call, &grant);
        runner_run(runner);
    }
}

/* Parses the lease id in `path`, and creates the runner for a call on that lease. Returns NULL
 * after sending an error or a redirect. */
static struct runner *runner_for(h2o_req_t *req, struct loop *loop, h2o_iovec_t path,
                                 uint64_t *ret_id)
{
    /* Values from 2^63 on stand for etcd's negative ids. */
    if (!json_number_read(path.base, path.len, ret_id) || *ret_id == 0) {
        respond_error(req, loop, 400, "invalid_lease", "a lease has a number from 1 to 2^63-1",
                      RESPOND_OUTCOME_NOT_APPLIED);
        return NULL;
    }
    if (!write_is_taken_here(req, loop)) {
        return NULL;
    }
    return native_call_new(req, loop, NULL, sizeof(struct runner), answer);
}

void lease_renew_endpoint(const struct write_request *write)
{
    /* A renewal accepts no fields, because a client that sends a ttl would expect it to take effect. */
    static const struct body_field none[] = {{0}};
    uint64_t id;

    if (fields_read(write->req, write->loop, none, "{}", NULL) == NULL) {
        return;
    }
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
