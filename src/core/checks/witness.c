/* Runs health checks at the leader's request, and answers with the results. witness.h describes the
 * messages.
 *
 * A "task" is one requested run, identified by the leader's ticket number. Each question
 * replaces the list of tasks: known tickets are kept, new ones are added, and the rest are
 * cancelled. witness_work() starts the tasks as slots become free.
 */
#include "core/checks/witness.h"

#include "base/clock.h"
#include "base/container.h"
#include "base/utf8.h"
#include "runtime/metrics.h"
#include "state/catalog/registry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* All tasks are dropped after this long without a question. The leader repeats a lost question
 * sooner. */
#define FORGET_MS       4000
#define CAUSE_BYTES_MAX 255

struct witness_task {
    struct run run;
    json_int_t ticket;
    const struct catalog_item *check;
    bool is_urgent, waits;
    enum witness_vote vote;
    char cause[CAUSE_BYTES_MAX + 1];
};

/* ---- Creating, starting and freeing the requested runs ---- */

static void task_ended(struct run *run, enum probe_result result, const char *cause)
{
    static const enum witness_vote votes[] = {[PROBE_PASSING] = WITNESS_PASSING,
                                              [PROBE_WARNING] = WITNESS_WARNING,
                                              [PROBE_CRITICAL] = WITNESS_CRITICAL,
                                              [PROBE_REFUSED] = WITNESS_ABSTAINS,
                                              [PROBE_VOID] = WITNESS_ABSTAINS};
    struct witness_task *task = container_of(run, struct witness_task, run);
    task->vote = votes[result];
    metrics_add(METRIC_CHECKS_WITNESSED, 1);
    /* Send the text that explains the result only if the leader may have to store it: the result
     * differs from the check's status, or the check has no output text yet. */
    if (probe_status_of(result) != task->check->status || *task->check->output == '\0') {
        snprintf(task->cause, sizeof(task->cause), "%s", cause);
        utf8_repair(task->cause, strlen(task->cause));
    }
}

/* Creates a task for one entry of a question. Returns NULL if the local catalog has no check
 * with that name and definition, or if out of memory. */
static struct witness_task *task_new(struct witness *witness, json_t *entry,
                                     const struct catalog *catalog)
{
    json_int_t ticket, fingerprint;
    int is_urgent;
    const char *node, *id;
    if (json_unpack(entry, "[IbssI]", &ticket, &is_urgent, &node, &id, &fingerprint) != 0) {
        return NULL;
    }
    const struct catalog_item *check = catalog_find(catalog, CATALOG_CHECKS, node, id);
    if (check == NULL || (check->flags & CATALOG_PROBED) == 0 ||
        check_fingerprint(check) != fingerprint) {
        return NULL;
    }
    struct witness_task *task = malloc(sizeof(*task));
    if (task != NULL) {
        *task = (struct witness_task){.run.ended = task_ended,
                                      .ticket = ticket,
                                      .check = catalog_shared_retain(check),
                                      .is_urgent = is_urgent != 0,
                                      .waits = true,
                                      .vote = WITNESS_TAKEN};
        witness->n_waiting++;
    }
    return task;
}

static void task_free(struct witness *witness, struct witness_task *task)
{
    witness->n_waiting -= task->waits;
    run_forget(witness->runs, &task->run);
    catalog_shared_release(task->check);
    free(task);
}

/* Returns the task with this ticket, or NULL. Advances *at through the old list, and frees the
 * tasks that it skips, which the leader no longer asks for. */
static struct witness_task *advance_to_task(struct witness *witness, size_t *at, json_int_t ticket)
{
    while (*at < witness->n_tasks && witness->tasks[*at]->ticket <= ticket) {
        struct witness_task *task = witness->tasks[(*at)++];
        if (task->ticket == ticket) {
            return task;
        }
        task_free(witness, task);
    }
    return NULL;
}

/* Frees the old tasks from index `at` on, and takes ownership of the new list `tasks`. */
static void tasks_replace(struct witness *witness, size_t at, struct witness_task **tasks, size_t n)
{
    while (at < witness->n_tasks) {
        task_free(witness, witness->tasks[at++]);
    }
    free(witness->tasks);
    witness->tasks = tasks;
    witness->n_tasks = n;
}

