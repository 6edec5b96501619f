/* Consul's /v1/session/ endpoints.
 *
 * A session is stored as a lease. Without a renewal it lasts twice its TTL, as in Consul, and
 * clients rely on that. The lease's `kind` string holds the session's properties as JSON fields.
 * state/machine/session.h describes what happens to the keys of a session that ends.
 *
 * A blocking query, or poll, is a read that waits for a change after the revision ("index") that
 * the client sends. A call (struct kv_call) is one operation of the key-value core. A runner
 * executes a call for a request, and then invokes a callback.
 */
#include "api/consul/session.h"

#include "api/consul/answer.h"
#include "api/consul/call.h"
#include "api/consul/catalog/writes.h"
#include "api/consul/entry.h"
#include "api/consul/poll.h"
#include "api/consul/session_body.h"
#include "api/consul/session_id.h"
#include "base/clock.h"
#include "document/json/writer.h"
#include "front/http/endpoint.h"
#include "front/http/topics.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The most waits for a change that one blocking query may start. Each wait allocates from the
 * request's pool. At the limit the query is answered, and the client sends a new one. */
#define WAITS_MAX 64

/* ---- Sessions as JSON ---- */

/* Appends the session as a JSON object. Appends nothing if the lease is not a session. */
static void session_write(struct text *json, const struct kv_lease *lease)
{
    const uint64_t revision = lease->revision > 0 ? lease->revision : 1;
    char id[SESSION_ID_BYTES];

    if (!lease_is_session(lease)) {
        return;
    }
    session_id_print(lease->id, id);
    json_object_begin(json, NULL);
    json_put_string(json, "ID", id);
    text_add(json, lease->kind.at, lease->kind.n);
    if (lease->maker.n > 0) {
        text_add_string(json, ",\"User\":");
        entry_write_key(json, lease->maker.at, lease->maker.n);
    }
    json_put_u64(json, "CreateIndex", revision);
    json_put_u64(json, "ModifyIndex", revision);
    json_object_end(json);
}

/* The state of a request about sessions. Allocated in the request's pool. */
struct session {
    struct poll poll;
    struct loop *loop;
    uint64_t lease;
    const char *id; /* The session id or node name from the path */
    /* The text by which a list is filtered by node: the list shows only sessions whose JSON
     * contains it. Empty if the list shows all sessions. */
    struct text node;
    /* The latest revision at which any session was created or ended. stamp_note() records it before
     * the sessions are read. */
    uint64_t stamp;
    unsigned n_waits;
};

static struct session *session_of(const struct kv_call *call)
{
    struct poll *poll = call->context;

    return container_of(poll, struct session, poll);
}

static void session_disposed(void *pointer)
{
    free(((struct session *)pointer)->node.bytes);
}

/* Runs the prepared call, and then `done`. A read uses this node's local state without asking the
 * leader: where necessary, the poll or an earlier write has already brought that state up to date.
 */
static void run(struct runner *runner, runner_done *done)
{
    runner->call.freshness = (struct kv_freshness){.level = KV_STALE};
    runner->done = done;
    runner_run(runner);
}

static void sessions_send(struct runner *runner, const struct kv_lease *leases, size_t n)
{
    const struct session *session = session_of(&runner->call);
    const struct poll *poll = &session->poll;
    const struct text *node = &session->node;
    struct text json = {.failed = node->failed};

    for (size_t i = 0; i < n; i++) {
        if (node->n == 0 ||
            memmem(leases[i].kind.at, leases[i].kind.n, node->bytes, node->n) != NULL) {
            session_write(&json, &leases[i]);
        }
    }
    answer_add_index(runner->request->req, runner->loop,
                     poll->is_over                    ? poll->options.index
                     : poll->applied > session->stamp ? poll->applied
                                                      : session->stamp);
    struct blob *blob = kv_call_blob(&runner->call, &json);
    if (blob != NULL) {
        /* Mark the response body as confidential, because clients treat session ids as secrets. */
        blob->has_secrets = true;
    }
    consul_call_answer(runner, "[", blob, "]");
}

/* ---- Blocking queries: waiting until a session is created or ends ---- */

static void stamp_note(struct session *session)
{
    session->stamp = catalog_registry_stamp(session->loop->server->options.catalog,
                                            catalog_topic(CATALOG_OF_SESSIONS, ""));
}

static void wait_ended(void *context, h2o_req_t *req, struct loop *loop, enum topic_end end)
{
    struct poll *poll = context;

    if (end == TOPIC_NO_LEADER) {
        answer_text(req, loop, 500, "No cluster leader");
    } else if (end == TOPIC_UNCHANGED) {
        poll_end(req, loop, poll);
    } else {
        poll_ask(req, loop, poll);
    }
}

