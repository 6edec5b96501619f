/* Delays and batches the leader's messages that no commit waits for. Every message costs both nodes
 * a system call, and the follower a synced write.
 *
 * An entry is sent at once only to enough followers for a majority. These are the followers that
 * forwarded its writes, since they get a response anyway. If those are too few for a majority, the
 * entry goes to the followers that acknowledged the last committed entry in time. For the other
 * followers the entry is held for at most GATHER_MS, and later entries join it. So a follower that
 * fails or stalls delays commits once, by that time. Every RACE_MS all followers get an entry at
 * once, so that a faster follower can replace a slower one.
 *
 * If a voter has no usable state, the entries for it are held, and those for the other voters are
 * not. Such a voter cannot lead, so it should not be the only follower with the newest entries.
 *
 * Followers learn of a commit with their next entries, and apply the committed entries while they
 * store the new ones. If no entries are sent within ANNOUNCE_MS, a "commit notice", an empty
 * AppendEntries, tells them. Clients that watch keys on a follower would otherwise wait for a
 * heartbeat.
 *
 * Safety does not depend on any of this: Raft allows every message to be late. Nothing here fails.
 */
#include "cluster/raft/driver/driver.h"

#define GATHER_MS   4
#define ANNOUNCE_MS 2
#define RACE_MS     100

static uint64_t now_of(const struct driver *driver)
{
    return driver->callbacks->now_ms(driver->context);
}

/* Returns the follower with this id. Returns NULL if this node does not lead, or if `id` is not
 * another member. */
static struct driver_peer *follower_of(struct driver *driver, raft_id id)
{
    if (!driver_is_leader(driver) || id == driver->raft.id ||
        driver_server_find(driver, id) == NULL) {
        return NULL;
    }
    return driver_peer(driver, id);
}

/* ---- Holding back and sending entries ---- */

/* Returns when the held entries must be sent, or UINT64_MAX if there are none. The delay stays far
 * below the heartbeat interval, after which libraft considers a silent peer lost. */
static uint64_t release_ms(const struct driver *driver, const struct driver_gathered *gathered)
{
    uint64_t most = driver->raft.heartbeat_timeout / 8;
    return gathered->append.n_entries > 0
               ? gathered->held_ms + (most < GATHER_MS ? most : GATHER_MS)
               : UINT64_MAX;
}

void driver_gather_sent(struct driver_peer *peer, const struct raft_append_entries *append)
{
    const raft_index last = append->prev_log_index + append->n_entries;
    peer->gathered.last_sent = last;
    peer->gathered.commit_told = append->leader_commit < last ? append->leader_commit : last;
}

static void entries_release(struct driver *driver, struct driver_peer *peer)
{
    struct driver_gathered *gathered = &peer->gathered;
    const struct raft_server *server = driver_server_find(driver, peer->id);
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES, .server_id = peer->id, .append_entries = gathered->append};
    gathered->append.n_entries = 0;
    if (message.append_entries.n_entries > 0 && server != NULL) {
        message.server_address = server->address;
        message.append_entries.leader_commit = driver->raft.commit_index;
        driver_send_entries(driver, &message);
    }
}

void driver_prefer(struct driver *driver, raft_id id)
{
    struct driver_peer *peer = follower_of(driver, id);
    if (peer != NULL) {
        peer->gathered.preferred_for = driver->log.last + 1;
    }
}

/* Returns whether this peer belongs to the majority that gets the newest entry at once. */
static bool is_awaited(struct driver *driver, const struct driver_peer *peer)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    const bool own_disk_keeps_up = driver->raft.last_stored >= driver->raft.commit_index;
    unsigned n_voters = 0, n_preferred = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        const struct driver_peer *other = follower_of(driver, server->id);
        if (server->role == RAFT_VOTER) {
            n_voters++;
            n_preferred += (server->id == driver->raft.id && own_disk_keeps_up) ||
                           (other != NULL && other->gathered.preferred_for == driver->log.last);
        }
    }
    return n_preferred > n_voters / 2 ? peer->gathered.preferred_for == driver->log.last
                                      : !peer->gathered.can_wait;
}

void driver_gather(struct driver *driver, const struct raft_message *message)
{
    struct driver_peer *peer = driver_peer(driver, message->server_id);
    if (peer == NULL) {
        return;
    }
    struct driver_gathered *gathered = &peer->gathered;
    struct raft_append_entries *held = &gathered->append;
    const struct raft_append_entries *append = &message->append_entries;
    if (append->n_entries == 0 ||
        append->prev_log_index != held->prev_log_index + held->n_entries) {
        entries_release(driver, peer);
    }
    if (append->n_entries == 0) {
        driver_send_entries(driver, message);
        return;
    }
    const uint64_t now = now_of(driver);
    const bool races = now / RACE_MS != gathered->last_ms / RACE_MS;
    gathered->last_ms = now;
    /* Older entries are never held: they are being resent, or the peer is catching up. */
    const bool is_old = append->prev_log_index + 1 < driver->log.last;
    if (held->n_entries == 0) {
        *held = *append;
        gathered->held_ms = now;
    } else {
        held->n_entries += append->n_entries;
    }
    if (races || is_old || is_awaited(driver, peer) || now >= release_ms(driver, gathered)) {
        entries_release(driver, peer);
    }
}

/* ---- Telling followers about commits ---- */

