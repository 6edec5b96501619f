/* See writes.h.
 *
 * A heartbeat that changes no status is not logged. If this node sees the same status, it asks the leader
 * to renew the check's timer. That fails if the status has changed meanwhile (naming/catalog_txn.h). A critical
 * check has no such timer. In either case the node looks again after a read index, before it answers. */
#include "api/consul/naming/writes.h"

#include "api/consul/answer.h"
#include "api/consul/naming/access_check.h"
#include "api/consul/naming/agent.h"
#include "api/consul/naming/registration.h"
#include "api/consul/query.h"
#include "front/caller.h"
#include "http/request.h"
#include "naming/registry.h"

#define ATTEMPTS_MAX 8

/* In the request's pool. */
struct writing {
    struct form form;
    size_t n_steps; /* Without the one that access_check_steps() adds */
    unsigned attempts;
    bool says_true;
    bool is_current;  /* This node has applied all that was committed when the request came */
    uint64_t renewed; /* The timer that a heartbeat has renewed; 0: none */
    /* Of a session */
    uint64_t lease;
    void (*bound)(struct request *request);
    void *own; /* The request's, which comes back */
};

static void refusal_explain(struct form *form, size_t step, enum naming_refusal refusal)
{
    const struct naming_item item = form_step_item(form, step);
    switch (refusal) {
    case NAMING_NO_NODE:
        form_fail(form, 500, "Missing node registration");
        break;
    case NAMING_NO_SERVICE:
        if (item.kind == NAMING_SERVICE) {
            form_fail(form, 404, "Unknown service ID \"%s\" on node %s", item.id, item.node);
        } else {
            form_fail(form, 500, "ServiceID \"%s\" does not exist", item.service);
        }
        break;
    case NAMING_NO_CHECK:
        if (item.kind == NAMING_SESSION_CHECK) {
            form_fail(form, 500, "Missing check '%s' registration", item.id);
        } else {
            form_fail(form, 404, "Unknown check ID \"%s\" on node %s", item.id, item.node);
        }
        break;
    case NAMING_NO_TTL:
        form_fail(form, 500, "CheckID \"%s\" does not have associated TTL", item.id);
        break;
    case NAMING_IS_CRITICAL:
        form_fail(form, 500, "Check '%s' is in critical state", item.id);
        break;
    case NAMING_TOO_MANY_CHECKS:
        form_fail(form, 400, "A service or a node has at most %d checks", NAMING_CHECKS_MAX);
        break;
    case NAMING_FULL:
        form_fail(form, 500, "The catalog is full: it takes at most %d MiB",
                  (int)(NAMING_BYTES_MAX >> 20));
        break;
    case NAMING_BEYOND_LIMIT:
        form_fail(form, 500, "The services of the node change too often: try again");
        break;
    default:
        if (form_step_verb(form, step) == NAMING_PROBE && *item.node != '\0') {
            form_fail(form, 501, "HTTP, TCP and gRPC checks need version 0.3 on all members");
        }
        form_fail(form, 400, "Invalid registration");
    }
}

/* ---- Commands ---- */

static struct replica_operation *forwarded(struct replica_operation *operation)
{
    if (operation != NULL) {
        operation->forward = true;
    }
    return operation;
}

static void error_answer(struct request *request, const struct replica_operation *operation)
{
    const struct form *form = &((struct writing *)request->own)->form;
    struct loop *loop = request->loop;
    (void)operation;
    answer_text(request_take(request), loop, form->status, form->error);
}

static void writing_finish(struct request *request)
{
    const struct writing *writing = request->own;
    struct loop *loop = request->loop;
    if (writing->form.status != 0 && writing->lease != 0) {
        request_submit(request, forwarded(replica_lease_end_new(writing->lease)), error_answer);
    } else if (writing->form.status != 0) {
        error_answer(request, NULL);
    } else if (writing->bound != NULL) {
        request->own = writing->own;
        writing->bound(request);
    } else if (writing->says_true) {
        answer_bool(request_take(request), loop, true);
    } else {
        answer_text(request_take(request), loop, 200, "");
    }
}

static void writing_begin(struct request *request);

static void steps_applied(struct request *request, const struct replica_operation *operation)
{
    struct writing *writing = request->own;
    if (operation->status == REPLICA_REFUSED && operation->present == NAMING_BEYOND_LIMIT &&
        ++writing->attempts < ATTEMPTS_MAX) {
        writing_begin(request); /* This node has applied what came in between */
        return;
    }
    if (operation->status == REPLICA_REFUSED) {
        refusal_explain(&writing->form, operation->refused_at,
                        (enum naming_refusal)operation->present);
    } else if (operation->status != 0) {
        answer_replica_error(request, operation->status);
        return;
    }
    writing_finish(request);
}

static void steps_submit(struct request *request)
{
    const struct form *form = &((struct writing *)request->own)->form;
    if (form->status != 0 || form->steps.size == 0) {
        writing_finish(request);
        return;
    }
    struct replica_operation *operation =
        kv_catalog_operation(form->steps.entries, form->steps.size);
    request_submit(request, forwarded(operation), steps_applied);
}

/* ---- Heartbeats ---- */

static void state_confirmed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status != 0) {
        answer_replica_error(request, operation->status);
        return;
    }
    ((struct writing *)request->own)->is_current = true;
    writing_begin(request);
}

static void timer_renewed(struct request *request, const struct replica_operation *operation)
{
    if (operation->status == REPLICA_NO_LEASE) {
        steps_submit(request);
    } else if (operation->status != 0) {
        answer_replica_error(request, operation->status);
    } else {
        ((struct writing *)request->own)->renewed = operation->lease->id;
        writing_begin(request);
    }
}

