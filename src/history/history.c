/* See history.h. The thread takes turns: it answers queries, and reads pieces of the log.
 *
 * A replaced version is either in the archive, or the applier reports it: if it is not later than the horizon. So before
 * a volume goes, the thread raises the horizon, and adds all entries that were applied under the old one. */
#include "history/history.h"

#include "base/clock.h"
#include "base/log.h"
#include "history/outcome_queue.h"
#include "history/past.h"
#include "history/replaced.h"
#include "log/reader.h"
#include "tiers/replaced.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#define RETRY_MS     10000
#define TRIM_MS      60000
#define TRIM_BUSY_MS 1000
/* A burst does not wait for that time, once the files have grown by this much. */
#define TRIM_BYTES (8u << 20)
/* Entries of one turn. */
#define PIECE_BYTES   (1u << 20)
#define PIECE_ENTRIES 512
/* An entry with an outcome becomes durable here within this time. The engine waits for that. */
#define SYNC_MS 1000

/* What the log's owner says. */
struct news {
    bool is_new;
    struct log_place place;
    uint64_t upto, applied, revision;
    bool begin; /* Begin anew, with an empty history, at `from` */
    struct history_place from;
};

struct history {
    struct history_options options;
    pthread_t thread;
    _Atomic uint64_t asks; /* See history_asks */
    _Atomic bool hurries;
    _Atomic uint64_t durable;       /* See history_durable */
    _Atomic uint64_t bytes, oldest; /* See history_status */
    _Atomic uint64_t unsynced_told; /* `unsynced` for history_needs */
    atomic_bool failing;
    _Atomic uint64_t horizon, applying; /* See history_horizon */
    _Atomic uint64_t progress, n_replaced_lost;

    pthread_mutex_t mutex; /* For the following */
    pthread_cond_t changed;
    bool stopping, stopped;
    bool sync_soon;
    struct news told;
    struct outcome_queue outcomes;
    bool outcomes_lost; /* There were too many: the history begins anew */
    struct replaced_list replaced;
    struct history_query *first, **end;

