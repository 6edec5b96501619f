/* Feeds the history's thread with log entries and their outcomes (what each entry has changed).
 *
 * 1. When an entry is applied, its outcome goes to the history, with the replaced versions that the
 *    history lacks.
 * 2. The engine is told not to flush the entry yet, because a flushed entry is never applied again.
 * 3. The history asks for the next entries. Once enough have gathered (a "piece"), it gets them
 *    from the log's cache, or learns where they are on disk.
 * 4. When the history has stored them, the engine's flush limit rises.
 *
 * If the history takes too long, the engine flushes anyway, and a crash may then leave a gap in the
 * history. A gap also results if the log no longer has the requested entry.
 */
#include "cluster/replica/history/history_feed.h"

#include "base/cluster_version_table.h"
#include "base/number.h"
#include "cluster/raft/backend.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/history/eraser.h"
#include "cluster/replica/history/history_leftover.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/throttle.h"
#include "history/history.h"
#include "runtime/log.h"
#include "runtime/scrub_rates.h"
#include "state/command/compression.h"
#include "state/command/outline.h"
#include "tiers/backlog.h"
#include "tiers/frames.h"
#include "tiers/kept.h"
#include "tiers/purge.h"
#include "tiers/replaced.h"

#include <stdlib.h>
#include <string.h>

/* Each piece of entries costs the history several syncs. So entries gather until they reach the
 * size of piece_bytes(), but for at most PIECE_MS. */
#define PIECE_BYTES_MIN (512u << 10)
#define PIECE_BYTES_MAX (2u << 20)
#define PIECE_MS        500
/* How often to check whether enough log entries have gathered to hand them to the history. */
#define LOOK_MS 10
/* The engine's flushes wait at most this long for a history that makes no progress. */
#define LIMIT_MS_MAX 10000
/* While the engine is short of memory, which holds up writes, its flushes wait at most this long
 * for the history. The same limit applies when the next log entry waits for the history before it
 * is applied. */
#define PRESSED_MS_MAX 3000

#define LOAN_ENTRIES_MAX 1024

/* Entries that are lent to the history's thread. The loan holds references to the memory of the
 * log's cache, so its entries stay valid if the cache is truncated. */
struct history_loan {
    size_t n;
    struct log_entry entries[LOAN_ENTRIES_MAX];
    struct log_batch *batches[LOAN_ENTRIES_MAX];
};

/* Returns the size of a full piece, counting the entries as the log stores them, perhaps
 * compressed. */
static size_t piece_bytes(const struct replica *replica)
{
    return number_max(PIECE_BYTES_MIN,
                      number_min(replica->options.log_cache_bytes / 16, PIECE_BYTES_MAX));
}

/* Returns the size of a full piece, counting the entries decompressed. The engine flushes none of
 * the gathered entries, so they must leave most of its memory free, or writes are slowed. The
 * versions that these entries replace also take memory meanwhile. */
static size_t piece_plain_bytes(const struct replica *replica)
{
    struct tiers_backlog backlog;
    tiers_backlog(replica->tiers, &backlog);
    return number_min(backlog.bytes_max / 8, PIECE_BYTES_MAX);
}

/* Makes a loan of the entries from `first` to `last`, but of at most about two pieces. Returns NULL
 * if they are not in the log's cache, or if out of memory. */
static struct history_loan *loan_new(const struct replica *replica, raft_index first,
                                     raft_index last)
{
    const struct log_cache *log = &replica->driver.log;
    const bool is_cached = first <= last && log_cache_has(log, first) && log_cache_has(log, last);
    if (!is_cached) {
        return NULL;
    }
    struct history_loan *loan = malloc(sizeof(*loan));
    if (loan == NULL) {
        return NULL;
    }
    const size_t n_max = number_min(last - first + 1, LOAN_ENTRIES_MAX);
    size_t bytes = 0, plain_bytes = 0;
    for (loan->n = 0;
         loan->n < n_max && bytes / 2 < piece_bytes(replica) && plain_bytes / 2 < PIECE_BYTES_MAX;
         loan->n++) {
        const struct log_slot *slot = log_cache_at(log, first + loan->n);
        loan->entries[loan->n] = (struct log_entry){slot->term, (uint8_t)slot->type,
                                                    slot->payload.base, slot->payload.len};
        loan->batches[loan->n] = slot->batch;
        slot->batch->references++;
        bytes += slot->payload.len;
        plain_bytes += command_entry_bytes(slot->payload.base, slot->payload.len);
    }
    return loan;
}

