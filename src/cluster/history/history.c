/* See history.h. The thread takes turns: it answers queries, and reads pieces of the log.
 *
 * A replaced version is either in the archive, or the applier reports it: if it is not later than the horizon. So before
 * a volume goes, the thread raises the horizon, and adds all entries that were applied under the old one. */
#include "cluster/history/history.h"

#include "base/clock.h"
#include "base/number.h"
#include "base/thread.h"
#include "cluster/history/copy_format.h"
#include "cluster/history/eras.h"
#include "cluster/history/erasing.h"
#include "cluster/history/healing.h"
#include "cluster/history/kept.h"
#include "cluster/history/notes.h"
#include "cluster/history/outcome_queue.h"
#include "cluster/history/replaced.h"
#include "cluster/history/scrub.h"
#include "cluster/log/reader.h"
#include "runtime/expiry_time.h"
#include "runtime/log.h"
#include "tiers/repair.h"
#include "tiers/replaced.h"
#include "tiers/stats.h"

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define RETRY_MS 10000
/* At first, and for lack of space: writes come back that soon, too. */
#define RETRY_SOON_MS 1000
/* Flushes wait this long for a history that fails. So a short outage loses nothing. */
#define PATIENCE_MS  10000
#define TRIM_MS      60000
#define TRIM_BUSY_MS 1000
/* A burst does not wait for that time, once the files have grown by this much. */
#define TRIM_BYTES (8u << 20)
/* Writes need nothing of a disk without the log. Cold values leave more than this, so they never stop the history. */
#define OWN_DISK_FREE_BYTES (8u << 20)
/* On such a disk the history gives up only what its own growth needs, until the disk has had room for that long.
 * Another program that fills the disk would else take all of it. */
#define OWN_DISK_YIELD_BYTES (32u << 20)
#define OWN_DISK_CALM_MS     600000
#define TRIM_KEY_WAITS_MAX   256
/* Entries of one turn. */
#define PIECE_BYTES   (1u << 20)
#define PIECE_ENTRIES 512
/* An entry with an outcome becomes durable here within this time, or after so many bytes of entries. The engine
 * waits for that. */
#define SYNC_MS    1000
#define SYNC_BYTES (2u << 20)
/* An erasure works for so long, and then rests as long as it has worked. */
#define ERASE_STEP_MS 20
/* Erasures wait for so long for the next piece of a copy. */
#define EXPECT_MS 20000
/* After a start the scrubber waits for so long, or for its interval. */
#define SCRUB_FIRST_MS 60000

/* What the log's owner says. */
struct news {
    bool is_new;
    struct log_place place;
    uint64_t upto, applied, revision;
    bool begin; /* Go on at `from`, after a gap */
    struct history_place from;
};

/* See history_restart. Index 0: there was none. */
struct restart {
    uint64_t index, revision;
};

struct history {
    struct history_options options;
    _Atomic uint64_t asks; /* See history_asks */
    _Atomic bool hurries;
    _Atomic uint64_t durable;                                  /* See history_durable */
    _Atomic uint64_t bytes, oldest, oldest_ms, erased, wanted; /* See history_status */
    _Atomic uint64_t unsynced_told;                            /* `unsynced` for history_needs */
    atomic_bool failing, gives_up;                             /* See history_needs */
    atomic_int log_error;                                      /* Of the last read of entries */
    _Atomic uint64_t horizon, applying;                        /* See history_horizon */
    _Atomic uint64_t progress;
    _Atomic uint64_t damaged_files, damages_total, scrubbed_bytes,
        holes_number; /* See history_status */
    atomic_bool wants_copy;
    atomic_bool has_inventory; /* See history_inventory_begin */

    struct thread thread; /* Its lock is for the following */
    bool stopped;
    uint64_t stop_index, stop_ms; /* A stop waits for the outcomes up to that entry, until then */
    bool sync_soon;
    struct news told;
    struct restart restart;
    struct outcome_queue outcomes;
    struct outcome_queue taken; /* Added, but not yet durable. Only the thread uses it */
    bool outcomes_lost;         /* There were too many: the history has a gap */
    struct replaced_list replaced;
    struct erasures erasures;
    uint64_t copy_ended;       /* See history_copy_end */
    bool copies_again;         /* See history_copy_again */
    uint64_t expects_until_ms; /* See history_copy_expect */
    struct history_holes holes;
    uint64_t holes_ended; /* See history_holes_end */
    struct history_query *first, **end;

