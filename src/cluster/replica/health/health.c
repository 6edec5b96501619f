/* Checks whether this node can accept writes: whether its disks have space, and whether they
 * respond. Runs on the Raft loop, about ten times a second.
 *
 * An unhealthy node tells its peers (driver_set_health), and lets others stand for election first.
 * An unhealthy leader hands over to a healthy voter. Writes wait for that, so that no client is
 * refused while another node could take its write. Without a healthy voter the leader stays, serves
 * reads and deletes, and refuses other writes. It also refuses them if no majority has space,
 * because nothing could be committed.
 *
 * A node is also unhealthy if the cold tier's disk does not work. But a leader refuses no write for
 * that reason.
 *
 * Deletes free space, but need some first: in the log, and for pages of the warm tier. disk_room.h
 * keeps a reserve for them on every node.
 */
#include "cluster/replica/health/health.h"

#include "cluster/raft/backend.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/transfer.h"
#include "cluster/replica/truncate.h"
#include "cluster/replica/write/batch.h"
#include "cluster/replica/write/throttle.h"
#include "state/command/compression.h"

#include "base/disk.h"
#include "runtime/log.h"
#include "runtime/metrics_system.h"
#include "state/command/codec.h"
#include "tiers/defragment.h"
#include "tiers/room.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#define DISK_CHECK_MS 1000
/* The shorter interval between checks of the free space, while writes are using it up. */
#define DISK_CHECK_AGAIN_MS 10
#define MIB                 (1u << 20)
#define FILES_FREE_MIN      8
/* At most this many unapplied log entries are measured. The size of the others is estimated from
 * them. */
#define ENTRIES_SAMPLED 1024
/* The next two limits are in election timeouts. A disk access counts as hanging after
 * STALL_TIMEOUTS. Writes wait HANDOVER_TIMEOUTS for a new leader, and then another handover is
 * tried. */
#define STALL_TIMEOUTS    3
#define HANDOVER_TIMEOUTS 3
/* A flush of the storage engine counts as hanging after this time. It is longer than a large flush
 * takes. It is also longer than a flush waits for the history (the archive of past changes) or for
 * the cold disk. */
#define FLUSH_STALL_MS 20000
/* A follower asks for a state transfer after it has had no space for the next entries for
 * LACKS_MS_MIN. The pause between attempts doubles, up to FETCH_PAUSE_MS_MAX. */
#define LACKS_MS_MIN       5000
#define FETCH_PAUSE_MS_MAX 600000

/* ---- Checking whether the other voters have disk space ---- */

static bool peer_is_short(const struct driver *driver, raft_id id)
{
    return id != driver->raft.id && driver_peer_answers(driver, id) &&
           driver_peer_health(driver, id) == DRIVER_SHORT_OF_SPACE;
}

/* Whether writes can be committed without the voters that are short of space. That is so if there
 * are none, or if the other voters are a majority that answers and has the log up to `index`.
 *
 * A voter that is short of space accepts only a few more writes. If commits relied on it, they
 * would soon stop, and the deletes would be stuck behind the uncommitted writes.
 */
static bool majority_has_room(const struct driver *driver, raft_index index)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    unsigned n_voters = 0, n_short = 0, n_ready = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        const raft_id id = configuration->servers[i].id;
        raft_index match = 0;
        if (configuration->servers[i].role != RAFT_VOTER) {
            continue;
        }
        n_voters++;
        if (peer_is_short(driver, id)) {
            n_short++;
        } else if (driver_peer_answers(driver, id) || driver_newly_elected(driver)) {
            (void)raft_match_index(&driver->raft, id, &match);
            n_ready += id == driver->raft.id || match >= index;
        }
    }
    return n_short == 0 || n_ready > n_voters / 2;
}

static void short_voters_name(const struct replica *replica, char *names, size_t size)
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    size_t used = 0;
    *names = '\0';
    for (unsigned i = 0; i < configuration->n && used < size; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->role == RAFT_VOTER && peer_is_short(&replica->driver, server->id)) {
            used += (size_t)snprintf(names + used, size - used, "%s%s", used > 0 ? ", " : "",
                                     replica_member_name(replica, server->id));
        }
    }
}

/* ---- Measuring and reserving this node's disk space ---- */