static void loan_end(struct history_feed *feed)
{
    for (size_t i = 0; feed->loan != NULL && i < feed->loan->n; i++) {
        log_batch_release(feed->loan->batches[i]);
    }
    free(feed->loan);
    feed->loan = NULL;
}

static void ask(void *context)
{
    replica_loop_wake(context);
}

int history_feed_open(struct replica *replica)
{
    const struct replica_options *options = &replica->options;
    if (options->history_directory == NULL) {
        return 0;
    }
    if (options->history_bytes == 0) {
        tiers_keep_limit(replica->tiers, 0);
        return history_leftover_open(options->history_directory, &replica->history_feed->left);
    }
    struct disk_room room;
    disk_room_open(&room, options->disk_free_bytes_min);
    const struct history_options history = {
        .directory = options->history_directory,
        .log_directory = options->directory,
        .tiers = replica->tiers,
        .bytes_max = options->history_bytes,
        .age_ms_max = options->history_age_ms,
        .memory_bytes = options->history_memory_bytes,
        .scrub_interval_ms = options->scrub_interval_ms,
        .scrub_bytes_per_second_max = scrub_rates_of(options->scrub_bytes_per_second_max).history,
        .free_bytes_min = room.least_bytes,
        .log_free_bytes_min = room.log_least_bytes,
        .command_type = RAFT_COMMAND,
        .cluster_id = state_cluster_id(replica->state),
        .cluster_id_before = state_cluster_id_before(replica->state),
        .ask = ask,
        .context = replica};
    replica->history_feed->limit = replica->history_feed->told = UINT64_MAX;
    replica->history_feed->history = history_start(&history);
    history_feed_dictionary(replica);
    return replica->history_feed->history != NULL ? 0 : -1;
}

void history_feed_dictionary(struct replica *replica)
{
    struct history_feed *feed = replica->history_feed;
    const struct tiers_dictionary *dictionary =
        tiers_shared_dictionary(state_dictionary(replica->state));
    if (feed->history != NULL && dictionary != feed->dictionary) {
        feed->dictionary = dictionary;
        history_dictionary_set(feed->history, dictionary);
    }
}

void history_feed_stop(struct replica *replica, uint64_t wait_ms)
{
    if (replica->history_feed->history != NULL) {
        history_stop(replica->history_feed->history, wait_ms);
        /* The history has stopped, so it will allow the engine to flush no further entries. Release
         * any backup or state transfer that waits for such a flush. */
        tiers_flush_limit_abandon(replica->tiers);
    }
}

void history_feed_close(struct replica *replica)
{
    struct history *history = replica->history_feed->history;
    if (history != NULL) {
        tiers_flush_limit(replica->tiers, history_needs(history));
        tiers_apply_observe_replaced(replica->tiers, 0, NULL, NULL);
        history_free(history);
        loan_end(replica->history_feed);
    }
    history_leftover_close(replica->history_feed->left);
    replica->history_feed->left = NULL;
}

static bool is_urgent(const struct history_feed *feed)
{
    return feed->limit <= feed->urgent || feed->pressed_ms != 0;
}

/* Returns the last applied entry that the history may read from the log's files.
 *
 * At later indexes, the files may still hold old entries that a later leader has replaced. The new
 * entries are either in the log's cache, or only in the state, if a crash came before they were
 * written. They cannot be only in the state if the log ends in the current term.
 */
static raft_index last_readable(const struct driver *driver)
{
    const struct log_cache *log = &driver->log;
    const bool follows = log_cache_has(log, log->last) &&
                         log_cache_at(log, log->last)->term == driver->raft.current_term;
    const raft_index committed = follows || driver->committed_seen > driver->applied
                                     ? driver->applied
                                     : driver->committed_seen;
    return committed < driver->raft.last_stored ? committed : driver->raft.last_stored;
}

