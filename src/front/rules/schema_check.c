/* Compiles the schema of a new rule on a worker thread, to find out whether it is valid. */
#include "front/rules/schema_check.h"

#include "base/clock.h"
#include "base/worker.h"
#include "document/tree/time_limit.h"
#include "front/rules/rule_overrun.h"
#include "runtime/inbox_job.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAITING_MAX      32
#define TEAM_WAITING_MAX 4
/* The processor time for compiling a new schema. An administrator's stays well below the limit for
 * stored schemas, so that slower members can compile it too. */
#define TEAM_COMPILE_MS_MAX  250
#define ADMIN_COMPILE_MS_MAX (TIME_LIMIT_COMPILE_MS / 2)

struct check {
    struct worker_job job;
    struct inbox_job result_job; /* Takes the result back to the loop */
    h2o_linklist_t link;         /* Link in loop.schema_checks */
    struct rule_team team;
    struct inbox *reply;
    struct request *request;
    schema_check_done done;
    const atomic_bool *stopping; /* The loop is stopping */
    uint64_t until_ms;           /* The request's deadline; after it, the schema is not compiled */
    enum document_result result;
    struct document_fault fault;
    char schema[];
};

static enum document_result compile_in_time(struct check *check)
{
    const bool is_of_team = rule_team_is_set(&check->team);
    const uint32_t ms_max = is_of_team ? TEAM_COMPILE_MS_MAX : ADMIN_COMPILE_MS_MAX;
    const size_t n = strlen(check->schema);
    struct document_schema *schema = NULL;
    struct document_fault *fault = &check->fault;

    rule_overrun_watch(check->stopping);
    time_limit_begin(ms_max);
    const enum document_result result =
        is_of_team ? document_schema_new_quickly(check->schema, n, &schema, fault)
                   : document_schema_new(check->schema, n, &schema, fault);
    const bool is_in_time = time_limit_end();
    time_limit_close();
    document_schema_free(schema);
    if (is_in_time) {
        return result;
    }
    if (*check->stopping) {
        return DOCUMENT_NO_MEMORY;
    }
    *fault = (struct document_fault){0};
    snprintf(fault->message, sizeof(fault->message),
             "compiling takes more than %u ms of processor time; simplify the patterns", ms_max);
    rule_overrun_report(NULL, check->team.role, fault->message);
    return DOCUMENT_BROKEN;
}

static int check_run(struct worker_job *job)
{
    struct check *check = container_of(job, struct check, job);

    check->result = clock_now_ms() < check->until_ms ? compile_in_time(check) : DOCUMENT_NO_MEMORY;
    inbox_put_chain(check->reply, &check->result_job.item, &check->result_job.item);
    return 0;
}

static void check_done(struct inbox_job *returned)
{
    struct check *check = container_of(returned, struct check, result_job);

    h2o_linklist_unlink(&check->link);
    if (request_waits(check->request)) {
        check->done(check->request, check->result, &check->fault);
    }
    request_let_go(check->request);
    free(check);
}

static bool team_must_wait(const struct loop *loop, const struct rule_team *team)
{
    size_t n = 0;

    for (h2o_linklist_t *link = loop->schema_checks.next; link != &loop->schema_checks;
         link = link->next) {
        const struct check *check = container_of(link, struct check, link);
        n += strcmp(check->team.role, team->role) == 0;
    }
    return rule_team_is_set(team) && n >= TEAM_WAITING_MAX;
}

bool schema_check_begin(struct request *request, const char *schema, const struct rule_team *team,
                        schema_check_done done)
{
    struct loop *loop = request->loop;
    const size_t bytes = strlen(schema) + 1;
    if (loop->schema_worker == NULL) {
        loop->schema_worker = worker_new("schemas", -1, WAITING_MAX);
    }
    if (loop->schema_worker == NULL || team_must_wait(loop, team)) {
        return false;
    }
    struct check *check = malloc(sizeof(*check) + bytes);
    if (check == NULL) {
        return false;
    }
    *check = (struct check){.job.run = check_run,
                            .result_job.done = check_done,
                            .team = *team,
                            .reply = loop->jobs,
                            .request = request,
                            .done = done,
                            .stopping = &loop->stopping,
                            .until_ms = clock_now_ms() + loop->server->options.request_timeout_ms};
    memcpy(check->schema, schema, bytes);
    if (!worker_give(loop->schema_worker, &check->job)) {
        free(check);
        return false;
    }
    h2o_linklist_insert(&loop->schema_checks, &check->link);
    request_hold(request);
    return true;
}
