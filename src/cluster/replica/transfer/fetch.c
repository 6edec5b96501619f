/* Fetches the whole state from the leader, when this node's log is too old to be continued: see
 * transfer.h.
 *
 * The Raft loop starts a thread and learns when it ends. The thread owns the socket. On success,
 * the replica's owner must restart the replica. That start makes the log continue from the new
 * state.
 *
 * Sometimes the state here is as new as the leader's, and only the log is too old. Committed
 * entries are applied before they are written here, so a crash can lose the end of the log. Then
 * the leader's manifest is enough. The log begins again at the manifest's index, and some entries
 * that the state already has are received again.
 *
 * If the leader changes during the transfer, the former leader usually still sends the rest. If it
 * stops sending, the transfer starts again with the new leader, which may need this node's
 * acknowledgements to commit anything.
 */
#include "cluster/replica/transfer/transfer.h"

#include "base/clock.h"
#include "base/file.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/members/admission.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/download.h"
#include "runtime/log.h"

#include <stdio.h>
#include <stdlib.h>

/* A transfer from a former leader is cancelled if that node sends nothing for this long. */
#define FORMER_SILENT_MS_MAX 2000
#define PART_MS_MAX          (TRANSFER_KEEP_MS + 60000)
#define ROOM_LOOK_MS         1000

struct transfer_fetch {
    struct download download;
    struct replica *replica;
    raft_id leader; /* The sender. If 0, the thread only removes a stored partial state. */
    /* The loop has cancelled the fetch because the sender is silent and another node leads. Only
     * the loop uses this field. */
    bool deserted;
    /* The thread has passed the check for disk space, and contacts the leader. */
    _Atomic bool has_called;
    _Atomic bool ended;
    bool succeeded;
    bool has_state; /* The leader's state is not newer than this node's */
};

/* ---- The thread that downloads the state ---- */

/* Whether the received state is still newer than this node's. During the transfer, the leader may
 * have been able to send log entries after all. */
static bool is_still_newer(struct download *download)
{
    struct tiers_position position;
    tiers_position_applied(download->options->tiers, &position);
    if (download->manifest.index <= position.index) {
        return download_fail(download, "this node has caught up by itself, up to index %llu",
                             (unsigned long long)position.index);
    }
    return true;
}

/* Does the thread's work: receives the leader's manifest, and then its state if that is newer.
 * Returns true if a new state is ready for the next start. */
static bool fetch_all(struct transfer_fetch *fetch)
{
    struct download *download = &fetch->download;
    if (fetch->leader == 0) {
        download_discard(download);
        return false;
    }
    if (disk_shortage_lasts(&download->shortage, clock_now_ms())) {
        return false;
    }
    atomic_store(&fetch->has_called, true);
    log_info("state is being fetched", LOG_TEXT("leader", download->address));
    if (!download_begin(download)) {
        return false;
    }
    if (download->manifest.term == 0) {
        return download_fail(download, "it does not lead any more");
    }
    struct tiers_position position;
    tiers_position_applied(download->options->tiers, &position);
    fetch->has_state = download->manifest.index <= position.index;
    if (fetch->has_state) {
        return download_fail(download, "this node has the state, up to index %llu",
                             (unsigned long long)position.index);
    }
    return download_finish(download, is_still_newer);
}

static void fetch_run(void *argument)
{
    struct transfer_fetch *fetch = argument;
    fetch->succeeded = fetch_all(fetch);
    download_release(&fetch->download);
    atomic_store(&fetch->ended, true);
    replica_loop_wake(fetch->replica);
}

/* ---- On the Raft loop: starting the thread, and handling its result ---- */

static void fetch_free(struct transfer_fetch *fetch)
{
    download_end(&fetch->download);
    free(fetch);
}

static struct transfer_fetch *fetch_new(struct replica *replica, raft_id leader,
                                        const char *address)
{
    struct transfer_fetch *fetch = calloc(1, sizeof(*fetch));
    if (fetch == NULL) {
        return NULL;
    }
    fetch->replica = replica;
    fetch->leader = leader;
    fetch->download.options = &replica->options;
    fetch->download.link.fd = -1;
    fetch->download.shortage = replica->fetching->shortage;
    fetch->download.has_part = replica->fetching->has_part;
    snprintf(fetch->download.address, sizeof(fetch->download.address), "%s", address);
    struct preamble preamble = {
        .kind = PREAMBLE_STATE, .source = replica->identity.raft_id, .destination = leader};
    snprintf(preamble.address, sizeof(preamble.address), "%s", replica->options.raft_address);
    admission_introduce(replica, leader, &preamble);
    fetch->download.preamble = preamble;
    return fetch;
}

static void fetch_start(struct replica *replica, raft_id leader, const char *address)
{
    struct transfer_fetching *fetching = replica->fetching;
    if (fetching->fetch != NULL || fetching->done || replica->options.state_begin == NULL ||
        replica_now_ms(replica) < fetching->after_ms ||
        replica->health->cold_disk.state != REPLICA_COLD_WORKS) {
        return;
    }
    struct transfer_fetch *fetch = fetch_new(replica, leader, address);
    if (fetch == NULL) {
        return;
    }
    if (thread_start(&fetch->download.thread, "transfer", fetch_run, fetch) == 0) {
        fetching->fetch = fetch;
    } else {
        fetch_free(fetch);
    }
}

