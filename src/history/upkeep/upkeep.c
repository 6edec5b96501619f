/* Opens, trims and closes the history's files, and publishes the result of each job. Runs on the
 * history's thread.
 *
 * A replaced version must either be in the journal, or be reported by the applier. The applier
 * reports those up to a revision, the report limit. So deleting a volume takes three steps:
 * 1. A trim raises the report limit to the volume's last revision.
 * 2. The journal gets all entries that were applied under the old limit.
 * 3. The next trim saves the volume's needed versions, and deletes it (retire.h).
 *
 * Any failure closes the files. They are reopened after a pause, and the history catches up from
 * the log.
 *
 * history.h defines the terms.
 */
#include "base/clock.h"
#include "base/number.h"
#include "history/history_private.h"
#include "history/number_file.h"
#include "history/period_list.h"
#include "history/upkeep/retire.h"
#include "runtime/expiry_time.h"
#include "runtime/log.h"
#include "tiers/replaced.h"
#include "tiers/stats.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define RETRY_MS 10000
/* After a failure of the history's files, the storage engine's flushes keep waiting for the history
 * this long. So a short outage leaves no gap in the history. */
#define PATIENCE_MS 10000
/* The space that the history leaves free if its disk does not hold the log, so that clients' writes
 * need no space there. The cold tier leaves more than this free, so it never stops the history. */
#define OWN_DISK_FREE_BYTES (8u << 20)
/* On a disk without the log, the history shrinks by at most OWN_DISK_YIELD_BYTES until the disk has
 * had room for OWN_DISK_CALM_MS. Otherwise another program that fills the disk would displace the
 * whole history. */
#define OWN_DISK_YIELD_BYTES (32u << 20)
#define OWN_DISK_CALM_MS     600000
#define TRIM_KEY_WAITS_MAX   256

static void values_close(struct history *history)
{
    if (history->engine_reader != NULL) {
        tiers_reader_close(history->engine_reader);
        history->engine_reader = NULL;
    }
}

/* Reads a key's present metadata, from which quiet.h judges how often the key is written. Each
 * trim reads only a few keys from the SSD, so that it keeps up with new entries. Returns
 * false for further uncached keys; an often written key is in memory anyway. */
static bool key_find(void *context, const void *key, size_t key_len, struct tiers_meta *ret_meta)
{
    struct history *history = context;
    if (history->engine_reader == NULL &&
        tiers_reader_open(history->options.tiers, &history->engine_reader) != 0) {
        return false;
    }
    int error = tiers_reader_peek_meta_cached(history->engine_reader, TIERS_SPACE_USER, key,
                                              key_len, ret_meta);
    if (error == TIERS_BUSY && history->upkeep.n_uncached_keys++ < TRIM_KEY_WAITS_MAX) {
        error = tiers_reader_peek_meta(history->engine_reader, TIERS_SPACE_USER, key, key_len,
                                       ret_meta);
    }
    if (error == TIERS_NOT_FOUND) {
        *ret_meta = (struct tiers_meta){0};
    }
    return error == 0 || error == TIERS_NOT_FOUND;
}

void history_files_close(struct history *history)
{
    values_close(history);
    kept_fetch_close(&history->fetch);
    erasing_close(&history->erase.state);
    atomic_store(&history->erase.patch_request, 0);
    history->recopy.due_index = 0;
    if (history->copy.import.is_open) {
        (void)history_import_drop(&history->copy.import, history->options.directory);
    }
    period_list_close(&history->period);
    log_reader_close(history->intake.log_reader);
    history->intake.log_reader = NULL;
    history->intake.offer = (struct history_log_offer){0};
}

/* Tells other threads the index of the first entry whose outcome is not durable yet. Once there is
 * none, wakes the thread that owns the Raft log, because a flush of the storage engine may be
 * waiting. */
static void publish_unsynced(struct history *history)
{
    if (atomic_exchange(&history->sync.published_index, history->sync.unsynced_index) != 0 &&
        history->sync.unsynced_index == 0) {
        history->options.ask(history->options.context);
    }
}

