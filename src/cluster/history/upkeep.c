/* Opens, trims and closes the history's files, and notes the result of each change. The history's thread.
 *
 * A replaced version is either in the archive, or the applier reports it: if it is not later than the horizon. So before
 * a volume goes, the thread raises the horizon, and adds all entries that were applied under the old one. */
#include "base/clock.h"
#include "base/number.h"
#include "cluster/history/eras.h"
#include "cluster/history/history_private.h"
#include "cluster/history/notes.h"
#include "runtime/expiry_time.h"
#include "runtime/log.h"
#include "tiers/replaced.h"
#include "tiers/stats.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#define RETRY_MS 10000
/* Flushes wait this long for a history that fails. So a short outage loses nothing. */
#define PATIENCE_MS 10000
/* Writes need nothing of a disk without the log. Cold values leave more than this, so they never stop the history. */
#define OWN_DISK_FREE_BYTES (8u << 20)
/* On such a disk the history gives up only what its own growth needs, until the disk has had room for that long.
 * Another program that fills the disk would else take all of it. */
#define OWN_DISK_YIELD_BYTES (32u << 20)
#define OWN_DISK_CALM_MS     600000
#define TRIM_KEY_WAITS_MAX   256

static void values_close(struct history *history)
{
    if (history->values != NULL) {
        tiers_reader_close(history->values);
        history->values = NULL;
    }
}