/* If the client's node lacks the check, the heartbeat is for the only TTL check with that id. */
static void heartbeat_direct(struct form *form, const struct naming_catalog *catalog)
{
    struct naming_item report = form_step_item(form, 0);
    if (naming_find(catalog, NAMING_CHECKS, report.node, report.id) != NULL) {
        return;
    }
    const struct naming_item *found = NULL;
    struct naming_cursor cursor;
    naming_seek(catalog, NAMING_CHECKS_BY_ID, report.id, NULL, &cursor);
    for (const struct naming_item *check; (check = naming_next(&cursor)) != NULL;) {
        if (check->ttl_ms != 0 && found != NULL) {
            form_fail(form, 404,
                      "Unknown check ID \"%s\" on node %s, and several other nodes have one",
                      report.id, report.node);
            return;
        }
        found = check->ttl_ms != 0 ? check : found;
    }
    if (found != NULL) {
        report.node = found->node;
        form->steps.size = 0;
        form_step(form, NAMING_REPORT, &report);
    }
}

static void heartbeat_take(struct request *request, const struct naming_catalog *catalog)
{
    struct writing *writing = request->own;
    const struct naming_item report = form_step_item(&writing->form, 0);
    const struct naming_item *check = naming_find(catalog, NAMING_CHECKS, report.node, report.id);
    const bool has_ttl = check != NULL && check->ttl_ms != 0;
    if (has_ttl && check->status != report.status) {
        steps_submit(request);
    } else if (has_ttl && check->status != NAMING_CRITICAL && check->lease != writing->renewed) {
        request_submit(request, forwarded(replica_lease_new(REPLICA_LEASE_RENEW, check->lease)),
                       timer_renewed);
    } else if (!writing->is_current) {
        request_submit_consistent(request, state_confirmed);
    } else {
        if (!has_ttl) {
            refusal_explain(&writing->form, 0, check == NULL ? NAMING_NO_CHECK : NAMING_NO_TTL);
        }
        writing_finish(request);
    }
}

/* ---- Requests ---- */

static struct access_check permit_of(const struct request *request)
{
    return (struct access_check){.grants = loop_grants(request->loop),
                                 .identity = &request->caller->identity,
                                 .agent = naming_agent(request->req, request->loop),
                                 .replica = request->loop->server->options.replica};
}

/* False: the request was answered, or begins again later. */
static bool writing_may(struct request *request, const struct naming_catalog *catalog)
{
    struct writing *writing = request->own;
    struct loop *loop = request->loop;
    writing->form.steps.size = writing->n_steps;
    if (writing->form.status != 0 || caller_has(loop, request->caller, RIGHT_WRITE, SERVICES_ALL)) {
        return true;
    }
    struct access_check access = permit_of(request);
    if (access_check_steps(&access, catalog, &writing->form)) {
        return true;
    }
    if (!writing->is_current) {
        request_submit_consistent(request, state_confirmed);
        return false;
    }
    const enum verdict verdict = caller_check(loop, request->caller, RIGHT_WRITE, access.lacking);
    caller_refuse(request_take(request), loop, verdict, RIGHT_WRITE);
    return false;
}

static void writing_begin(struct request *request)
{
    struct writing *writing = request->own;
    struct form *form = &writing->form;
    struct naming_catalog catalog;
    naming_registry_read(request->loop->server->options.naming, &catalog);
    /* A node that lags may lack the client's own check. */
    if (writing->is_current && form->status == 0 && form_step_verb(form, 0) == NAMING_REPORT) {
        heartbeat_direct(form, &catalog);
    }
    if (writing_may(request, &catalog)) {
        if (form->status == 0 && form_step_verb(form, 0) == NAMING_REPORT) {
            heartbeat_take(request, &catalog);
        } else {
            steps_submit(request);
        }
    }
    naming_catalog_free(&catalog);
}

void naming_write(h2o_req_t *req, struct loop *loop, const struct form *form, bool says_true)
{
    form_release(form);
    struct request *request = query_check(req, loop) ? request_new(req, loop) : NULL;
    if (request == NULL) {
        return;
    }
    struct writing *writing = h2o_mem_alloc_pool(&req->pool, sizeof(*writing));
    *writing = (struct writing){.form = *form, .n_steps = form->steps.size, .says_true = says_true};
    request->own = writing;
    writing_begin(request);
}

/* A check that the caller may not read is refused as an absent one. */
static void session_checks_verify(struct request *request, struct form *form)
{
    struct naming_catalog catalog;
    naming_registry_read(request->loop->server->options.naming, &catalog);
    const struct access_check access = permit_of(request);
    const size_t step = access_check_session(&access, &catalog, form);
    if (step != SIZE_MAX) {
        refusal_explain(form, step, NAMING_NO_CHECK);
    }
    naming_catalog_free(&catalog);
}

void naming_session_bind(struct request *request, uint64_t lease,
                         void (*bound)(struct request *request))
{
    h2o_req_t *req = request->req;
    struct writing *writing = h2o_mem_alloc_pool(&req->pool, sizeof(*writing));
    *writing = (struct writing){
        .form.pool = &req->pool, .lease = lease, .bound = bound, .own = request->own};
    request->own = writing;
    registration_of_session(&writing->form, form_parse(&writing->form, req->entity),
                            naming_agent(req, request->loop), request->loop->server->options.name,
                            lease);
    form_release(&writing->form);
    if (writing->form.steps.size > 0) {
        session_checks_verify(request, &writing->form);
    }
    steps_submit(request);
}
