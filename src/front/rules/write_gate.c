/* Holds a client's write back until it has passed the "rules": the formats, schemas and quotas that
 * are configured for key prefixes. Also keeps the writes of a connection in order.
 *
 * Most writes go straight to the replica: they need no check or only a quick one, and no earlier
 * write of their connection is waiting. Any other write gets a struct passage, which tracks it
 * through these stages:
 *
 * - CHECKED: the thread of rule_checker.c is validating the write's values. The next stage is
 *   READY.
 * - READY: the write waits for the earlier writes of its connection. It is then proposed to Raft,
 *   is refused, or enters one of the last two stages.
 * - TRIED: the write is a dry run, and the leader checks the quotas. Then only the write's
 *   conditions ("guards") are proposed, or the write is refused.
 * - RECALLED: the write broke a rule, but may be the retry of a write that was applied. The replica
 *   looks for an earlier result with the same request id. The client gets that result, or else the
 *   refusal.
 *
 * Results always return through the loop's inbox, so no function here calls back into an API.
 */
#include "front/rules/write_gate.h"

#include "base/clock.h"
#include "base/utf8.h"
#include "front/loop/caller.h"
#include "front/rules/rule_checker.h"
#include "runtime/metrics.h"

#include <stdlib.h>

#define LINE_BITS 8

enum stage { STAGE_CHECKED, STAGE_READY, STAGE_TRIED, STAGE_RECALLED };

struct passage {
    h2o_linklist_t link; /* Link in gate.lines, in the stages CHECKED and READY */
    const void *client;
    enum stage stage;
    bool outcome_was_known; /* No earlier operation of the request can have had an effect */
    struct rule_job job;
    struct replica_operation *guards; /* For a dry run: a write with only its conditions */
    struct rule_refusal *refusal;     /* In stage RECALLED: why the rule refused the write */
    /* Used in stage RECALLED, while the replica looks for an earlier result with the write's
     * request id. If there is none, the replica refuses the lookup, and operation->refused_at
     * equals this number. */
    uint32_t unknown_at;
};

/* The waiting writes of one event loop. Allocated when the first write has to wait. */
struct gate {
    size_t n_lined_up;
    /* Queues of passages, oldest first, indexed by a hash of the connection. */
    h2o_linklist_t lines[1 << LINE_BITS];
};

/* ---- The order of a connection's writes ---- */

static h2o_linklist_t *line_of(struct gate *gate, const void *client)
{
    return &gate->lines[(uintptr_t)client * UINT64_C(0x9e3779b97f4a7c15) >> (64 - LINE_BITS)];
}

static struct passage *line_first(struct gate *gate, const void *client)
{
    h2o_linklist_t *line = line_of(gate, client);

    for (h2o_linklist_t *link = line->next; link != line; link = link->next) {
        struct passage *passage = container_of(link, struct passage, link);
        if (passage->client == client) {
            return passage;
        }
    }
    return NULL;
}

static bool gate_open(struct loop *loop)
{
    if (loop->gate == NULL && (loop->gate = calloc(1, sizeof(*loop->gate))) != NULL) {
        for (size_t i = 0; i < 1 << LINE_BITS; i++) {
            h2o_linklist_init_anchor(&loop->gate->lines[i]);
        }
    }
    return loop->gate != NULL;
}

/* ---- Sending to the replica ---- */

/* Sends the operation to the replica if `status` is 0. Otherwise, or if the replica refuses it,
 * puts the operation with the error into the loop's inbox, like any other result. */
static void send_or_return(struct loop *loop, struct replica_operation *operation, int status)
{
    operation->item.next = NULL;
    operation->status = 0;
    if (status == 0) {
        status = request_outgoing_add(loop, operation);
    }
    if (status != 0) {
        metrics_add(METRIC_REFUSED_BUSY, status == REPLICA_BUSY);
        operation->status = status;
        inbox_put_chain(loop->inbox, &operation->item, &operation->item);
    }
}