    /* Only for the thread */
    struct past past;
    struct kept_fetch fetch;
    struct erasing erasing;
    uint64_t erase_at_ms, erase_warn_at_ms;
    struct scrub scrub;
    struct healing healing;
    struct inventory inventory;
    uint64_t n_holes_told;
    uint64_t
        aside_at; /* All is set aside once the archive has the entries before this one; 0: it is not */
    bool has_adopted; /* The present copy has brought an era */
    struct history_import import;
    uint64_t source; /* See history_export */
    struct log_reader *reader;
    struct tiers_reader *values; /* Of the engine; NULL: nothing was read lately */
    uint64_t bytes_trimmed;      /* What the last trim has left */
    uint64_t key_waits;          /* For the SSD, in this trim */
    struct news news;            /* The one being read */
    bool lost;                   /* Outcomes are missing: the history has a gap */
    bool is_wrong;               /* It contradicts the state: nothing of it may stay */
    uint64_t lacks_told;         /* past.lacks when the log last named lost versions */
    uint64_t engine_lost;        /* Of tiers_kept_status.n_lost, so many are counted */
    uint64_t unsynced,
        unsynced_ms;         /* First entry with an outcome that is not durable here; 0: none */
    uint64_t unsynced_bytes; /* Of the entries from there on */
    bool shares_disk;        /* With the log and the warm tier */
    uint64_t short_ms,
        short_bytes; /* When its disk was last short of space; its size when that began */
    int trouble;     /* The archive is closed; open_at_ms: until then */
    uint64_t started_ms, trouble_ms, open_at_ms, trim_at_ms, warn_at_ms;
    uint64_t agreed;            /* The horizon of all entries that the archive has yet to get */
    uint64_t raised, raised_at; /* A higher one, which holds after that entry; 0: none */
};

/* ---- The archive ---- */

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

static void files_close(struct history *history)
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
static void settle(struct history *history, int error)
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
    files_close(history);
}

static int all_forget(struct history *history, const struct history_place *place)
{
    const int error = eras_restart(&history->past, place);
    return error == 0 ? erasing_restart(&history->erasing, &history->past) : error;
}

static int wanted_note(struct history *history, uint64_t revision)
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

static void horizon_raise(struct history *history, uint64_t revision)
{
    uint64_t horizon = atomic_load(&history->horizon);
    while (horizon < revision &&
           !atomic_compare_exchange_weak(&history->horizon, &horizon, revision)) {
    }
}

/* A volume may have gone before its time. The entries that were applied meanwhile have not reported its versions. */
static int horizon_follow(struct history *history)
{
    const uint64_t begin = archive_begin(&history->past.archive);
    struct tiers_position applied;
    if (begin <= atomic_load(&history->horizon)) {
        return 0;
    }
    horizon_raise(history, begin);
    tiers_position_applied(history->options.tiers, &applied);
    return past_lack(&history->past, applied.revision);
}

static bool raise_is_agreed(const struct history *history)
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
static int kept_note(struct history *history, bool stops)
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

static int trim(struct history *history)
{
    uint64_t wanted = 0;
    if (raise_is_agreed(history)) {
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
    const int followed = horizon_follow(history);
    error = error == 0 ? followed : error;
    horizon_raise(history, wanted);
    if (wanted != 0 && history->raised == 0) {
        history->raised = wanted;
        history->raised_at = atomic_load(&history->applying);
    }
    return error;
}

/* Where the stored history ends. A crash may have left the present past without a beginning. */
static const struct history_place *end_of(const struct history *history)
{
    const struct past *past = &history->past;
    return &(past->archive.writer.place.index == 0 && past->older != NULL ? past->older : past)
                ->archive.writer.place;
}

static bool is_foreign(const struct history *history, uint64_t cluster_id, uint64_t id_before)
{
    const struct history_place *end = end_of(history);
    return end->cluster_id != cluster_id && end->cluster_id_before != cluster_id &&
           end->cluster_id != id_before;
}

static void files_open(struct history *history)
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
    error = error == 0 ? kept_note(history, false) : error;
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
    if (error == 0 && is_foreign(history, options->cluster_id, options->cluster_id_before)) {
        /* The log's owner will say where to begin */
        error = all_forget(history, &(struct history_place){0});
    }
    if (error == 0 && atomic_load(&history->horizon) == UINT64_MAX) {
        const uint64_t begin = archive_begin(&history->past.archive);
        history->raised = 0;
        history->agreed = number_least(history->agreed, begin);
        atomic_store(&history->horizon, begin);
    }
    error = error == 0 ? trim(history) : error;
    if (error == 0 && history->trouble != 0) {
        log_info("history written again", LOG_TEXT("directory", options->directory));
    }
    history->trouble = error == 0 ? 0 : history->trouble;
    settle(history, error);
}

/* ---- Reading the log ---- */