/* Starts to wait if the request is a blocking query whose index is at least `changed`, the revision
 * of the last relevant change. Returns false if the caller must respond now. */
static bool wait_if_unchanged(struct runner *runner, uint64_t changed)
{
    struct session *session = session_of(&runner->call);
    struct poll *poll = &session->poll;
    const struct topic_wait wait = {.topic = catalog_topic(CATALOG_OF_SESSIONS, ""),
                                    .after = session->stamp,
                                    .until_ms = poll->until_ms,
                                    .rights = LEASE_RIGHTS_TO_LOOK,
                                    .ended = wait_ended,
                                    .context = poll};

    if (poll->options.index == 0 || poll->is_last || changed > poll->options.index ||
        ++session->n_waits > WAITS_MAX) {
        return false;
    }
    if (poll->options.index > poll->applied) {
        poll_confirm(runner);
    } else {
        topic_wait(request_take(runner->request), runner->loop, &wait);
    }
    return true;
}

/* ---- Responding to the lookup or renewal of one session ---- */

static void not_found(struct runner *runner)
{
    const struct session *session = session_of(&runner->call);

    answer_refuse(request_take(runner->request), runner->loop, 404, "Session id '%.64s' not found",
                  session->id);
}

static void found(struct runner *runner)
{
    const struct session *session = session_of(&runner->call);
    const struct kv_lease *lease = &runner->call.lease;
    const uint64_t changed = lease->exists ? lease->revision : session->stamp;
    /* Restoring a backup can bring back a session whose end the client has already seen. This node
     * tracks changes of sessions only from revision `first` on. So treat every session as if it had
     * changed at `first`: a query with an older index then returns at once. */
    const uint64_t first = catalog_registry_first(runner->loop->server->options.catalog);

    if (!consul_call_failed(runner) &&
        !wait_if_unchanged(runner, changed > first ? changed : first)) {
        sessions_send(runner, lease, lease->exists);
    }
}

static void info_read(struct runner *runner)
{
    struct session *session = session_of(&runner->call);

    stamp_note(session);
    kv_lease_find(&runner->call, session->lease);
    run(runner, found);
}

/* Responds to a renewal with the session's description. If this node has not yet applied the
 * session's creation, it first repeats the lookup as a consistent read. */
static void renewed_found(struct runner *runner)
{
    struct kv_call *call = &runner->call;

    if (call->error == KV_OK && !call->lease.exists && !call->is_confirmed) {
        call->freshness.level = KV_CONFIRMED;
        kv_lease_find(call, call->lease.id);
        runner_run(runner);
    } else {
        stamp_note(session_of(call));
        found(runner);
    }
}

static void renewed(struct runner *runner)
{
    if (consul_call_failed(runner)) {
        return;
    }
    if (runner->call.lease.exists) {
        kv_lease_find(&runner->call, runner->call.lease.id);
        run(runner, renewed_found);
    } else {
        not_found(runner);
    }
}

/* ---- Listing sessions ---- */

static void listed(struct runner *runner)
{
    if (!consul_call_failed(runner)) {
        sessions_send(runner, runner->call.leases, runner->call.n_leases);
    }
}

static void list_read(struct runner *runner)
{
    struct session *session = session_of(&runner->call);

    stamp_note(session);
    if (wait_if_unchanged(runner, session->stamp)) {
        return;
    }
    if (!kv_has(&runner->call, LEASE_RIGHTS, LEASE_ALL_KEYS)) {
        answer_add_filtered(runner->request->req);
    }
    kv_lease_list(&runner->call, false);
    run(runner, listed);
}

/* ---- Completing a request that destroys a session ---- */

/* Continues a destroy request after the lease was revoked.
 *
 * The leader releases the session's keys in the background, and a revoke succeeds as long as such
 * keys remain. So the revoke is repeated until it fails, and the client then reads all keys as
 * unlocked. In case a disk is slow, the repetition stops after half of the request timeout.
 */
static void ended(struct runner *runner)
{
    struct kv_call *call = &runner->call;
    const uint64_t took_ms = (clock_now_us() - runner->request->began_us) / 1000;

    if (call->error == KV_OK && took_ms < runner->loop->server->options.request_timeout_ms / 2) {
        kv_lease_revoke(call, call->lease.id);
        runner_run(runner);
    } else if ((call->error == KV_REPLICA && call->cause == REPLICA_NO_LEASE) ||
               !consul_call_failed(runner)) {
        answer_bool(runner, true);
    }
}

