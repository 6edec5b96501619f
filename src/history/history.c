/* The functions of history.h that other threads call. They hand their work to the history's thread
 * (scheduler.c).
 *
 * history.h defines the terms.
 */
#include "base/clock.h"
#include "base/number.h"
#include "history/history_private.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* How long the removal of erased values is put off while the next piece of a history copy is
 * expected from another member. */
#define EXPECT_MS 20000
/* The delay from the start to the first background check of the history's files for damage, unless
 * the configured scrub interval is shorter. */
#define SCRUB_FIRST_MS 60000
/* Size limit for the queued outlines: summaries of log entries that spare the history decoding them
 * (command/outline.h). Beyond the limit, the history decodes the entries itself. */
#define OUTLINES_BYTES_MAX (2u << 20)

struct history *history_start(const struct history_options *options)
{
    struct history *history = calloc(1, sizeof(*history));
    if (history == NULL) {
        return NULL;
    }
    history->options = *options;
    history->options.directory = strdup(options->directory);
    history->options.log_directory = strdup(options->log_directory);
    history->queries.end = &history->queries.first;
    history->started_ms = clock_now_ms();
    history->check.scrub = (struct scrub){
        .interval_ms = options->scrub_interval_ms,
        .pass_at_ms = history->started_ms + number_min(options->scrub_interval_ms, SCRUB_FIRST_MS)};
    rate_init(&history->check.scrub.rate, options->scrub_bytes_per_second_max, 0,
              history->started_ms);
    /* Until the files are open, it is unknown which versions they hold. So history_replaced must be
     * called for every version that is replaced. */
    atomic_init(&history->upkeep.report_limit, UINT64_MAX);
    journal_dictionaries_open(&history->intake.dictionaries);
    outcome_queue_init(&history->intake.outcomes);
    outcome_queue_init(&history->intake.outlines);
    outcome_queue_init(&history->sync.outcomes);
    if (history->options.directory == NULL || history->options.log_directory == NULL ||
        thread_start(&history->thread, "history", history_run, history) != 0) {
        history->stop.is_done = true;
        history_free(history);
        return NULL;
    }
    return history;
}

void history_stop(struct history *history, uint64_t wait_ms)
{
    assert(!history->thread.stopping);
    thread_lock(&history->thread);
    history->stop.last_index = atomic_load(&history->intake.applying_index);
    history->stop.deadline_ms = clock_now_ms() + wait_ms;
    thread_unlock(&history->thread);
    thread_stop(&history->thread);
    thread_lock(&history->thread);
    history->stop.is_done = true;
    struct history_query *query = history->queries.first;
    thread_unlock(&history->thread);
    while (query != NULL) {
        struct history_query *next = query->next;
        history_changes_abandon(query->search);
        query->done(query, -ECANCELED);
        query = next;
    }
}

void history_free(struct history *history)
{
    assert(history->stop.is_done);
    outcome_queue_clear(&history->intake.outcomes);
    outcome_queue_clear(&history->intake.outlines);
    outcome_queue_clear(&history->sync.outcomes);
    replaced_clear(&history->intake.replaced);
    journal_dictionaries_close(&history->intake.dictionaries);
    erasures_drop(&history->erase.incoming, UINT64_MAX);
    erasures_drop(&history->erase.state.waiting, UINT64_MAX);
    free((char *)(uintptr_t)history->options.directory);
    free((char *)(uintptr_t)history->options.log_directory);
    free(history);
}

/* Wakes the history's thread for a request that the caller has stored, and releases the lock. */
static void notify_and_unlock(struct history *history)
{
    thread_notify(&history->thread);
    thread_unlock(&history->thread);
}

uint64_t history_asks(const struct history *history)
{
    return atomic_load_explicit(&history->intake.requested_index, memory_order_acquire);
}

bool history_hurries(const struct history *history)
{
    return atomic_load_explicit(&history->intake.is_urgent, memory_order_relaxed);
}