/* Bytes that the warm tier has yet to store: dirty records, and log entries to be applied. */
static uint64_t unflushed_bytes(const struct replica *replica)
{
    struct tiers_stats stats;
    tiers_stats(replica->tiers, &stats);
    const struct log_cache *log = &replica->driver.log;
    raft_index from = replica->driver.applied + 1;
    uint64_t bytes = 0;
    uint64_t n = 0;
    while (n < ENTRIES_SAMPLED && log_cache_has(log, from + n)) {
        const struct raft_buffer *payload = &log_cache_at(log, from + n)->payload;
        bytes += command_entry_bytes(payload->base, payload->len);
        n++;
    }
    if (n == ENTRIES_SAMPLED) {
        bytes = bytes / n * (log->last - from + 1);
    }
    return stats.dirty_bytes + bytes;
}

/* Measures the free space of the log's disk, unless the last check was less than `every_ms` ago. */
static void measure_free_space(struct replica *replica, uint64_t every_ms)
{
    struct health *health = replica->health;
    uint64_t now_ms = replica_now_ms(replica);
    if (health->looked_ms != 0 && now_ms - health->looked_ms < every_ms) {
        return;
    }
    if (health->looked_ms == 0) {
        disk_room_open(&health->room, replica->options.disk_free_bytes_min);
    }
    health->looked_ms = now_ms;
    tiers_room_keep(replica->tiers, health->room.least_bytes);
    struct disk_room_look look = {.now_ms = now_ms + 1};
    struct statvfs fs;
    const bool tells = statvfs(replica->options.directory, &fs) == 0;
    metrics_disk_set(METRICS_DISK_DATA, tells ? &fs : NULL);
    if (!tells) {
        /* If statvfs fails, the disk does not count as full. */
        look.free_bytes = DISK_BYTES_UNKNOWN;
    } else if ((fs.f_files == 0 || fs.f_favail >= FILES_FREE_MIN) &&
               backend_trouble(replica->backend, now_ms) == 0) {
        /* Free space counts only if the log can create new files, which takes inodes and disk
         * quota. */
        look.free_bytes = disk_free_bytes(&fs);
    }
    look.reusable_bytes = tiers_reusable_bytes(replica->tiers, TIERS_TIER_WARM);
    look.unflushed_bytes = unflushed_bytes(replica);
    disk_room_look(&health->room, &look);
}

static void defragment_if_short(struct replica *replica)
{
    struct health *health = replica->health;
    const bool is_packing =
        health->room.is_short &&
        tiers_defragment_status(replica->tiers, health->packing_ticket) == TIERS_PENDING;
    if (disk_room_wants_packing(&health->room, replica_now_ms(replica) + 1,
                                tiers_revision_deleted(replica->tiers), is_packing)) {
        health->packing_ticket = tiers_defragment(replica->tiers);
    }
}

/* Takes disk space for a write, or returns false. When space runs low, it asks for a flush, and
 * writes wait for that: only then is it known how much space is left. */
static bool disk_space_take(struct replica *replica, uint64_t bytes)
{
    struct disk_room *room = &replica->health->room;
    /* Measure again well before the space is used up, because values that move to the cold tier
     * take space too. */
    if (!room->is_short && (bytes > room->left_bytes || room->taken_bytes > room->left_bytes / 8)) {
        measure_free_space(replica, DISK_CHECK_AGAIN_MS);
    }
    if (disk_room_take(room, bytes)) {
        return true;
    }
    if (room->is_short) {
        /* Tell the leader without waiting for the next health_check. */
        driver_set_health(&replica->driver, DRIVER_SHORT_OF_SPACE);
    } else {
        truncate_flush_ask(replica, &replica->health->flush_asked);
    }
    return false;
}

bool health_reserve(struct replica *replica, size_t bytes, bool needed)
{
    /* Refuse the entry if no majority has space for it. Followers that cannot store it could not
     * get the deletes after it either. */
    if (!needed && !majority_has_room(&replica->driver, replica->driver.raft.commit_index)) {
        return false;
    }
    /* Count the bytes twice: for the log and for the warm tier. */
    return disk_space_take(replica, 2 * (uint64_t)bytes) ||
           (needed && disk_room_reserve(&replica->health->room, bytes, true));
}

/* Records since when this follower has had no space for the next log entry. */
static void record_refused_entry(struct replica *replica)
{
    struct health *health = replica->health;
    if (health->lacks_ms == 0 || health->lacks_behind != replica->driver.log.last) {
        health->lacks_ms = replica_now_ms(replica) + 1;
        health->lacks_behind = replica->driver.log.last;
    }
}