/* A history that is ahead of the state has seen another log. */
static void begin_anew(struct history *history)
{
    assert(history->trouble == 0 && history->news.begin);
    struct news *news = &history->news;
    const struct history_place *from = &news->from, end = *end_of(history);
    const bool stays = !history->is_wrong && end.index <= from->index &&
                       end.revision <= from->revision &&
                       !is_foreign(history, from->cluster_id, from->cluster_id_before);
    const bool has_cut = history->healing.has_cut;
    if (has_cut) {
        history->healing.has_cut = history->has_adopted = false;
        healing_loss_note(&history->healing, &history->past);
        history->healing.loss_revision = from->revision;
    }
    int error = wanted_note(history, from->revision);
    if (error == 0) {
        error = stays ? eras_skip(&history->past, from) : all_forget(history, from);
    }
    news->begin = history->lost = false;
    atomic_store(&history->log_error, 0);
    history->is_wrong = history->is_wrong && error != 0;
    news->upto = 0;
    if (error == 0 && stays && end.index != 0) {
        log_warning(
            has_cut
                ? "the history has a gap: its newest file was damaged or missing"
                : "the history has a gap: the node was far behind, or its cold disk did not work",
            LOG_U64("after", end.revision), LOG_U64("oldest", from->revision + 1));
    }
    if (error == 0) {
        log_info("history begins", LOG_U64("revision", news->from.revision));
    }
    settle(history, error);
}

static int entry_add(struct history *history, uint64_t index, const struct log_entry *entry)
{
    thread_lock(&history->thread);
    struct told_outcome *told = outcome_queue_take(&history->outcomes, index);
    if (told != NULL && history->unsynced == 0) {
        history->unsynced = index;
        history->unsynced_ms = clock_now_ms();
        history->unsynced_bytes = 0;
        atomic_store(&history->unsynced_told, index); /* history_needs never misses the entry */
    }
    thread_unlock(&history->thread);
    history->unsynced_bytes += entry->bytes;
    int error = archive_add(&history->past.archive, index, entry,
                            told != NULL ? told->outcome : NULL, told != NULL ? told->bytes : 0);
    if (told != NULL && !outcome_queue_add(&history->taken, told, false)) {
        free(told);
    }
    return error;
}

/* Before these entries: a start does not bring the versions again for entries that the archive has. */
static int replaced_keep(struct history *history, size_t n_entries)
{
    struct replaced_list list = {0};
    thread_lock(&history->thread);
    replaced_move(&history->replaced, &list, history->past.archive.writer.place.index + n_entries);
    thread_unlock(&history->thread);
    const int error = replaced_save(&list, &history->past, clock_wall_ms(), &history->progress);
    if (error != 0) {
        thread_lock(&history->thread);
        replaced_move_back(&history->replaced, &list);
        thread_unlock(&history->thread);
    }
    replaced_clear(&list);
    return error;
}

static int entries_add(struct history *history, const struct log_entry *entries, size_t n)
{
    const struct news *news = &history->news;
    const struct history_place *place = &history->past.archive.writer.place;
    int error = replaced_keep(history, n);
    for (size_t i = 0; i < n && error == 0; i++) {
        error = entry_add(history, place->index + 1, &entries[i]);
    }
    struct past *past = &history->past;
    error = error == 0 ? past_lack(past, past->archive.guessed) : error;
    bool differs = error == 0 && place->index == news->applied && place->revision != news->revision;
    /* A replay beside damage may skip revisions (state/machine/doubts.h). That only leaves a gap. */
    const bool is_wrong = differs && (place->revision > news->revision ||
                                      !tiers_index_is_damaged(history->options.tiers));
    if (is_wrong) {
        log_error("the history has another revision than the store: it begins anew",
                  LOG_U64("history", place->revision), LOG_U64("store", news->revision));
    }
    history->healing.has_cut &= error != 0 || place->index != news->applied;
    if (differs || error == -ENODATA) { /* What these entries did is known no more */
        history->lost = true;
        history->is_wrong = is_wrong;
        history->news.upto = 0;
        return 0;
    }
    return error;
}

/* After a crash the log may bring the entry again, although the history has begun there already. */
static int restart_follow(struct history *history, struct restart restart)
{
    const struct history_place place = history->past.archive.writer.place;
    if (place.index < restart.index || archive_begin(&history->past.archive) >= restart.revision) {
        return 0;
    }
    const int error = all_forget(history, &place);
    return error == 0 ? horizon_follow(history) : error;
}