static void post_offer(struct history *history, const struct history_log_offer *offer)
{
    thread_lock(&history->thread);
    history->intake.next_offer = *offer;
    atomic_store(&history->intake.requested_index, 0);
    notify_and_unlock(history);
}

void history_tell(struct history *history, const struct log_place *place,
                  const struct log_entry *entries, size_t n_entries, uint64_t upto,
                  uint64_t applied, uint64_t revision)
{
    const struct history_log_offer offer = {.is_new = true,
                                            .place = *place,
                                            .entries = entries,
                                            .n_entries = n_entries,
                                            .entries_upto = upto,
                                            .upto = upto,
                                            .applied = applied,
                                            .revision = revision};
    post_offer(history, &offer);
}

void history_begin(struct history *history, const struct history_place *from)
{
    const struct history_log_offer offer = {.is_new = true,
                                            .applied = from->index,
                                            .revision = from->revision,
                                            .begin = true,
                                            .from = *from};
    history_report_limit_raise(history, from->revision);
    post_offer(history, &offer);
}

void history_restart(struct history *history, uint64_t index, uint64_t revision)
{
    history_report_limit_raise(history, revision);
    thread_lock(&history->thread);
    history->intake.restart = (struct history_restart){index, revision};
    thread_unlock(&history->thread);
}

/* Returns the revision up to which replaced versions must be passed to history_replaced(). The
 * index of the entry being applied is stored before that limit is loaded. So if the history's
 * thread raises the limit concurrently, either that thread sees the index, or this call sees the
 * new limit. */
uint64_t history_report_limit(struct history *history, uint64_t index)
{
    atomic_store(&history->intake.applying_index, index);
    return atomic_load(&history->upkeep.report_limit);
}

void history_allow_split(struct history *history)
{
    atomic_store_explicit(&history->intake.may_split, true, memory_order_relaxed);
}

void history_dictionary_set(struct history *history, const struct tiers_dictionary *dictionary)
{
    journal_dictionaries_set(&history->intake.dictionaries, dictionary);
}

bool history_replaced(struct history *history, uint64_t index, const struct tiers_record *by,
                      uint64_t revision, const struct tiers_record *record, bool is_durable)
{
    thread_lock(&history->thread);
    (void)replaced_add(&history->intake.replaced, history->options.tiers, index, by, revision,
                       record, is_durable);
    const bool is_crowded = history->intake.replaced.bytes > REPLACED_BYTES_MANY;
    thread_unlock(&history->thread);
    return is_crowded;
}

bool history_replaced_packed(struct history *history, uint64_t index, const struct tiers_record *by,
                             const struct tiers_packed *version)
{
    thread_lock(&history->thread);
    (void)replaced_add_packed(&history->intake.replaced, history->options.tiers, index, by,
                              version);
    const bool is_crowded = history->intake.replaced.bytes > REPLACED_BYTES_MANY;
    thread_unlock(&history->thread);
    return is_crowded;
}

uint64_t history_progress(const struct history *history)
{
    return atomic_load_explicit(&history->intake.n_engine_reads, memory_order_relaxed);
}

void history_outcome(struct history *history, uint64_t index, const void *outcome, size_t bytes,
                     bool needed)
{
    struct outcome_queue_item *queued = NULL;
    if (outcome != NULL) {
        queued = outcome_queue_item_new(index, outcome, bytes);
    }
    thread_lock(&history->thread);
    if (queued != NULL && outcome_queue_add(&history->intake.outcomes, queued, needed)) {
        queued = NULL;
    } else if (needed) {
        outcome_queue_clear(&history->intake.outcomes);
        history->intake.has_dropped_outcomes = true;
        thread_notify(&history->thread);
    }
    thread_unlock(&history->thread);
    free(queued);
}

void history_outline(struct history *history, uint64_t index, const struct outline *outline)
{
    struct outcome_queue_item *queued = outcome_queue_item_new(index, outline, outline->bytes);
    thread_lock(&history->thread);
    if (queued != NULL && history->intake.outlines.bytes + queued->bytes <= OUTLINES_BYTES_MAX &&
        outcome_queue_add(&history->intake.outlines, queued, false)) {
        queued = NULL;
    }
    thread_unlock(&history->thread);
    free(queued);
}