bool health_log_takes(struct replica *replica, const struct raft_buffer *payload, bool former)
{
    if (disk_space_take(replica, payload->len + command_entry_bytes(payload->base, payload->len))) {
        return true;
    }
    struct disk_room *room = &replica->health->room;
    bool needed = former || !command_entry_puts_keys(payload->base, payload->len);
    if ((needed || room->is_short) && disk_room_reserve(room, payload->len, needed)) {
        return true;
    }
    if (room->is_short) {
        record_refused_entry(replica);
    }
    return false;
}

bool health_deletes_apart(const struct replica *replica)
{
    return atomic_load_explicit(&replica->health->no_space, memory_order_relaxed) ||
           replica->health->room.is_short;
}

/* Asks for a state transfer if this follower has no space for the next entries. Those entries hold
 * puts, and the deletes that would free space only come after them. The leader's current state may
 * be small enough to fit beside the old one, which is deleted afterwards. */
static void fetch_state_if_stuck(struct replica *replica)
{
    struct health *health = replica->health;
    uint64_t now_ms = replica_now_ms(replica);
    if (!health->room.is_short || driver_is_leader(&replica->driver) ||
        replica->driver.log.last != health->lacks_behind) {
        health->lacks_ms = 0;
        health->fetch_after_ms = health->fetch_pause_ms = 0;
    }
    if (health->lacks_ms == 0 || now_ms < health->lacks_ms + LACKS_MS_MIN ||
        now_ms < health->fetch_after_ms || replica->fetching->fetch != NULL) {
        return;
    }
    health->fetch_pause_ms =
        health->fetch_pause_ms == 0 ? LACKS_MS_MIN : 2 * health->fetch_pause_ms;
    if (health->fetch_pause_ms > FETCH_PAUSE_MS_MAX) {
        health->fetch_pause_ms = FETCH_PAUSE_MS_MAX;
    }
    health->fetch_after_ms = now_ms + health->fetch_pause_ms;
    transfer_fetch(replica);
}

/* ---- Hanging disks, refusal of writes, and handover ---- */

/* Whether a write to the log has been pending for STALL_TIMEOUTS. Counts checks instead of reading
 * the clock, so that a pause of the process does not look like a hanging disk. */
static bool disk_hangs(struct replica *replica)
{
    struct health *health = replica->health;
    const struct driver *driver = &replica->driver;
    if (driver->appends_begun == driver->appends_done ||
        driver->appends_done != health->appends_done) {
        health->appends_done = driver->appends_done;
        health->looks_without_append = 0;
    }
    health->looks_without_append++;
    return health->looks_without_append * REPLICA_HOUSEKEEPING_MS >
           STALL_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
}

/* Whether writes have waited FLUSH_STALL_MS for a flush that does not end. The check of the log
 * misses this case, because a leader that waits for a flush does not write to its log. */
static bool flush_hangs(struct replica *replica)
{
    struct health *health = replica->health;
    struct tiers_position durable;
    tiers_position_durable(replica->tiers, &durable);
    if (durable.index != health->durable_index || durable.index >= replica->driver.applied ||
        !throttle_waits_for_flush(replica) || tiers_no_space(replica->tiers) ||
        health->cold_disk.state != REPLICA_COLD_WORKS) {
        health->durable_index = durable.index;
        health->looks_without_flush = 0;
    }
    return ++health->looks_without_flush * REPLICA_HOUSEKEEPING_MS > FLUSH_STALL_MS;
}

/* Before log entries are applied, the parts of the key index that they need are read from disk.
 * Returns whether these reads have made no progress for STALL_TIMEOUTS. Raft would not notice:
 * other threads do the reads, so heartbeats go on while the disk hangs. */
static bool preload_hangs(struct replica *replica)
{
    struct health *health = replica->health;
    const uint64_t progress = state_preload_progress(replica->state);
    if (progress == 0 || progress != health->preload_progress) {
        health->preload_progress = progress;
        health->looks_without_preload = 0;
    }
    return health->looks_without_preload++ * REPLICA_HOUSEKEEPING_MS >
           STALL_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
}

