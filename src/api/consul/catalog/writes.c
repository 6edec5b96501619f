/* Writes to the service catalog: checks the caller's rights, submits the builder's steps as one
 * command, and turns a refusal into Consul's error. If the catalog has changed so that the command
 * affects services that were not checked, the write starts again, for at most ATTEMPTS_MAX
 * attempts.
 *
 * A heartbeat that changes no status is not written to the Raft log. If the heartbeat's status
 * equals the one in this node's catalog, the node only asks the leader to renew the check's TTL
 * timer. The renewal fails if the status has changed meanwhile (state/catalog/catalog_txn.h), and
 * the heartbeat is then logged. A critical check has no TTL timer to renew. Before the node
 * acknowledges an unlogged heartbeat, it compares the status again in a linearizable read.
 * A check's first note is logged at once, and later ones as core/checks/notes.h describes.
 *
 * A heartbeat is a client's report of the status of a TTL check. To bind a session means to make it
 * end when its node or one of its health checks fails.
 *
 * builder.h defines the terms.
 */
#include "api/consul/catalog/writes.h"

#include "api/consul/answer.h"
#include "api/consul/call.h"
#include "api/consul/catalog/access_check.h"
#include "api/consul/catalog/agent.h"
#include "api/consul/catalog/registration.h"
#include "api/consul/decode.h"
#include "core/checks/notes.h"
#include "front/loop/caller.h"
#include "state/catalog/registry.h"

#define ATTEMPTS_MAX 8

/* The state of one write, to which call->context points. Allocated in the request's pool. */
struct writing {
    struct builder builder;
    /* The number of steps that came from the request. The check of the caller's rights may append
     * one more step, which lists the services that were checked; that step is not counted. */
    size_t n_steps;
    unsigned attempts;
    bool says_true;
    /* A TTL check's timer is implemented as a lease. This is the id of the lease that this
     * heartbeat has renewed, or 0 if it has renewed none. */
    uint64_t renewed;
    uint64_t lease; /* The session's lease, if the write binds a new session; else 0 */
};

/* Sets the builder's error to Consul's status and message for a refused step. */
static void refusal_explain(struct builder *builder, size_t step, enum catalog_refusal refusal)
{
    const struct catalog_item item = builder_step_item(builder, step);
    switch (refusal) {
    case CATALOG_NO_NODE:
        builder_fail(builder, 500, "Missing node registration");
        break;
    case CATALOG_NO_SERVICE:
        if (item.kind == CATALOG_SERVICE) {
            builder_fail(builder, 404, "Unknown service ID \"%s\" on node %s", item.id, item.node);
        } else {
            builder_fail(builder, 500, "ServiceID \"%s\" does not exist", item.service);
        }
        break;
    case CATALOG_NO_CHECK:
        if (item.kind == CATALOG_SESSION_CHECK) {
            builder_fail(builder, 500, "Missing check '%s' registration", item.id);
        } else {
            builder_fail(builder, 404, "Unknown check ID \"%s\" on node %s", item.id, item.node);
        }
        break;
    case CATALOG_NO_TTL:
        builder_fail(builder, 500, "CheckID \"%s\" does not have associated TTL", item.id);
        break;
    case CATALOG_IS_CRITICAL:
        builder_fail(builder, 500, "Check '%s' is in critical state", item.id);
        break;
    case CATALOG_TOO_MANY_CHECKS:
        builder_fail(builder, 400, "A service or a node has at most %d checks", CATALOG_CHECKS_MAX);
        break;
    case CATALOG_FULL:
        builder_fail(
            builder, 500,
            "The catalog is full: it takes at most %d MiB, and its names and tags at most %d "
            "MiB for DNS",
            (int)(CATALOG_BYTES_MAX >> 20), (int)(CATALOG_DNS_BYTES_MAX >> 20));
        break;
    case CATALOG_BEYOND_LIMIT:
        builder_fail(builder, 500, "The services of the node change too often: try again");
        break;
    default:
        if (builder_step_verb(builder, step) == CATALOG_PROBE && *item.node != '\0') {
            builder_fail(builder, 501, "HTTP, TCP and gRPC checks need version 0.3 on all members");
        }
        builder_fail(builder, 400, "Invalid registration");
    }
}

/* ---- Submitting the steps to Raft, and handling the result ---- */

