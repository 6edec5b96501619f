/* The jobs of the history's thread: when each is due, and one step of it. The table is at the end;
 * scheduler.c runs it. Two jobs have files of their own, intake.c and queries.c.
 *
 * history.h defines the terms.
 */
#include "base/clock.h"
#include "base/number.h"
#include "history/history_private.h"
#include "history/number_file.h"
#include "history/period_list.h"
#include "runtime/log.h"

#include <assert.h>

/* An entry with an outcome is synced within this time, or after this many bytes of entries. The
 * engine's flushes wait for that sync. */
#define SYNC_MS    1000
#define SYNC_BYTES (2u << 20)

/* ---- The jobs that sync, fill and trim the history's files ---- */

/* Returns when the journal must be synced. A request for a sync stays pending until there are
 * entries to sync. */
static uint64_t sync_due_ms(struct history *history)
{
    const struct writer *writer = &history->period.journal.writer;
    if (writer->synced >= writer->place.index &&
        history_intake_due_ms(history) == HISTORY_JOB_NEVER) {
        return HISTORY_JOB_NEVER;
    }
    if (history->sync.is_requested) {
        return HISTORY_JOB_NOW;
    }
    return history->sync.unsynced_index == 0            ? HISTORY_JOB_NEVER
           : history->sync.unsynced_bytes >= SYNC_BYTES ? HISTORY_JOB_NOW
                                                        : history->sync.unsynced_since_ms + SYNC_MS;
}

static void sync_step(struct history *history, uint64_t)
{
    thread_lock(&history->thread);
    history->sync.is_requested = false;
    thread_unlock(&history->thread);
    history_step_end(history, volume_series_sync(&history->period.journal));
}

static uint64_t fetch_due_ms(struct history *history)
{
    return history->fetch.due_ms;
}

static void fetch_step(struct history *history, uint64_t until_ms)
{
    const uint64_t erased = history->erase.state.done;
    history_step_end(history, kept_fetch_step(&history->fetch, &history->period, erased, until_ms));
}

static uint64_t upkeep_due_ms(struct history *history)
{
    return history->failure.error != 0            ? history->failure.retry_at_ms
           : history_pending_limit_holds(history) ? HISTORY_JOB_NOW
                                                  : history->upkeep.trim_at_ms;
}

static void upkeep_step(struct history *history, uint64_t until_ms)
{
    if (history->failure.error == 0) {
        history_step_end(history, history_trim(history, until_ms));
    } else if (clock_now_ms() >= history->failure.retry_at_ms) {
        /* The time is checked again because another job may have failed since this one was found
         * due. */
        history_files_open(history);
    }
}

/* ---- The jobs that erase values and end a copy from another member ---- */

/* Returns when the job that removes erased values next has work. That job is put off while a copy
 * of the history is expected from another member. The end of that delay is then returned only to
 * wake the thread: history_repair_requests_take() ends the delay before the next call. The job
 * also waits for the end of a retirement, which holds positions in the volumes. */
static uint64_t erase_due_ms(struct history *history)
{
    if (period_list_is_retiring(&history->period)) {
        return HISTORY_JOB_NEVER;
    }
    return erasing_is_due(&history->erase.state, &history->period) ? history->erase.due_ms
           : history->erase.state.is_held ? history->erase.copy_expected_until_ms
                                          : HISTORY_JOB_NEVER;
}

/* Rewrites volumes for one step, and then rests as long as it has worked. A new pass through the volumes first drops
 * a partly received history copy, from which it would not remove the erased values. */
static void erase_step(struct history *history, uint64_t until_ms)
{
    const uint64_t began_ms = clock_now_ms();
    const struct erasures *waiting = &history->erase.state.waiting;
    const bool begins = erasing_begins(&history->erase.state, &history->period);
    history->check.repair.wants_copy |=
        begins && waiting->all_serial != 0 &&
        (atomic_load(&history->copy.wanted_revision) == 0 ||
         waiting->all_revision > volume_series_begin(&history->period.journal));
    int error = 0;
    if (begins && history->copy.import.is_open) {
        error = history_import_drop(&history->copy.import, history->options.directory);
    }
    if (error == 0) {
        error = erasing_step(&history->erase.state, &history->period, until_ms);
    }
    history->erase.due_ms = 2 * clock_now_ms() - began_ms;
    if (error == ERASING_UNREAD) {
        log_warning("a file of the history cannot be read now: it is kept, and read again",
                    LOG_TEXT("directory", history->options.directory));
        history->erase.due_ms += history->erase.state.pause_ms;
        error = 0;
    }
    if (error == ERASING_NO_ROOM) {
        if (began_ms >= history->erase.warn_at_ms) {
            log_warning(
                "erased versions or damage stay in the history's files until its disk has room",
                LOG_TEXT("directory", history->options.directory));
            history->erase.warn_at_ms = began_ms + HISTORY_TRIM_MS;
        }
        history->erase.due_ms += HISTORY_RETRY_SOON_MS;
        return;
    }
    if (error == 0) {
        error = history_report_limit_follow(history);
    }
    history_step_end(history, error);
    /* Wake the thread that owns the Raft log, because it waits for erasures to finish. */
    history->options.ask(history->options.context);
}