/* ---- Creating a session ---- */

static void bound(struct runner *runner)
{
    char id[SESSION_ID_BYTES];

    if (!catalog_write_failed(runner)) {
        session_id_print(runner->call.lease.id, id);
        answer_value(request_take(runner->request), runner->loop, json_pack("{s:s}", "ID", id));
    }
}

static void created(struct runner *runner)
{
    if (runner->call.error == KV_TOO_LARGE) {
        answer_text(request_take(runner->request), runner->loop, 400,
                    "The session's name and checks are too long");
    } else if (!consul_call_failed(runner)) {
        catalog_session_bind(runner);
        run(runner, bound);
    }
}

static void session_create(struct runner *runner)
{
    struct request *request = runner->request;
    struct loop *loop = runner->loop;
    struct builder builder = {.pool = &request->req->pool};
    struct session_body body;

    session_body_read(&builder, request->req->entity, loop->server->options.name, &body);
    if (builder.status != 0) {
        answer_text(request_take(request), loop, builder.status, builder.error);
        return;
    }
    kv_lease_grant(
        &runner->call,
        &(struct kv_grant){.id = session_lease_new(),
                           .ttl_ms = body.ttl_ms > 0 ? 2 * body.ttl_ms : KV_LEASE_MS_FOREVER,
                           .kind = body.text,
                           .deletes = body.deletes,
                           .delay_ms = body.delay_ms});
    run(runner, created);
}

/* ---- Starting to renew or destroy a session ---- */

static void session_renew(struct runner *runner)
{
    const struct session *session = session_of(&runner->call);

    if (session->lease == 0) {
        not_found(runner);
        return;
    }
    runner->request->renews = true;
    kv_lease_renew(&runner->call, session->lease);
    run(runner, renewed);
}

static void session_destroy(struct runner *runner)
{
    kv_lease_revoke(&runner->call, session_of(&runner->call)->lease);
    run(runner, ended);
}

/* ---- Endpoints ---- */

/* Allocates the request's state, and decodes the session id or node name in `rest`. If that is
 * empty or malformed, sends 400 with the text `missing`, and returns NULL. Pass NULL for `missing`
 * if the path has no such argument. */
static struct session *session_new(h2o_req_t *req, struct loop *loop, const char *rest,
                                   size_t length, const char *missing)
{
    const h2o_iovec_t argument = endpoint_path_decode(req, rest, length);

    if (missing != NULL && argument.len == 0) {
        answer_text(req, loop, 400, missing);
        return NULL;
    }
    struct session *session = h2o_mem_alloc_shared(&req->pool, sizeof(*session), session_disposed);
    *session = (struct session){.loop = loop,
                                .id = argument.base,
                                .lease = session_id_read(argument.base, strlen(argument.base))};
    return session;
}

/* Starts a read, which may block. Does nothing if `session` is NULL: session_new() has then sent an
 * error response. */
static void read_start(h2o_req_t *req, struct session *session, runner_done *read)
{
    if (session != NULL) {
        session->poll.read = read;
        poll_begin(req, session->loop, &session->poll);
    }
}

static void write_start(h2o_req_t *req, struct session *session, runner_done *begin)
{
    struct runner *runner;

    if (session != NULL && query_check(req, session->loop) &&
        (runner = consul_call_new(req, session->loop, NULL, sizeof(*runner), begin)) != NULL) {
        runner->call.context = &session->poll;
        begin(runner);
    }
}

void session_create_endpoint(h2o_req_t *req, struct loop *loop)
{
    write_start(req, session_new(req, loop, "", 0, NULL), session_create);
}

void session_renew_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length)
{
    write_start(req, session_new(req, loop, rest, length, "Missing session"), session_renew);
}

void session_destroy_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length)
{
    write_start(req, session_new(req, loop, rest, length, "Missing session"), session_destroy);
}

void session_info_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length)
{
    read_start(req, session_new(req, loop, rest, length, "Missing session"), info_read);
}

void session_list_endpoint(h2o_req_t *req, struct loop *loop)
{
    read_start(req, session_new(req, loop, "", 0, NULL), list_read);
}

void session_node_endpoint(h2o_req_t *req, struct loop *loop, const char *rest, size_t length)
{
    struct session *session = session_new(req, loop, rest, length, "Missing node name");

    if (session != NULL) {
        text_add_string(&session->node, ",\"Node\":");
        entry_write_key(&session->node, session->id, strlen(session->id));
    }
    read_start(req, session, list_read);
}
