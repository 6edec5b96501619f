/* Carries out erasures on this node: see eraser.h. An "erasure" removes the earlier versions of a
 * range of keys from all files, and has a serial number. The history and the engine do their part
 * in the background. This file drives the "purge" of the Raft log, which deletes all that the log
 * has written so far:
 *
 * 1. Collect erasures for GATHER_MS.
 * 2. Wait until their entries are committed and stored in this node's log.
 * 3. Ask the log to purge.
 * 4. Wait for members that are still fetching the old entries, then truncate these entries.
 *
 * An erasure that cannot be finished stays pending, and the next start repeats it.
 */
#include "cluster/replica/history/eraser.h"

#include "cluster/raft/backend.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/history_leftover.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/transfer.h"
#include "cluster/replica/truncate.h"
#include "history/history.h"
#include "runtime/log.h"
#include "state/machine/erasure_rows.h"
#include "tiers/purge.h"

/* Erasures that arrive within this time share one purge of the log. */
#define GATHER_MS 1000
/* The leader delays the purge for this many election timeouts for a member that makes no progress.
 */
#define PATIENCE_TIMEOUTS 10
/* The limit on pending erasures. The state stores only the latest erasures, and a start must find
 * all pending ones there. The limit leaves room for members that are slower than the leader. */
#define PENDING_MAX (ERASURE_ROWS_MAX / 4)

void eraser_add(void *context, const struct state_erasure *erasure)
{
    struct replica *replica = context;
    const struct replica_options *options = &replica->options;
    replica->eraser->last = erasure->serial;
    if (replica->history_feed->history != NULL) {
        const struct history_erasure versions = {.serial = erasure->serial,
                                                 .revision = erasure->revision,
                                                 .keys = {.from = erasure->from,
                                                          .from_len = erasure->from_len,
                                                          .to = erasure->to,
                                                          .to_len = erasure->to_len}};
        history_feed_dictionary(replica);
        history_erase(replica->history_feed->history, &versions);
    }
    history_leftover_erase(replica->history_feed->left, erasure->serial);
    if (options->on_erased != NULL) {
        options->on_erased(options->context, erasure->revision, erasure->from, erasure->from_len,
                           erasure->to, erasure->to_len);
    }
    /* This call fails only if the engine has stopped. The erasure then stays pending until the next
     * start. */
    (void)tiers_purge_at(replica->tiers, erasure->serial, erasure->revision, erasure->from,
                         erasure->from_len, erasure->to, erasure->to_len);
}

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* Returns the serial of the last erasure that the history, the engine and the log have all
 * finished. */
static uint64_t finished(const struct replica *replica)
{
    struct history_status history = {.erased =
                                         history_leftover_erased(replica->history_feed->left)};
    if (replica->history_feed->history != NULL) {
        history_status(replica->history_feed->history, &history);
    }
    return least(least(replica->eraser->last, history.erased),
                 least(tiers_purged(replica->tiers), log_purged(replica->backend->log)));
}

bool eraser_is_full(const struct replica *replica, uint64_t n_unapplied)
{
    return replica->eraser->last - finished(replica) + n_unapplied >= PENDING_MAX;
}

int eraser_open(struct replica *replica)
{
    const int error = state_erasures(replica->state, eraser_add, replica);
    replica->eraser->logged =
        least(replica->eraser->last,
              least(tiers_purged(replica->tiers), log_purged(replica->backend->log)));
    return error;
}

/* ---- Purging the Raft log ---- */

/* Whether a member lacks entries up to `index`, and may still get them soon. */
static bool is_awaited(struct replica *replica, raft_index index)
{
    struct eraser *eraser = replica->eraser;
    const raft_index slowest = truncate_wanted_by_members(replica);
    if (slowest != eraser->slowest) {
        eraser->slowest = slowest;
        eraser->slowest_ms = replica_now_ms(replica);
    }
    return slowest < index &&
           replica_now_ms(replica) - eraser->slowest_ms <
               PATIENCE_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
}

/* Begins or continues a purge of the log. The head of this file lists the steps. */
static void log_pass(struct replica *replica)
{
    struct eraser *eraser = replica->eraser;
    const struct driver *driver = &replica->driver;
    const uint64_t now = replica_now_ms(replica);
    if (eraser->serial <= log_purged(replica->backend->log)) {
        eraser->begins_ms = eraser->begins_ms != 0 ? eraser->begins_ms : now + GATHER_MS;
        if (now < eraser->begins_ms) {
            return;
        }
        eraser->serial = eraser->last;
        eraser->index = driver->applied;
        eraser->begins_ms = eraser->slowest = 0;
    }
    /* Wait until the erasures' entries are in this node's log. An entry may be applied before it is
     * stored there. */
    if (driver->committed_seen < eraser->index || driver->raft.last_stored < eraser->index) {
        return;
    }
    const raft_index last_old = log_purge(replica->backend->log, eraser->serial);
    if (last_old != 0 && !is_awaited(replica, last_old)) {
        truncate_up_to(replica, last_old);
    }
}

void eraser_turn(struct replica *replica)
{
    struct eraser *eraser = replica->eraser;
    if (eraser->logged == eraser->last) {
        return;
    }
    /* Do not purge the log while a copy of another node's state is being received. That copy may
     * hold erased versions, and no purge covers it. If the log's purge finished, a restart would
     * take these erasures for done. */
    if (log_purged(replica->backend->log) < eraser->last && !replica->fetching->has_part &&
        replica->fetching->fetch == NULL) {
        log_pass(replica);
    }
    const uint64_t serial = finished(replica);
    if (serial > eraser->logged) {
        eraser->logged = serial;
        log_info("erased versions have left the files", LOG_U64("erasure", serial));
    }
}

void eraser_status(const struct replica *replica, struct replica_status *status)
{
    /* A closing replica has closed its Raft log, which finished() would read. Use the last known
     * serial then. */
    const uint64_t serial = replica->driver.closing || replica->eraser->last == 0
                                ? replica->eraser->logged
                                : finished(replica);
    status->erasures = replica->eraser->last;
    status->erasures_pending = replica->eraser->last - serial;
}