/* Publishes or withdraws the request for members' copies of damaged entries. */
static void publish_holes(struct history *history)
{
    const struct patches *patches = &history->erase.state.patches;
    const bool are_wanted = patches->state == PATCHES_WANTED;
    if (are_wanted != (atomic_load(&history->erase.patch_request) != 0)) {
        thread_lock(&history->thread);
        history->erase.holes = patches->holes;
        if (are_wanted) {
            history->erase.n_patch_requests++;
        }
        atomic_store(&history->erase.patch_request,
                     are_wanted ? history->erase.n_patch_requests : 0);
        thread_unlock(&history->thread);
    }
}

static int damage_survey(struct history *history)
{
    struct history_repair *repair = &history->check.repair;
    const uint64_t n_losses = repair->n_losses;
    const int error = history_repair_survey(repair, &history->period, clock_now_ms());
    if (repair->n_losses > n_losses) {
        /* Make members that are copying this history start over: the loss of data may have
         * renumbered the stored versions. */
        history->copy.export_id++;
        history->upkeep.logged_incomplete_upto = history->period.incomplete_upto;
    }
    atomic_store(&history->status.damaged_files, repair->n_volumes + repair->n_losses);
    atomic_store(&history->status.damages_total, repair->damages_total);
    atomic_store(&history->status.scrubbed_bytes_total, history->check.scrub.bytes_total);
    atomic_store(&history->status.wants_copy, repair->wants_copy);
    publish_holes(history);
    return error;
}

/* Reads the size of the replaced versions that the engine holds for the history. Records those that
 * the engine has dropped as lost. */
static int engine_follow(struct history *history)
{
    struct period *period = &history->period;
    struct tiers_kept_status kept;
    tiers_kept_count(history->options.tiers, &kept);
    period->engine_bytes = kept.bytes;
    period->n_lost += kept.lost_until > volume_series_begin(&period->journal)
                          ? kept.n_lost - history->upkeep.n_engine_losses
                          : 0;
    history->upkeep.n_engine_losses = kept.n_lost;
    return period_mark_incomplete(period, kept.lost_until);
}

/* Records the damage, the engine's losses and the list of files, after a step that has succeeded.
 */
static int accounts_update(struct history *history)
{
    int error = damage_survey(history);
    if (error != 0) {
        return error;
    }
    error = engine_follow(history);
    if (error != 0) {
        return error;
    }
    return inventory_store(&history->inventory, &history->period);
}

static void failure_log(const struct history *history, int error)
{
    char damaged[160];
    const char *cause = strerror(-error);
    if (error == -EBADMSG) {
        snprintf(damaged, sizeof(damaged), "damaged, or so late that the log has dropped entries%s",
                 damage_site_take().text);
        cause = damaged;
    } else if (error == -ENOSPC) {
        cause = "its disk is short of space: free some, or delete keys";
    }
    log_warning("history not written: it tries again",
                LOG_TEXT("directory", history->options.directory), LOG_TEXT("cause", cause));
}

/* Ends a job's step with its result. On success, publishes the history's status. On failure, closes
 * the files until a retry, which goes on from the stored entries if the log still has the rest. */
void history_step_end(struct history *history, int error)
{
    if (error == 0) {
        error = accounts_update(history);
    }
    if (error == 0) {
        atomic_store(&history->sync.durable_index, history->period.journal.writer.synced);
        atomic_store(&history->status.bytes, period_list_bytes(&history->period));
        atomic_store(&history->status.oldest, period_oldest(&history->period));
        atomic_store(&history->status.oldest_ms, period_oldest_ms(&history->period));
        atomic_store(&history->status.erased, history->erase.state.done);
        atomic_store(&history->status.failing, false);
        atomic_store(&history->failure.releases_flushes, false);
        if (history->period.journal.writer.synced >= history->period.journal.writer.place.index) {
            history->sync.unsynced_index = 0;
            outcome_queue_clear(&history->sync.outcomes);
        }
        publish_unsynced(history);
        return;
    }
    if (history->failure.error != error) {
        failure_log(history, error);
    }
    const uint64_t now = clock_now_ms();
    history->failure.since_ms = history->failure.error == 0 ? now : history->failure.since_ms;
    const bool lasts = now - history->failure.since_ms >= PATIENCE_MS;
    history->failure.error = error;
    if (error == -ENOSPC) {
        tiers_keep_limit(history->options.tiers, 0);
    }
    /* Queue the unsynced outcomes again, because their entries will be read again. */
    thread_lock(&history->thread);
    outcome_queue_put_back(&history->intake.outcomes, &history->sync.outcomes);
    thread_unlock(&history->thread);
    history->sync.unsynced_index = 0;
    /* The storage engine's flushes stop waiting for the history if the failure lasts, or if both
     * share a full disk: only a flush frees the room of deleted keys. */
    atomic_store(&history->failure.releases_flushes,
                 lasts || (error == -ENOSPC && history->upkeep.shares_disk));
    atomic_store(&history->status.failing, true);
    publish_unsynced(history);
    history->failure.retry_at_ms =
        now + (lasts && error != -ENOSPC ? RETRY_MS : HISTORY_RETRY_SOON_MS);
    history_files_close(history);
}

