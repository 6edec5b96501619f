/* The history's thread. It takes turns: it answers queries, reads pieces of the log, and runs the jobs that are due. */
#include "base/clock.h"
#include "base/number.h"
#include "cluster/history/history_private.h"
#include "tiers/replaced.h"

#include <assert.h>

/* An entry with an outcome becomes durable here within this time, or after so many bytes of entries. The engine
 * waits for that. */
#define SYNC_MS    1000
#define SYNC_BYTES (2u << 20)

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
        error = query->copy->is_import ? history_piece_import(history, query->copy)
                                       : history_piece_export(history, query->copy);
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
        history_settle(history, 0);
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
    const bool retires =
        !closed && history_raise_is_agreed(history); /* Flushes must not wait for that */
    bool sync = !closed && (piece || writer->synced < writer->place.index) &&
                (history->sync_soon || retires || is_overdue(history));
    bool late = clock_now_ms() >= (closed ? history->open_at_ms : history->trim_at_ms) || retires;
    history->sync_soon = history->sync_soon && !sync; /* Its entries may be yet to come */
    erasures_move(&history->erasures, &history->erasing.waiting);
    if (!closed) {
        history_healing_follow(history);
    }
    const bool scrubs = !closed && clock_now_ms() >= history_scrub_at_ms(history);
    const bool erases = !closed && erasing_is_due(&history->erasing, &history->past) &&
                        clock_now_ms() >= history->erase_at_ms;
    const bool fetches = !closed && clock_now_ms() >= history->fetch.due_ms;
    const uint64_t copy_ended = closed ? 0 : history->copy_ended;
    history->copy_ended -= copy_ended;
    if (query == NULL && !piece && !sync && !late && !erases && copy_ended == 0 && !scrubs &&
        !fetches && !history_aside_is_due(history)) {
        return false;
    }
    thread_unlock(&history->thread);
    if (query != NULL) {
        answer(history, query);
    }
    piece = piece && history->trouble == 0;
    if (piece && history->news.begin) {
        history_begin_anew(history);
    } else if (piece) {
        history_piece_read(history);
    }
    if (sync && history->trouble == 0) {
        history_settle(history, archive_sync(&history->past.archive));
    }
    if (erases && history->trouble == 0) {
        history_erase_step(history);
    }
    if (fetches && history->trouble == 0) {
        history_settle(history, kept_fetch_step(&history->fetch, &history->past));
    }
    if (copy_ended != 0 && history->trouble == 0) {
        history_import_end(history, copy_ended);
    }
    if (scrubs && history->trouble == 0) {
        history_scrub_turn(history);
    }
    if (history_aside_is_due(history)) {
        history_aside_end(history);
    }
    if (late && closed) {
        history_files_open(history);
    } else if (late && history->trouble == 0) {
        history_settle(history, history_trim(history));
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
        wake =
            number_least(number_least(wake, history->fetch.due_ms), history_scrub_at_ms(history));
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

void history_run(void *context)
{
    struct history *history = context;
    history_files_open(history);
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
        history_settle(history, error == 0 ? history_kept_note(history, true) : error);
    }
    if (history->trouble == 0) {
        history_files_close(history);
    }
}