static void set_engine_flush_limit(struct replica *replica, uint64_t limit)
{
    if (limit != replica->history_feed->told) {
        replica->history_feed->told = limit;
        tiers_flush_limit(replica->tiers, limit);
    }
}

/* Sets the log index from which the engine must not flush.
 *
 * An entry's outcome cannot be recomputed once the engine has flushed the entry. So the history
 * must store the outcome first; after a crash before that, the entry is applied again. If the
 * engine is short of memory, the history syncs at once. Only a cold disk that hangs makes the
 * engine go on without the history.
 *
 * The history can do without the outcome of an entry that has only plain puts. The engine waits for
 * such entries only while it has room, and while few entries are held up: the log keeps all
 * unflushed entries in memory.
 */
static void flush_limit(struct replica *replica)
{
    struct history_feed *feed = replica->history_feed;
    uint64_t limit = history_needs(feed->history);
    uint64_t now = replica_now_ms(replica);
    bool pressed = limit != UINT64_MAX && throttle_engine_is_short(replica);
    bool needed = limit <= feed->needed;
    if (limit != feed->limit) {
        feed->limited_ms = now;
        feed->limited_bytes = 0;
        feed->pressed_ms = 0;
    }
    if (feed->progress != history_progress(feed->history)) {
        /* Restart the timeout: the history is still reading replaced values, which can take long.
         */
        feed->progress = history_progress(feed->history);
        feed->limited_ms = now;
    }
    if (feed->limit <= feed->large && limit > feed->limit) {
        replica_loop_wake(replica); /* Entries may be waiting to be applied or proposed */
    }
    feed->limit = limit;
    if (limit > last_readable(&replica->driver)) {
        /* Restart the timeouts after which the engine flushes without waiting for the history. The
         * history is not stuck: it waits for entries that it cannot read from the Raft log yet. */
        feed->limited_ms = now;
        feed->pressed_ms = 0;
    }
    if (pressed && needed && feed->pressed_ms == 0) {
        feed->pressed_ms = now;
    }
    if (is_urgent(feed) || replica->throttle->pressure > 0) {
        (void)history_durable(feed->history, true);
    }
    bool waits = needed ? feed->pressed_ms == 0 || now - feed->pressed_ms < PRESSED_MS_MAX
                        : !pressed && feed->limited_bytes < replica->options.log_cache_bytes / 2;
    waits = waits && now - feed->limited_ms < LIMIT_MS_MAX &&
            replica->health->cold_disk.state != REPLICA_COLD_HANGS;
    feed->gave_up = needed && !waits;
    set_engine_flush_limit(replica, waits ? limit : UINT64_MAX);
}

void history_feed_applying(struct replica *replica, raft_index index)
{
    const struct history_feed *feed = replica->history_feed;
    if (feed->told > index && !feed->gave_up) {
        set_engine_flush_limit(replica, index);
    }
}

/* Has the history store the entry `index` at once. With `is_awaited`, the next entry waits for that.
 */
static void large_note(struct replica *replica, raft_index index, bool is_awaited)
{
    struct history_feed *feed = replica->history_feed;
    feed->urgent = feed->large = index;
    feed->large_ms = replica_now_ms(replica);
    if (is_awaited) {
        feed->awaited = index;
    }
}

/* Holds back the flush of the current entry until the history has the version that the entry has
 * just replaced.
 *
 * If too many versions are queued (`is_crowded`), the next entry waits. If such a wait has timed
 * out, no entry waits again until the history has reached the entry that caused it. So a slow disk
 * does not hold up every entry.
 */
static void replaced_await(struct replica *replica, bool is_crowded)
{
    struct history_feed *feed = replica->history_feed;
    history_feed_applying(replica, feed->applying);
    feed->needed = feed->applying;
    if (is_crowded && feed->limit > feed->awaited) {
        large_note(replica, feed->applying, true);
    }
}

