/* Serves GET /lease and GET /lock: gets a page of leases or held locks from core/kv/lease/lease_list.h, and
 * sends it as JSON. Runs on the loop's thread. */
#include "api/native/list_leases.h"

#include "api/native/call.h"
#include "api/native/lease.h"
#include "api/native/list_query.h"
#include "core/kv/lease/lease_list.h"
#include "document/json/writer.h"
#include "front/http/respond.h"

/* The state of one request. It is allocated in the request's memory pool. */
struct list {
    struct runner runner;
    union {
        struct kv_leases leases;
        struct kv_locks locks;
    };
};

static void lease_write(struct text *text, const struct kv_lease *lease)
{
    lease_id_write(text, "lease", lease->id);
    if (lease->ttl_ms > 0 && lease->ttl_ms != KV_LEASE_MS_FOREVER) {
        lease_seconds_write(text, "ttl", lease->ttl_ms);
        lease_seconds_write(text, "left", lease->left_ms);
    }
}

static void members_send(struct runner *runner, struct text *text)
{
    native_call_answer(runner, h2o_iovec_init("{", 1), kv_call_blob(&runner->call, text),
                       h2o_iovec_init("}\n", 2));
}

/* clang-format off */
#define LIMIT {"limit", PARAMETER_NUMBER, LIST_MEMBER(limit), 1, LIST_SCAN_LIMIT_MAX, "a number from 1 to 1000"}
/* clang-format on */

/* ---- Leases ---- */

static void leases_answer(struct runner *runner)
{
    const struct kv_call *call = &runner->call;
    const uint64_t next = container_of(runner, struct list, runner)->leases.next;
    struct text text = {0};

    if (native_call_failed(runner, false)) {
        return;
    }
    json_array_begin(&text, "leases");
    for (size_t i = 0; i < call->n_leases; i++) {
        const struct kv_lease *lease = &call->leases[i];
        if (lease->exists) {
            json_object_begin(&text, NULL);
            lease_write(&text, lease);
            json_put_bytes(&text, "owner", lease->maker.at, lease->maker.n);
            json_put_u64(&text, "keys", lease->n_keys);
            json_object_end(&text);
        }
    }
    json_array_end(&text);
    if (next != 0) {
        lease_id_write(&text, "next", next);
    }
    members_send(runner, &text);
}

void list_leases_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const struct parameter known[] = {{"next", PARAMETER_NUMBER, LIST_MEMBER(lease), 1,
                                              UINT64_MAX, "the one of the answer before"},
                                             LIMIT,
                                             LIST_LEVEL,
                                             LIST_PEEK};
    static const struct parameter_list parameters = {"limit, next and level", known,
                                                     sizeof(known) / sizeof(known[0])};
    struct list_query query;
    struct list *list;

    if (list_query_read(&parameters, req, loop, &query, NULL) &&
        (list = native_call_new(req, loop, &query.usual, RUNNER_OWNER_BYTES(list),
                                leases_answer)) != NULL) {
        list->leases.from = query.lease;
        list->leases.limit = query.limit > 0 ? query.limit : LIST_SCAN_LIMIT_DEFAULT;
        kv_leases(&list->runner.call, &list->leases);
        runner_run(&list->runner);
    }
}

/* ---- Locks ---- */

static void locks_answer(struct runner *runner)
{
    const struct kv_call *call = &runner->call;
    const struct kv_scan *scan = &container_of(runner, struct list, runner)->locks.scan;
    struct text text = {0};

    if (native_call_failed(runner, false)) {
        return;
    }
    json_array_begin(&text, "locks");
    for (size_t i = 0; i < call->n_leases; i++) {
        const struct kv_row *row = &scan->found.rows.rows[i];
        if (call->leases[i].exists) {
            json_object_begin(&text, NULL);
            json_put_bytes(&text, "key", row->key.at, row->key.n);
            json_put_bytes(&text, "value", row->value.at, row->value.n);
            json_put_u64(&text, "token", row->claims.lock_token);
            lease_write(&text, &call->leases[i]);
            json_object_end(&text);
        }
    }
    json_array_end(&text);
    list_next_write(&text, scan);
    members_send(runner, &text);
}

void list_locks_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const struct parameter known[] = {LIST_PREFIX, LIMIT, LIST_NEXT, LIST_LEVEL, LIST_PEEK};
    static const struct parameter_list parameters = {"prefix, limit, next and level", known,
                                                     sizeof(known) / sizeof(known[0])};
    struct list_query query;
    struct kv_scan scan = {0};
    struct list *list;

    if (!list_query_read(&parameters, req, loop, &query, NULL)) {
        return;
    }
    if (!list_query_scan(&query, h2o_mem_alloc_pool(&req->pool, query.next.n + 1), &scan)) {
        respond_error(req, loop, 400, "invalid_query", LIST_NEXT_WRONG, RESPOND_OUTCOME_NONE);
    } else if ((list = native_call_new(req, loop, &query.usual, RUNNER_OWNER_BYTES(list),
                                       locks_answer)) != NULL) {
        list->locks.scan = scan;
        kv_locks(&list->runner.call, &list->locks);
        runner_run(&list->runner);
    }
}
