/* The job of the history's thread that answers queries. Pieces of a copy of the history, sent or
 * received, are queries too.
 *
 * A query waits until the journal has its entries. A long query for changes pauses after each step,
 * and goes to the end of the queue. So short queries pass it.
 */
#include "base/number.h"
#include "history/history_private.h"
#include "history/period_list.h"
#include "tiers/replaced.h"

#include <assert.h>
#include <errno.h>

/* A query that has paused holds its partial answer in memory. While this many do, no further query
 * for changes begins. */
#define PAUSED_MAX 4

/* Stores a piece of a history copy, or patches, from a member. Returns -EAGAIN if the piece may
 * hold erased values that no pending erasure would remove. */
static int piece_import(struct history *history, const struct history_copy *copy)
{
    struct erasing *erasing = &history->erase.state;
    struct period *period = &history->period;
    uint64_t closed = 0;
    if (copy->cursor[0] == HISTORY_CURSOR_PATCHES) {
        /* Pending erasures are applied to patches when these are used. */
        if (erasing->patches.state == PATCHES_WANTED && copy->erased >= erasing->done) {
            return patches_take(&erasing->patches, &period->journal, copy->bytes, copy->n);
        }
        return -EAGAIN;
    }
    if (erasing->waiting.all_serial != 0 || copy->erased < erasing_covered(erasing, period) ||
        period->journal.writer.place.index == 0) {
        return -EAGAIN;
    }
    const int error =
        history_import_take(&history->copy.import, &period->journal.options,
                            &period->journal.writer.place, copy->bytes, copy->n, &closed);
    if (error == 0 && closed != 0) {
        int adopt_error = period_list_adopt(period, closed);
        history->copy.has_adopted = true;
        if (adopt_error == 0) {
            adopt_error = history_trim(history, step_begin());
        }
        history_step_end(history, adopt_error);
    }
    return error != 0 ? error : history->failure.error;
}

/* Encodes a piece of a history copy, for a member or a backup. Returns -EAGAIN during an erasure of
 * all keys, which is only this node's fallback for erasures that it has missed. Also returns
 * -EAGAIN while replaced versions that a full copy needs are still in the engine, because a copy
 * reads only the history's files. */
static int piece_export(struct history *history, struct history_copy *copy)
{
    const uint64_t upto = number_min(copy->upto, period_end(&history->period));
    if (history->erase.state.waiting.all_serial != 0 ||
        (copy->cursor[0] != HISTORY_CURSOR_PATCHES &&
         !kept_fetch_hurry(&history->fetch, &history->period, upto))) {
        return -EAGAIN;
    }
    return history_export(&history->period, history->copy.export_id, copy);
}

/* Returns the revision of the key's present version in the engine, or 0 if it is absent or
 * unreadable. */
static uint64_t present_find(struct history *history, const struct history_query *query)
{
    struct tiers_meta meta;
    const bool is_found =
        (history->engine_reader != NULL ||
         tiers_reader_open(history->options.tiers, &history->engine_reader) == 0) &&
        tiers_reader_peek_meta(history->engine_reader, TIERS_SPACE_USER, query->key, query->key_len,
                               &meta) == 0;
    return is_found ? meta.mod_revision : 0;
}

/* Passes a query to the code for its kind. While the history is failing, returns that error. May
 * return STEP_PAUSED. */
static int query_run(struct history *history, struct history_query *query, uint64_t until_ms)
{
    struct period *period = &history->period;
    if (history->failure.error != 0) {
        return history->failure.error;
    }
    assert(query->index <= period->journal.writer.place.index); /* query_find has checked this */
    if (query->copy != NULL && query->copy->is_import) {
        return piece_import(history, query->copy);
    }
    if (query->copy != NULL) {
        return piece_export(history, query->copy);
    }
    if (query->changes != NULL && query->changes->kind == HISTORY_REVISIONS) {
        return history_revisions_find(period, query->changes, query->before);
    }
    if (query->changes != NULL && query->changes->kind == HISTORY_INSTANT) {
        return history_instant_find(period, &query->changes->instant, query->before, until_ms);
    }
    if (query->changes != NULL && query->changes->kind == HISTORY_CHOICE &&
        query->changes->choice.from_versions) {
        return history_choice_find(period, query->changes, query->before);
    }
    if (query->changes != NULL) {
        return history_changes_step(period, query->changes, query->before, &query->search,
                                    until_ms);
    }
    const int error = history_versions_find(period, query);
    if (query->asks_engine) {
        query->versions.present = present_find(history, query);
    }
    return error;
}

static bool may_run(const struct history *history, const struct history_query *query)
{
    if (history->failure.error != 0) {
        return true;
    }
    return query->index <= history->period.journal.writer.place.index &&
           (query->changes == NULL || query->search != NULL ||
            history->queries.n_paused < PAUSED_MAX);
}

/* Returns the link to the first query that can run. The caller holds the lock. */
static struct history_query **query_find(struct history *history)
{
    struct history_query **at = &history->queries.first;
    while (*at != NULL && !may_run(history, *at)) {
        at = &(*at)->next;
    }
    return at;
}

/* Removes the first query that can run from the queue. Returns NULL if there is none. */
static struct history_query *query_take(struct history *history)
{
    struct history_query_job *queries = &history->queries;
    thread_lock(&history->thread);
    /* The query must not see what an earlier request has erased. */
    erasures_move(&history->erase.incoming, &history->erase.state.waiting);
    struct history_query **at = query_find(history), *query = *at;
    if (query != NULL) {
        *at = query->next;
        queries->end = queries->end == &query->next ? at : queries->end;
        queries->n_paused -= query->search != NULL;
    }
    thread_unlock(&history->thread);
    return query;
}

static void query_pause(struct history *history, struct history_query *query)
{
    query->next = NULL;
    thread_lock(&history->thread);
    *history->queries.end = query;
    history->queries.end = &query->next;
    history->queries.n_paused += query->search != NULL;
    thread_unlock(&history->thread);
}

static void query_end(struct history_query *query, int error)
{
    history_changes_abandon(query->search);
    if (error != 0) {
        history_versions_free(&query->versions);
    }
    query->done(query, error);
}

uint64_t history_queries_due_ms(struct history *history)
{
    return *query_find(history) != NULL ? HISTORY_JOB_NOW : HISTORY_JOB_NEVER;
}

void history_queries_step(struct history *history, uint64_t until_ms)
{
    for (struct history_query *query; (query = query_take(history)) != NULL;) {
        const int result = query_run(history, query, until_ms);
        if (result == STEP_PAUSED) {
            query_pause(history, query);
        } else {
            query_end(query, result);
        }
        if (history->failure.error == 0) { /* Report any damage that the query has met */
            history_step_end(history, 0);
        }
        if (step_is_over(until_ms)) {
            return;
        }
    }
}
