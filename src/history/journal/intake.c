/* Adds the Raft log's entries to the journal, on the history's thread. One step does this:
 *
 * 1. Take a batch of entries that the log's owner has lent, or read it from the log's files.
 * 2. Durably store the older versions that these entries have replaced.
 * 3. Append each entry with its outcome (command/outcome.h).
 * 4. Compare the resulting revision with the state's.
 *
 * If a needed outcome is lost, the history goes on after a gap. If its revision contradicts the
 * state's, it starts over empty. Any other failure closes the files until a retry.
 *
 * history.h defines the terms.
 */
#include "base/clock.h"
#include "base/number.h"
#include "history/history_private.h"
#include "history/period_list.h"
#include "history/upkeep/retire.h"
#include "runtime/log.h"
#include "tiers/repair.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#define TRIM_BUSY_MS 1000
/* After new entries, the history is trimmed to its limits within TRIM_BUSY_MS, or at once if the
 * files have grown by this much. */
#define TRIM_BYTES (8u << 20)
/* The size of one read of the log. */
#define PIECE_BYTES (1u << 20)

/* Continues the history at the log position given to history_begin(), which leaves a gap. Deletes
 * the stored history if it contradicts the store, belongs to another cluster, or ends beyond that
 * position and so stems from another Raft log. */
static void begin_after_gap(struct history *history)
{
    assert(history->failure.error == 0 && history->intake.offer.begin);
    struct history_log_offer *offer = &history->intake.offer;
    const struct history_place *from = &offer->from, end = *history_end_of(history);
    const bool stays = !history->intake.contradicts_state && end.index <= from->index &&
                       end.revision <= from->revision &&
                       !history_is_foreign(history, from->cluster_id, from->cluster_id_before);
    const bool has_cut = history->check.repair.has_cut;
    if (has_cut) {
        history->check.repair.has_cut = history->copy.has_adopted = false;
        history_repair_count_loss(&history->check.repair, &history->period);
        history->check.repair.loss_revision = from->revision;
    }
    int error = history_wanted_store(history, from->revision);
    if (error == 0) {
        if (stays) {
            error = period_list_skip(&history->period, from);
        } else {
            error = history_start_over(history, from);
        }
    }
    offer->begin = history->intake.has_gap = false;
    atomic_store(&history->intake.log_error, 0);
    history->intake.contradicts_state = history->intake.contradicts_state && error != 0;
    offer->upto = 0;
    if (error == 0 && stays && end.index != 0) {
        log_warning(
            has_cut
                ? "the history has a gap: its newest file was damaged or missing"
                : "the history has a gap: the node was far behind, or its cold disk did not work",
            LOG_U64("after", end.revision), LOG_U64("oldest", from->revision + 1));
    }
    if (error == 0) {
        log_info("history begins", LOG_U64("revision", offer->from.revision));
    }
    history_step_end(history, error);
}

/* Appends one entry with its queued outcome. The outcome stays in memory until the entry is
 * durable. */
static int entry_add(struct history *history, uint64_t index, const struct log_entry *entry)
{
    thread_lock(&history->thread);
    struct outcome_queue_item *queued = outcome_queue_take(&history->intake.outcomes, index);
    struct outcome_queue_item *outline = outcome_queue_take(&history->intake.outlines, index);
    if (queued != NULL && history->sync.unsynced_index == 0) {
        history->sync.unsynced_index = index;
        history->sync.unsynced_since_ms = clock_now_ms();
        history->sync.unsynced_bytes = 0;
        /* Publish the index under the lock. history_needs(), which looks for the first outcome that
         * is not durable, then finds this entry either in the queue or in published_index. */
        atomic_store(&history->sync.published_index, index);
    }
    thread_unlock(&history->thread);
    history->sync.unsynced_bytes += entry->bytes;
    struct volume_series *journal = &history->period.journal;
    const void *known = outline != NULL ? outline->outcome : NULL;
    struct log_entry stored = *entry;
    void *copy;
    int error = journal_dictionaries_prepare(&history->intake.dictionaries, &journal->writer, known,
                                             &stored, &copy);
    if (error == 0 && queued != NULL) {
        error = volume_series_add_outlined(journal, index, &stored, copy == NULL ? known : NULL,
                                           queued->outcome, queued->bytes);
    } else if (error == 0) {
        error = volume_series_add(journal, index, &stored, NULL, 0);
    }
    free(copy);
    free(outline);
    if (queued != NULL && !outcome_queue_add(&history->sync.outcomes, queued, false)) {
        free(queued);
    }
    return error;
}

/* Durably stores the versions that the next entry has replaced, and perhaps those of further
 * entries up to `last`. Sets *ret_upto to the last entry whose versions are stored.
 *
 * This must precede the entries: after a restart, no versions are stored for entries that the
 * journal has. And no other job may run until these entries are added: a version that is still in
 * the journal is left to its volume's retirement, which must see the change that has replaced it.
 */
static int replaced_keep(struct history *history, uint64_t last, uint64_t *ret_upto)
{
    struct replaced_list list = {0};
    thread_lock(&history->thread);
    *ret_upto = replaced_batch_end(&history->intake.replaced,
                                   history->period.journal.writer.place.index + 1, last);
    replaced_move(&history->intake.replaced, &list, *ret_upto);
    thread_unlock(&history->thread);
    if (replaced_is_empty(&list)) {
        return 0;
    }
    const int error =
        replaced_save(&list, &history->period, clock_wall_ms(), &history->intake.n_engine_reads);
    if (error != 0) {
        thread_lock(&history->thread);
        replaced_move_back(&history->intake.replaced, &list);
        thread_unlock(&history->thread);
    }
    replaced_clear(&list);
    return error;
}