static enum kv_step ended(struct kv_call *)
{
    return KV_STEP_DONE;
}

/* Ends the write. If it has failed to bind a new session, first revokes the session's lease. */
static enum kv_step writing_finish(struct kv_call *call)
{
    const struct writing *writing = call->context;
    if (writing->builder.status != 0 && writing->lease != 0) {
        return kv_submit(call, replica_lease_end_new(writing->lease), ended);
    }
    return KV_STEP_DONE;
}

static enum kv_step writing_begin(struct kv_call *call);

static enum kv_step steps_applied(struct kv_call *call)
{
    struct writing *writing = call->context;
    if (call->status == 0) {
        return KV_STEP_DONE;
    }
    if (call->status != REPLICA_REFUSED) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    if (call->reply->present == CATALOG_BEYOND_LIMIT && ++writing->attempts < ATTEMPTS_MAX) {
        /* The catalog changed after the rights were checked, so the command would have affected
         * services that were not checked. Start again: this node's catalog now includes that
         * change. */
        return writing_begin(call);
    }
    refusal_explain(&writing->builder, call->reply->refused_at,
                    (enum catalog_refusal)call->reply->present);
    return writing_finish(call);
}

static enum kv_step steps_submit(struct kv_call *call)
{
    const struct builder *builder = &((const struct writing *)call->context)->builder;
    if (builder->status != 0 || builder->steps.size == 0) {
        return writing_finish(call);
    }
    return kv_submit(call, kv_catalog_operation(builder->steps.entries, builder->steps.size),
                     steps_applied);
}

/* ---- Heartbeats ---- */

static enum kv_step timer_renewed(struct kv_call *call)
{
    if (call->status == REPLICA_NO_LEASE) {
        return steps_submit(call);
    }
    if (call->status != 0) {
        return kv_fail_with(call, KV_REPLICA, call->status);
    }
    ((struct writing *)call->context)->renewed = call->reply->lease->id;
    return writing_begin(call);
}

/* Handles a heartbeat for a check that the client's node does not have. If exactly one other
 * catalog node has a TTL check with that id, applies the heartbeat to that check. Sets the
 * builder's error if several nodes have one. */
static void redirect_heartbeat(struct builder *builder, const struct catalog *catalog)
{
    struct catalog_item report = builder_step_item(builder, 0);
    if (catalog_find(catalog, CATALOG_CHECKS, report.node, report.id) != NULL) {
        return;
    }
    const struct catalog_item *found = NULL;
    struct catalog_cursor cursor;
    catalog_seek(catalog, CATALOG_CHECKS_BY_ID, report.id, NULL, &cursor);
    for (const struct catalog_item *check; (check = catalog_next(&cursor)) != NULL;) {
        if (check->ttl_ms != 0 && found != NULL) {
            builder_fail(builder, 404,
                         "Unknown check ID \"%s\" on node %s, and several other nodes have one",
                         report.id, report.node);
            return;
        }
        found = check->ttl_ms != 0 ? check : found;
    }
    if (found != NULL) {
        report.node = found->node;
        builder->steps.size = 0;
        builder_step(builder, CATALOG_REPORT, &report);
    }
}

/* Continues a heartbeat: writes a new status to the Raft log, renews the TTL timer, or confirms
 * with the leader that this node's catalog is current. */
static enum kv_step heartbeat_take(struct kv_call *call, const struct catalog *catalog)
{
    struct writing *writing = call->context;
    const struct catalog_item report = builder_step_item(&writing->builder, 0);
    const struct catalog_item *check =
        catalog_find(catalog, CATALOG_CHECKS, report.node, report.id);
    const bool has_ttl = check != NULL && check->ttl_ms != 0;
    if (has_ttl && (notes_take(check, &report) || check->status != report.status)) {
        return steps_submit(call);
    }
    if (has_ttl && check->status != CATALOG_CRITICAL && check->lease != writing->renewed) {
        return kv_submit(call, replica_lease_new(REPLICA_LEASE_RENEW, check->lease), timer_renewed);
    }
    if (!call->is_confirmed) {
        return kv_confirm(call, writing_begin);
    }
    if (!has_ttl) {
        refusal_explain(&writing->builder, 0, check == NULL ? CATALOG_NO_CHECK : CATALOG_NO_TTL);
    }
    return KV_STEP_DONE;
}

/* ---- Checking the caller's rights, starting a write, and responding ---- */

