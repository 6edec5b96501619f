/* See list_usage.h: translates to kv_scan() and back. It needs no leader. Runs on the loop's thread. */
#include "api/native/list_usage.h"

#include "api/native/call.h"
#include "api/native/list_query.h"
#include "api/native/row.h"
#include "http/respond.h"
#include "json/writer.h"

/* In the request's pool. */
struct usage {
    struct runner runner; /* First */
    struct kv_scan scan;
};

static void usage_write(struct text *text, const struct kv_scan *scan)
{
    json_object_begin(text, NULL);
    for (size_t tier = 0; tier <= TIERS_TIER_COLD; tier++) {
        json_object_begin(text, row_tier_names[tier]);
        json_put_u64(text, "keys", scan->found.usage[tier].keys);
        json_put_u64(text, "bytes", scan->found.usage[tier].bytes);
        json_object_end(text);
    }
    list_next_write(text, scan);
    json_object_end(text);
}

static void usage_answer(struct runner *runner)
{
    struct text text = {0};

    if (!native_call_failed(runner, false)) {
        usage_write(&text, &((struct usage *)runner)->scan);
        native_call_answer(runner, h2o_iovec_init("", 0), kv_call_blob(&runner->call, &text),
                           h2o_iovec_init("\n", 1));
    }
}

void list_usage_endpoint(h2o_req_t *req, struct loop *loop)
{
    static const struct parameter known[] = {LIST_PREFIX, LIST_NEXT};
    static const struct parameter_list parameters = {"prefix and next", known, 2};
    static const struct uri_query own_state = {.level = URI_LEVEL_STALE};
    struct kv_scan scan = {.kind = KV_SCAN_USAGE};
    struct list_query query;

    if (!list_query_read(&parameters, req, loop, &query, NULL)) {
        return;
    }
    if (!list_query_scan(&query, h2o_mem_alloc_pool(&req->pool, query.next.n + 1), &scan)) {
        respond_error(req, loop, 400, "invalid_query", LIST_NEXT_WRONG, OUTCOME_NONE);
        return;
    }
    struct usage *usage = native_call_new(req, loop, &own_state, sizeof(*usage), usage_answer);
    if (usage == NULL) {
        return;
    }
    if (!runner_scan_admit(&usage->runner)) {
        respond_unavailable(request_take(usage->runner.request), loop, "busy", RUNNER_SCANS_BUSY,
                            OUTCOME_NONE);
        return;
    }
    usage->scan = scan;
    kv_scan(&usage->runner.call, &usage->scan);
    runner_run(&usage->runner);
}