/* Copies the owner, the reply inbox and the routing fields of `write` to the operation that
 * replaces it. Returns `stand_in`, which may be NULL. */
static struct replica_operation *copy_routing(struct replica_operation *stand_in,
                                              const struct replica_operation *write)
{
    if (stand_in != NULL) {
        stand_in->owner = write->owner;
        stand_in->reply = write->reply;
        stand_in->forward = write->forward;
        stand_in->allowed_by = write->allowed_by;
        stand_in->contender = write->is_dry ? write->contender : 0;
    }
    return stand_in;
}

static void passage_end(struct request *request)
{
    struct passage *passage = request->passage;

    request->passage = NULL;
    rules_release(passage->job.rules);
    replica_operation_free(passage->guards);
    free(passage->refusal);
    free(passage);
}

/* Frees the passage, and sends the write to the replica; for a dry run, sends only its conditions.
 * If `status` is not 0, fails the write with that status instead. */
static void passage_finish(struct request *request, struct replica_operation *operation, int status)
{
    struct passage *passage = request->passage;

    if (status == 0 && passage->guards != NULL) {
        replica_operation_free(operation);
        operation = passage->guards;
        passage->guards = NULL;
    }
    passage_end(request);
    send_or_return(request->loop, operation, status);
}

/* Takes the next step for a write that has been checked and is first in its connection's queue.
 * Drops the write if its request has ended. */
static void passage_advance(struct passage *passage)
{
    struct replica_operation *operation = passage->job.operation, *recall;
    struct request *request = operation->owner;

    if (!request_waits(request)) {
        passage_end(request);
        replica_operation_free(operation);
        request_let_go(request);
    } else if (operation->ends_after_formats) {
        passage_end(request);
        operation->item.next = NULL;
        inbox_put_chain(request->loop->inbox, &operation->item, &operation->item);
    } else if (operation->status == 0 && passage->job.has_quota) {
        passage->stage = STAGE_TRIED;
        send_or_return(request->loop, operation, 0);
    } else if (operation->status == REPLICA_BREAKS_RULE && request->id_is_added &&
               (recall = replica_recall_of(operation, &passage->unknown_at)) != NULL) {
        passage->stage = STAGE_RECALLED;
        passage->refusal = operation->refusal;
        operation->refusal = NULL;
        send_or_return(request->loop, copy_routing(recall, operation), 0);
        replica_operation_free(operation);
    } else {
        passage_finish(request, operation, operation->status);
    }
}

/* Releases a connection's writes in order, up to the first that is still being checked. */
static void line_serve(struct gate *gate, const void *client)
{
    for (struct passage *first;
         (first = line_first(gate, client)) != NULL && first->stage == STAGE_READY;) {
        h2o_linklist_unlink(&first->link);
        gate->n_lined_up--;
        passage_advance(first);
    }
}

bool write_gate_returned(struct request *request, struct replica_operation *operation)
{
    struct passage *passage = request->passage;
    const int status = operation->status;

    if (passage->stage == STAGE_CHECKED) {
        passage->stage = STAGE_READY;
        line_serve(request->loop->gate, passage->client);
        return false;
    }
    if (passage->stage == STAGE_TRIED && status == 0 && request_waits(request)) {
        passage_finish(request, operation, 0);
        return false;
    }
    if (passage->stage == STAGE_RECALLED &&
        (status == REPLICA_TOO_MANY_IDS ||
         (status == REPLICA_REFUSED && operation->refused_at == passage->unknown_at))) {
        operation->status = REPLICA_BREAKS_RULE;
        operation->refusal = passage->refusal;
        passage->refusal = NULL;
    }
    passage_end(request);
    return true;
}

bool write_gate_holds(const struct request *request)
{
    const struct passage *passage = request->passage;

    return passage != NULL && (passage->stage == STAGE_CHECKED || passage->stage == STAGE_READY);
}