    /* Only for the thread */
    struct past past;
    struct log_reader *reader;
    struct tiers_reader *values; /* Of the engine; NULL: nothing was read lately */
    uint64_t progress_trimmed;   /* `progress` at the last trim */
    uint64_t bytes_trimmed;      /* What that has left */
    struct news news;            /* The one being read */
    bool lost;                   /* Outcomes are missing: the history must begin anew */
    uint64_t unsynced,
        unsynced_ms; /* First entry with an outcome that is not durable here; 0: none */
    int trouble;     /* The archive is closed; open_at_ms: until then */
    uint64_t open_at_ms, trim_at_ms, warn_at_ms;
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

static bool key_find(void *context, const void *key, size_t key_len, struct tiers_meta *ret_meta)
{
    struct history *history = context;
    return (history->values != NULL ||
            tiers_reader_open(history->options.tiers, &history->values) == 0) &&
           tiers_reader_peek_meta(history->values, TIERS_SPACE_USER, key, key_len, ret_meta) == 0;
}

static void files_close(struct history *history)
{
    values_close(history);
    past_close(&history->past);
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

/* Notes the result of a change. After a failure the archive is opened again later. It then has what
 * was stored, and goes on if the log still has the rest. */
static void settle(struct history *history, int error)
{
    if (error == 0) {
        atomic_store(&history->durable, history->past.archive.writer.synced);
        atomic_store(&history->bytes, past_bytes(&history->past));
        atomic_store(&history->oldest, archive_begin(&history->past.archive) + 1);
        atomic_store(&history->failing, false);
        if (history->past.archive.writer.synced >= history->past.archive.writer.place.index) {
            history->unsynced = 0;
        }
        unsynced_tell(history);
        return;
    }
    if (history->trouble != error) {
        log_warning("history not written: it tries again every 10 s",
                    LOG_TEXT("directory", history->options.directory),
                    LOG_TEXT("cause", error == -EBADMSG
                                          ? "damaged, or so late that the log has dropped entries"
                                      : error == -ENOSPC ? "its disk is short of space, which "
                                                           "writes need (disk_free_bytes_min)"
                                                         : strerror(-error)));
    }
    history->trouble = error;
    history->unsynced = 0;
    unsynced_tell(history);
    atomic_store(&history->failing, true);
    history->open_at_ms = clock_now_ms() + RETRY_MS;
    files_close(history);
}

/* Forgets everything. The log's owner will then say where to begin. */
static int start_over(struct history *history)
{
    return past_restart(&history->past, &(struct history_place){0});
}

static uint64_t wall_clock_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000;
}

static void horizon_raise(struct history *history, uint64_t revision)
{
    uint64_t horizon = atomic_load(&history->horizon);
    while (horizon < revision &&
           !atomic_compare_exchange_weak(&history->horizon, &horizon, revision)) {
    }
}

static bool raise_is_agreed(const struct history *history)
{
    return history->raised != 0 && history->past.archive.writer.place.index >= history->raised_at;
}

static int trim(struct history *history)
{
    uint64_t wanted = 0;
    if (raise_is_agreed(history)) {
        history->agreed = history->raised;
        history->raised = 0;
    }
    if (history->progress_trimmed == history_progress(history)) {
        values_close(history);
    }
    history->progress_trimmed = history_progress(history);
    history->trim_at_ms = clock_now_ms() + TRIM_MS;
    const int error = past_trim(&history->past, wall_clock_ms(), history->agreed, &wanted);
    history->bytes_trimmed = past_bytes(&history->past);
    horizon_raise(history, wanted != 0 ? wanted : archive_begin(&history->past.archive));
    if (wanted != 0 && history->raised == 0) {
        history->raised = wanted;
        history->raised_at = atomic_load(&history->applying);
    }
    return error;
}

static void files_open(struct history *history)
{
    const struct history_options *options = &history->options;
    const struct archive_options archive_options = {.directory = options->directory,
                                                    .bytes_max = options->bytes_max,
                                                    .age_ms_max = options->age_ms_max,
                                                    .free_bytes_min = options->free_bytes_min,
                                                    .command_type = options->command_type};
    const struct history_place *place = &history->past.archive.writer.place;
    history->news = (struct news){0}; /* Told while the archive was closed */
    int error = past_open(&history->past, &archive_options);
    history->past.quiet.find = key_find;
    history->past.quiet.context = history;
    if (error == 0) {
        error = log_reader_open(options->log_directory, &history->reader);
    }
    if (error == 0 && place->cluster_id != options->cluster_id &&
        place->cluster_id_before != options->cluster_id &&
        place->cluster_id != options->cluster_id_before) {
        error = start_over(history);
    }
    if (error == 0 && atomic_load(&history->horizon) == UINT64_MAX) {
        atomic_store(&history->horizon, archive_begin(&history->past.archive));
    }
    error = error == 0 ? trim(history) : error;
    if (error == 0 && history->trouble != 0) {
        log_info("history written again", LOG_TEXT("directory", options->directory));
    }
    history->trouble = error == 0 ? 0 : history->trouble;
    settle(history, error);
}

/* ---- Reading the log ---- */

static void begin_anew(struct history *history)
{
    assert(history->trouble == 0 && history->news.begin);
    struct news *news = &history->news;
    int error = past_restart(&history->past, &news->from);
    news->begin = history->lost = false;
    news->upto = 0;
    if (error == 0) {
        log_info("history begins", LOG_U64("revision", news->from.revision));
    }
    settle(history, error);
}

static int entry_add(struct history *history, uint64_t index, const struct log_entry *entry)
{
    pthread_mutex_lock(&history->mutex);
    struct told_outcome *told = outcome_queue_take(&history->outcomes, index);
    if (told != NULL && history->unsynced == 0) {
        history->unsynced = index;
        history->unsynced_ms = clock_now_ms();
        atomic_store(&history->unsynced_told, index); /* history_needs never misses the entry */
    }
    pthread_mutex_unlock(&history->mutex);
    int error = archive_add(&history->past.archive, index, entry,
                            told != NULL ? told->outcome : NULL, told != NULL ? told->bytes : 0);
    free(told);
    return error;
}

/* Before these entries: a start does not bring the versions again for entries that the archive has. */
static int replaced_keep(struct history *history, size_t n_entries)
{
    struct replaced_list list = {0};
    uint64_t n_lost = 0;
    pthread_mutex_lock(&history->mutex);
    replaced_move(&history->replaced, &list, history->past.archive.writer.place.index + n_entries);
    pthread_mutex_unlock(&history->mutex);
    const int error = replaced_save(&list, history->options.tiers, &history->values, &history->past,
                                    wall_clock_ms(), &history->progress, &n_lost);
    replaced_clear(&list);
    n_lost += atomic_exchange(&history->n_replaced_lost, 0);
    if (n_lost > 0 && clock_now_ms() >= history->warn_at_ms) {
        history->warn_at_ms = clock_now_ms() + RETRY_MS;
        log_warning("the history lacks replaced versions: they were too many, or the cold disk is "
                    "too slow or fails",
                    LOG_U64("versions", n_lost));
    }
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
    bool differs = error == 0 && place->index == news->applied && place->revision != news->revision;
    if (differs) {
        log_error("the history has another revision than the store: it begins anew",
                  LOG_U64("history", place->revision), LOG_U64("store", news->revision));
    }
    if (differs || error == -ENODATA) { /* What these entries did is known no more */
        history->lost = true;
        history->news.upto = 0;
        return 0;
    }
    return error;
}

static void piece_read(struct history *history)
{
    struct news *news = &history->news;
    uint64_t next = history->past.archive.writer.place.index + 1;
    assert(history->trouble == 0 && next <= news->upto);
    uint64_t left = news->upto - next + 1;
    struct log_entry entries[PIECE_ENTRIES];
    size_t n;
    int error = log_reader_read(history->reader, &news->place, next, PIECE_BYTES,
                                left < PIECE_ENTRIES ? (size_t)left : PIECE_ENTRIES, entries, &n);
    if (error == 0) {
        error = entries_add(history, entries, n);
    }
    const bool has_grown = past_bytes(&history->past) > history->bytes_trimmed + TRIM_BYTES;
    uint64_t soon = clock_now_ms() + (has_grown ? 0 : TRIM_BUSY_MS);
    history->trim_at_ms = history->trim_at_ms < soon ? history->trim_at_ms : soon;
    settle(history, error);
}

/* ---- The thread ---- */

static void answer(struct history *history, struct history_query *query)
{
    struct past *past = &history->past;
    int error = history->trouble;
    assert(error != 0 || query->index <= past->archive.writer.place.index); /* See query_take */
    if (error == 0 && query->changes != NULL) {
        error = query->changes->back != NULL
                    ? history_revisions_find(past, query->changes, query->before)
                    : history_changes_find(past, query->changes, query->before);
    } else if (error == 0) {
        error = history_versions_find(past, query);
    }
    if (error != 0) {
        history_versions_free(&query->versions);
    }
    query->done(query, error);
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
    return history->unsynced != 0 && clock_now_ms() >= history->unsynced_ms + SYNC_MS;
}

/* Does one thing after the other, without the mutex that it holds. False: there is nothing. */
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
    bool sync = !closed && (piece || writer->synced < writer->place.index) &&
                (history->sync_soon || is_overdue(history));
    bool late = clock_now_ms() >= (closed ? history->open_at_ms : history->trim_at_ms) ||
                (!closed && raise_is_agreed(history));
    history->sync_soon = history->sync_soon && !sync; /* Its entries may be yet to come */
    if (query == NULL && !piece && !sync && !late) {
        return false;
    }
    pthread_mutex_unlock(&history->mutex);
    if (query != NULL) {
        answer(history, query);
    }
    if (piece && history->news.begin) {
        begin_anew(history);
    } else if (piece) {
        piece_read(history);
    }
    if (sync && history->trouble == 0) {
        settle(history, archive_sync(&history->past.archive));
    }
    if (late && closed) {
        files_open(history);
    } else if (late && history->trouble == 0) {
        settle(history, trim(history));
    }
    pthread_mutex_lock(&history->mutex);
    return true;
}

