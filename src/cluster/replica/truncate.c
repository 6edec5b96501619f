/* Keeps the Raft log short. The log can drop entries that the engine has flushed:
 *
 * 1. When many entries are unflushed, ask the engine to flush.
 * 2. Once a truncation would free enough, take a snapshot at the flushed index. The snapshot is
 *    only a small manifest, which tells libraft and the log's files that earlier entries may go.
 * 3. Keep some of these entries in memory, for followers that are a little behind.
 * 4. Keep older entries on disk for the history. If there is room, also keep them for members that
 *    are away, and for nodes that receive a copy of the state.
 *
 * A truncation that is not possible now is tried again at the next call.
 */
#include "cluster/replica/truncate.h"

#include "cluster/raft/backend.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/messages/confirm.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/transfer.h"

#include "base/disk.h"
#include "runtime/scrub_rates.h"

#include <sys/statvfs.h>

#define ABSENT_MS_MAX 600000
/* Up to this value of log_cache_bytes, half of the cache keeps flushed entries. Of the memory
 * beyond this value only an eighth does, and the rest allows larger flushes. */
#define SMALL_CACHE_BYTES (16u << 20)
/* Bounds the decompressed size of the entries that a restart must replay. A start applies this much
 * in about a second, even if all writes are tiny. The log's size is no such bound, because entries
 * are compressed. */
#define REPLAY_BYTES (32u << 20)
/* How much padding (the unused rest of each written block) the log's files may have before it
 * causes a truncation: see first_by_files. */
#define PADDING_BYTES (24u << 20)

/* Returns how many bytes of flushed entries stay in memory after a truncation. */
static size_t kept_bytes(const struct replica *replica)
{
    const size_t bytes = replica->options.log_cache_bytes;
    return bytes <= SMALL_CACHE_BYTES ? bytes / 2
                                      : SMALL_CACHE_BYTES / 2 + (bytes - SMALL_CACHE_BYTES) / 8;
}

static size_t entry_bytes(const struct log_cache *log, raft_index index)
{
    return log_cache_at(log, index)->payload.len + sizeof(struct log_slot);
}

size_t truncate_unflushed_bytes(const struct replica *replica)
{
    /* Do not count the oldest cached entry. Truncation may be unable to free it, and if it is
     * large, it would then stop all writes for ever. */
    const struct log_cache *log = &replica->driver.log;
    const size_t bytes =
        log_cache_has(log, log->first) ? log->bytes - entry_bytes(log, log->first) : 0;
    return bytes > kept_bytes(replica) ? bytes - kept_bytes(replica) : 0;
}

size_t truncate_unflushed_bytes_max(const struct replica *replica)
{
    return 2 * replica->options.log_cache_bytes - kept_bytes(replica);
}

size_t truncate_follower_bytes_max(const struct replica_options *options)
{
    const size_t bytes = options->log_cache_bytes;
    return 2 * (bytes + (bytes < SMALL_CACHE_BYTES ? bytes : SMALL_CACHE_BYTES));
}

/* Returns how many entries, counting back from `index`, fit into keep_bytes; at least 1. The first
 * entry that does not fit is left out, because a large one would keep the log full. */
static unsigned trailing_entries(const struct log_cache *log, raft_index index, size_t keep_bytes)
{
    size_t bytes = entry_bytes(log, index);
    unsigned n = 1;
    while (--index >= log->first && n < UINT32_MAX) {
        bytes += entry_bytes(log, index);
        if (bytes > keep_bytes) {
            break;
        }
        n++;
    }
    return n;
}

/* Returns the lowest index at which a truncation frees enough memory. The result is cached until
 * the log's first entry changes. */
static raft_index index_worth_it(struct replica *replica)
{
    struct truncate_state *truncation = replica->truncation;
    const struct log_cache *log = &replica->driver.log;
    if (truncation->first_seen == log->first && truncation->worth_it <= log->last) {
        return truncation->worth_it;
    }
    truncation->first_seen = log->first;
    truncation->worth_it = log->first;
    size_t bytes = 0;
    while (truncation->worth_it <= log->last) {
        bytes += entry_bytes(log, truncation->worth_it);
        if (bytes >= kept_bytes(replica) / 2 * 3) {
            break;
        }
        truncation->worth_it++;
    }
    return truncation->worth_it;
}

/* Checks whether the log's files are too large although its cache is small. This happens with small
 * entries, because each write takes a whole block. Returns the first entry to keep, or 0 if the
 * files are small enough. */
