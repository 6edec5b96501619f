/* See lease.h. Runs on the loop's thread.
 *
 * The leader measures the time of leases. So another node asks it, or redirects the client. Failure: 404
 * for a lease that is over. http/lease_rule.h says who may use a lease. */
#include "api/native/lease.h"

#include "api/native/keys.h"
#include "front/forward.h"
#include "front/request.h"
#include "http/body.h"
#include "http/lease_check.h"
#include "http/lease_maker.h"
#include "http/parameters.h"
#include "http/respond.h"
#include "json/body_fault.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define MEMBERS_MAX 8

struct lease {
    uint64_t id, ttl_ms;
};

/* ---- Ids ---- */

uint64_t lease_id_new(void)
{
    uint64_t id = 0;

    while (id == 0 && getrandom(&id, sizeof(id), 0) == sizeof(id)) {
        id >>= 1;
    }
    return id;
}

uint64_t lease_id_read(const char *text, size_t n)
{
    uint64_t id = 0;

    for (size_t i = 0; i < n; i++) {
        uint64_t digit = (uint64_t)(text[i] - '0');
        if (digit > 9 || id > (INT64_MAX - digit) / 10) {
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

/* ---- Bodies ---- */

static void body_answer(h2o_req_t *req, struct loop *loop, const char *message)
{
    respond_error(req, loop, 400, "invalid_body", message, OUTCOME_NOT_APPLIED);
}

/* A parameter would have no effect, though the client relies on it. */
static bool has_parameters(const h2o_req_t *req)
{
    static const struct parameter_list none = {"none", NULL, 0};
    size_t at = req->query_at == SIZE_MAX ? req->path.len : req->query_at + 1;
    char error_text[URI_ERROR_BYTES];

    return !parameters_parse(&none, req->path.base + at, req->path.len - at, error_text, 0, NULL,
                             error_text);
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
    if (has_parameters(req)) {
        respond_error(req, loop, 400, "invalid_query",
                      "this takes no parameters: write them into the body, as {\"ttl\":\"30s\"}",
                      OUTCOME_NOT_APPLIED);
        return false;
    }
    if (req->entity.len == 0) {
        return true;
    }
    if (!body_object_read(req->entity.base, req->entity.len, MEMBERS_MAX, ret_body, &error)) {
        body_fault_add_example(&error, "{\"ttl\":\"30s\"}");
        respond_error(req, loop, error.status, error.code, error.message, OUTCOME_NOT_APPLIED);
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
                  OUTCOME_NOT_APPLIED);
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
    if (id == 0) {
        id_refuse(req, loop);
        return false;
    }
    *ret_id = id;
    return true;
}

/* ---- Answers ---- */

static bool failed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        respond_replica_error(request, operation->status, operation->type != REPLICA_LEASE_GET);
    }
    return operation->status != 0;
}

static json_t *seconds(uint64_t ms)
{
    return ms % 1000 == 0 ? json_integer((json_int_t)(ms / 1000)) : json_real((double)ms / 1000);
}

static json_t *answer_new(uint64_t id, uint64_t ttl_ms)
{
    char text[LEASE_ID_BYTES];

    lease_id_print(id, text);
    return json_pack("{s:s, s:o}", "lease", text, "ttl", seconds(ttl_ms));
}

static void answer_send(struct request *request, json_t *answer)
{
    struct loop *loop = request->loop;

    respond_object(request_take(request), loop, answer, JSON_COMPACT | JSON_REAL_PRECISION(12));
}

static void set_replied(struct request *request, const struct replica_operation *operation)
{
    const struct lease *lease = request->own;

    if (!failed(request, operation)) {
        answer_send(request, answer_new(lease->id, lease->ttl_ms));
    }
}

static void renewed(struct request *request, const struct replica_operation *operation)
{
    if (!failed(request, operation)) {
        answer_send(request, answer_new(operation->lease->id, operation->lease->ttl_ms));
    }
}

static void ended(struct request *request, const struct replica_operation *operation)
{
    if (!failed(request, operation)) {
        answer_send(request, json_pack("{s:I}", "revision", (json_int_t)operation->revision));
    }
}

static json_t *key_row(const struct tiers_key *key)
{
    char text[TIERS_KEY_BYTES_MAX * 4 / 3 + 4];
    json_t *readable = json_stringn(key->bytes, key->len);

    if (readable != NULL) {
        return json_pack("{s:o}", "key", readable);
    }
    h2o_base64_encode(text, key->bytes, key->len, 0);
    return json_pack("{s:s}", "key_base64", text);
}

static void got(struct request *request, const struct replica_operation *operation)
{
    const struct replica_lease *lease = operation->lease;
    json_t *answer, *keys;

    if (failed(request, operation)) {
        return;
    }
    answer = answer_new(lease->id, lease->ttl_ms);
    keys = json_array();
    for (size_t i = 0; i < lease->n_keys; i++) {
        const struct tiers_key *key = &lease->keys[i];
        if (caller_has(request->loop, request->caller, RIGHT_READ,
                       scope_key(key->bytes, key->len))) {
            json_array_append_new(keys, key_row(key));
        }
    }
    const bool more = lease->more_keys && json_array_size(keys) == lease->n_keys;
    json_object_set_new(answer, "left", seconds(lease->left_ms));
    json_object_set_new(answer, "keys", keys);
    if (more) {
        json_object_set_new(answer, "more", json_true());
    }
    answer_send(request, answer);
}

/* ---- Requests ---- */

/* NULL: the request was answered. */
static struct request *request_of(h2o_req_t *req, struct loop *loop, const struct lease *lease)
{
    struct request *request = request_new(req, loop);

    if (request != NULL) {
        request->own = h2o_mem_alloc_pool(&req->pool, sizeof(*lease));
        memcpy(request->own, lease, sizeof(*lease));
    }
    return request;
}

static void lease_make(h2o_req_t *req, struct loop *loop)
{
    static const char *const names[] = {"ttl", "lease"};
    struct lease lease = {.id = lease_id_new()};
    struct body_object body;

    if (!lease_body_read(req, loop, names, 2, &body)) {
        return;
    }
    if (lease_id_member_read(req, loop, &body, &lease.id) &&
        lease_duration_read(req, loop, &body, "ttl", LEASE_TTL_MS_MIN, LEASE_TTL_MS_MAX,
                            &lease.ttl_ms)) {
        struct request *request;
        if (lease.ttl_ms == 0) {
            body_answer(req, loop, "the body has no ttl: {\"ttl\":\"30s\"}");
        } else if ((request = request_of(req, loop, &lease)) != NULL) {
            char text[LEASE_MAKER_TEXT_BYTES];
            lease_maker_sign(request->caller, "", text);
            request_submit(request, replica_lease_set_new(lease.id, lease.ttl_ms, text),
                           set_replied);
        }
    }
    body_object_free(&body);
}

static void use_allowed(struct request *request)
{
    const struct lease *lease = request->own;

    if (method_is(request->req, "POST")) {
        request_submit(request, replica_lease_new(REPLICA_LEASE_RENEW, lease->id), renewed);
    } else {
        request_submit(request, replica_lease_end_new(lease->id), ended);
    }
}

static void on_lease(h2o_req_t *req, struct loop *loop, uint64_t id)
{
    struct body_object body;

    if (method_is(req, "POST")) {
        if (!lease_body_read(req, loop, NULL, 0, &body)) {
            return; /* Who sends a ttl would rely on it */
        }
        body_object_free(&body);
    }
    struct request *request = request_of(req, loop, &(struct lease){.id = id});
    if (request == NULL) {
        return;
    }
    if (method_is(req, "POST") || method_is(req, "DELETE")) {
        lease_check_one(request, (struct lease_use){.lease = id}, use_allowed);
    } else {
        request_submit(request, replica_lease_new(REPLICA_LEASE_GET, id), got);
    }
}

bool lease_is_taken_here(h2o_req_t *req, struct loop *loop)
{
    loop_view_renew(loop);
    if (loop->view.role == REPLICA_LEADER || forward_wanted(req, loop)) {
        return true;
    }
    respond_redirect(req, loop);
    return false;
}

void lease_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t path_len)
{
    uint64_t id = path_len > 1 ? lease_id_read(path + 1, path_len - 1) : 0;

    if (path_len <= 1 && !method_is(req, "POST")) {
        respond_not_allowed(req, loop, "POST");
    } else if (!method_is(req, "POST") && !method_is(req, "GET") && !method_is(req, "HEAD") &&
               !method_is(req, "DELETE")) {
        respond_not_allowed(req, loop, "GET, HEAD, POST, DELETE");
    } else if (path_len > 1 && id == 0) {
        id_refuse(req, loop);
    } else if (!lease_is_taken_here(req, loop)) {
        return;
    } else if (path_len <= 1) {
        lease_make(req, loop);
    } else {
        on_lease(req, loop, id);
    }
}