int history_start_over(struct history *history, const struct history_place *place)
{
    const int error = period_list_restart(&history->period, place);
    if (error != 0) {
        return error;
    }
    return erasing_restart(&history->erase.state, &history->period);
}

int history_wanted_store(struct history *history, uint64_t revision)
{
    if (atomic_exchange(&history->copy.wanted_revision, revision) != revision) {
        return number_file_write(history->options.directory, NUMBER_FILE_WANTED, revision);
    }
    return 0;
}

/* Returns the current time for applying the history's age limit. This node's wall clock may be far
 * ahead, so it is capped by the cluster's replicated time. After a crash that time may be unknown
 * for a while. The cap is then derived from the time of the newest stored change. */
static uint64_t aging_ms(const struct history *history)
{
    const uint64_t wall_ms = clock_wall_ms(),
                   end_ms = volume_series_end_ms(&history->period.journal);
    if (expiry_time_at_most(UINT64_MAX) != UINT64_MAX || end_ms == 0) {
        return expiry_time_at_most(wall_ms);
    }
    const uint64_t reached_ms = end_ms + (clock_now_ms() - history->started_ms);
    return wall_ms < reached_ms ? wall_ms : reached_ms;
}

void history_report_limit_raise(struct history *history, uint64_t revision)
{
    uint64_t report_limit = atomic_load(&history->upkeep.report_limit);
    while (report_limit < revision &&
           !atomic_compare_exchange_weak(&history->upkeep.report_limit, &report_limit, revision)) {
    }
}

/* Raises the report limit if a volume beyond it was deleted early. The entries applied so far have
 * not reported that volume's versions, so the history is recorded as incomplete up to now. */
int history_report_limit_follow(struct history *history)
{
    const uint64_t begin = volume_series_begin(&history->period.journal);
    struct tiers_position applied;
    if (begin <= atomic_load(&history->upkeep.report_limit)) {
        return 0;
    }
    history_report_limit_raise(history, begin);
    tiers_position_applied(history->options.tiers, &applied);
    return period_mark_incomplete(&history->period, applied.revision);
}

bool history_pending_limit_holds(const struct history *history)
{
    return history->upkeep.pending_limit != 0 &&
           history->period.journal.writer.place.index >= history->upkeep.pending_index;
}

static bool shares_disk(const struct history *history)
{
    struct stat own, log;
    return fstat(history->period.journal.folder, &own) == 0 &&
           stat(history->options.log_directory, &log) == 0 && own.st_dev == log.st_dev;
}

/* Warns of lost replaced versions, at most once in RETRY_MS. Trims call this again and again, so
 * every loss is counted in some line. */
static void log_losses(struct history *history)
{
    if ((history->period.n_lost > 0 ||
         history->period.incomplete_upto > history->upkeep.logged_incomplete_upto) &&
        clock_now_ms() >= history->upkeep.warn_at_ms) {
        log_warning("the history lacks replaced versions: they were too many, or a disk is "
                    "full or fails",
                    LOG_U64("versions", history->period.n_lost),
                    LOG_U64("oldest", period_oldest(&history->period)));
        history->upkeep.warn_at_ms = clock_now_ms() + RETRY_MS;
        history->upkeep.logged_incomplete_upto = history->period.incomplete_upto;
        history->period.n_lost = 0;
    }
}

/* The storage engine may hold replaced versions that the history has yet to store. With `stops`, at
 * shutdown, records up to which revision it does. When the history's files are next opened, records
 * those versions as lost if they are gone, as after the state was replaced by another node's. */
