/* Serves GET /tiers/usage: sums up a prefix's keys and bytes by tier with kv_scan(). The scan is
 * local, and needs no leader. Runs on the loop's thread. */
#include "api/native/list_usage.h"

#include "api/native/list_query.h"
#include "api/native/row.h"
#include "document/json/writer.h"

/* The state of one request, allocated in report->pool. `report` holds the request's query, and is
 * used to send the response. */
struct usage {
    struct runner runner;
    struct report *report;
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
    const struct kv_call *call = &runner->call;
    struct report *report = container_of(runner, struct usage, runner)->report;
    struct text text = {0};

    switch (call->error) {
    case KV_OK:
        usage_write(&text, &container_of(runner, struct usage, runner)->scan);
        kv_call_answered(&runner->call);
        report_text(report, &text);
        break;
    case KV_DENIED:
    case KV_UNKNOWN_CALLER:
        report_refuse(report,
                      call->error == KV_DENIED ? GRANTS_VERDICT_DENIED : GRANTS_VERDICT_UNKNOWN,
                      call->rights_lacked);
        break;
    case KV_TIERS:
        report_error(report, 503, call->cause == TIERS_BUSY ? "busy" : "storage",
                     tiers_strerror(call->cause));
        break;
    case KV_REPLICA:
        report_error(report, 503, call->cause == REPLICA_NO_LEADER ? "no_leader" : "busy",
                     replica_strerror(call->cause));
        break;
    default:
        report_error(report, 503, "busy", "there is no memory for the scan (buffers_bytes_max)");
    }
}

void list_usage_report(struct report *report)
{
    static const struct parameter known[] = {LIST_PREFIX, LIST_NEXT};
    static const struct parameter_list parameters = {"prefix, next and node", known, 2};
    struct kv_scan scan = {.kind = KV_SCAN_USAGE};
    struct list_query query = {.prefix.bytes = ""};

    if (!report_query_read(report, &parameters, &query, sizeof(query), NULL)) {
        return;
    }
    if (!list_query_scan(&query, h2o_mem_alloc_pool(report->pool, query.next.n + 1), &scan)) {
        report_error(report, 400, "invalid_query", LIST_NEXT_WRONG);
        return;
    }
    struct usage *usage = report_runner_new(report, RUNNER_OWNER_BYTES(usage), usage_answer);
    if (usage == NULL) {
        return;
    }
    if (!runner_scan_admit(&usage->runner)) {
        report_error(report, 503, "busy", RUNNER_SCANS_BUSY);
        return;
    }
    usage->report = report;
    usage->scan = scan;
    usage->runner.call.freshness.level = KV_STALE;
    kv_scan(&usage->runner.call, &usage->scan);
    runner_run(&usage->runner);
}