/* Writes the message that explains this node's shortage of disk space, and how to end it. */
static void disk_refusal(const struct replica *replica, char ret_text[REPLICA_REFUSAL_BYTES])
{
    const struct disk_room *room = &replica->health->room;
    const char *name = replica->identity.name;
    const char *directory = replica->options.directory;
    /* The log may lack space even if the warm tier can reuse pages. */
    bool log_lacks =
        room->usable_bytes >= room->least_bytes && room->free_bytes < room->log_least_bytes;
    uint64_t has_bytes = log_lacks ? room->free_bytes : room->usable_bytes;
    uint64_t wants_bytes = log_lacks ? room->log_least_bytes : room->least_bytes;
    if (room->free_bytes == 0) {
        snprintf(ret_text, REPLICA_REFUSAL_BYTES,
                 "node %s cannot create log files: the disk of %s has no space, no inodes or no "
                 "quota left. Deletes need room too",
                 name, directory);
    } else if (room->reserve_bytes == 0) {
        snprintf(ret_text, REPLICA_REFUSAL_BYTES,
                 "node %s has too little disk space even for deletes: free space on the disk of %s",
                 name, directory);
    } else if (replica->health->lacks_ms != 0) {
        snprintf(ret_text, REPLICA_REFUSAL_BYTES,
                 "node %s has %" PRIu64
                 " MiB of disk space left and lacks writes that others have: free space on the "
                 "disk of %s, or delete keys until the leader's state fits there",
                 name, has_bytes / MIB, directory);
    } else if (room->left_bytes > 0) {
        snprintf(ret_text, REPLICA_REFUSAL_BYTES,
                 "node %s has only just enough disk space (disk_free_bytes_min), and takes writes "
                 "if that lasts: "
                 "delete keys, or free space on the disk of %s",
                 name, directory);
    } else {
        snprintf(ret_text, REPLICA_REFUSAL_BYTES,
                 "node %s has %" PRIu64 " MiB of disk space left and needs %" PRIu64
                 " MiB to take writes (disk_free_bytes_min): delete keys, or free space on the "
                 "disk of %s",
                 name, has_bytes / MIB, wants_bytes / MIB + 1, directory);
    }
}

/* Appends to `text` the advice to lower the setting warm-bytes, if moving values to the cold disk
 * would free enough space. */
static void warm_advice_add(const struct replica *replica, char text[REPLICA_REFUSAL_BYTES])
{
    const struct disk_room *room = &replica->health->room;
    struct tiers_stats stats;
    if (!replica->options.cold_is_apart || replica->health->cold_disk.state != REPLICA_COLD_WORKS) {
        return;
    }
    tiers_stats(replica->tiers, &stats);
    if (room->usable_bytes + stats.warm_stored_bytes <= room->least_bytes + stats.keep_warm_bytes) {
        return;
    }
    const size_t used = strlen(text);
    snprintf(text + used, REPLICA_REFUSAL_BYTES - used,
             "; or lower warm-bytes (%" PRIu64 " MiB, with %" PRIu64
             " MiB in use), so that values move to cold-dir",
             stats.warm_budget_bytes / MIB, stats.warm_used_bytes / MIB);
}

/* Returns a log index that was committed at least an election timeout ago, or 0 for a new leader. A
 * voter that still lacks this entry is left out when majority_has_room counts the voters. */
static raft_index index_overdue(struct replica *replica)
{
    struct health *health = replica->health;
    if (replica_now_ms(replica) - health->commit_ms >= replica->options.election_timeout_ms) {
        health->commit_ms = replica_now_ms(replica);
        health->commit_before = health->commit_since;
        health->commit_since = replica->driver.raft.commit_index;
    }
    return driver_newly_elected(&replica->driver) ? 0 : health->commit_before;
}

/* Writes the reason why writes are refused into `ret_text`, or an empty string if they are
 * accepted. */
static void refusal_find(struct replica *replica, char ret_text[REPLICA_REFUSAL_BYTES])
{
    const struct disk_room *room = &replica->health->room;
    *ret_text = '\0';
    if (room->is_short) {
        disk_refusal(replica, ret_text);
        warm_advice_add(replica, ret_text);
        return;
    }
    if (tiers_no_space(replica->tiers)) {
        snprintf(ret_text, REPLICA_REFUSAL_BYTES,
                 "the warm tier of node %s cannot grow: its disk has %" PRIu64
                 " MiB left, or warm_map_bytes is too small",
                 replica->identity.name, room->free_bytes / MIB);
        return;
    }
    if (!driver_is_leader(&replica->driver)) {
        return;
    }
    char names[REPLICA_REFUSAL_BYTES / 2];
    if (!majority_has_room(&replica->driver, index_overdue(replica))) {
        short_voters_name(replica, names, sizeof(names));
        snprintf(ret_text, REPLICA_REFUSAL_BYTES,
                 "no majority of the nodes has disk space for writes: delete keys, or free disk "
                 "space on %s",
                 names);
    }
}