static bool has_voter_without_state(const struct driver *driver)
{
    for (size_t i = 0; i < driver->n_peers; i++) {
        const struct raft_server *server = driver->peers[i].health == DRIVER_LACKS_STATE
                                               ? driver_server_find(driver, driver->peers[i].id)
                                               : NULL;
        if (server != NULL && server->role == RAFT_VOTER) {
            return true;
        }
    }
    return false;
}

void driver_gather_committed(struct driver *driver)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    const bool goes_by_state = has_voter_without_state(driver);
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->id == driver->raft.id || server->role == RAFT_SPARE) {
            continue;
        }
        struct driver_peer *peer = driver_peer(driver, server->id);
        raft_index match = 0;
        if (peer == NULL || raft_match_index(&driver->raft, server->id, &match) != 0) {
            continue;
        }
        peer->gathered.can_wait =
            server->role != RAFT_VOTER || (goes_by_state ? peer->health == DRIVER_LACKS_STATE
                                                         : match < driver->raft.commit_index);
        peer->gathered.announce_ms = now_of(driver) + ANNOUNCE_MS;
        if (is_awaited(driver, peer)) {
            entries_release(driver, peer);
        }
    }
}

bool driver_gather_spares(struct driver *driver, raft_id id)
{
    const struct driver_peer *peer = follower_of(driver, id);
    return peer != NULL && peer->gathered.can_wait &&
           now_of(driver) < peer->gathered.last_ms + RACE_MS;
}

/* Tells the peer that entry `index` is committed, together with the held entries or in an empty
 * AppendEntries. That message's commit index must not exceed its prev_log_index, or the receiver's
 * libraft would move its commit index back to that entry. */
static void commit_announce(struct driver *driver, struct driver_peer *peer, raft_index index)
{
    struct driver_gathered *gathered = &peer->gathered;
    const struct raft_server *server = driver_server_find(driver, peer->id);
    if (index > gathered->append.prev_log_index) {
        entries_release(driver, peer);
    }
    const raft_index last = gathered->last_sent, commit = driver->raft.commit_index;
    if (index <= gathered->commit_told || last < index || server == NULL ||
        !log_cache_has(&driver->log, last)) {
        return;
    }
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = peer->id,
        .server_address = server->address,
        .append_entries = {.term = driver->raft.current_term,
                           .prev_log_index = last,
                           .prev_log_term = log_cache_at(&driver->log, last)->term,
                           .leader_commit = commit < last ? commit : last}};
    struct raft_append_entries *append = &message.append_entries;
    gathered->announce_waits = driver_flight_overtake(peer, append);
    if (append->leader_commit > gathered->commit_told) {
        gathered->commit_told = append->leader_commit;
        driver_send_plain(driver, &message);
    }
}

void driver_gather_left(struct driver *driver, struct driver_peer *peer)
{
    if (peer->gathered.announce_waits && driver_is_leader(driver)) {
        peer->gathered.announce_waits = false;
        peer->gathered.announce_ms = now_of(driver);
        driver_timer_arm(driver);
    }
}

void driver_hurry(struct driver *driver, raft_id id, raft_index index)
{
    struct driver_peer *peer = follower_of(driver, id);
    if (peer != NULL) {
        commit_announce(driver, peer, index);
        driver_timer_arm(driver);
    }
}

/* Schedules the commit notice again after the follower has rejected an AppendEntries. Does so only
 * once for each entry, since a follower may keep rejecting for a long time. */
void driver_gather_rejected(struct driver *driver, raft_id id, raft_index index)
{
    struct driver_peer *peer = follower_of(driver, id);
    if (peer != NULL && index == peer->gathered.last_sent && index > peer->gathered.last_rejected) {
        peer->gathered.last_rejected = index;
        peer->gathered.commit_told = 0;
        peer->gathered.announce_ms = now_of(driver) + ANNOUNCE_MS;
        driver_timer_arm(driver);
    }
}

/* ---- Sending held entries and commit notices when they are due ---- */

static uint64_t announce_due_ms(const struct driver *driver, const struct driver_gathered *gathered)
{
    return gathered->announce_ms != 0 && gathered->commit_told < driver->raft.commit_index
               ? gathered->announce_ms
               : UINT64_MAX;
}

static uint64_t due_ms(const struct driver *driver, const struct driver_gathered *gathered)
{
    uint64_t at = announce_due_ms(driver, gathered);
    uint64_t release = release_ms(driver, gathered);
    return release < at ? release : at;
}

uint64_t driver_gather_due_ms(const struct driver *driver)
{
    uint64_t first = UINT64_MAX;
    for (size_t i = 0; i < driver->n_peers; i++) {
        uint64_t at = due_ms(driver, &driver->peers[i].gathered);
        first = at < first ? at : first;
    }
    return first;
}

void driver_gather_timeout(struct driver *driver)
{
    uint64_t now = now_of(driver);
    for (size_t i = 0; i < driver->n_peers; i++) {
        struct driver_peer *peer = &driver->peers[i];
        if (now >= announce_due_ms(driver, &peer->gathered)) {
            peer->gathered.announce_ms = 0;
            commit_announce(driver, peer, driver->raft.commit_index);
        }
        if (now >= release_ms(driver, &peer->gathered)) {
            entries_release(driver, peer);
        }
    }
}

void driver_gather_forget(struct driver *driver)
{
    for (size_t i = 0; i < driver->n_peers; i++) {
        driver->peers[i].gathered = (struct driver_gathered){0};
    }
}