static raft_index first_by_files(const struct replica *replica)
{
    const uint64_t bytes_max = 2 * kept_bytes(replica) + PADDING_BYTES;
    raft_index low = replica->driver.log.first, high = replica->driver.log.last;
    if (log_bytes_from(replica->backend->log, low) <= bytes_max) {
        return 0;
    }
    while (low < high) {
        const raft_index middle = low + (high - low) / 2;
        if (log_bytes_from(replica->backend->log, middle) > bytes_max / 2) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static raft_index wanted_by_absent(const struct replica *replica)
{
    const struct truncate_state *truncation = replica->truncation;
    return replica_now_ms(replica) < truncation->absent_until_ms &&
                   truncation->absent_index >= driver_log_first(&replica->driver)
               ? truncation->absent_index
               : UINT64_MAX;
}

void truncate_keep_for_absent(struct replica *replica, raft_index index)
{
    const raft_index earlier = wanted_by_absent(replica);
    replica->truncation->absent_index = earlier < index ? earlier : index;
    replica->truncation->absent_until_ms = replica_now_ms(replica) + ABSENT_MS_MAX;
}

/* Returns the last confirmed entry of the member that is furthest behind, or UINT64_MAX. Members
 * that need entries from before the log's start do not count. */
static raft_index wanted_by_members(const struct replica *replica)
{
    const struct driver *driver = &replica->driver;
    const struct raft_configuration *configuration = &driver->raft.configuration;
    raft_index least = wanted_by_absent(replica);
    for (unsigned i = 0; i < configuration->n; i++) {
        raft_index match;
        if (configuration->servers[i].id != driver->raft.id &&
            raft_match_index(&driver->raft, configuration->servers[i].id, &match) == 0 &&
            match >= driver_log_first(driver) && match < least) {
            least = match;
        }
    }
    return least;
}

raft_index truncate_wanted_by_members(const struct replica *replica)
{
    return driver_is_leader(&replica->driver) &&
                   log_bytes(replica->backend->log) < replica->options.log_retained_bytes
               ? wanted_by_members(replica)
               : UINT64_MAX;
}

/* Whether the disk has room for entries that only other nodes need. */
static bool disk_has_room(const struct replica *replica)
{
    const struct replica_options *options = &replica->options;
    struct statvfs fs;
    return log_bytes(replica->backend->log) <
               options->log_retained_bytes + options->transfer_log_bytes_max &&
           (statvfs(options->directory, &fs) != 0 ||
            disk_free_bytes(&fs) >= 2 * options->disk_free_bytes_min);
}

/* The first entry that other nodes still need, though this node does not. UINT64_MAX: none. */
static raft_index wanted_by_others(struct replica *replica)
{
    raft_index transfers = transfer_serve_hold(replica);
    raft_index members = truncate_wanted_by_members(replica);
    return members < transfers ? members : transfers;
}

void truncate_flush_ask(const struct replica *replica, raft_index *asked)
{
    raft_index durable = atomic_load(&replica->truncation->durable_index);
    if (*asked != durable + 1) {
        *asked = durable + 1;
        tiers_flush_soon(replica->tiers);
    }
}

/* Whether to ask the engine for a flush. The threshold is 3/8 of the limit for unflushed bytes, so
 * that the flush can end before writes are slowed at 1/2.
 *
 * The engine alone might wait for its flush interval: overwriting one key makes the log longer, but
 * adds no dirty records.
 */
static bool needs_flush(const struct replica *replica)
{
    const struct truncate_state *truncation = replica->truncation;
    const raft_index durable = atomic_load(&truncation->durable_index);
    const size_t bytes = truncate_unflushed_bytes_max(replica) / 8 * 3;
    const bool replay_is_long = truncation->applied_after == durable &&
                                truncation->applied_bytes >= bytes &&
                                truncation->applied_bytes >= REPLAY_BYTES;
    return (replay_is_long || truncate_unflushed_bytes(replica) >= bytes) &&
           durable < replica->driver.committed_seen;
}

void truncate_applied(struct replica *replica, size_t bytes)
{
    struct truncate_state *truncation = replica->truncation;
    const raft_index durable = atomic_load(&truncation->durable_index);
    if (truncation->applied_after != durable) {
        truncation->applied_after = durable;
        truncation->applied_bytes = 0;
    }
    truncation->applied_bytes += bytes;
}

/* Returns the highest index for a snapshot: the last entry that is flushed, committed and stored.
 *
 * Returns 0 while this node receives a state. That state may turn out older than the flushed state
 * here, and then needs the log from its own index on.
 */
static raft_index index_settled(const struct replica *replica)
{
    const struct driver *driver = &replica->driver;
    raft_index index = atomic_load(&replica->truncation->durable_index);
    index = index < driver->committed_seen ? index : driver->committed_seen;
    index = index < driver->raft.last_stored ? index : driver->raft.last_stored;
    return replica->fetching->fetch != NULL || replica->fetching->done ? 0 : index;
}

static void snapshot_take(struct replica *replica, raft_index index, unsigned trailing,
                          raft_index wanted)
{
    unsigned char contents[BACKEND_SNAPSHOT_BYTES];
    backend_snapshot_contents(state_cluster_id(replica->state), index, contents);
    driver_snapshot(&replica->driver, index, trailing, wanted, contents, sizeof(contents));
}

/* Truncates the log if its cache or its files have grown large, and enough entries are flushed. */
static void log_shorten(struct replica *replica)
{
    struct driver *driver = &replica->driver;
    const raft_index index = index_settled(replica);
    raft_index wanted = wanted_by_others(replica);
    /* Drop the entries that were kept for a state transfer once it has ended, even if no write
     * follows. */
    if (wanted == UINT64_MAX &&
        log_bytes(replica->backend->log) > replica->options.log_retained_bytes) {
        raft_index history = history_feed_wants(replica, false);
        log_trim(replica->backend->log, 0,
                 history < driver->log.first ? history : driver->log.first);
    }
    const bool is_small = driver->log.bytes < 2 * kept_bytes(replica);
    const raft_index first = is_small ? first_by_files(replica) : 0;
    if ((is_small && first == 0) || driver->failed || driver->closing) {
        return;
    }
    if (!log_cache_has(&driver->log, index)) {
        return;
    }
    raft_index index_min = first;
    if (!is_small) {
        index_min = index_worth_it(replica);
    }
    if (index < index_min) {
        return;
    }
    const unsigned trailing = is_small ? (unsigned)(index - first + 1)
                                       : trailing_entries(&driver->log, index, kept_bytes(replica));
    if (index - driver->log.first < trailing) {
        return; /* A truncation would free nothing */
    }
    wanted = disk_has_room(replica) ? wanted : UINT64_MAX;
    raft_index history = history_feed_wants(replica, true);
    snapshot_take(replica, index, trailing, history < wanted ? history : wanted);
}

void truncate_up_to(struct replica *replica, raft_index index)
{
    const struct driver *driver = &replica->driver;
    const raft_index settled = index_settled(replica);
    if (transfer_serve_hold(replica) <= index || history_feed_wants(replica, true) <= index) {
        return;
    }
    if (settled >= index && driver->snapshot_index < index) {
        snapshot_take(replica, settled, (unsigned)(settled - index + 1), index);
    }
    if (settled != 0 && driver->snapshot_index >= index) {
        log_trim(replica->backend->log, driver->snapshot_index, index + 1);
    } else if (driver->applied >= index && settled < driver->applied) {
        confirm_flush_want(replica, driver->applied);
    }
}

bool truncate_salvage_is_due(const struct replica *replica)
{
    return log_first(replica->backend->log) <= state_salvaged(replica->state);
}

void truncate_salvage_turn(struct replica *replica)
{
    if (!truncate_salvage_is_due(replica)) {
        return;
    }
    const raft_index last_old = log_leave(replica->backend->log, state_salvaged(replica->state));
    if (last_old != 0) {
        truncate_up_to(replica, last_old);
    }
}

void truncate_scrub_turn(struct replica *replica)
{
    const bool history_fails = replica->status.published.history_failing;
    const struct log_scrub_options options = {
        .interval_ms = replica->options.scrub_interval_ms,
        .bytes_per_second_max = scrub_rates_of(replica->options.scrub_bytes_per_second_max).log,
        .is_suspected = history_fails || replica->driver.stored_unreadable};
    const raft_index last_old = log_scrub(replica->backend->log, &options, replica_now_ms(replica));
    if (last_old == 0 || last_old > log_last(replica->backend->log)) {
        return;
    }
    if (history_fails) {
        /* Hide the damaged entries from the history (the archive of past changes), which would
         * otherwise try to read them for ever. The gap in the history is filled from other members.
         */
        log_hide(replica->backend->log, last_old);
    }
    truncate_up_to(replica, last_old);
}

void truncate_log_if_long(struct replica *replica)
{
    /* Read the durable index before truncating. If a flush ends meanwhile, the next truncation will
     * free memory, so no new flush is needed yet. */
    const raft_index durable = atomic_load(&replica->truncation->durable_index);
    log_shorten(replica);
    if (!replica->driver.failed && !replica->driver.closing && needs_flush(replica) &&
        durable == atomic_load(&replica->truncation->durable_index)) {
        /* Ask the history (the archive of past changes) to sync its files soon, because the
         * engine's flush may wait for that sync. */
        (void)history_feed_wants(replica, true);
        truncate_flush_ask(replica, &replica->truncation->flush_asked);
    }
}

void truncate_turn(struct replica *replica)
{
    if (needs_flush(replica) &&
        replica->truncation->flush_asked != atomic_load(&replica->truncation->durable_index) + 1) {
        truncate_log_if_long(replica);
    }
}

void replica_on_durable(struct replica *replica, uint64_t index)
{
    /* Only ever raise the index: two threads may report at once, and the older index may come last.
     */
    uint64_t known = atomic_load(&replica->truncation->durable_index);
    while (known < index &&
           !atomic_compare_exchange_weak(&replica->truncation->durable_index, &known, index)) {
    }
    replica_loop_wake(replica);
}
