/* Schedules one health check on the leader, and turns its results into status changes.
 *
 * - task_turn() starts a run when one is due.
 * - A success counts at once. A failed or overdue run opens an inquiry, in which the other voters
 *   run the check (inquiry.h).
 * - task_judge() counts the inquiry's verdict. If another voter has reached the service, the leader
 *   is "overruled", and is "blind" for this check until its own next success.
 * - result_count() writes a changed status to the catalog. If the write fails, the next result
 *   tries again.
 */
#include "core/checks/task.h"

#include "base/clock.h"
#include "base/container.h"
#include "core/checks/notes.h"
#include "core/checks/report.h"
#include "runtime/log.h"
#include "runtime/metrics.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

/* A run that takes this long is slow. A run that is delayed this long is late. */
#define SLOW_MS 1000
/* If another voter has reached the service since this node last did, this node asks the voters as
 * soon as its own run has had no connection for this long. */
#define BLIND_SLOW_MS 200
/* A run that has taken too long is "overdue", and the other voters are then asked to run the check.
 * A run is overdue only after this many times the duration of the last successful run. */
#define OVERDUE_TIMES   4
#define LOG_INTERVAL_MS 60000
/* Replaces NOTES_PAUSE_MS for a passing check. Its output often has a time or a counter, and each
 * write wakes the clients of the service. */
#define PASSING_PAUSE_MS 300000

struct task {
    struct run run;
    struct task_context *context;
    const struct catalog_item *check; /* NULL after task_drop() */
    struct check_definition definition;
    json_t *texts; /* Owns the strings of `definition` */
    struct check_streak streak;
    uint64_t due_ms;
    uint64_t output_ms;  /* The earliest time to write an output that has changed by itself */
    uint64_t success_ms; /* Duration of this node's last successful run; 0 if there was none */
    /* Since this node's last successful run, another voter has reached the service when this node
     * could not. */
    bool is_blind;
    bool was_slow, is_writing, has_written;

    struct inquiry inquiry;
    /* Earliest time to ask the voters again during the current run. They are asked at most once per
     * check interval. */
    uint64_t ask_ms;
    /* The check has failed on the other voters, and that was already counted as the failure of the
     * current run. */
    bool has_counted;
    uint64_t n_failures; /* Failed runs on this node that wait for the inquiry's verdict */
    char *cause;         /* Why the last run failed; may be NULL */
};

static void task_schedule(struct task *task, uint64_t now_ms)
{
    const struct catalog_item *check = task->check;
    const uint64_t interval_ms = task->definition.interval_ms;
    const uint64_t phase = XXH3_64bits_withSeed(check->id, strlen(check->id), check->created) >> 8;
    task->due_ms =
        now_ms + interval_ms - (now_ms + task->context->wall_offset_ms + phase) % interval_ms;
}

static void task_inquiry_close(struct task *task)
{
    inquiry_close(&task->context->inquiries, &task->inquiry);
    free(task->cause);
    task->cause = NULL;
    task->n_failures = 0;
}

/* Stops the current run, if any, and schedules the next. Used when the voters' verdict has replaced
 * the run's result. */
static void run_give_up(struct task *task, uint64_t now_ms)
{
    if (task->run.is_under_way) {
        run_stop(task->context->runs, &task->run);
        task->was_slow = true;
        task_schedule(task, now_ms);
    }
}

/* ---- Counting results, and writing a changed status ---- */

/* Counts a result `n` times, and closes the inquiry. Writes the check's status to the catalog if
 * the status has changed, if this is the first result, or from time to time for a new output. */
