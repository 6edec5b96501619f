/* Gathers messages that no commit waits for. Every message costs both nodes a call of the kernel, and
 * the follower a synced write.
 *
 * Entries go at once to the followers that formed the majority of the last commit. Each other one gets
 * at most one message in GATHER_MS, with all entries since the last. That message also lets it compete:
 * if it answers sooner than another, it takes that one's place. So a follower that fails or stalls
 * delays commits once, by GATHER_MS at most. After a pause every follower gets an entry at once.
 *
 * Followers learn of a commit with the next entry. If none comes within ANNOUNCE_MS, a message of its
 * own tells them. Their watchers would otherwise wait for a heartbeat.
 *
 * Safety does not depend on any of this: Raft allows every message to be late. Nothing here fails. */
#include "raft/driver/driver.h"

#define GATHER_MS   4
#define ANNOUNCE_MS 2
/* A peer whose clients have waited for a commit is likely to have more of them. */
#define HURRIED_MS 100

static uint64_t now_of(const struct driver *driver)
{
    return driver->callbacks->now_ms(driver->context);
}

/* When the peer may get its next message. The core takes a peer for lost that is silent for a
 * heartbeat. */
static uint64_t release_ms(const struct driver *driver, const struct driver_gathered *gathered)
{
    uint64_t most = driver->raft.heartbeat_timeout / 8;
    return gathered->sent_ms + (most < GATHER_MS ? most : GATHER_MS);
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
        gathered->sent_ms = now_of(driver);
        driver_send_entries(driver, &message);
    }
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
    gathered->commit_told = append->leader_commit;
    if (append->n_entries == 0 ||
        append->prev_log_index != held->prev_log_index + held->n_entries) {
        entries_release(driver, peer);
    }
    if (append->n_entries == 0) {
        driver_send_entries(driver, message);
        return;
    }
    if (held->n_entries == 0) {
        *held = *append;
    } else {
        held->n_entries += append->n_entries;
        held->leader_commit = append->leader_commit;
    }
    uint64_t now = now_of(driver);
    if (!gathered->can_wait || now < gathered->hurried_until_ms ||
        now >= release_ms(driver, gathered)) {
        entries_release(driver, peer);
    }
}

/* ---- Commits ---- */

void driver_gather_committed(struct driver *driver)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        struct driver_peer *peer = server->id != driver->raft.id && server->role != RAFT_SPARE
                                       ? driver_peer(driver, server->id)
                                       : NULL;
        raft_index match = 0;
        if (peer == NULL || raft_match_index(&driver->raft, server->id, &match) != 0) {
            continue;
        }
        peer->gathered.can_wait = server->role != RAFT_VOTER || match < driver->raft.commit_index;
        peer->gathered.announce_ms = now_of(driver) + ANNOUNCE_MS;
        if (!peer->gathered.can_wait) {
            entries_release(driver, peer);
        }
    }
}

/* The message must not name a later commit than its previous entry: the receiver's core would go back
 * to that entry. */
void driver_gather_answered(struct driver *driver, struct driver_peer *peer)
{
    struct driver_gathered *gathered = &peer->gathered;
    const struct raft_server *server = driver_server_find(driver, peer->id);
    raft_index match = 0;
    if (gathered->commit_due == 0 || server == NULL || !driver_is_leader(driver) ||
        raft_match_index(&driver->raft, peer->id, &match) != 0 || match < gathered->commit_due ||
        !log_cache_has(&driver->log, match)) {
        return;
    }
    raft_index commit = driver->raft.commit_index;
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = peer->id,
        .server_address = server->address,
        .append_entries = {.term = driver->raft.current_term,
                           .prev_log_index = match,
                           .prev_log_term = log_cache_at(&driver->log, match)->term,
                           .leader_commit = commit < match ? commit : match}};
    gathered->commit_due = 0;
    gathered->commit_told = message.append_entries.leader_commit;
    driver_send_plain(driver, &message);
}

/* Tells the peer that the entry is committed, as soon as the peer has stored it. */
static void commit_announce(struct driver *driver, struct driver_peer *peer, raft_index index)
{
    entries_release(driver, peer);
    if (index > peer->gathered.commit_due) {
        peer->gathered.commit_due = index;
        driver_gather_answered(driver, peer);
    }
}

void driver_hurry(struct driver *driver, raft_id id, raft_index index)
{
    struct driver_peer *peer = id != driver->raft.id && driver_server_find(driver, id) != NULL
                                   ? driver_peer(driver, id)
                                   : NULL;
    if (peer != NULL && driver_is_leader(driver)) {
        peer->gathered.hurried_until_ms = now_of(driver) + HURRIED_MS;
        commit_announce(driver, peer, index);
    }
}

/* ---- Time ---- */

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
    return gathered->append.n_entries > 0 && release < at ? release : at;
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
        } else if (now >= release_ms(driver, &peer->gathered)) {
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