void witness_clear(struct witness *witness)
{
    tasks_replace(witness, 0, NULL, 0);
}

void witness_work(struct witness *witness)
{
    if (witness->n_tasks > 0 && clock_now_ms() >= witness->asked_ms + FORGET_MS) {
        witness_clear(witness);
    }
    for (size_t i = 0; i < witness->n_tasks && witness->n_waiting > 0; i++) {
        struct witness_task *task = witness->tasks[i];
        if (task->waits && runs_have_place(witness->runs, 0, !task->is_urgent)) {
            task->waits = false;
            witness->n_waiting--;
            if (!run_begin(witness->runs, &task->run, task->check, witness->leader_host)) {
                task->vote = WITNESS_ABSTAINS;
            }
        }
    }
}

/* ---- Answering the leader's questions ---- */

static void note_asking_leader(struct witness *witness, json_int_t run, const char *host)
{
    const uint64_t now_ms = clock_now_ms();
    if (run != witness->leader_run || now_ms >= witness->asked_ms + FORGET_MS) {
        struct replica_status status;
        witness_clear(witness);
        replica_status(witness->replica, &status);
        runs_locate(witness->runs, status.raft_address);
        witness->leader_run = run;
        snprintf(witness->leader_host, sizeof(witness->leader_host), "%s", host);
    }
    witness->asked_ms = now_ms;
}

/* Replaces the tasks by those in `checks`, and appends their votes to `answer`. If memory runs
 * out, votes are omitted, and the leader asks again. */
static void checks_take(struct witness *witness, const json_t *checks, json_t *answer)
{
    struct catalog catalog;
    size_t n = 0, at = 0, bytes = 0;
    struct witness_task **tasks =
        malloc((json_array_size(checks) + 1) * sizeof(struct witness_task *));
    if (tasks == NULL) {
        return;
    }
    catalog_registry_read(replica_catalog(witness->replica), &catalog);
    for (size_t i = 0; i < json_array_size(checks); i++) {
        json_t *entry = json_array_get(checks, i);
        const bool is_named = json_is_array(entry);
        const json_int_t ticket = json_integer_value(is_named ? json_array_get(entry, 0) : entry);
        struct witness_task *task = advance_to_task(witness, &at, ticket);
        if (task == NULL) {
            task = task_new(witness, entry, &catalog);
        }
        if (task == NULL) {
            json_array_append_new(answer, json_pack("[Iis]", ticket, WITNESS_UNKNOWN, ""));
            continue;
        }
        tasks[n++] = task;
        if ((is_named || task->vote != WITNESS_TAKEN) && bytes < WITNESS_TEXT_BYTES) {
            json_array_append_new(answer, json_pack("[Iis]", ticket, (int)task->vote, task->cause));
            bytes += strlen(task->cause);
        }
    }
    catalog_free(&catalog);
    tasks_replace(witness, at, tasks, n);
}

/* Handles one question, and returns the answer as JSON, which the caller frees. Returns NULL if the
 * question is malformed, or if out of memory. */
static char *question_answer(struct witness *witness, const char *text, size_t bytes)
{
    json_t *question = json_loadb(text, bytes, 0, NULL), *answer = json_array(), *checks;
    json_int_t run;
    const char *host;
    char *written = NULL;
    if (json_unpack(question, "{s:I, s:s, s:o}", "run", &run, "host", &host, "checks", &checks) ==
            0 &&
        json_array_size(checks) <= WITNESS_CHECKS_MAX) {
        note_asking_leader(witness, run, host);
        checks_take(witness, checks, answer);
        written = json_dumps(answer, JSON_COMPACT);
    }
    json_decref(question);
    json_decref(answer);
    return written;
}

void witness_answer(struct witness *witness)
{
    struct inbox_item *item = inbox_take(replica_check_questions(witness->replica));
    while (item != NULL) {
        struct replica_operation *operation = container_of(item, struct replica_operation, item);
        item = item->next;
        char *answer = question_answer(witness, operation->message, operation->message_bytes);
        free(operation->message);
        operation->message = answer;
        operation->message_bytes = answer != NULL ? strlen(answer) : 0;
        replica_send(witness->replica, operation, operation);
    }
}