int history_kept_record(struct history *history, bool stops)
{
    const char *directory = history->options.directory;
    struct tiers_kept_status kept;
    uint64_t noted = 0;
    tiers_kept_count(history->options.tiers, &kept);
    int error = number_file_read(directory, NUMBER_FILE_KEPT, period_end(&history->period), &noted);
    if (error != 0) {
        return error;
    }
    if (kept.n == 0) {
        error = period_mark_incomplete(&history->period, noted);
    }
    if (error != 0) {
        return error;
    }
    const uint64_t until = stops && kept.n > 0 ? kept.until_max : 0;
    if (until != noted) {
        return number_file_write(directory, NUMBER_FILE_KEPT, until);
    }
    return 0;
}

/* Warns when a shortage of disk space begins, and sets how far the history may shrink. */
static void shortage_note(struct history *history)
{
    if (history->upkeep.shortage_ms == 0 ||
        clock_now_ms() - history->upkeep.shortage_ms > OWN_DISK_CALM_MS) {
        history->upkeep.bytes_at_shortage = period_list_bytes(&history->period);
        log_warning("the history's disk is short of space: old versions go before their time",
                    LOG_TEXT("directory", history->options.directory),
                    LOG_U64("oldest", period_oldest(&history->period)));
    }
    history->upkeep.shortage_ms = clock_now_ms();
    history->period.least_bytes =
        !history->upkeep.shares_disk &&
                history->upkeep.bytes_at_shortage > OWN_DISK_YIELD_BYTES + PERIOD_LEAST_BYTES
            ? history->upkeep.bytes_at_shortage - OWN_DISK_YIELD_BYTES
            : PERIOD_LEAST_BYTES;
}

/* Warns if new entries wait for the trim, at most once in HISTORY_TRIM_MS. */
static void log_outrun(struct history *history)
{
    if (retire_is_outrun(&history->period) && clock_now_ms() >= history->upkeep.outrun_warn_at_ms) {
        log_warning("the history falls behind: writes come faster than it can delete old changes",
                    LOG_TEXT("directory", history->options.directory));
        history->upkeep.outrun_warn_at_ms = clock_now_ms() + HISTORY_TRIM_MS;
    }
}

/* Does one step of deleting what exceeds the limits, as far as the report limit allows, and
 * schedules the next. Raises the report limit if more should be deleted. */
int history_trim(struct history *history, uint64_t until_ms)
{
    uint64_t wanted = 0;
    if (history_pending_limit_holds(history)) {
        history->upkeep.confirmed_limit = history->upkeep.pending_limit;
        history->upkeep.pending_limit = 0;
    }
    values_close(history);
    if (!history->period.is_trimming) {
        history->upkeep.n_uncached_keys = 0;
    }
    history->period.journal.reusable_bytes =
        history->upkeep.shares_disk ? tiers_reusable_bytes(history->options.tiers, TIERS_TIER_WARM)
                                    : 0;
    history->period.quiet.find = key_find;
    history->period.quiet.context = history;
    log_losses(history);
    log_outrun(history);
    const struct volume_series_disk_room room = volume_series_disk_room(&history->period.journal);
    if (room.is_short) {
        shortage_note(history);
    }
    /* Limit the replaced versions that the engine holds by the free disk space, so that deletes
     * still free room. */
    tiers_keep_limit(history->options.tiers,
                     number_min(history->options.bytes_max, room.bytes / 2));
    /* Sync now if the disk is full, because the unsynced outcomes might not outlast the coming
     * failure. */
    int error = 0;
    if (history->sync.unsynced_index != 0 && room.bytes == 0) {
        error = volume_series_sync(&history->period.journal);
    }
    if (error == 0) {
        error = period_list_trim(&history->period, aging_ms(history),
                                 history->upkeep.confirmed_limit, until_ms, &wanted);
    }
    history->upkeep.trim_at_ms = clock_now_ms() + HISTORY_TRIM_MS;
    if (error == STEP_PAUSED) {
        history->upkeep.trim_at_ms = HISTORY_JOB_NOW;
        error = 0;
    }
    history->upkeep.bytes_after_trim = period_bytes(&history->period);
    const int followed = history_report_limit_follow(history);
    if (error == 0) {
        error = followed;
    }
    history_report_limit_raise(history, wanted);
    if (wanted != 0 && history->upkeep.pending_limit == 0) {
        history->upkeep.pending_limit = wanted;
        history->upkeep.pending_index = atomic_load(&history->intake.applying_index);
    }
    return error;
}

