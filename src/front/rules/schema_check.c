/* Compiles the schema of a new rule on a worker thread, to find out whether it is valid. */
#include "front/rules/schema_check.h"

#include "base/clock.h"
#include "base/worker.h"
#include "document/tree/time_limit.h"
#include "front/rules/rule_overrun.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAITING_MAX      32
#define TEAM_WAITING_MAX 4
/* The processor time for compiling a new schema. An administrator's stays well below the limit for
 * stored schemas, so that slower members can compile it too. */
#define TEAM_COMPILE_MS_MAX  250
#define ADMIN_COMPILE_MS_MAX (TIME_LIMIT_COMPILE_MS / 2)

struct schema_checks {
    struct worker *worker;
    struct inbox *replies;
    h2o_socket_t *socket;
    h2o_linklist_t open; /* The checks whose result has not been taken yet */
};

struct check {
    struct worker_job job;
    struct inbox_item item;
    h2o_linklist_t link; /* Link in schema_checks.open */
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
    inbox_put_chain(check->reply, &check->item, &check->item);
    return 0;
}

static void replies_take(struct inbox *replies)
{
    for (struct inbox_item *item = inbox_take(replies); item != NULL;) {
        struct check *check = container_of(item, struct check, item);
        item = item->next;
        h2o_linklist_unlink(&check->link);
        if (request_waits(check->request)) {
            check->done(check->request, check->result, &check->fault);
        }
        request_let_go(check->request);
        free(check);
    }
}

static void on_replies(h2o_socket_t *socket, const char *)
{
    const struct loop *loop = socket->data;

    replies_take(loop->schema_checks->replies);
}

/* Creates the loop's worker and its inbox on first use. Returns false on failure; the next call
 * then creates the parts that are still missing. */
static bool checks_open(struct loop *loop)
{
    if (loop->schema_checks == NULL) {
        loop->schema_checks = calloc(1, sizeof(*loop->schema_checks));
        if (loop->schema_checks == NULL) {
            return false;
        }
        h2o_linklist_init_anchor(&loop->schema_checks->open);
    }
    struct schema_checks *checks = loop->schema_checks;
    if (checks->replies == NULL && (checks->replies = inbox_new()) == NULL) {
        return false;
    }
    if (checks->socket == NULL) {
        checks->socket = loop_descriptor_watch(loop, inbox_fd(checks->replies), on_replies);
    }
    if (checks->worker == NULL) {
        checks->worker = worker_new("schemas", -1, WAITING_MAX);
    }
    return checks->socket != NULL && checks->worker != NULL;
}

static bool team_must_wait(const struct schema_checks *checks, const struct rule_team *team)
{
    size_t n = 0;

    for (h2o_linklist_t *link = checks->open.next; link != &checks->open; link = link->next) {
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
    if (!checks_open(loop) || team_must_wait(loop->schema_checks, team)) {
        return false;
    }
    struct check *check = malloc(sizeof(*check) + bytes);
    if (check == NULL) {
        return false;
    }
    *check = (struct check){.job.run = check_run,
                            .team = *team,
                            .reply = loop->schema_checks->replies,
                            .request = request,
                            .done = done,
                            .stopping = &loop->stopping,
                            .until_ms = clock_now_ms() + loop->server->options.request_timeout_ms};
    memcpy(check->schema, schema, bytes);
    if (!worker_give(loop->schema_checks->worker, &check->job)) {
        free(check);
        return false;
    }
    h2o_linklist_insert(&loop->schema_checks->open, &check->link);
    request_hold(request);
    return true;
}

void schema_checks_close(struct loop *loop)
{
    if (loop->schema_checks != NULL && loop->schema_checks->socket != NULL) {
        h2o_socket_close(loop->schema_checks->socket);
    }
}

void schema_checks_free(struct loop *loop)
{
    struct schema_checks *checks = loop->schema_checks;

    if (checks == NULL) {
        return;
    }
    worker_free(checks->worker);
    if (checks->replies != NULL) {
        replies_take(checks->replies);
    }
    inbox_free(checks->replies);
    free(checks);
}