/* Runs steps 2 to 4 of this file's head for the next n entries, or for as many as the step has time
 * for. */
static int entries_add(struct history *history, const struct log_entry *entries, size_t n,
                       uint64_t until_ms)
{
    const struct history_log_offer *offer = &history->intake.offer;
    const struct history_place *place = &history->period.journal.writer.place;
    const uint64_t first = place->index + 1, last = place->index + n;
    int error;
    do {
        uint64_t upto;
        error = replaced_keep(history, last, &upto);
        while (error == 0 && place->index < upto) {
            error = entry_add(history, place->index + 1, &entries[place->index + 1 - first]);
        }
    } while (error == 0 && place->index < last && !step_is_over(until_ms));
    struct period *period = &history->period;
    if (error == 0) {
        error = period_mark_incomplete(period, period->journal.uncertain_upto);
    }
    bool differs =
        error == 0 && place->index == offer->applied && place->revision != offer->revision;
    /* If the engine's key index is damaged, a replay of the log may skip revisions
     * (state/machine/replay_doubts.h). The history then has a gap, but is not wrong. */
    const bool is_wrong = differs && (place->revision > offer->revision ||
                                      !tiers_index_is_damaged(history->options.tiers));
    if (is_wrong) {
        log_error("the history has another revision than the store: it begins anew",
                  LOG_U64("history", place->revision), LOG_U64("store", offer->revision));
    }
    history->check.repair.has_cut &= error != 0 || place->index != offer->applied;
    if (differs || error == -ENODATA) {
        /* The effect of these entries is unknown, so ask to go on after a gap. */
        history->intake.has_gap = true;
        history->intake.contradicts_state = is_wrong;
        history->intake.offer.upto = 0;
        return 0;
    }
    return error;
}

/* Empties the history, as history_restart has asked, once the journal has the entry restart.index.
 * Does nothing if the history already begins there: after a crash the log may replay the entry. */
static int restart_follow(struct history *history, struct history_restart restart)
{
    const struct history_place place = history->period.journal.writer.place;
    if (place.index < restart.index ||
        volume_series_begin(&history->period.journal) >= restart.revision) {
        return 0;
    }
    const int error = history_start_over(history, &place);
    if (error != 0) {
        return error;
    }
    return history_report_limit_follow(history);
}

/* Makes the offer hold the entry `next` in memory. Reads it from the log's files if it was not lent,
 * with some of the following entries. */
static int entries_read(struct history *history, uint64_t next)
{
    struct history_log_offer *offer = &history->intake.offer;
    if (offer->entries_upto >= next && offer->entries_upto - next < offer->n_entries) {
        return 0;
    }
    offer->entries = history->intake.read;
    offer->n_entries = 0;
    const int error =
        log_reader_read(history->intake.log_reader, &offer->place, next, PIECE_BYTES,
                        number_min(offer->upto - next + 1, HISTORY_INTAKE_READ_ENTRIES),
                        history->intake.read, &offer->n_entries);
    offer->entries_upto = next + offer->n_entries - 1;
    return error;
}

/* Adds the next batch of log entries to the journal, and schedules the deletion of data beyond the
 * history's limits. If history_restart() has asked to empty the history at some entry, the batch
 * ends there. */
static void piece_add(struct history *history, uint64_t until_ms)
{
    const struct history_log_offer *offer = &history->intake.offer;
    const uint64_t next = history->period.journal.writer.place.index + 1;
    assert(history->failure.error == 0 && next <= offer->upto);
    thread_lock(&history->thread);
    const struct history_restart restart = history->intake.restart;
    thread_unlock(&history->thread);
    int error = entries_read(history, next);
    atomic_store(&history->intake.log_error, error);
    if (error == 0) {
        const size_t n_left = offer->entries_upto - next + 1;
        const size_t n =
            restart.index >= next ? number_min(restart.index - next + 1, n_left) : n_left;
        error = entries_add(history, offer->entries + offer->n_entries - n_left, n, until_ms);
    }
    if (error == 0) {
        error = restart_follow(history, restart);
    }
    const bool has_grown =
        period_bytes(&history->period) > history->upkeep.bytes_after_trim + TRIM_BYTES;
    uint64_t soon = clock_now_ms() + (has_grown ? 0 : TRIM_BUSY_MS);
    history->upkeep.trim_at_ms =
        history->upkeep.trim_at_ms < soon ? history->upkeep.trim_at_ms : soon;
    history_step_end(history, error);
}

bool history_intake_has_offer(const struct history *history)
{
    return history->intake.offer.begin ||
           history->intake.offer.upto > history->period.journal.writer.place.index;
}

/* Entries come before the trim, but the files must stay bounded. So if entries arrive faster than
 * old ones can be retired, they wait in the log. */
uint64_t history_intake_due_ms(struct history *history)
{
    const bool waits = retire_is_outrun(&history->period) && !history->thread.stopping;
    return history_intake_has_offer(history) && !waits ? HISTORY_JOB_NOW : HISTORY_JOB_NEVER;
}

void history_intake_step(struct history *history, uint64_t until_ms)
{
    if (history->intake.offer.begin) {
        begin_after_gap(history);
    } else {
        piece_add(history, until_ms);
    }
}