/* Returns where the stored history ends. That is in the newest closed period if a crash has left
 * the present one without a beginning. */
const struct history_place *history_end_of(const struct history *history)
{
    const struct period *period = &history->period;
    return &(period->journal.writer.place.index == 0 && period->older != NULL ? period->older
                                                                              : period)
                ->journal.writer.place;
}

bool history_is_foreign(const struct history *history, uint64_t cluster_id, uint64_t id_before)
{
    const struct history_place *end = history_end_of(history);
    return end->cluster_id != cluster_id && end->cluster_id_before != cluster_id &&
           end->cluster_id != id_before;
}

/* Opens the periods, deletes a partly received copy, and reads the stored numbers. */
static int stored_state_load(struct history *history, const struct volume_series_options *options,
                             uint64_t *ret_wanted)
{
    int error = history_repair_open(&history->check.repair, &history->period, options);
    history->period.tiers = history->options.tiers;
    if (error != 0) {
        return error;
    }
    error = history_kept_record(history, false);
    if (error != 0) {
        return error;
    }
    error = history_import_drop(&history->copy.import, options->directory);
    if (error != 0) {
        return error;
    }
    error = erasing_open(&history->erase.state, &history->period);
    if (error != 0) {
        return error;
    }
    return number_file_read(options->directory, NUMBER_FILE_WANTED, 0, ret_wanted);
}

/* Opens the log, deletes another cluster's history, sets the first report limit, and trims. */
static int intake_prepare(struct history *history)
{
    const struct history_options *options = &history->options;
    /* Any damage found while opening the history's files was handled already. */
    damage_site_clear();
    int error = log_reader_open(options->log_directory, &history->intake.log_reader);
    if (error != 0) {
        return error;
    }
    if (history_is_foreign(history, options->cluster_id, options->cluster_id_before)) {
        /* Start at index 0. The log's owner will say where to begin. */
        error = history_start_over(history, &(struct history_place){0});
        if (error != 0) {
            return error;
        }
    }
    if (atomic_load(&history->upkeep.report_limit) == UINT64_MAX) {
        const uint64_t begin = volume_series_begin(&history->period.journal);
        history->upkeep.pending_limit = 0;
        history->upkeep.confirmed_limit = number_min(history->upkeep.confirmed_limit, begin);
        atomic_store(&history->upkeep.report_limit, begin);
    }
    return history_trim(history, step_begin());
}

/* Opens all files, deletes another cluster's history, and trims. Schedules a retry on failure. */
void history_files_open(struct history *history)
{
    const struct history_options *options = &history->options;
    const struct volume_series_options volume_series_options = {
        .directory = options->directory,
        .bytes_max = options->bytes_max,
        .may_split = &history->intake.may_split,
        .age_ms_max = options->age_ms_max,
        .free_bytes_min = options->free_bytes_min,
        .log_free_bytes_min = options->log_free_bytes_min,
        .memory_bytes = options->memory_bytes,
        .command_type = options->command_type,
        .erasures = &history->erase.state.waiting,
        .inventory = &history->inventory,
        .n_rearrangements = &history->n_rearrangements};
    uint64_t wanted = 0;
    /* Drop entries that were offered while the files were closed. */
    history->intake.offer = (struct history_log_offer){0};
    int error = stored_state_load(history, &volume_series_options, &wanted);
    atomic_store(&history->copy.wanted_revision, wanted);
    history->copy.export_id = clock_wall_ms() ^ clock_now_ns() << 20;
    history->upkeep.logged_incomplete_upto = history->period.incomplete_upto;
    history->upkeep.shares_disk = shares_disk(history);
    if (!history->upkeep.shares_disk) {
        history->period.journal.options.free_bytes_min = OWN_DISK_FREE_BYTES;
        history->period.journal.options.log_free_bytes_min = 0;
    }
    if (error == 0) {
        error = intake_prepare(history);
    }
    if (error == 0 && history->failure.error != 0) {
        log_info("history written again", LOG_TEXT("directory", options->directory));
    }
    if (error == 0) {
        history->failure.error = 0;
    }
    history_step_end(history, error);
}