/* If this node leads and is unhealthy, tries to hand over to a healthy voter. Returns true if a
 * successor is expected soon, so that writes should wait for it. */
static bool leader_hand_over(struct replica *replica, uint64_t now_ms)
{
    struct health *health = replica->health;
    if (!driver_is_leader(&replica->driver) || replica->driver.health == DRIVER_HEALTHY) {
        health->handovers = 0;
        return false;
    }
    uint64_t wait_ms = HANDOVER_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
    if (health->handovers > 0 && now_ms - health->handed_over_ms < wait_ms) {
        return health->handovers == 1;
    }
    if (driver_transferring(&replica->driver) ||
        (!leadership_is_established(replica) && !health->preload_hangs)) {
        return false;
    }
    raft_id successor = change_handover_to_healthy(replica);
    if (successor == 0) {
        return false;
    }
    log_warning(health->cold_disk.state != REPLICA_COLD_WORKS
                    ? "this node lacks its cold disk and hands leadership over"
                    : "this node cannot take writes and hands leadership over",
                LOG_TEXT("successor", replica_member_name(replica, successor)));
    health->handed_over_ms = now_ms;
    return ++health->handovers == 1; /* Writes wait only for the first attempt */
}

/* Whether there is no room even for an entry of deletes. */
static bool no_room_for_deletes(const struct replica *replica)
{
    return tiers_no_space(replica->tiers) ||
           (replica->health->room.is_short &&
            replica->health->room.reserve_bytes < replica->options.entry_bytes_max);
}

/* Starts refusing writes for the reason `refusal`, or stops if that is empty. Logs the change. */
static void set_refusal(struct replica *replica, const char *refusal)
{
    bool refuses = *refusal != '\0';
    bool deletes_too = refuses && no_room_for_deletes(replica);
    if (refuses != atomic_load(&replica->health->no_space)) {
        if (refuses) {
            log_error(replica->health->room.is_short
                          ? "disk of the raft log is full: writes are refused"
                          : "writes are refused",
                      LOG_TEXT("reason", refusal));
        } else {
            log_info("writes are taken again");
        }
    }
    atomic_store(&replica->health->no_space, refuses);
    atomic_store(&replica->health->no_space_at_all, deletes_too);
    snprintf(replica->health->refusal, sizeof(replica->health->refusal), "%s", refusal);
    /* Also refuse the writes that are admitted but not proposed yet, because they could wait
     * indefinitely. A node that has lost leadership keeps them, because they then only wait until
     * the next leader is known. */
    if (refuses && driver_is_leader(&replica->driver)) {
        batcher_refuse(replica, deletes_too, REPLICA_NO_SPACE);
    }
}

void health_check(struct replica *replica)
{
    const bool log_hangs = disk_hangs(replica);
    replica->health->preload_hangs = preload_hangs(replica);
    const bool hangs = flush_hangs(replica) || log_hangs || replica->health->preload_hangs;
    measure_free_space(replica, DISK_CHECK_MS);
    defragment_if_short(replica);
    fetch_state_if_stuck(replica);
    if (hangs != replica->health->disk_hangs) {
        if (log_hangs || replica->health->preload_hangs) {
            log_error(replica->health->preload_hangs
                          ? "the disk of the warm tier does not complete reads"
                          : "the disk of the raft log does not complete writes",
                      LOG_TEXT("directory", replica->options.directory));
        } else if (hangs) {
            log_error("writes wait for a flush of the tiers: a disk or the processor is too slow",
                      LOG_TEXT("directory", replica->options.directory));
        } else {
            log_info("writes no longer stand still");
        }
    }
    replica->health->disk_hangs = hangs;
    status_cold_disk(&replica->status, &replica->health->cold_disk);
    bool cold_works = replica->health->cold_disk.state == REPLICA_COLD_WORKS;
    driver_set_health(&replica->driver,
                      replica->health->room.is_short || tiers_no_space(replica->tiers)
                          ? DRIVER_SHORT_OF_SPACE
                      : hangs || !cold_works ? DRIVER_DISK_HANGS
                                             : DRIVER_HEALTHY);
    char refusal[REPLICA_REFUSAL_BYTES];
    refusal_find(replica, refusal);
    if (leader_hand_over(replica, replica_now_ms(replica))) {
        *refusal = '\0';
    }
    set_refusal(replica, refusal);
}