/* Asks the log's owner for more. Returns for how long to wait. */
static uint64_t ask(struct history *history)
{
    uint64_t now = clock_now_ms();
    uint64_t wake = history->trouble != 0 ? history->open_at_ms : history->trim_at_ms;
    if (history->trouble == 0) {
        uint64_t index = history->past.archive.writer.place.index;
        bool hurries = history->first != NULL || history->news.applied > index;
        bool hurried = atomic_exchange(&history->hurries, hurries);
        bool asked = atomic_exchange(&history->asks, history->lost ? HISTORY_LOST : index + 1) != 0;
        if (hurries && (!hurried || !asked)) { /* Otherwise the owner's next turn is soon enough */
            history->options.ask(history->options.context);
        }
    }
    if (history->unsynced != 0 && history->unsynced_ms + SYNC_MS < wake) {
        wake = history->unsynced_ms + SYNC_MS;
    }
    return wake > now ? wake - now : 0;
}

static void *run(void *context)
{
    struct history *history = context;
    pthread_setname_np(pthread_self(), "history");
    files_open(history);
    pthread_mutex_lock(&history->mutex);
    while (!history->stopping) {
        if (!work(history)) {
            struct timespec until = clock_deadline(ask(history));
            pthread_cond_timedwait(&history->changed, &history->mutex, &until);
        }
    }
    pthread_mutex_unlock(&history->mutex);
    if (history->trouble == 0) { /* Otherwise the next start reads it again */
        settle(history, archive_sync(&history->past.archive));
    }
    if (history->trouble == 0) {
        files_close(history);
    }
    return NULL;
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
    atomic_init(&history->horizon, UINT64_MAX); /* Until the files are open */
    outcome_queue_init(&history->outcomes);
    pthread_mutex_init(&history->mutex, NULL);
    clock_condition_init(&history->changed);
    if (history->options.directory == NULL || history->options.log_directory == NULL ||
        pthread_create(&history->thread, NULL, run, history) != 0) {
        history->stopped = true;
        history_free(history);
        return NULL;
    }
    return history;
}