static void result_count(struct task *task, enum catalog_status result, uint64_t n,
                         const char *cause)
{
    struct task_context *context = task->context;
    const struct catalog_item *check = task->check;
    enum catalog_status status = check->status;
    for (uint64_t i = 0; i < n; i++) {
        status = check_streak_add(&task->streak, &task->definition, status, result);
    }
    metrics_add(METRIC_CHECKS_PASSING + result, n);
    char output[CHECK_OUTPUT_BYTES_MAX + 1];
    probe_output(probe_kind_of(check->type), &task->definition, cause, output);
    const uint64_t now_ms = clock_now_ms();
    const bool passes = status == CATALOG_PASSING;
    /* A blind leader's output names the voter that was first, which varies from run to run. */
    const bool explains_status =
        passes ? result == CATALOG_PASSING && !task->is_blind : result != CATALOG_PASSING;
    bool writes = status != check->status || (*check->output == '\0' && !task->has_written);
    if (status != check->status) {
        task->output_ms = 0;
    } else if (!writes && now_ms >= task->output_ms && explains_status &&
               strcmp(output, check->output) != 0) {
        task->output_ms = now_ms + (passes ? PASSING_PAUSE_MS : NOTES_PAUSE_MS);
        writes = true;
    }
    if (writes && replica_status_version(context->replica) == context->version) {
        task->is_writing = report_submit(context->replica, report_result(check, status, output),
                                         context->inbox, task);
        context->n_writes += task->is_writing;
    }
    task_inquiry_close(task);
}

/* Counts the result of another voter that has reached the service, and logs a rate-limited warning.
 */
static void overruling_take(struct task *task)
{
    struct task_context *context = task->context;
    const struct inquiry *inquiry = &task->inquiry;
    const char *voter = inquiries_voter_name(&context->inquiries, inquiry->voter);
    char cause[CHECK_OUTPUT_BYTES_MAX + 1];
    const uint64_t now_ms = clock_now_ms();
    metrics_add(METRIC_CHECKS_OVERRULED, 1);
    context->n_not_logged++;
    if (now_ms >= context->next_log_ms) {
        log_warning("a check fails on this node, but another voter reaches its service",
                    LOG_TEXT("check", task->check->id), LOG_TEXT("check_node", task->check->node),
                    LOG_TEXT("voter", voter), LOG_U64("runs", context->n_not_logged),
                    LOG_TEXT("cause", task->cause != NULL ? task->cause : "no connection"));
        context->next_log_ms = now_ms + LOG_INTERVAL_MS;
        context->n_not_logged = 0;
    }
    run_give_up(task, now_ms);
    task->is_blind = true;
    snprintf(cause, sizeof(cause), "%s (seen by %s, not by the leader)",
             inquiry->cause != NULL ? inquiry->cause : "Success", voter);
    result_count(task, inquiry->result, 1, cause);
}

/* Applies the verdict of the task's inquiry. Postpones the verdict while this node's own run is
 * connected, and may still give a result. */
void task_judge(struct task *task, uint64_t now_ms)
{
    struct inquiry *inquiry = &task->inquiry;
    if (inquiry->check == NULL) {
        return;
    }
    const bool has_failed = task->n_failures > 0, runs = task->run.is_under_way;
    const enum inquiry_verdict verdict =
        inquiry_judge(&task->context->inquiries, inquiry, has_failed);
    if (verdict == INQUIRY_PENDING || task->context->n_writes >= RUNS_MAX ||
        (!has_failed && runs && run_is_connected(&task->run))) {
        return;
    }
    /* If this node was overruled, its own error is misleading, so prefer the cause that the voters
     * report. */
    const char *cause = task->is_blind && inquiry->cause != NULL ? inquiry->cause : task->cause;
    if (verdict == INQUIRY_REACHED) {
        overruling_take(task);
    } else if (has_failed || (inquiry->n_failures > 0 && (task->is_blind || !runs))) {
        cause = cause != NULL ? cause : inquiry->cause;
        task->has_counted = !has_failed;
        /* Stop the run only if other checks wait for a slot. Otherwise let it finish, because this
         * node may be the only one that reaches the service again. */
        if (!has_failed && task->context->is_crowded) {
            run_give_up(task, now_ms);
        }
        result_count(task, CATALOG_CRITICAL, has_failed ? task->n_failures : 1,
                     cause != NULL ? cause : "no connection");
    } else if (!runs || now_ms >= task->ask_ms) {
        task_inquiry_close(task);
    }
}

/* ---- Starting runs of the check, and handling their end ---- */

/* Records a failed run, and opens an inquiry. The failure is counted later, by task_judge(). */
static void failure_take(struct task *task, const char *cause)
{
    task->n_failures++;
    free(task->cause);
    task->cause = strdup(cause);
    inquiry_open(&task->context->inquiries, &task->inquiry, task->check);
}