void write_gate_withdraw(struct request *request)
{
    if (write_gate_holds(request)) {
        atomic_store(&request->passage->job.is_withdrawn, true);
        request->outcome_known = request->passage->outcome_was_known;
    }
}

/* ---- Submitting writes ---- */

/* Returns whether the request has the header "tierkv-values: files". The header is looked up only
 * here, so that writes which skip the checker thread do not pay for it. */
static bool declares_files(const h2o_req_t *req)
{
    const ssize_t at =
        req != NULL ? h2o_find_header_by_str(&req->headers, H2O_STRLIT("tierkv-values"), -1) : -1;

    return at >= 0 && h2o_memis(req->headers.entries[at].value.base,
                                req->headers.entries[at].value.len, H2O_STRLIT("files"));
}

/* Creates the write's passage, submits the write to the checker thread if needed, and queues it
 * behind the earlier writes of its connection. Returns 0 or a REPLICA_ code. */
static int passage_begin(struct request *request, const struct rule_job *job)
{
    struct loop *loop = request->loop;
    struct replica_operation *operation = job->operation;
    int status = 0;

    if (!gate_open(loop)) {
        return REPLICA_NO_MEMORY;
    }
    struct passage *passage = malloc(sizeof(*passage));
    if (passage == NULL) {
        return REPLICA_NO_MEMORY;
    }
    *passage = (struct passage){.client = request->client,
                                .stage = job->is_light ? STAGE_READY : STAGE_CHECKED,
                                .outcome_was_known = request->outcome_known,
                                .job = *job};
    request->passage = passage;
    (void)rules_retain(job->rules);
    if (operation->is_dry &&
        (passage->guards = copy_routing(replica_guards_new(operation), operation)) == NULL) {
        status = REPLICA_NO_MEMORY;
    } else if (!job->is_light) {
        passage->job.takes_files = declares_files(request->req);
        /* A request with a timeout withdraws its write, so the check needs no deadline. */
        passage->job.until_ms = request->no_timeout
                                    ? clock_now_ms() + loop->server->options.request_timeout_ms
                                    : UINT64_MAX;
        status = rule_checker_submit(loop->server->rule_checker, &passage->job,
                                     request->caller != NULL ? request->caller->identity.name : "");
    }
    if (status != 0) {
        passage_end(request);
        return status;
    }
    h2o_linklist_insert(line_of(loop->gate, passage->client), &passage->link);
    loop->gate->n_lined_up++;
    line_serve(loop->gate, passage->client);
    return 0;
}

static bool is_behind_others(const struct request *request)
{
    struct gate *gate = request->loop->gate;

    return gate != NULL && gate->n_lined_up > 0 && line_first(gate, request->client) != NULL;
}

int write_gate_submit(struct request *request, struct replica_operation *operation)
{
    struct rule_job job = {
        .operation = operation, .rules = loop_rules(request->loop), .is_light = true};

    if (!operation->only_repeats &&
        (job.rules->kinds & (operation->is_dry ? RULE_FORMAT | RULE_QUOTA : RULE_FORMAT)) != 0) {
        rule_checker_survey(&job);
        if (job.rule != NULL && job.is_light) {
            operation->status = rule_checker_check_now(&job);
        } else {
            operation->status = 0;
        }
    }
    if (operation->status == 0 && job.is_light && !operation->is_dry &&
        !is_behind_others(request)) {
        return request_outgoing_add(request->loop, operation);
    }
    return passage_begin(request, &job);
}

size_t write_gate_mark_bytes(struct loop *loop, const void *key, size_t key_len, const void *value,
                             size_t n)
{
    const struct rule *rules[RULES_MAX];
    const size_t mark = utf8_mark_bytes(value, n);

    return mark > 0 && rules_match(loop_rules(loop), RULE_FORMAT, key, key_len, rules) > 0 ? mark
                                                                                           : 0;
}

bool write_gate_has_rules(struct loop *loop)
{
    return (loop_rules(loop)->kinds & (RULE_FORMAT | RULE_QUOTA)) != 0;
}