/* The engine's two callbacks for a replaced version, which pass it to the history. */
static void replaced(void *context, const struct tiers_record *by, uint64_t revision,
                     const struct tiers_record *record, bool is_durable)
{
    struct replica *replica = context;
    const struct history_feed *feed = replica->history_feed;
    const bool is_crowded =
        history_replaced(feed->history, feed->applying, by, revision, record, is_durable);
    replaced_await(replica, is_crowded);
}

static void replaced_packed(void *context, const struct tiers_record *by,
                            const struct tiers_packed *version)
{
    struct replica *replica = context;
    const struct history_feed *feed = replica->history_feed;
    const bool is_crowded = history_replaced_packed(feed->history, feed->applying, by, version);
    replaced_await(replica, is_crowded);
}

/* Lets the history take compressed values as they are. That pauses while the engine carries out an
 * erasure, because its dictionaries may still contain pieces of the erased values. */
static void packed_values_allow(struct replica *replica)
{
    const bool is_erasing = tiers_purged(replica->tiers) < replica->eraser->last;
    tiers_apply_observe_packed(replica->tiers, is_erasing ? NULL : replaced_packed);
}

void history_feed_begin(struct replica *replica, raft_index index)
{
    struct history_feed *feed = replica->history_feed;
    if (feed->history != NULL) {
        /* By now the engine has received the pending erasures again, as this call requires. */
        tiers_keep_begin(replica->tiers);
        packed_values_allow(replica);
        if (state_cluster_version(replica->state) >= CLUSTER_VERSION_OF_SPLIT_ENTRIES) {
            history_allow_split(feed->history);
        }
        feed->applying = index;
        const uint64_t horizon = history_report_limit(feed->history, index);
        tiers_apply_observe_replaced(replica->tiers,
                                     state_import(replica->state)->is_running ? 0 : horizon,
                                     replaced, replica);
    }
}

/* Whether the history can wait for more entries, because less than a piece has gathered and nothing
 * is urgent. */
static bool can_wait(struct replica *replica, const struct log_place *place)
{
    struct history_feed *feed = replica->history_feed;
    uint64_t now = replica_now_ms(replica);
    feed->waits_ms = feed->waits_ms == 0 ? now : feed->waits_ms;
    return !history_hurries(feed->history) && !is_urgent(feed) &&
           place->end - place->offset < piece_bytes(replica) &&
           feed->waiting_bytes < piece_plain_bytes(replica) &&
           place->last == log_last(replica->backend->log) && now - feed->waits_ms < PIECE_MS;
}

void history_feed_applied(struct replica *replica, raft_index index, size_t bytes,
                          const struct state_effects *effects)
{
    struct history_feed *feed = replica->history_feed;
    history_feed_dictionary(replica);
    if (effects->outcome_needed) {
        feed->needed = index;
    }
    if (feed->history == NULL || (effects->outcome == NULL && feed->needed != index)) {
        return;
    }
    feed->limited_bytes += bytes;
    if (effects->outcome_bytes > HISTORY_FEED_LARGE_BYTES) {
        feed->pile_bytes =
            effects->outcome_bytes + (feed->limit <= feed->large ? feed->pile_bytes : 0);
        large_note(replica, index, feed->pile_bytes > HISTORY_FEED_PILE_BYTES);
    }
    if (effects->members_changed) {
        /* Flush soon, so that a restart finds the current members in the state. */
        feed->urgent = index;
    }
    if (effects->import_changed && !state_import(replica->state)->is_running) {
        history_restart(feed->history, index, effects->revision);
    }
    if (effects->outline != NULL) {
        feed->waiting_bytes += effects->outline->entry_bytes;
        history_outline(feed->history, index, effects->outline);
    }
    /* Pass on the outcome, unless it is unknown because the entry is applied again after a crash.
     * In that case the history has the outcome from before the crash, or gets a gap. */
    if (!effects->is_unknown) {
        history_outcome(feed->history, index, effects->outcome, effects->outcome_bytes,
                        feed->needed == index);
    }
    flush_limit(replica);
}