static void task_run_ended(struct run *run, enum probe_result result, const char *cause)
{
    struct task *task = container_of(run, struct task, run);
    const uint64_t now_ms = clock_now_ms();
    const uint64_t took_ms = now_ms > run->began_ms ? now_ms - run->began_ms : 1;
    task->was_slow = took_ms >= SLOW_MS;
    task_schedule(task, now_ms);
    if (task->is_writing) {
        /* Drop the result: a status write is in flight, so task->check->status is outdated. */
        return;
    }
    if (result == PROBE_VOID) {
        inquiry_open(&task->context->inquiries, &task->inquiry, task->check);
    } else if (probe_status_of(result) == CATALOG_CRITICAL) {
        if (!task->has_counted) {
            failure_take(task, cause);
        }
    } else {
        task->success_ms = took_ms;
        task->is_blind = false;
        result_count(task, probe_status_of(result), 1, cause);
    }
}

/* Returns whether the run has taken so long that the voters should be asked. The limit grows with
 * the duration of the last success, so that a slow service is not overdue at its usual speed. */
static bool run_is_overdue(const struct task *task, uint64_t now_ms)
{
    const uint64_t began_ms = task->run.began_ms;
    if (task->is_blind && !run_is_connected(&task->run)) {
        return now_ms >= began_ms + BLIND_SLOW_MS;
    }
    return now_ms >= began_ms + SLOW_MS && now_ms >= began_ms + OVERDUE_TIMES * task->success_ms &&
           (task->success_ms != 0 || !run_is_connected(&task->run));
}

bool task_turn(struct task *task, uint64_t now_ms)
{
    struct task_context *context = task->context;
    if (task->is_writing) {
        return true;
    }
    if (task->run.is_under_way) {
        if (now_ms >= task->ask_ms && run_is_overdue(task, now_ms)) {
            task->ask_ms = now_ms + task->definition.interval_ms;
            inquiry_open(&context->inquiries, &task->inquiry, task->check);
        }
    } else if (task->due_ms > now_ms) {
        return true;
    } else if (task->run.place != NULL) {
        task_schedule(task, now_ms);
        failure_take(task, PROBE_RESOLVER_SILENT);
    } else if (!runs_have_place(context->runs, context->n_writes, task->was_slow)) {
        return false;
    } else if (run_begin(context->runs, &task->run, task->check, NULL)) {
        task->ask_ms = 0;
        task->has_counted = false;
        metrics_add(METRIC_CHECKS_LATE, task->run.began_ms >= task->due_ms + SLOW_MS);
    } else {
        task_schedule(task, now_ms);
    }
    return true;
}

/* ---- Creating, updating and freeing a task ---- */

struct task *task_new(struct task_context *context, const struct catalog_item *check)
{
    struct task *task = calloc(1, sizeof(*task));
    if (task == NULL ||
        (task->texts = check_definition_read(check->details, &task->definition)) == NULL) {
        free(task);
        return NULL;
    }
    task->run.ended = task_run_ended;
    task->context = context;
    task->check = catalog_shared_retain(check);
    if (*check->output == '\0') {
        task->streak = check_streak_first(&task->definition);
        task->due_ms = clock_now_ms();
    } else {
        task_schedule(task, clock_now_ms());
    }
    return task;
}

void task_drop(struct task *task)
{
    run_forget(task->context->runs, &task->run);
    task_inquiry_close(task);
    catalog_shared_release(task->check);
    task->check = NULL;
    if (!task->is_writing) {
        json_decref(task->texts);
        free(task);
    }
}

const struct catalog_item *task_check(const struct task *task)
{
    return task->check;
}

bool task_update(struct task *task, const struct catalog_item *check)
{
    const struct catalog_item *before = task->check;
    if (before == check) {
        return true;
    }
    if (before->created != check->created || strcmp(before->type, check->type) != 0 ||
        strcmp(before->details, check->details) != 0) {
        return false;
    }
    task->check = catalog_shared_retain(check);
    catalog_shared_release(before);
    return true;
}

void task_write_returned(struct task *task, bool is_written)
{
    task->is_writing = false;
    task->has_written = task->has_written || is_written;
    task->context->n_writes--;
    if (task->check == NULL) {
        task_drop(task);
    }
}
