/* Serves GET /status/health. It needs no leader.
 *
 * 1. Take this node's status and member list, and ask all other members for theirs at once. A
 *    member has 2 s to answer.
 * 2. Take the member list of the best informed node, and evaluate the answers (health_report.h).
 * 3. Send the report to all requests that have arrived meanwhile, and keep it for REUSE_MS.
 *
 * So each event loop runs at most one survey a second, however many clients ask. Those clients may
 * have different rights on keys, so the report names no key.
 */
#include "api/ops/health.h"

#include "api/ops/members.h"
#include "api/ops/status.h"
#include "base/clock.h"
#include "document/json/health_report.h"
#include "front/http/respond.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#define REUSE_MS 1000

/* The questions to each member. */
enum { STATUS, MEMBERS, QUESTIONS };

struct survey {
    struct report_round round;
    struct replica_status own;
    /* QUESTIONS for each of own.members, in their order. This node fills in its own answers. */
    struct report_question questions[];
};

static const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != NULL ? text : "";
}

/* ---- Evaluating the answers ---- */

static struct health_node node_of(const struct replica_member *member,
                                  const struct report_question *answer)
{
    const json_t *obstacle = json_object_get(answer->body, "not_ready");
    json_t *damage = json_object_get(answer->body, "damage");

    json_object_del(damage, "lost_keys");
    json_object_del(damage, "hidden");
    return (struct health_node){
        .address = member->http_address,
        .contact = answer->body != NULL    ? HEALTH_ANSWERED
                   : answer->status == 403 ? HEALTH_REFUSED
                                           : HEALTH_SILENT,
        .error_text = answer->error_text,
        .status = answer->body,
        .metrics = text_of(answer->body, "metrics"),
        .is_ready = json_is_true(json_object_get(answer->body, "ready")),
        .reason = text_of(obstacle, "reason"),
        .cause = text_of(obstacle, "message"),
    };
}

/* Returns the node of the member with this name. The best informed node may list a member that this
 * node has not heard of yet. */
static const struct health_node *node_find(const struct survey *survey,
                                           const struct health_node *nodes, const char *name)
{
    static const struct health_node unknown = {.address = "",
                                               .contact = HEALTH_SILENT,
                                               .error_text = "this node does not know it yet",
                                               .metrics = "",
                                               .reason = "",
                                               .cause = ""};

    for (size_t i = 0; i < survey->own.n_members; i++) {
        if (strcmp(survey->own.members[i].name, name) == 0) {
            return &nodes[i];
        }
    }
    return &unknown;
}

/* Returns the report, or NULL if out of memory. */
static json_t *survey_judge(const struct survey *survey)
{
    struct health_node nodes[REPLICA_MEMBERS_MAX];
    struct health_member members[REPLICA_MEMBERS_MAX];
    struct health_survey result = {.members = members,
                                   .nodes = nodes,
                                   .n_nodes = survey->own.n_members,
                                   .is_relayed = true,
                                   .omits_keys = true};
    const json_t *rows = NULL;

    for (size_t i = 0; i < result.n_nodes; i++) {
        const struct report_question *answers = &survey->questions[i * QUESTIONS];
        const json_t *listed = json_object_get(answers[MEMBERS].body, "members");
        nodes[i] = node_of(&survey->own.members[i], &answers[STATUS]);
        if (nodes[i].status != NULL && listed != NULL &&
            (rows == NULL || health_report_knows_better(nodes[i].status, result.view->status))) {
            result.view = &nodes[i];
            rows = listed;
        }
    }
    while (result.n_members < json_array_size(rows) && result.n_members < REPLICA_MEMBERS_MAX) {
        const json_t *row = json_array_get(rows, result.n_members);
        members[result.n_members++] =
            (struct health_member){row, node_find(survey, nodes, text_of(row, "id"))};
    }
    return health_report_make(&result, (uint64_t)time(NULL));
}

/* Replaces the loop's report. Returns 0 or REPLICA_NO_MEMORY. */
static int report_keep(struct loop *loop, const struct survey *survey)
{
    json_t *report = survey_judge(survey);
    char *text = json_dumps(report, JSON_COMPACT);

    json_decref(report);
    if (text == NULL) {
        return REPLICA_NO_MEMORY;
    }
    free(loop->health.text);
    loop->health.text = text;
    loop->health.made_ms = clock_now_ms();
    return 0;
}

/* ---- Running a survey for all waiting requests ---- */

static void report_send(h2o_req_t *req, struct loop *loop)
{
    respond_json(req, loop, 200, loop->health.text, strlen(loop->health.text));
}

/* Sends the loop's report to the waiting requests, or else `error`, which is a REPLICA_ code. */
static void waiting_answer(struct loop *loop, int error)
{
    struct request *request = loop->health.waiting;

    loop->health.waiting = NULL;
    while (request != NULL) {
        struct request *next = request->next;
        if (request_waits(request) && error != 0) {
            respond_replica_error(request, error, false);
        } else if (request_waits(request)) {
            report_send(request_take(request), loop);
        }
        request_let_go(request);
        request = next;
    }
}

static void survey_done(struct report_round *round, int error)
{
    struct survey *survey = container_of(round, struct survey, round);
    struct loop *loop = round->loop;

    if (error == 0) {
        error = report_keep(loop, survey);
    }
    for (size_t i = 0; i < round->n_questions; i++) {
        json_decref(survey->questions[i].body);
    }
    free(survey);
    waiting_answer(loop, error);
}

/* Starts a survey, on behalf of the caller of `req`. */
static void survey_begin(h2o_req_t *req, struct loop *loop)
{
    struct survey *survey = calloc(1, sizeof(*survey) + REPLICA_MEMBERS_MAX * QUESTIONS *
                                                            sizeof(struct report_question));

    if (survey == NULL) {
        waiting_answer(loop, REPLICA_NO_MEMORY);
        return;
    }
    replica_status(loop->server->options.replica, &survey->own);
    for (size_t i = 0; i < survey->own.n_members; i++) {
        struct report_question *questions = &survey->questions[i * QUESTIONS];
        const char *name = survey->own.members[i].name;
        if (strcmp(name, loop->server->options.name) == 0) {
            questions[STATUS].body = status_with_metrics(loop, caller_of(req));
            questions[MEMBERS].body = members_json(&survey->own);
        } else {
            questions[STATUS] =
                (struct report_question){.member = name, .path = "/status", .query = "metrics"};
            questions[MEMBERS] =
                (struct report_question){.member = name, .path = "/members", .query = ""};
        }
    }
    survey->round = (struct report_round){.loop = loop,
                                          .questions = survey->questions,
                                          .n_questions = survey->own.n_members * QUESTIONS,
                                          .done = survey_done};
    report_round_begin(&survey->round, req);
}

void health_endpoint(h2o_req_t *req, struct loop *loop)
{
    if (loop_lacks_state(loop)) {
        respond_error(req, loop, 503, "no_leader", "this node belongs to no cluster yet",
                      RESPOND_OUTCOME_NONE);
        return;
    }
    if (loop->health.text != NULL && clock_now_ms() - loop->health.made_ms < REUSE_MS) {
        report_send(req, loop);
        return;
    }
    struct request *request = request_new(req, loop);
    if (request == NULL) {
        return;
    }
    request_hold(request);
    request->next = loop->health.waiting;
    loop->health.waiting = request;
    if (request->next == NULL) {
        survey_begin(req, loop);
    }
}