bool history_feed_lags(const struct replica *replica)
{
    const struct history_feed *feed = replica->history_feed;
    return feed->limit <= feed->large && feed->history != NULL && !feed->gave_up &&
           replica_now_ms(replica) - feed->large_ms < PRESSED_MS_MAX;
}

bool history_feed_is_busy(const struct replica *replica)
{
    return replica->history_feed->limit <= replica->history_feed->awaited &&
           history_feed_lags(replica);
}

bool history_feed_hurry(struct replica *replica, raft_index index)
{
    struct history_feed *feed = replica->history_feed;
    if (feed->history == NULL) {
        return true;
    }
    feed->urgent = index > feed->urgent ? index : feed->urgent;
    flush_limit(replica);
    return feed->told > index;
}

void history_feed_turn(struct replica *replica)
{
    struct history *history = replica->history_feed->history;
    uint64_t index = history != NULL ? history_asks(history) : 0;
    tiers_keep_begin(replica->tiers);
    if (history != NULL && replica->history_feed->limit != UINT64_MAX) {
        flush_limit(replica);
    }
    if (index != 0) {
        loan_end(replica->history_feed);
    }
    if (index == 0 || (replica_now_ms(replica) < replica->history_feed->looked_ms + LOOK_MS &&
                       !history_hurries(history) && !is_urgent(replica->history_feed))) {
        return;
    }
    struct log *log = replica->backend->log;
    struct tiers_position applied;
    tiers_position_applied(replica->tiers, &applied);
    /* Wait if the requested entry is not readable yet. Do not wait if the history is ahead of both
     * the log and the state: it was fed from another log, which was lost. */
    const raft_index readable = last_readable(&replica->driver);
    if (index > readable && (index <= log_last(log) + 1 || index <= applied.index + 1)) {
        return;
    }
    struct log_place place;
    if (index != HISTORY_LOST && log_locate(log, index, &place) == 0) {
        if (can_wait(replica, &place)) {
            replica->history_feed->looked_ms = replica_now_ms(replica);
            return;
        }
        const uint64_t upto = number_min(place.last, readable);
        struct history_loan *loan = replica->history_feed->loan = loan_new(replica, index, upto);
        replica->history_feed->waits_ms = replica->history_feed->waiting_bytes = 0;
        if (loan != NULL) {
            history_tell(history, &place, loan->entries, loan->n, index + loan->n - 1,
                         applied.index, applied.revision);
        } else {
            history_tell(history, &place, NULL, 0, upto, applied.index, applied.revision);
        }
        return;
    }
    const struct history_place from = {.index = applied.index,
                                       .revision = applied.revision,
                                       .cluster_id = state_cluster_id(replica->state),
                                       .cluster_id_before =
                                           state_cluster_id_before(replica->state)};
    history_begin(history, &from);
}

raft_index history_feed_wants(struct replica *replica, bool soon)
{
    if (replica->history_feed->history == NULL) {
        return UINT64_MAX;
    }
    raft_index first = history_durable(replica->history_feed->history, soon) + 1;
    const struct replica_options *options = &replica->options;
    return log_bytes_from(replica->backend->log, first) <
                   options->log_retained_bytes + options->log_cache_bytes
               ? first
               : UINT64_MAX;
}

void history_feed_status(const struct replica *replica, struct replica_status *status)
{
    if (replica->history_feed->history == NULL) {
        return;
    }
    /* Check here whether the log has dropped entries that the history lacks. After a state
     * transfer, the history itself takes a moment to notice that gap. */
    const bool is_before_gap =
        !replica->driver.closing && history_durable(replica->history_feed->history, false) + 1 <
                                        log_first(replica->backend->log);
    struct history_status history;
    history_status(replica->history_feed->history, &history);
    status->history_bytes = history.bytes;
    status->history_oldest = history.oldest;
    status->history_oldest_ms = history.oldest_ms;
    status->history_copying = history.wanted != 0 || (!history.failing && is_before_gap);
    status->history_received_bytes = replica->sharing->received_bytes;
    status->history_copied_bytes = replica->sharing->copier.copied_bytes;
    status->history_failing = history.failing;
}