static void piece_read(struct history *history)
{
    struct news *news = &history->news;
    uint64_t next = history->past.archive.writer.place.index + 1;
    assert(history->trouble == 0 && next <= news->upto);
    thread_lock(&history->thread);
    const struct restart restart = history->restart;
    thread_unlock(&history->thread);
    const bool restarts = restart.index >= next && restart.index < news->upto;
    uint64_t left = (restarts ? restart.index : news->upto) - next + 1;
    struct log_entry entries[PIECE_ENTRIES];
    size_t n;
    int error = log_reader_read(history->reader, &news->place, next, PIECE_BYTES,
                                left < PIECE_ENTRIES ? (size_t)left : PIECE_ENTRIES, entries, &n);
    atomic_store(&history->log_error, error);
    if (error == 0) {
        error = entries_add(history, entries, n);
    }
    error = error == 0 ? restart_follow(history, restart) : error;
    const bool has_grown = past_bytes(&history->past) > history->bytes_trimmed + TRIM_BYTES;
    uint64_t soon = clock_now_ms() + (has_grown ? 0 : TRIM_BUSY_MS);
    history->trim_at_ms = history->trim_at_ms < soon ? history->trim_at_ms : soon;
    settle(history, error);
}

/* ---- Copies and erasures ---- */

/* The pass that covers a later erasure must be yet to begin. */
static int piece_import(struct history *history, const struct history_copy *copy)
{
    struct erasing *erasing = &history->erasing;
    struct past *past = &history->past;
    uint64_t era = 0;
    if (copy->cursor[0] == HISTORY_CURSOR_PATCHES) { /* They are swept when they are used */
        return erasing->patches.state == PATCHES_WANTED && copy->erased >= erasing->done
                   ? patches_take(&erasing->patches, &past->archive, copy->bytes, copy->n)
                   : -EAGAIN;
    }
    if (erasing->waiting.all_serial != 0 || copy->erased < erasing_covered(erasing, past) ||
        past->archive.writer.place.index == 0) {
        return -EAGAIN;
    }
    const int error = history_import_take(&history->import, &past->archive.options,
                                          &past->archive.writer.place, copy->bytes, copy->n, &era);
    if (error == 0 && era != 0) {
        const int adopted = eras_adopt(past, era);
        history->has_adopted = true;
        settle(history, adopted == 0 ? trim(history) : adopted);
    }
    return error != 0 ? error : history->trouble;
}

/* An erasure of all keys is this node's own. A copy takes only what the files have. */
static int piece_export(struct history *history, struct history_copy *copy)
{
    const uint64_t upto = number_least(copy->upto, past_end(&history->past));
    return history->erasing.waiting.all_serial != 0 ||
                   (copy->cursor[0] != HISTORY_CURSOR_PATCHES &&
                    !kept_fetch_hurry(&history->fetch, &history->past, upto))
               ? -EAGAIN
               : history_export(&history->past, history->source, copy);
}

static void erase_step(struct history *history)
{
    const uint64_t began_ms = clock_now_ms();
    const struct erasures *waiting = &history->erasing.waiting;
    const bool begins = erasing_begins(&history->erasing, &history->past);
    history->healing.wants_copy |= begins && waiting->all_serial != 0 &&
                                   (atomic_load(&history->wanted) == 0 ||
                                    waiting->all_revision > archive_begin(&history->past.archive));
    int error = begins && history->import.is_open
                    ? history_import_drop(&history->import, history->options.directory)
                    : 0;
    if (error == 0) {
        error = erasing_step(&history->erasing, &history->past, began_ms + ERASE_STEP_MS);
    }
    history->erase_at_ms = 2 * clock_now_ms() - began_ms;
    if (error == ERASING_UNREAD) {
        log_warning("a file of the history cannot be read now: it is kept, and read again",
                    LOG_TEXT("directory", history->options.directory));
        history->erase_at_ms += history->erasing.pause_ms;
        error = 0;
    }
    if (error == ERASING_NO_ROOM) {
        if (began_ms >= history->erase_warn_at_ms) {
            log_warning(
                "erased versions or damage stay in the history's files until its disk has room",
                LOG_TEXT("directory", history->options.directory));
            history->erase_warn_at_ms = began_ms + TRIM_MS;
        }
        history->erase_at_ms += RETRY_SOON_MS;
        return;
    }
    error = error == 0 ? horizon_follow(history) : error;
    settle(history, error);
    history->options.ask(history->options.context); /* It waits for the end */
}

static void copy_end(struct history *history, uint64_t wanted)
{
    int error = 0;
    if (wanted == atomic_load(&history->wanted)) {
        if (history->has_adopted && !history->healing.wants_copy) {
            history->healing.n_losses = 0;
        }
        error = history_import_drop(&history->import, history->options.directory);
        settle(history, error == 0 ? wanted_note(history, 0) : error);
    }
}

