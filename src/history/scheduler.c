/* The main loop of the history's thread. Each turn (one iteration of the loop) takes over other
 * threads' requests, asks for more log entries, and runs a step (step.h) of some jobs (jobs.c):
 *
 * - If foreground jobs are due, each of them gets a step. They add entries, answer queries, and
 *   sync.
 * - Otherwise one background job gets a step. These jobs take turns.
 * - If no job is due, the thread sleeps.
 *
 * So a client waits for one step of background work at a time. The background still gets about a
 * third of the time if the foreground never rests.
 *
 * After a failure the files are closed. The thread then only fails queries, and retries the
 * opening.
 *
 * history.h defines the terms.
 */
#include "base/clock.h"
#include "base/number.h"
#include "history/history_private.h"

/* Background jobs that are due wait at most this long for the foreground. */
#define FOREGROUND_MS (2 * STEP_MS)

/* Whose turn it is. */
struct rotation {
    size_t last;       /* The background job that ran last */
    uint64_t ended_ms; /* When its step ended, or when no background job was last due */
};

/* Takes over the entries, erasures and requests from other threads. The caller holds the lock. */
static void take_requests(struct history *history)
{
    if (history->intake.next_offer.is_new &&
        (history->failure.error != 0 || !history_intake_has_offer(history))) {
        history->intake.offer = history->intake.next_offer;
        history->intake.next_offer = (struct history_log_offer){0};
    }
    history->intake.has_gap = history->intake.has_gap || history->intake.has_dropped_outcomes;
    history->intake.has_dropped_outcomes = false;
    erasures_move(&history->erase.incoming, &history->erase.state.waiting);
    if (history->failure.error == 0) {
        history_repair_requests_take(history);
    }
}

/* Asks the thread that owns the Raft log for the next entries to add to the history. */
static void ask(struct history *history)
{
    uint64_t index = history->period.journal.writer.place.index;
    bool hurries = history->queries.first != NULL || history->thread.stopping ||
                   history->intake.offer.applied > index;
    /* The entries borrowed from the log become invalid with this request. */
    history->intake.offer.n_entries = 0;
    bool hurried = atomic_exchange(&history->intake.is_urgent, hurries);
    bool asked = atomic_exchange(&history->intake.requested_index,
                                 history->intake.has_gap ? HISTORY_LOST : index + 1) != 0;
    if (hurries && (!hurried || !asked)) {
        /* Wake the thread that owns the log only for a new urgent request. Other requests can wait
         * until it runs anyway. */
        history->options.ask(history->options.context);
    }
}

/* Returns when job `i` is due. The caller holds the lock. */
static uint64_t due_ms_of(struct history *history, size_t i)
{
    const struct history_job *job = &history_jobs[i];
    if (history->failure.error != 0 && !job->runs_after_failure) {
        return HISTORY_JOB_NEVER;
    }
    return job->due_ms(history);
}

/* Runs one step of job `i` if it is due by `now_ms`, and releases the caller's lock meanwhile.
 * Returns HISTORY_JOB_NOW if it has run, or else when it is due. */
static uint64_t job_try(struct history *history, size_t i, uint64_t now_ms)
{
    const uint64_t due_ms = due_ms_of(history, i);
    if (due_ms > now_ms) {
        return due_ms;
    }
    thread_unlock(&history->thread);
    damage_site_clear();
    history_jobs[i].step(history, step_begin());
    thread_lock(&history->thread);
    return HISTORY_JOB_NOW;
}

/* Runs a step of each foreground job that is due. Returns HISTORY_JOB_NOW if any has run, or else
 * the time of the next. */
static uint64_t foreground_turn(struct history *history)
{
    uint64_t first_ms = HISTORY_JOB_NEVER;
    for (size_t i = 0; i < HISTORY_FOREGROUND_JOBS; i++) {
        first_ms = number_min(first_ms, job_try(history, i, clock_now_ms()));
    }
    return first_ms;
}

/* Runs a step of the next background job that is due. Results as for foreground_turn. */
static uint64_t background_turn(struct history *history, struct rotation *rotation)
{
    const size_t n = HISTORY_JOBS - HISTORY_FOREGROUND_JOBS;
    const uint64_t now_ms = clock_now_ms();
    uint64_t first_ms = HISTORY_JOB_NEVER;
    for (size_t k = 0; k < n && first_ms != HISTORY_JOB_NOW; k++) {
        rotation->last = (rotation->last + 1) % n;
        first_ms = number_min(first_ms,
                              job_try(history, HISTORY_FOREGROUND_JOBS + rotation->last, now_ms));
    }
    rotation->ended_ms = clock_now_ms();
    return first_ms;
}

/* Takes over requests, and asks for the next entries if the last ones are added. The caller holds
 * the lock. */
static void exchange(struct history *history)
{
    take_requests(history);
    if (history->failure.error == 0 && !history_intake_has_offer(history)) {
        ask(history);
    }
}

/* Returns HISTORY_JOB_NOW if a job has run, or else the time of the next job. */
static uint64_t turn(struct history *history, struct rotation *rotation)
{
    exchange(history);
    const uint64_t foreground_ms = foreground_turn(history);
    if (foreground_ms == HISTORY_JOB_NOW) {
        if (clock_now_ms() < rotation->ended_ms + FOREGROUND_MS) {
            return HISTORY_JOB_NOW;
        }
        exchange(history); /* So that the next entries are ready after the background's step */
    }
    return number_min(foreground_ms, background_turn(history, rotation));
}

static void rest(struct history *history, uint64_t wake_ms)
{
    const uint64_t now_ms = clock_now_ms();
    wake_ms = history->thread.stopping ? number_min(wake_ms, history->stop.deadline_ms) : wake_ms;
    struct timespec until = clock_deadline(wake_ms > now_ms ? wake_ms - now_ms : 0);
    thread_wait(&history->thread, &until);
}

/* Whether the thread should run another turn. A stop waits a while for the queued outcomes, because
 * the storage engine's last flush needs them stored. */
static bool goes_on(const struct history *history)
{
    return !history->thread.stopping ||
           (history->failure.error == 0 && clock_now_ms() < history->stop.deadline_ms &&
            outcome_queue_first_index(&history->intake.outcomes) <= history->stop.last_index);
}

void history_run(void *context)
{
    struct history *history = context;
    struct rotation rotation = {0};
    history_files_open(history);
    thread_lock(&history->thread);
    while (goes_on(history)) {
        const uint64_t wake_ms = turn(history, &rotation);
        if (wake_ms != HISTORY_JOB_NOW) {
            rest(history, wake_ms);
        }
    }
    thread_unlock(&history->thread);
    if (history->failure.error == 0) {
        /* Sync, so that the next start need not read these entries from the log again. */
        int error = volume_series_sync(&history->period.journal);
        if (error == 0) {
            error = history_kept_record(history, true);
        }
        history_step_end(history, error);
    }
    if (history->failure.error == 0) {
        history_files_close(history);
    }
}