static struct access_check access_check_of(const struct runner *runner)
{
    return (struct access_check){.grants = loop_grants(runner->loop),
                                 .identity = runner->call.identity,
                                 .agent = catalog_agent(runner->request->req, runner->loop),
                                 .replica = runner->call.replica};
}

static enum kv_step writing_decide(struct kv_call *call, const struct catalog *catalog)
{
    struct writing *writing = call->context;
    struct builder *builder = &writing->builder;
    const bool is_heartbeat =
        builder->status == 0 && builder_step_verb(builder, 0) == CATALOG_REPORT;
    if (is_heartbeat && call->is_confirmed) {
        /* Look for the check on other catalog nodes only once the catalog is known to be current.
         * An outdated catalog may just lack the client's own check. */
        redirect_heartbeat(builder, catalog);
    }
    builder->steps.size = writing->n_steps;
    if (builder->status == 0 && !kv_has(call, GRANTS_RIGHT_WRITE, SERVICES_ALL)) {
        struct access_check access = access_check_of(runner_of(call));
        if (!access_check_steps(&access, catalog, builder)) {
            if (!call->is_confirmed) {
                return kv_confirm(call, writing_begin);
            }
            if (!kv_permit(call, GRANTS_RIGHT_WRITE, access.lacking)) {
                return KV_STEP_DONE;
            }
            return kv_fail(call, KV_DENIED);
        }
    }
    if (is_heartbeat && builder->status == 0) {
        return heartbeat_take(call, catalog);
    }
    return steps_submit(call);
}

static enum kv_step writing_begin(struct kv_call *call)
{
    struct catalog catalog;
    catalog_registry_read(runner_of(call)->loop->server->options.catalog, &catalog);
    const enum kv_step step = writing_decide(call, &catalog);
    catalog_free(&catalog);
    return step;
}

bool catalog_write_failed(struct runner *runner)
{
    const struct builder *builder = &((const struct writing *)runner->call.context)->builder;
    if (builder->status == 0) {
        return consul_call_failed(runner);
    }
    answer_text(request_take(runner->request), runner->loop, builder->status, builder->error);
    return true;
}

static void written(struct runner *runner)
{
    if (catalog_write_failed(runner)) {
        return;
    }
    if (((const struct writing *)runner->call.context)->says_true) {
        answer_bool(runner, true);
    } else {
        answer_text(request_take(runner->request), runner->loop, 200, "");
    }
}

void catalog_serve_write(h2o_req_t *req, struct loop *loop, const struct builder *builder,
                         bool says_true)
{
    struct runner *runner;
    builder_release(builder);
    if (query_check(req, loop) &&
        (runner = consul_call_new(req, loop, NULL, sizeof(*runner), written)) != NULL) {
        struct writing *writing = h2o_mem_alloc_pool(&req->pool, sizeof(*writing));
        *writing = (struct writing){
            .builder = *builder, .n_steps = builder->steps.size, .says_true = says_true};
        runner->call.context = writing;
        runner->call.resume = writing_begin;
        runner_run(runner);
    }
}

/* Sets the builder's error if the session names a check that the caller may not read. The error is
 * the same as for a check that does not exist. */
static void session_checks_verify(const struct runner *runner, struct builder *builder)
{
    struct catalog catalog;
    catalog_registry_read(runner->loop->server->options.catalog, &catalog);
    const struct access_check access = access_check_of(runner);
    const size_t step = access_check_session(&access, &catalog, builder);
    if (step != SIZE_MAX) {
        refusal_explain(builder, step, CATALOG_NO_CHECK);
    }
    catalog_free(&catalog);
}

void catalog_session_bind(struct runner *runner)
{
    h2o_req_t *req = runner->request->req;
    struct writing *writing = h2o_mem_alloc_pool(&req->pool, sizeof(*writing));
    *writing = (struct writing){.builder.pool = &req->pool, .lease = runner->call.lease.id};
    registration_of_session(&writing->builder, decode_body(&writing->builder, req->entity),
                            catalog_agent(req, runner->loop), runner->loop->server->options.name,
                            writing->lease);
    builder_release(&writing->builder);
    if (writing->builder.steps.size > 0) {
        session_checks_verify(runner, &writing->builder);
    }
    runner->call.context = writing;
    runner->call.resume = steps_submit;
}