/* ---- Damage ---- */

/* An era cannot tell that a later entry has replaced its version. So all entries report what they replace, until the
 * history has begun anew. */
static void aside_begin(struct history *history)
{
    atomic_store(&history->horizon, UINT64_MAX);
    history->aside_at = atomic_load(&history->applying) + 1;
}

static void aside_end(struct history *history)
{
    const struct history_place place = history->past.archive.writer.place;
    history->healing.wants_copy = history->has_adopted = false;
    history->aside_at = history->raised = 0;
    history->agreed = place.revision;
    erasing_close(&history->erasing);
    int error = archive_sync(&history->past.archive);
    error = error == 0 ? wanted_note(history, place.revision) : error;
    error = error == 0 ? eras_skip(&history->past, &place) : error;
    atomic_store(&history->horizon, place.revision);
    settle(history, error == 0 ? trim(history) : error);
}

static bool aside_is_due(const struct history *history)
{
    return history->aside_at != 0 &&
           history->past.archive.writer.place.index + 1 >= history->aside_at;
}

static void scrub_turn(struct history *history)
{
    struct healing *healing = &history->healing;
    const char *directory = history->options.directory;
    int error = 0;
    if (clock_now_ms() >= scrub_due_ms(&history->scrub, healing->has_doubt) &&
        scrub_step(&history->scrub, &history->past, clock_now_ms())) {
        error = healing_files_check(healing, &history->past);
        error = error == 0 ? healing_note_check(healing, directory, NOTE_WANTED,
                                                atomic_load(&history->wanted))
                           : error;
        error = error == 0
                    ? healing_note_check(healing, directory, NOTE_ERASED, history->erasing.done)
                    : error;
    }
    settle(history, error);
}

/* When scrub_turn has work. */
static uint64_t scrub_at_ms(const struct history *history)
{
    const struct healing *healing = &history->healing;
    return number_least(scrub_due_ms(&history->scrub, healing->has_doubt),
                        healing->retry_at_ms != 0 ? healing->retry_at_ms : UINT64_MAX);
}

/* Takes what other threads have said of copies and patches. The lock is held. */
static void healing_follow(struct history *history)
{
    history->erasing.is_held = clock_now_ms() < history->expects_until_ms;
    if (history->holes_ended != 0 && history->holes_ended == atomic_load(&history->holes_number)) {
        patches_end(&history->erasing.patches);
        atomic_store(&history->holes_number, 0);
    }
    if (history->copies_again && history->healing.wants_copy && history->aside_at == 0) {
        aside_begin(history);
    }
    history->copies_again = false;
}

/* ---- The thread ---- */

/* See history_versions.present. */
static uint64_t present_find(struct history *history, const struct history_query *query)
{
    struct tiers_meta meta;
    const bool is_found = (history->values != NULL ||
                           tiers_reader_open(history->options.tiers, &history->values) == 0) &&
                          tiers_reader_peek_meta(history->values, TIERS_SPACE_USER, query->key,
                                                 query->key_len, &meta) == 0;
    return is_found ? meta.mod_revision : 0;
}

static void answer(struct history *history, struct history_query *query)
{
    struct past *past = &history->past;
    int error = history->trouble;
    assert(error != 0 || query->index <= past->archive.writer.place.index); /* See query_take */
    if (error == 0 && query->copy != NULL) {
        error = query->copy->is_import ? piece_import(history, query->copy)
                                       : piece_export(history, query->copy);
    } else if (error == 0 && query->changes != NULL) {
        error = query->changes->back != NULL
                    ? history_revisions_find(past, query->changes, query->before)
                    : history_changes_find(past, query->changes, query->before);
    } else if (error == 0) {
        error = history_versions_find(past, query);
        query->versions.present = query->asks_engine ? present_find(history, query) : 0;
    }
    if (error != 0) {
        history_versions_free(&query->versions);
    }
    query->done(query, error);
    if (history->trouble == 0) { /* It may have met damage */
        settle(history, 0);
    }
}

/* Takes the first query that can be answered: the history has all that it must include. */
static struct history_query *query_take(struct history *history)
{
    struct history_query **at = &history->first;
    while (*at != NULL && history->trouble == 0 &&
           (*at)->index > history->past.archive.writer.place.index) {
        at = &(*at)->next;
    }
    struct history_query *query = *at;
    if (query != NULL) {
        *at = query->next;
        history->end = history->end == &query->next ? at : history->end;
    }
    return query;
}