/* Flushes wait for this thread, so it waits for few keys. The others keep their rank: a busy key is in memory. */
static bool key_find(void *context, const void *key, size_t key_len, struct tiers_meta *ret_meta)
{
    struct history *history = context;
    if (history->values == NULL &&
        tiers_reader_open(history->options.tiers, &history->values) != 0) {
        return false;
    }
    int error =
        tiers_reader_peek_meta_cached(history->values, TIERS_SPACE_USER, key, key_len, ret_meta);
    if (error == TIERS_BUSY && history->key_waits++ < TRIM_KEY_WAITS_MAX) {
        error = tiers_reader_peek_meta(history->values, TIERS_SPACE_USER, key, key_len, ret_meta);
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
    erasing_close(&history->erasing);
    atomic_store(&history->holes_number, 0);
    history->aside_at = 0;
    if (history->import.is_open) {
        (void)history_import_drop(&history->import, history->options.directory);
    }
    eras_close(&history->past);
    log_reader_close(history->reader);
    history->reader = NULL;
    history->news = (struct news){0};
}

/* The engine may wait for this. */
static void unsynced_tell(struct history *history)
{
    if (atomic_exchange(&history->unsynced_told, history->unsynced) != 0 &&
        history->unsynced == 0) {
        history->options.ask(history->options.context);
    }
}

static void holes_tell(struct history *history)
{
    const struct patches *patches = &history->erasing.patches;
    const bool are_wanted = patches->state == PATCHES_WANTED;
    if (are_wanted != (atomic_load(&history->holes_number) != 0)) {
        thread_lock(&history->thread);
        history->holes = patches->holes;
        atomic_store(&history->holes_number, are_wanted ? ++history->n_holes_told : 0);
        thread_unlock(&history->thread);
    }
}

static int damage_survey(struct history *history)
{
    struct healing *healing = &history->healing;
    const uint64_t n_losses = healing->n_losses;
    const int error = healing_survey(healing, &history->past, clock_now_ms());
    if (healing->n_losses > n_losses) {
        history->source++; /* The places on a shelf may have moved */
        history->lacks_told = history->past.lacks;
    }
    atomic_store(&history->damaged_files, healing->n_volumes + healing->n_losses);
    atomic_store(&history->damages_total, healing->damages_total);
    atomic_store(&history->scrubbed_bytes, history->scrub.bytes_total);
    atomic_store(&history->wants_copy, healing->wants_copy);
    holes_tell(history);
    return error;
}

/* Takes over what the engine has given up of the versions that it keeps. */
static int engine_follow(struct history *history)
{
    struct past *past = &history->past;
    struct tiers_kept_status kept;
    tiers_kept_count(history->options.tiers, &kept);
    past->engine_bytes = kept.bytes;
    past->n_lost +=
        kept.lost_until > archive_begin(&past->archive) ? kept.n_lost - history->engine_lost : 0;
    history->engine_lost = kept.n_lost;
    return past_lack(past, kept.lost_until);
}

/* Notes the result of a change. After a failure the archive is opened again later. It then has what
 * was stored, and goes on if the log still has the rest. */
void history_settle(struct history *history, int error)
{
    error = error == 0 ? damage_survey(history) : error;
    error = error == 0 ? engine_follow(history) : error;
    if (error == 0 && atomic_load(&history->has_inventory)) {
        error = inventory_store(&history->inventory, &history->past);
    }
    if (error == 0) {
        atomic_store(&history->durable, history->past.archive.writer.synced);
        atomic_store(&history->bytes, eras_bytes(&history->past));
        atomic_store(&history->oldest, past_oldest(&history->past));
        atomic_store(&history->oldest_ms, past_oldest_ms(&history->past));
        atomic_store(&history->erased, history->erasing.done);
        atomic_store(&history->failing, false);
        atomic_store(&history->gives_up, false);
        if (history->past.archive.writer.synced >= history->past.archive.writer.place.index) {
            history->unsynced = 0;
            outcome_queue_clear(&history->taken);
        }
        unsynced_tell(history);
        return;
    }
    if (history->trouble != error) {
        log_warning("history not written: it tries again",
                    LOG_TEXT("directory", history->options.directory),
                    LOG_TEXT("cause", error == -EBADMSG
                                          ? "damaged, or so late that the log has dropped entries"
                                      : error == -ENOSPC
                                          ? "its disk is short of space: free some, or delete keys"
                                          : strerror(-error)));
    }
    const uint64_t now = clock_now_ms();
    history->trouble_ms = history->trouble == 0 ? now : history->trouble_ms;
    const bool lasts = now - history->trouble_ms >= PATIENCE_MS;
    history->trouble = error;
    if (error == -ENOSPC) {
        tiers_keep_limit(history->options.tiers, 0);
    }
    thread_lock(&history->thread); /* Their entries will be read again */
    outcome_queue_put_back(&history->outcomes, &history->taken);
    thread_unlock(&history->thread);
    history->unsynced = 0;
    /* Only a flush frees the room of deleted keys. */
    atomic_store(&history->gives_up, lasts || (error == -ENOSPC && history->shares_disk));
    atomic_store(&history->failing, true);
    unsynced_tell(history);
    history->open_at_ms = now + (lasts && error != -ENOSPC ? RETRY_MS : RETRY_SOON_MS);
    history_files_close(history);
}

int history_all_forget(struct history *history, const struct history_place *place)
{
    const int error = eras_restart(&history->past, place);
    return error == 0 ? erasing_restart(&history->erasing, &history->past) : error;
}

int history_wanted_note(struct history *history, uint64_t revision)
{
    return atomic_exchange(&history->wanted, revision) != revision
               ? note_write(history->options.directory, NOTE_WANTED, revision)
               : 0;
}

/* The time by which versions age. A wall clock may be far ahead, so the cluster's time limits it. The state learns
 * that time from the log, and after a crash perhaps only later. Until then the newest change stands in for it. */
static uint64_t aging_ms(const struct history *history)
{
    const uint64_t wall_ms = clock_wall_ms(), end_ms = archive_end_ms(&history->past.archive);
    if (expiry_time_at_most(UINT64_MAX) != UINT64_MAX || end_ms == 0) {
        return expiry_time_at_most(wall_ms);
    }
    const uint64_t reached_ms = end_ms + (clock_now_ms() - history->started_ms);
    return wall_ms < reached_ms ? wall_ms : reached_ms;
}

void history_horizon_raise(struct history *history, uint64_t revision)
{
    uint64_t horizon = atomic_load(&history->horizon);
    while (horizon < revision &&
           !atomic_compare_exchange_weak(&history->horizon, &horizon, revision)) {
    }
}

/* A volume may have gone before its time. The entries that were applied meanwhile have not reported its versions. */
int history_horizon_follow(struct history *history)
{
    const uint64_t begin = archive_begin(&history->past.archive);
    struct tiers_position applied;
    if (begin <= atomic_load(&history->horizon)) {
        return 0;
    }
    history_horizon_raise(history, begin);
    tiers_position_applied(history->options.tiers, &applied);
    return past_lack(&history->past, applied.revision);
}

bool history_raise_is_agreed(const struct history *history)
{
    return history->raised != 0 && history->past.archive.writer.place.index >= history->raised_at;
}

static bool shares_disk(const struct history *history)
{
    struct stat own, log;
    return fstat(history->past.archive.folder, &own) == 0 &&
           stat(history->options.log_directory, &log) == 0 && own.st_dev == log.st_dev;
}

/* A trim follows each piece, and comes again later. So each loss is told, but not in a line of its own. */
static void losses_tell(struct history *history)
{
    if ((history->past.n_lost > 0 || history->past.lacks > history->lacks_told) &&
        clock_now_ms() >= history->warn_at_ms) {
        log_warning("the history lacks replaced versions: they were too many, or a disk is "
                    "full or fails",
                    LOG_U64("versions", history->past.n_lost),
                    LOG_U64("oldest", past_oldest(&history->past)));
        history->warn_at_ms = clock_now_ms() + RETRY_MS;
        history->lacks_told = history->past.lacks;
        history->past.n_lost = 0;
    }
}

/* A state that arrives from another node lacks the versions that the engine has kept. So a stop notes them. */
int history_kept_note(struct history *history, bool stops)
{
    const char *directory = history->options.directory;
    struct tiers_kept_status kept;
    uint64_t noted = 0;
    tiers_kept_count(history->options.tiers, &kept);
    int error = note_read(directory, NOTE_KEPT, past_end(&history->past), &noted);
    error = error == 0 && kept.n == 0 ? past_lack(&history->past, noted) : error;
    const uint64_t until = stops && kept.n > 0 ? kept.until_max : 0;
    return error == 0 && until != noted ? note_write(directory, NOTE_KEPT, until) : error;
}

static void shortage_note(struct history *history)
{
    if (history->short_ms == 0 || clock_now_ms() - history->short_ms > OWN_DISK_CALM_MS) {
        history->short_bytes = eras_bytes(&history->past);
        log_warning("the history's disk is short of space: old versions go before their time",
                    LOG_TEXT("directory", history->options.directory),
                    LOG_U64("oldest", past_oldest(&history->past)));
    }
    history->short_ms = clock_now_ms();
    history->past.least_bytes =
        !history->shares_disk && history->short_bytes > OWN_DISK_YIELD_BYTES + PAST_LEAST_BYTES
            ? history->short_bytes - OWN_DISK_YIELD_BYTES
            : PAST_LEAST_BYTES;
}

int history_trim(struct history *history)
{
    uint64_t wanted = 0;
    if (history_raise_is_agreed(history)) {
        history->agreed = history->raised;
        history->raised = 0;
    }
    values_close(history);
    history->key_waits = 0;
    history->trim_at_ms = clock_now_ms() + TRIM_MS;
    history->past.archive.reusable_bytes =
        history->shares_disk ? tiers_reusable_bytes(history->options.tiers, TIERS_TIER_WARM) : 0;
    history->past.quiet.find = key_find;
    history->past.quiet.context = history;
    losses_tell(history);
    const struct archive_room room = archive_room(&history->past.archive);
    if (room.is_short) {
        shortage_note(history);
    }
    /* Deletes must free space. */
    tiers_keep_limit(history->options.tiers,
                     number_least(history->options.bytes_max, room.bytes / 2));
    /* The outcomes that it has taken may not outlast a full disk. */
    int error =
        history->unsynced != 0 && room.bytes == 0 ? archive_sync(&history->past.archive) : 0;
    error =
        error == 0 ? eras_trim(&history->past, aging_ms(history), history->agreed, &wanted) : error;
    history->bytes_trimmed = past_bytes(&history->past);
    const int followed = history_horizon_follow(history);
    error = error == 0 ? followed : error;
    history_horizon_raise(history, wanted);
    if (wanted != 0 && history->raised == 0) {
        history->raised = wanted;
        history->raised_at = atomic_load(&history->applying);
    }
    return error;
}

/* Where the stored history ends. A crash may have left the present past without a beginning. */
const struct history_place *history_end_of(const struct history *history)
{
    const struct past *past = &history->past;
    return &(past->archive.writer.place.index == 0 && past->older != NULL ? past->older : past)
                ->archive.writer.place;
}

bool history_is_foreign(const struct history *history, uint64_t cluster_id, uint64_t id_before)
{
    const struct history_place *end = history_end_of(history);
    return end->cluster_id != cluster_id && end->cluster_id_before != cluster_id &&
           end->cluster_id != id_before;
}

void history_files_open(struct history *history)
{
    const struct history_options *options = &history->options;
    const struct archive_options archive_options = {.directory = options->directory,
                                                    .bytes_max = options->bytes_max,
                                                    .age_ms_max = options->age_ms_max,
                                                    .free_bytes_min = options->free_bytes_min,
                                                    .log_free_bytes_min =
                                                        options->log_free_bytes_min,
                                                    .command_type = options->command_type,
                                                    .erasures = &history->erasing.waiting,
                                                    .inventory = &history->inventory};
    uint64_t wanted = 0;
    history->news = (struct news){0}; /* Told while the archive was closed */
    int error = healing_open(&history->healing, &history->past, &archive_options);
    history->past.tiers = options->tiers;
    error = error == 0 ? history_kept_note(history, false) : error;
    error = error == 0 ? history_import_drop(&history->import, options->directory) : error;
    error = error == 0 ? erasing_open(&history->erasing, &history->past) : error;
    error = error == 0 ? note_read(options->directory, NOTE_WANTED, 0, &wanted) : error;
    atomic_store(&history->wanted, wanted);
    history->source = clock_wall_ms() ^ clock_now_ns() << 20;
    history->lacks_told = history->past.lacks;
    history->shares_disk = shares_disk(history);
    if (!history->shares_disk) {
        history->past.archive.options.free_bytes_min = OWN_DISK_FREE_BYTES;
        history->past.archive.options.log_free_bytes_min = 0;
    }
    if (error == 0) {
        error = log_reader_open(options->log_directory, &history->reader);
    }
    if (error == 0 &&
        history_is_foreign(history, options->cluster_id, options->cluster_id_before)) {
        /* The log's owner will say where to begin */
        error = history_all_forget(history, &(struct history_place){0});
    }
    if (error == 0 && atomic_load(&history->horizon) == UINT64_MAX) {
        const uint64_t begin = archive_begin(&history->past.archive);
        history->raised = 0;
        history->agreed = number_least(history->agreed, begin);
        atomic_store(&history->horizon, begin);
    }
    error = error == 0 ? history_trim(history) : error;
    if (error == 0 && history->trouble != 0) {
        log_info("history written again", LOG_TEXT("directory", options->directory));
    }
    history->trouble = error == 0 ? 0 : history->trouble;
    history_settle(history, error);
}