static uint64_t copy_end_due_ms(struct history *history)
{
    return history->copy.ended_revision != 0 ? HISTORY_JOB_NOW : HISTORY_JOB_NEVER;
}

static void copy_end_step(struct history *history, uint64_t)
{
    thread_lock(&history->thread);
    const uint64_t wanted = history->copy.ended_revision;
    history->copy.ended_revision = 0;
    thread_unlock(&history->thread);
    int error = 0;
    if (wanted == atomic_load(&history->copy.wanted_revision)) {
        if (history->copy.has_adopted && !history->check.repair.wants_copy) {
            history->check.repair.n_losses = 0;
        }
        error = history_import_drop(&history->copy.import, history->options.directory);
        if (error == 0) {
            error = history_wanted_store(history, 0);
        }
        history_step_end(history, error);
    }
}

/* ---- The jobs that find and repair damage ---- */

/* Prepares to close the present period, so that the history can be copied again from another
 * member. A closed period cannot tell that a later entry has replaced one of its versions. So until
 * the new period has begun, the thread that applies entries must report every replaced version to
 * the history. */
static void recopy_begin(struct history *history)
{
    assert(history->recopy.due_index == 0 && history->check.repair.wants_copy);
    atomic_store(&history->upkeep.report_limit, UINT64_MAX);
    history->recopy.due_index = atomic_load(&history->intake.applying_index) + 1;
}

static int present_set_aside(struct history *history, const struct history_place *place)
{
    int error = volume_series_sync(&history->period.journal);
    if (error != 0) {
        return error;
    }
    error = history_wanted_store(history, place->revision);
    if (error != 0) {
        return error;
    }
    return period_list_skip(&history->period, place);
}

/* Closes the present period, begins an empty one, and asks for a copy of everything before it. */
static void recopy_step(struct history *history, uint64_t until_ms)
{
    const struct history_place place = history->period.journal.writer.place;
    history->check.repair.wants_copy = history->copy.has_adopted = false;
    history->recopy.due_index = history->upkeep.pending_limit = 0;
    history->upkeep.confirmed_limit = place.revision;
    erasing_close(&history->erase.state);
    int error = present_set_aside(history, &place);
    atomic_store(&history->upkeep.report_limit, place.revision);
    if (error == 0) {
        error = history_trim(history, until_ms);
    }
    history_step_end(history, error);
}

static uint64_t recopy_due_ms(struct history *history)
{
    return history->recopy.due_index != 0 &&
                   history->period.journal.writer.place.index + 1 >= history->recopy.due_index
               ? HISTORY_JOB_NOW
               : HISTORY_JOB_NEVER;
}

static int small_files_check(struct history *history)
{
    struct history_repair *repair = &history->check.repair;
    const char *directory = history->options.directory;
    int error = history_repair_files_check(repair, &history->period);
    if (error != 0) {
        return error;
    }
    error = history_repair_number_check(repair, directory, NUMBER_FILE_WANTED,
                                        atomic_load(&history->copy.wanted_revision));
    if (error != 0) {
        return error;
    }
    return history_repair_number_check(repair, directory, NUMBER_FILE_ERASED,
                                       history->erase.state.done);
}

static void check_step(struct history *history, uint64_t)
{
    int error = 0;
    if (clock_now_ms() >= scrub_due_ms(&history->check.scrub, history->check.repair.has_doubt) &&
        scrub_step(&history->check.scrub, &history->period, clock_now_ms())) {
        error = small_files_check(history);
    }
    history_step_end(history, error);
}

static uint64_t check_due_ms(struct history *history)
{
    const struct history_repair *repair = &history->check.repair;
    return number_min(scrub_due_ms(&history->check.scrub, repair->has_doubt),
                      repair->retry_at_ms != 0 ? repair->retry_at_ms : HISTORY_JOB_NEVER);
}

/* Takes over other threads' requests about copies and patches. The caller holds the lock. */
void history_repair_requests_take(struct history *history)
{
    history->erase.state.is_held = clock_now_ms() < history->erase.copy_expected_until_ms;
    if (history->erase.ended_patch_request != 0 &&
        history->erase.ended_patch_request == atomic_load(&history->erase.patch_request)) {
        patches_end(&history->erase.state.patches);
        atomic_store(&history->erase.patch_request, 0);
    }
    if (history->recopy.is_requested && history->check.repair.wants_copy &&
        history->recopy.due_index == 0) {
        recopy_begin(history);
    }
    history->recopy.is_requested = false;
}

/* The jobs. scheduler.c runs the foreground ones in this order, and the others in turns. */
const struct history_job history_jobs[HISTORY_JOBS] = {
    {history_intake_due_ms, history_intake_step, false},  /* Adds entries */
    {history_queries_due_ms, history_queries_step, true}, /* Answers queries */
    {sync_due_ms, sync_step, false},                      /* Makes entries durable */

    {erase_due_ms, erase_step, false}, /* Removes erased values and damage */
    /* Moves old versions from the storage engine to the history. */
    {fetch_due_ms, fetch_step, false},
    {copy_end_due_ms, copy_end_step, false}, /* Ends a copy from another member */
    {check_due_ms, check_step, false},       /* Scrubs the files */
    {recopy_due_ms, recopy_step, false},     /* Prepares to copy a member's history again */
    {upkeep_due_ms, upkeep_step, true},      /* Trims the files, or opens them again */
};