/* Whether the engine has waited long enough for an entry to be durable here. */
static bool is_overdue(const struct history *history)
{
    return history->unsynced != 0 && (history->unsynced_bytes >= SYNC_BYTES ||
                                      clock_now_ms() >= history->unsynced_ms + SYNC_MS);
}

/* Does one thing after the other, without the lock that it holds. False: there is nothing. */
static bool work(struct history *history)
{
    const struct writer *writer = &history->past.archive.writer;
    struct history_query *query = query_take(history);
    bool closed = history->trouble != 0;
    bool piece = !closed && history->news.upto > writer->place.index;
    if (history->told.is_new && !piece) {
        history->news = history->told;
        history->told = (struct news){0};
        piece = !closed && (history->news.begin ||
                            (!history->lost && history->news.upto > writer->place.index));
    }
    history->lost = history->lost || history->outcomes_lost;
    history->outcomes_lost = false;
    const bool retires = !closed && raise_is_agreed(history); /* Flushes must not wait for that */
    bool sync = !closed && (piece || writer->synced < writer->place.index) &&
                (history->sync_soon || retires || is_overdue(history));
    bool late = clock_now_ms() >= (closed ? history->open_at_ms : history->trim_at_ms) || retires;
    history->sync_soon = history->sync_soon && !sync; /* Its entries may be yet to come */
    erasures_move(&history->erasures, &history->erasing.waiting);
    if (!closed) {
        healing_follow(history);
    }
    const bool scrubs = !closed && clock_now_ms() >= scrub_at_ms(history);
    const bool erases = !closed && erasing_is_due(&history->erasing, &history->past) &&
                        clock_now_ms() >= history->erase_at_ms;
    const bool fetches = !closed && clock_now_ms() >= history->fetch.due_ms;
    const uint64_t copy_ended = closed ? 0 : history->copy_ended;
    history->copy_ended -= copy_ended;
    if (query == NULL && !piece && !sync && !late && !erases && copy_ended == 0 && !scrubs &&
        !fetches && !aside_is_due(history)) {
        return false;
    }
    thread_unlock(&history->thread);
    if (query != NULL) {
        answer(history, query);
    }
    piece = piece && history->trouble == 0;
    if (piece && history->news.begin) {
        begin_anew(history);
    } else if (piece) {
        piece_read(history);
    }
    if (sync && history->trouble == 0) {
        settle(history, archive_sync(&history->past.archive));
    }
    if (erases && history->trouble == 0) {
        erase_step(history);
    }
    if (fetches && history->trouble == 0) {
        settle(history, kept_fetch_step(&history->fetch, &history->past));
    }
    if (copy_ended != 0 && history->trouble == 0) {
        copy_end(history, copy_ended);
    }
    if (scrubs && history->trouble == 0) {
        scrub_turn(history);
    }
    if (aside_is_due(history)) {
        aside_end(history);
    }
    if (late && closed) {
        files_open(history);
    } else if (late && history->trouble == 0) {
        settle(history, trim(history));
    }
    thread_lock(&history->thread);
    return true;
}

/* Asks the log's owner for more. Returns for how long to wait. */
static uint64_t ask(struct history *history)
{
    uint64_t now = clock_now_ms();
    uint64_t wake = history->trouble != 0 ? history->open_at_ms : history->trim_at_ms;
    if (history->trouble == 0) {
        uint64_t index = history->past.archive.writer.place.index;
        bool hurries =
            history->first != NULL || history->thread.stopping || history->news.applied > index;
        if (erasing_is_due(&history->erasing, &history->past) && history->erase_at_ms < wake) {
            wake = history->erase_at_ms;
        }
        wake = number_least(number_least(wake, history->fetch.due_ms), scrub_at_ms(history));
        wake = history->erasing.is_held ? number_least(wake, history->expects_until_ms) : wake;
        bool hurried = atomic_exchange(&history->hurries, hurries);
        bool asked = atomic_exchange(&history->asks, history->lost ? HISTORY_LOST : index + 1) != 0;
        if (hurries && (!hurried || !asked)) { /* Otherwise the owner's next turn is soon enough */
            history->options.ask(history->options.context);
        }
    }
    if (history->unsynced != 0 && history->unsynced_ms + SYNC_MS < wake) {
        wake = history->unsynced_ms + SYNC_MS;
    }
    wake = history->thread.stopping && history->stop_ms < wake ? history->stop_ms : wake;
    return wake > now ? wake - now : 0;
}

/* The engine's last flush needs the outcomes stored. */
static bool goes_on(const struct history *history)
{
    return !history->thread.stopping ||
           (history->trouble == 0 && clock_now_ms() < history->stop_ms &&
            outcome_queue_first_index(&history->outcomes) <= history->stop_index);
}