void history_stop(struct history *history)
{
    assert(!history->stopping);
    pthread_mutex_lock(&history->mutex);
    history->stopping = true;
    pthread_cond_signal(&history->changed);
    pthread_mutex_unlock(&history->mutex);
    pthread_join(history->thread, NULL);
    pthread_mutex_lock(&history->mutex);
    history->stopped = true;
    struct history_query *query = history->first;
    pthread_mutex_unlock(&history->mutex);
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
    replaced_clear(&history->replaced);
    free((char *)(uintptr_t)history->options.directory);
    free((char *)(uintptr_t)history->options.log_directory);
    pthread_mutex_destroy(&history->mutex);
    pthread_cond_destroy(&history->changed);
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
    pthread_mutex_lock(&history->mutex);
    history->told = *news;
    atomic_store(&history->asks, 0);
    pthread_cond_signal(&history->changed);
    pthread_mutex_unlock(&history->mutex);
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

/* The thread sees this index, or this call sees its new horizon. */
uint64_t history_horizon(struct history *history, uint64_t index)
{
    atomic_store(&history->applying, index);
    return atomic_load(&history->failing) ? 0 : atomic_load(&history->horizon);
}

bool history_replaced(struct history *history, uint64_t index, const struct tiers_record *by,
                      uint64_t revision, const struct tiers_record *record, bool is_durable)
{
    pthread_mutex_lock(&history->mutex);
    const bool added = replaced_add(&history->replaced, index, by, revision, record, is_durable);
    const bool is_crowded = history->replaced.bytes > REPLACED_BYTES_MANY;
    pthread_mutex_unlock(&history->mutex);
    if (!added) {
        atomic_fetch_add(&history->n_replaced_lost, 1);
    }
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
    pthread_mutex_lock(&history->mutex);
    if (told != NULL && outcome_queue_add(&history->outcomes, told, needed)) {
        told = NULL;
    } else if (needed) {
        outcome_queue_clear(&history->outcomes);
        history->outcomes_lost = true;
        pthread_cond_signal(&history->changed);
    }
    pthread_mutex_unlock(&history->mutex);
    free(told);
}

uint64_t history_needs(struct history *history)
{
    if (atomic_load(&history->failing)) {
        return UINT64_MAX;
    }
    uint64_t first = atomic_load(&history->unsynced_told);
    if (first != 0) {
        return first;
    }
    pthread_mutex_lock(&history->mutex);
    /* After a crash the log brings entries again that the history has. */
    free(outcome_queue_take(&history->outcomes, atomic_load(&history->durable)));
    first = atomic_load(&history->unsynced_told);
    first = first != 0 ? first : outcome_queue_first_index(&history->outcomes);
    pthread_mutex_unlock(&history->mutex);
    return first;
}

uint64_t history_durable(struct history *history, bool soon)
{
    if (soon) {
        pthread_mutex_lock(&history->mutex);
        history->sync_soon = true;
        pthread_cond_signal(&history->changed);
        pthread_mutex_unlock(&history->mutex);
    }
    return atomic_load(&history->durable);
}

void history_status(const struct history *history, struct history_status *ret_status)
{
    *ret_status = (struct history_status){.bytes = atomic_load(&history->bytes),
                                          .oldest = atomic_load(&history->oldest),
                                          .failing = atomic_load(&history->failing)};
}

void history_submit(struct history *history, struct history_query *query)
{
    assert(query->done != NULL);
    query->next = NULL;
    query->versions = (struct history_versions){0};
    pthread_mutex_lock(&history->mutex);
    bool stopped = history->stopped;
    if (!stopped) {
        *history->end = query;
        history->end = &query->next;
        pthread_cond_signal(&history->changed);
    }
    pthread_mutex_unlock(&history->mutex);
    if (stopped) {
        query->done(query, -ECANCELED);
    }
}
