/* See defragment.h. Runs on the loop's thread. */
#include "api/ops/defragment.h"

#include "base/clock.h"
#include "front/http/call_error.h"
#include "front/http/request.h"
#include "front/http/respond.h"
#include "front/loop/defragment.h"

#include <jansson.h>

struct defragment {
    struct runner runner; /* First */
    struct disk_usage before;
    uint64_t began_ms;
};

static json_t *usage_json(struct disk_usage usage)
{
    return json_pack("{s:I,s:I,s:I}", "bytes",
                     (json_int_t)usage.warm_bytes + (json_int_t)usage.cold_bytes, "warm_bytes",
                     (json_int_t)usage.warm_bytes, "cold_bytes", (json_int_t)usage.cold_bytes);
}

static void failure_answer(h2o_req_t *req, struct loop *loop, int status)
{
    switch (status) {
    case TIERS_BUSY:
        respond_unavailable(req, loop, "busy",
                            "a backup or a state transfer needs the files: try again after it. An "
                            "interrupted backup keeps them for backup-keep",
                            OUTCOME_NONE);
        break;
    case TIERS_NO_SPACE:
        respond_error(req, loop, 507, "no_space",
                      "a disk has no room to rewrite the data: add space, or delete keys",
                      OUTCOME_NONE);
        break;
    case TIERS_CORRUPT:
        respond_error(req, loop, 500, "corrupt",
                      "a damaged file could not be rewritten: see the node's log", OUTCOME_NONE);
        break;
    default:
        respond_unavailable(req, loop, "storage", tiers_strerror(status), OUTCOME_NONE);
    }
}

static void done(struct runner *runner)
{
    const struct defragment *defragment = (const struct defragment *)runner;
    struct loop *loop = runner->loop;

    if (runner->call.error != KV_OK) {
        respond_call_error(runner, false);
        return;
    }
    if (runner->call.status != 0) {
        failure_answer(request_take(runner->request), loop, runner->call.status);
        return;
    }
    json_t *object = json_pack("{s:s,s:o,s:o,s:I}", "id", loop->server->options.name, "before",
                               usage_json(defragment->before), "after",
                               usage_json(disk_usage_of(runner->call.tiers)), "took_ms",
                               (json_int_t)(clock_now_ms() - defragment->began_ms));
    respond_object(request_take(runner->request), loop, object, JSON_COMPACT);
}

static enum kv_step ended(struct kv_call *call)
{
    (void)call;
    return KV_STEP_DONE;
}

void defragment_endpoint(const struct write_request *write)
{
    struct request *request = request_new(write->req, write->loop);

    if (request != NULL) {
        struct defragment *defragment = runner_new(request, sizeof(*defragment), done);
        defragment->before = disk_usage_of(write->loop->server->options.tiers);
        defragment->began_ms = clock_now_ms();
        defragment_begin(&defragment->runner.call, ended);
        runner_run(&defragment->runner);
    }
}
