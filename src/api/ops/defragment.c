/* Serves POST /defragment, which returns unused disk space to the file system. Runs on the loop's
 * thread. */
#include "api/ops/defragment.h"

#include "base/clock.h"
#include "front/http/call_error.h"
#include "front/http/endpoint.h"
#include "front/http/request.h"
#include "front/http/respond.h"
#include "front/loop/defragment.h"
#include "tiers/defragment.h"

#include <jansson.h>

struct defragment {
    struct runner runner;
    struct defragment_usage before;
    uint64_t began_ms;
};

static json_t *usage_json(struct defragment_usage usage)
{
    return json_pack("{s:I,s:I,s:I}", "bytes",
                     (json_int_t)usage.warm_bytes + (json_int_t)usage.cold_bytes, "warm_bytes",
                     (json_int_t)usage.warm_bytes, "cold_bytes", (json_int_t)usage.cold_bytes);
}

struct failure {
    int status;
    const char *code, *message;
};

static struct failure failure_of(int error)
{
    switch (error) {
    case TIERS_BUSY:
        return (struct failure){
            503, "busy",
            "a backup or a state transfer needs the files: try again after it. An "
            "interrupted backup keeps them for backup-keep"};
    case TIERS_NO_SPACE:
        return (struct failure){
            507, "no_space", "a disk has no room to rewrite the data: add space, or delete keys"};
    case TIERS_CORRUPT:
        return (struct failure){500, "corrupt",
                                "a damaged file could not be rewritten: see the node's log"};
    case TIERS_INVALID:
        return (struct failure){503, "storage",
                                "the node has no such ticket: begin again after a restart"};
    default:
        return (struct failure){503, "storage", tiers_strerror(error)};
    }
}

static void done(struct runner *runner)
{
    const struct defragment *defragment = container_of(runner, struct defragment, runner);
    struct loop *loop = runner->loop;

    if (runner->call.error != KV_OK) {
        call_error_respond(runner, false);
        return;
    }
    if (runner->call.status != 0) {
        const struct failure failure = failure_of(runner->call.status);
        respond_error(request_take(runner->request), loop, failure.status, failure.code,
                      failure.message, RESPOND_OUTCOME_NONE);
        return;
    }
    json_t *object = json_pack("{s:s,s:o,s:o,s:I}", "id", loop->server->options.name, "before",
                               usage_json(defragment->before), "after",
                               usage_json(defragment_usage_of(runner->call.tiers)), "took_ms",
                               (json_int_t)(clock_now_ms() - defragment->began_ms));
    respond_object(request_take(runner->request), loop, object, JSON_COMPACT);
}

static enum kv_step ended(struct kv_call *)
{
    return KV_STEP_DONE;
}

void defragment_endpoint(const struct write_request *write)
{
    struct defragment *defragment =
        endpoint_runner_new(write->req, write->loop, RUNNER_OWNER_BYTES(defragment), done);
    if (defragment != NULL) {
        defragment->before = defragment_usage_of(write->loop->server->options.tiers);
        defragment->began_ms = clock_now_ms();
        defragment_begin(&defragment->runner.call, ended);
        runner_run(&defragment->runner);
    }
}

void defragment_report(struct report *report)
{
    static const struct parameter known[] = {{"ticket", PARAMETER_NUMBER, 0, 1, INT64_MAX, NULL}};
    static const struct parameter_list parameters = {"node and ticket", known, 1};
    const struct front_server_options *options = &report->loop->server->options;
    uint64_t ticket = 0;

    if (!report_query_read(report, &parameters, &ticket, sizeof(ticket), NULL)) {
        return;
    }
    int status = 0;
    if (ticket != 0) {
        status = tiers_defragment_status(options->tiers, ticket);
    }
    if (status != 0 && status != TIERS_PENDING) {
        const struct failure failure = failure_of(status);
        report_error(report, failure.status, failure.code, failure.message);
        return;
    }
    json_t *usage = NULL;
    if (status == 0) {
        usage = usage_json(defragment_usage_of(options->tiers));
    }
    const char *when = ticket != 0 ? "after" : "before";
    if (ticket == 0) {
        ticket = tiers_defragment(options->tiers);
    }
    report_object(
        report,
        json_pack("{s:s,s:I,s:o*}", "id", options->name, "ticket", (json_int_t)ticket, when, usage),
        JSON_COMPACT);
}