void transfer_fetch(struct replica *replica)
{
    const char *address = NULL;
    raft_id leader = 0;
    raft_leader(&replica->driver.raft, &leader, &address);
    if (leader != 0 && address != NULL) {
        fetch_start(replica, leader, address);
    }
}

void transfer_fetch_open(struct replica *replica)
{
    const struct replica_options *options = &replica->options;
    struct replica_state_paths paths;
    replica->fetching->has_part =
        options->state_find != NULL && options->state_find(options->context, &paths);
    replica->fetching->part_ms = clock_now_ms();
}

/* Whether the stored partial state can be deleted: either this node has caught up through the log,
 * or so much time has passed that the sender cannot resume. */
static bool part_is_useless(const struct replica *replica)
{
    return (replica->driver.applied > replica->fetching->part_applied &&
            atomic_load(&replica->catch_up->current_ms) != 0) ||
           clock_now_ms() > replica->fetching->part_ms + PART_MS_MAX;
}

/* Handles a fetch that found this node's state new enough. The leader's manifest names a log entry
 * by index and term. If this node's log lacks that entry, stores the manifest, so that the next
 * start continues the log from there. Returns whether the manifest was stored. */
static bool store_manifest_for_log(struct replica *replica, struct transfer_fetch *fetch)
{
    const struct download *download = &fetch->download;
    const struct manifest *manifest = &download->manifest;
    if (!fetch->has_state || replica->options.manifest_path == NULL) {
        return false;
    }
    const struct log_cache *log = &replica->driver.log;
    bool lacks = log_cache_has(log, manifest->index)
                     ? log_cache_at(log, manifest->index)->term != manifest->term
                     : manifest->index > log->last;
    if (!lacks) {
        return false;
    }
    return file_replace(replica->options.manifest_path, download->encoded,
                        download->encoded_bytes) == 0;
}

/* Cancels the fetch if another node leads now, and the sender has been silent for too long. */
static void former_leader_check(struct replica *replica, struct transfer_fetch *fetch)
{
    const char *address;
    raft_id leader = 0;
    uint64_t since_ms = atomic_load(&fetch->download.waits_since_ms);
    raft_leader(&replica->driver.raft, &leader, &address);
    if (!fetch->deserted && leader != 0 && leader != fetch->leader && since_ms != 0 &&
        clock_now_ms() - since_ms > FORMER_SILENT_MS_MAX) {
        fetch->deserted = true;
        download_cancel(&fetch->download);
    }
}

void transfer_fetch_poll(struct replica *replica)
{
    struct transfer_fetching *fetching = replica->fetching;
    struct transfer_fetch *fetch = fetching->fetch;
    if (fetching->has_part && part_is_useless(replica)) {
        fetch_start(replica, 0, "");
    }
    if (fetch == NULL && replica->catch_up->too_far_behind) {
        transfer_fetch(replica);
    }
    if (fetch == NULL) {
        return;
    }
    if (!atomic_load(&fetch->ended)) {
        former_leader_check(replica, fetch);
        return;
    }
    thread_join(&fetch->download.thread);
    fetching->fetch = NULL;
    fetching->shortage = fetch->download.shortage;
    fetching->has_part = fetch->download.has_part;
    if (fetch->download.may_resume) {
        fetching->part_ms = clock_now_ms();
        fetching->part_applied = replica->driver.applied;
    }
    if (!atomic_load(&fetch->has_called)) {
        fetching->after_ms = replica_now_ms(replica) + ROOM_LOOK_MS;
    } else if (fetch->succeeded || store_manifest_for_log(replica, fetch)) {
        log_info(fetch->succeeded ? "state received: starting on it"
                                  : "state already present: starting with a log that continues it");
        fetching->done = true;
        replica->options.state_received(replica->options.context);
    } else {
        fetching->n_damaged += fetch->download.is_damaged;
        fetching->pause_ms = download_pause_ms(fetching->pause_ms);
        fetching->after_ms = replica_now_ms(replica) + fetching->pause_ms;
        log_warning("state not received", LOG_TEXT("leader", fetch->download.address),
                    LOG_TEXT("reason", fetch->deserted ? "it is silent, and another node leads"
                                                       : fetch->download.reason));
    }
    fetch_free(fetch);
}

const char *transfer_fetch_shortage(const struct replica *replica)
{
    const struct transfer_fetching *fetching = replica->fetching;
    const bool waits = fetching->fetch == NULL || !atomic_load(&fetching->fetch->has_called);
    static_assert(sizeof(fetching->shortage.text) <= REPLICA_REFUSAL_BYTES, "for the status");
    return waits ? fetching->shortage.text : "";
}

void transfer_fetch_stop(struct replica *replica)
{
    struct transfer_fetching *fetching = replica->fetching;
    struct transfer_fetch *fetch = fetching->fetch;
    if (fetch == NULL) {
        return;
    }
    download_cancel(&fetch->download);
    thread_join(&fetch->download.thread);
    fetching->fetch = NULL;
    fetch_free(fetch);
}