static void run(void *context)
{
    struct history *history = context;
    files_open(history);
    thread_lock(&history->thread);
    while (goes_on(history)) {
        if (!work(history)) {
            struct timespec until = clock_deadline(ask(history));
            thread_wait(&history->thread, &until);
        }
    }
    thread_unlock(&history->thread);
    if (history->trouble == 0) { /* Otherwise the next start reads it again */
        const int error = archive_sync(&history->past.archive);
        settle(history, error == 0 ? kept_note(history, true) : error);
    }
    if (history->trouble == 0) {
        files_close(history);
    }
}

/* ---- What other threads call ---- */

struct history *history_start(const struct history_options *options)
{
    struct history *history = calloc(1, sizeof(*history));
    if (history == NULL) {
        return NULL;
    }
    history->options = *options;
    history->options.directory = strdup(options->directory);
    history->options.log_directory = strdup(options->log_directory);
    history->end = &history->first;
    history->started_ms = clock_now_ms();
    history->scrub =
        (struct scrub){.interval_ms = options->scrub_interval_ms,
                       .bytes_per_second_max = options->scrub_bytes_per_second_max,
                       .pass_at_ms = history->started_ms +
                                     number_least(options->scrub_interval_ms, SCRUB_FIRST_MS)};
    atomic_init(&history->horizon, UINT64_MAX); /* Until the files are open */
    outcome_queue_init(&history->outcomes);
    outcome_queue_init(&history->taken);
    if (history->options.directory == NULL || history->options.log_directory == NULL ||
        thread_start(&history->thread, "history", run, history) != 0) {
        history->stopped = true;
        history_free(history);
        return NULL;
    }
    return history;
}

void history_stop(struct history *history, uint64_t wait_ms)
{
    assert(!history->thread.stopping);
    thread_lock(&history->thread);
    history->stop_index = atomic_load(&history->applying);
    history->stop_ms = clock_now_ms() + wait_ms;
    thread_unlock(&history->thread);
    thread_stop(&history->thread);
    thread_lock(&history->thread);
    history->stopped = true;
    struct history_query *query = history->first;
    thread_unlock(&history->thread);
    while (query != NULL) {
        struct history_query *next = query->next;
        query->done(query, -ECANCELED);
        query = next;
    }
}

void history_free(struct history *history)
{
    assert(history->stopped);
    outcome_queue_clear(&history->outcomes);
    outcome_queue_clear(&history->taken);
    replaced_clear(&history->replaced);
    erasures_drop(&history->erasures, UINT64_MAX);
    erasures_drop(&history->erasing.waiting, UINT64_MAX);
    free((char *)(uintptr_t)history->options.directory);
    free((char *)(uintptr_t)history->options.log_directory);
    free(history);
}

uint64_t history_asks(const struct history *history)
{
    return atomic_load_explicit(&history->asks, memory_order_relaxed);
}

bool history_hurries(const struct history *history)
{
    return atomic_load_explicit(&history->hurries, memory_order_relaxed);
}

static void tell(struct history *history, const struct news *news)
{
    thread_lock(&history->thread);
    history->told = *news;
    atomic_store(&history->asks, 0);
    thread_notify(&history->thread);
    thread_unlock(&history->thread);
}

void history_tell(struct history *history, const struct log_place *place, uint64_t upto,
                  uint64_t applied, uint64_t revision)
{
    const struct news news = {
        .is_new = true, .place = *place, .upto = upto, .applied = applied, .revision = revision};
    tell(history, &news);
}

void history_begin(struct history *history, const struct history_place *from)
{
    const struct news news = {.is_new = true,
                              .applied = from->index,
                              .revision = from->revision,
                              .begin = true,
                              .from = *from};
    horizon_raise(history, from->revision);
    tell(history, &news);
}

void history_restart(struct history *history, uint64_t index, uint64_t revision)
{
    horizon_raise(history, revision);
    thread_lock(&history->thread);
    history->restart = (struct restart){index, revision};
    thread_unlock(&history->thread);
}

/* The thread sees this index, or this call sees its new horizon. */
uint64_t history_horizon(struct history *history, uint64_t index)
{
    atomic_store(&history->applying, index);
    return atomic_load(&history->horizon);
}

bool history_replaced(struct history *history, uint64_t index, const struct tiers_record *by,
                      uint64_t revision, const struct tiers_record *record, bool is_durable)
{
    thread_lock(&history->thread);
    (void)replaced_add(&history->replaced, history->options.tiers, index, by, revision, record,
                       is_durable);
    const bool is_crowded = history->replaced.bytes > REPLACED_BYTES_MANY;
    thread_unlock(&history->thread);
    return is_crowded;
}

