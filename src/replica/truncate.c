/* Keeps the log short. The log can forget entries that the engine holds durably. A manifest
 * snapshot at such an index tells the core and the backend so. About half of log_cache_bytes stays
 * in memory for followers that are a little behind. Older entries stay on disk for members that
 * were away, and for nodes that received a copy of the state. */
#include "replica/truncate.h"

#include "replica/replica_private.h"

#include "base/disk.h"

#include <sys/statvfs.h>

#define ABSENT_MS_MAX 600000

static size_t entry_bytes(const struct log_cache *log, raft_index index)
{
    return log_cache_at(log, index)->payload.len + sizeof(struct log_slot);
}

size_t truncate_log_bytes(const struct replica *replica)
{
    const struct log_cache *log = &replica->driver.log;
    return log_cache_has(log, log->first) ? log->bytes - entry_bytes(log, log->first) : 0;
}

/* How many entries up to `index` fit into keep_bytes; at least 1. An entry that is too large must
 * not stay because of later ones: it would fill the log. */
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

/* The first index at which a truncation frees enough. Each truncation ends a segment of the log,
 * however little it frees. Computed once for each first entry of the log. */
static raft_index index_worth_it(struct replica *replica)
{
    struct truncation *truncation = &replica->truncation;
    const struct log_cache *log = &replica->driver.log;
    if (truncation->first_seen == log->first && truncation->worth_it <= log->last) {
        return truncation->worth_it;
    }
    truncation->first_seen = log->first;
    truncation->worth_it = log->first;
    size_t bytes = 0;
    while (truncation->worth_it <= log->last) {
        bytes += entry_bytes(log, truncation->worth_it);
        if (bytes >= replica->options.log_cache_bytes / 4 * 3) { /* Half of log_cache_bytes stays */
            break;
        }
        truncation->worth_it++;
    }
    return truncation->worth_it;
}

static raft_index wanted_by_absent(const struct replica *replica)
{
    const struct truncation *truncation = &replica->truncation;
    return replica_now_ms(replica) < truncation->absent_until_ms &&
                   truncation->absent_index >= driver_log_first(&replica->driver)
               ? truncation->absent_index
               : UINT64_MAX;
}

void truncate_keep_for_absent(struct replica *replica, raft_index index)
{
    const raft_index earlier = wanted_by_absent(replica);
    replica->truncation.absent_index = earlier < index ? earlier : index;
    replica->truncation.absent_until_ms = replica_now_ms(replica) + ABSENT_MS_MAX;
}

/* The last confirmed entry of the member that is furthest behind, among those that the log can
 * continue. */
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

/* Whether the disk has room for entries that only other nodes need. */
static bool disk_has_room(const struct replica *replica)
{
    const struct replica_options *options = &replica->options;
    struct statvfs fs;
    return log_bytes(replica->backend.log) <
               options->log_retained_bytes + options->transfer_log_bytes_max &&
           (statvfs(options->directory, &fs) != 0 ||
            disk_free_bytes(&fs) >= 2 * options->disk_free_bytes_min);
}

/* The first entry that other nodes still need, though this node does not. UINT64_MAX: none. */
static raft_index wanted_by_others(struct replica *replica)
{
    raft_index transfers = transfer_serve_hold(replica);
    raft_index members = UINT64_MAX;
    if (driver_is_leader(&replica->driver) &&
        log_bytes(replica->backend.log) < replica->options.log_retained_bytes) {
        members = wanted_by_members(replica);
    }
    return members < transfers ? members : transfers;
}

void truncate_flush_ask(const struct replica *replica, raft_index *asked)
{
    raft_index durable = atomic_load(&replica->truncation.durable_index);
    if (*asked != durable + 1) {
        *asked = durable + 1;
        tiers_flush_soon(replica->tiers);
    }
}

/* If the log grows further, writes wait (propose.c). Overwriting one key makes the log longer
 * without more dirty records, so the engine might wait for its interval. */
static bool needs_flush(const struct replica *replica)
{
    return truncate_log_bytes(replica) >= replica->options.log_cache_bytes / 2 * 3 &&
           atomic_load(&replica->truncation.durable_index) < replica->driver.committed_seen;
}

void truncate_log_if_long(struct replica *replica)
{
    struct driver *driver = &replica->driver;
    raft_index index = atomic_load(&replica->truncation.durable_index);
    raft_index wanted = wanted_by_others(replica);
    /* What a transfer needed goes once it has ended, even if no write follows. */
    if (wanted == UINT64_MAX &&
        log_bytes(replica->backend.log) > replica->options.log_retained_bytes) {
        raft_index history = history_feed_wants(replica, false);
        log_trim(replica->backend.log, 0,
                 history < driver->log.first ? history : driver->log.first);
    }
    if (driver->log.bytes < replica->options.log_cache_bytes || driver->failed || driver->closing) {
        return;
    }
    if (needs_flush(replica)) {
        (void)history_feed_wants(replica, true); /* The engine may wait for the history */
        truncate_flush_ask(replica, &replica->truncation.flush_asked);
    }
    /* When the received state is complete, it may be older than the durable state here. It then
     * needs the log from its own index on. */
    if (replica->fetching.fetch != NULL || replica->fetching.done) {
        return;
    }
    if (index > driver->committed_seen) {
        index = driver->committed_seen;
    }
    if (index > driver->raft.last_stored) {
        index = driver->raft.last_stored;
    }
    if (!log_cache_has(&driver->log, index) || index < index_worth_it(replica)) {
        return;
    }
    unsigned trailing = trailing_entries(&driver->log, index, replica->options.log_cache_bytes / 2);
    if (index - driver->log.first < trailing) {
        return; /* It would free nothing */
    }
    wanted = disk_has_room(replica) ? wanted : UINT64_MAX;
    raft_index history = history_feed_wants(replica, true);
    unsigned char contents[BACKEND_SNAPSHOT_BYTES];
    backend_snapshot_contents(state_cluster_id(replica->state), index, contents);
    driver_snapshot(driver, index, trailing, history < wanted ? history : wanted, contents,
                    sizeof(contents));
}

void replica_on_durable(struct replica *replica, uint64_t index)
{
    /* Two threads may report at once, the older index last. */
    uint64_t known = atomic_load(&replica->truncation.durable_index);
    while (known < index &&
           !atomic_compare_exchange_weak(&replica->truncation.durable_index, &known, index)) {
    }
    replica_loop_wake(replica);
}