uint64_t history_needs(struct history *history)
{
    /* The engine normally flushes an entry only after the history has stored the entry's outcome.
     * Do not make it wait for entries that cannot be read from the Raft log. The next start may
     * fail to read these entries too, so only a flush saves the keys that they wrote. */
    const int log_error = atomic_load(&history->intake.log_error);
    if (atomic_load(&history->failure.releases_flushes) || log_error == -EBADMSG ||
        (log_error == -EIO && history->thread.stopping)) {
        return UINT64_MAX;
    }
    uint64_t first = atomic_load(&history->sync.published_index);
    if (first != 0) {
        return first;
    }
    thread_lock(&history->thread);
    /* Drop outcomes that are stored already: after a crash the log replays such entries. */
    free(outcome_queue_take(&history->intake.outcomes, atomic_load(&history->sync.durable_index)));
    first = atomic_load(&history->sync.published_index);
    if (first == 0) {
        first = outcome_queue_first_index(&history->intake.outcomes);
    }
    thread_unlock(&history->thread);
    return first;
}

uint64_t history_durable(struct history *history, bool soon)
{
    if (soon) {
        thread_lock(&history->thread);
        history->sync.is_requested = true;
        notify_and_unlock(history);
    }
    return atomic_load(&history->sync.durable_index);
}

void history_erase(struct history *history, const struct history_erasure *erasure)
{
    thread_lock(&history->thread);
    erasures_add(&history->erase.incoming, erasure->serial, erasure->revision,
                 atomic_load(&history->intake.applying_index), &erasure->keys);
    notify_and_unlock(history);
}

void history_copy_end(struct history *history, uint64_t wanted)
{
    thread_lock(&history->thread);
    history->copy.ended_revision = wanted;
    notify_and_unlock(history);
}

void history_copy_again(struct history *history)
{
    thread_lock(&history->thread);
    history->recopy.is_requested = true;
    notify_and_unlock(history);
}

void history_copy_expect(struct history *history, bool expects)
{
    thread_lock(&history->thread);
    history->erase.copy_expected_until_ms = expects ? clock_now_ms() + EXPECT_MS : 0;
    notify_and_unlock(history);
}

uint64_t history_holes_get(struct history *history, struct history_holes *ret_holes)
{
    thread_lock(&history->thread);
    const uint64_t number = atomic_load(&history->erase.patch_request);
    *ret_holes = history->erase.holes;
    thread_unlock(&history->thread);
    return number;
}

void history_holes_end(struct history *history, uint64_t number)
{
    thread_lock(&history->thread);
    history->erase.ended_patch_request = number;
    notify_and_unlock(history);
}

void history_status(const struct history *history, struct history_status *ret_status)
{
    *ret_status = (struct history_status){
        .bytes = atomic_load(&history->status.bytes),
        .oldest = atomic_load(&history->status.oldest),
        .oldest_ms = atomic_load(&history->status.oldest_ms),
        .erased = atomic_load(&history->status.erased),
        .wanted = atomic_load(&history->copy.wanted_revision),
        .failing = atomic_load(&history->status.failing),
        .damaged_files = atomic_load(&history->status.damaged_files),
        .damages_total = atomic_load(&history->status.damages_total),
        .scrubbed_bytes_total = atomic_load(&history->status.scrubbed_bytes_total),
        .holes = atomic_load(&history->erase.patch_request),
        .wants_copy = atomic_load(&history->status.wants_copy)};
}

void history_submit(struct history *history, struct history_query *query)
{
    assert(query->done != NULL);
    query->next = NULL;
    query->search = NULL;
    query->versions = (struct history_versions){0};
    thread_lock(&history->thread);
    bool stopped = history->stop.is_done;
    if (!stopped) {
        *history->queries.end = query;
        history->queries.end = &query->next;
        thread_notify(&history->thread);
    }
    thread_unlock(&history->thread);
    if (stopped) {
        query->done(query, -ECANCELED);
    }
}