uint64_t history_progress(const struct history *history)
{
    return atomic_load_explicit(&history->progress, memory_order_relaxed);
}

void history_outcome(struct history *history, uint64_t index, const void *outcome, size_t bytes,
                     bool needed)
{
    struct told_outcome *told = outcome != NULL ? told_outcome_new(index, outcome, bytes) : NULL;
    thread_lock(&history->thread);
    if (told != NULL && outcome_queue_add(&history->outcomes, told, needed)) {
        told = NULL;
    } else if (needed) {
        outcome_queue_clear(&history->outcomes);
        history->outcomes_lost = true;
        thread_notify(&history->thread);
    }
    thread_unlock(&history->thread);
    free(told);
}

uint64_t history_needs(struct history *history)
{
    /* The next start may not get such entries from the log either: only a flush saves their keys. */
    const int log_error = atomic_load(&history->log_error);
    if (atomic_load(&history->gives_up) || log_error == -EBADMSG ||
        (log_error == -EIO && history->thread.stopping)) {
        return UINT64_MAX;
    }
    uint64_t first = atomic_load(&history->unsynced_told);
    if (first != 0) {
        return first;
    }
    thread_lock(&history->thread);
    /* After a crash the log brings entries again that the history has. */
    free(outcome_queue_take(&history->outcomes, atomic_load(&history->durable)));
    first = atomic_load(&history->unsynced_told);
    first = first != 0 ? first : outcome_queue_first_index(&history->outcomes);
    thread_unlock(&history->thread);
    return first;
}

uint64_t history_durable(struct history *history, bool soon)
{
    if (soon) {
        thread_lock(&history->thread);
        history->sync_soon = true;
        thread_notify(&history->thread);
        thread_unlock(&history->thread);
    }
    return atomic_load(&history->durable);
}

void history_erase(struct history *history, const struct history_erasure *erasure)
{
    thread_lock(&history->thread);
    erasures_add(&history->erasures, erasure->serial, erasure->revision,
                 atomic_load(&history->applying), &erasure->keys);
    thread_notify(&history->thread);
    thread_unlock(&history->thread);
}

void history_copy_end(struct history *history, uint64_t wanted)
{
    thread_lock(&history->thread);
    history->copy_ended = wanted;
    thread_notify(&history->thread);
    thread_unlock(&history->thread);
}

void history_inventory_begin(struct history *history)
{
    atomic_store(&history->has_inventory, true);
}

void history_copy_again(struct history *history)
{
    thread_lock(&history->thread);
    history->copies_again = true;
    thread_notify(&history->thread);
    thread_unlock(&history->thread);
}

void history_copy_expect(struct history *history, bool expects)
{
    thread_lock(&history->thread);
    history->expects_until_ms = expects ? clock_now_ms() + EXPECT_MS : 0;
    thread_notify(&history->thread);
    thread_unlock(&history->thread);
}

uint64_t history_holes_get(struct history *history, struct history_holes *ret_holes)
{
    thread_lock(&history->thread);
    const uint64_t number = atomic_load(&history->holes_number);
    *ret_holes = history->holes;
    thread_unlock(&history->thread);
    return number;
}

void history_holes_end(struct history *history, uint64_t number)
{
    thread_lock(&history->thread);
    history->holes_ended = number;
    thread_notify(&history->thread);
    thread_unlock(&history->thread);
}

void history_status(const struct history *history, struct history_status *ret_status)
{
    *ret_status =
        (struct history_status){.bytes = atomic_load(&history->bytes),
                                .oldest = atomic_load(&history->oldest),
                                .oldest_ms = atomic_load(&history->oldest_ms),
                                .erased = atomic_load(&history->erased),
                                .wanted = atomic_load(&history->wanted),
                                .failing = atomic_load(&history->failing),
                                .damaged_files = atomic_load(&history->damaged_files),
                                .damages_total = atomic_load(&history->damages_total),
                                .scrubbed_bytes_total = atomic_load(&history->scrubbed_bytes),
                                .holes = atomic_load(&history->holes_number),
                                .wants_copy = atomic_load(&history->wants_copy)};
}

void history_submit(struct history *history, struct history_query *query)
{
    assert(query->done != NULL);
    query->next = NULL;
    query->versions = (struct history_versions){0};
    thread_lock(&history->thread);
    bool stopped = history->stopped;
    if (!stopped) {
        *history->end = query;
        history->end = &query->next;
        thread_notify(&history->thread);
    }
    thread_unlock(&history->thread);
    if (stopped) {
        query->done(query, -ECANCELED);
    }
}
