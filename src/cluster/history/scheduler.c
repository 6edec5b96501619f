/* The main loop of the history's thread. Each turn (one iteration of the loop) takes over other
 * threads' requests, and runs one step of every job that is due (jobs.c). If none is due, the
 * thread asks for more log entries and sleeps.
 *
 * After a failure the files are closed. The thread then only fails queries, and retries the
 * opening.
 *
 * An entry's outcome records the effects that the log entry does not show, such as its keys' new
 * revisions.
 */
#include "base/clock.h"
#include "base/number.h"
#include "cluster/history/history_private.h"

/* Takes over the entries, erasures and requests from other threads. The caller holds the lock. */
static void take_requests(struct history *history)
{
    if (history->intake.next_offer.is_new &&
        (history->failure.error != 0 || history_intake_due_ms(history) == JOB_NEVER)) {
        history->intake.offer = history->intake.next_offer;
        history->intake.next_offer = (struct log_offer){0};
    }
    history->intake.has_gap = history->intake.has_gap || history->intake.has_dropped_outcomes;
    history->intake.has_dropped_outcomes = false;
    erasures_move(&history->erase.incoming, &history->erase.state.waiting);
    if (history->failure.error == 0) {
        history_repair_requests_take(history);
    }
}

static bool may_run(const struct history *history, const struct history_job *job)
{
    return history->failure.error == 0 || job->runs_after_failure;
}

/* Runs one step of each job that is due, and releases the caller's lock meanwhile. Returns JOB_NOW
 * if any has run, or else the time of the next job. */
static uint64_t turn(struct history *history)
{
    const uint64_t now_ms = clock_now_ms();
    uint64_t due_ms[HISTORY_JOBS], first_ms = JOB_NEVER;
    take_requests(history);
    for (size_t i = 0; i < HISTORY_JOBS; i++) {
        due_ms[i] =
            may_run(history, &history_jobs[i]) ? history_jobs[i].due_ms(history) : JOB_NEVER;
        first_ms = number_least(first_ms, due_ms[i]);
    }
    if (first_ms > now_ms) {
        return first_ms;
    }
    thread_unlock(&history->thread);
    for (size_t i = 0; i < HISTORY_JOBS; i++) {
        if (due_ms[i] <= now_ms && may_run(history, &history_jobs[i])) {
            damage_site_clear();
            history_jobs[i].step(history);
        }
    }
    thread_lock(&history->thread);
    return JOB_NOW;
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

static void rest(struct history *history, uint64_t wake_ms)
{
    const uint64_t now_ms = clock_now_ms();
    if (history->failure.error == 0) {
        ask(history);
    }
    wake_ms = history->thread.stopping ? number_least(wake_ms, history->stop.deadline_ms) : wake_ms;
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
    history_files_open(history);
    thread_lock(&history->thread);
    while (goes_on(history)) {
        const uint64_t wake_ms = turn(history);
        if (wake_ms != JOB_NOW) {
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
