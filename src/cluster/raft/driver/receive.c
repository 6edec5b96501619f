/* Filters messages from peers before libraft sees them. It removes messages and entries that
 * libraft would misunderstand or does not need. It also drops entries for which there is no room;
 * the leader resends them. And it refuses messages that break Raft's rules: libraft checks these
 * only by assertions, which its packages may leave out.
 *
 * Runs on the Raft loop. Filtering cannot fail, but an error from libraft is fatal (driver_fail).
 */
#include "cluster/raft/driver/driver.h"

#include "cluster/peer/messages.h"
#include "log/log.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* No cluster reaches this term. The limit keeps elections from overflowing a peer's term. */
#define TERM_MAX (UINT64_MAX / 2)
/* A configuration must fit into a segment header of the log. Real ones are far smaller. */
#define CONFIGURATION_BYTES_MAX (LOG_SEGMENT_HEADER_CONTENTS_MAX / 2)

/* Returns whether a rejection is outdated, because the peer has acknowledged more since. That can
 * happen after a reconnect. libraft would go back before the acknowledged entries, and never send
 * the peer an entry again. */
static bool is_stale_rejection(const struct driver *driver, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    raft_index match = 0;
    return driver_is_leader(driver) && result->rejected > 0 &&
           result->term == driver->raft.current_term &&
           raft_match_index(&driver->raft, message->server_id, &match) == 0 &&
           (result->last_log_index < match || result->rejected <= match);
}

static void note_address(struct driver_peer *peer, const char *configured, const char *said)
{
    peer->moved_to[0] = '\0';
    if (said == NULL || strcmp(said, configured) == 0 || strlen(said) >= DRIVER_ADDRESS_BYTES ||
        strlen(configured) >= DRIVER_ADDRESS_BYTES) {
        return;
    }
    snprintf(peer->moved_to, sizeof(peer->moved_to), "%s", said);
    snprintf(peer->moved_from, sizeof(peer->moved_from), "%s", configured);
}

/* Records when the sender was last heard, and its health and address. Senders outside the
 * configuration are ignored, so that they cannot fill the table of peers. */
static void note_heard(struct driver *driver, const struct raft_message *message)
{
    const struct raft_server *server = driver_server_find(driver, message->server_id);
    if (server == NULL) {
        return;
    }
    struct driver_peer *peer = driver_peer(driver, server->id);
    if (peer == NULL) {
        return;
    }
    peer->heard_ms = driver->callbacks->now_ms(driver->context);
    peer->is_closed = false;
    driver_patience_peer_heard(driver, peer->id);
    if (message->type == RAFT_APPEND_ENTRIES_RESULT) {
        peer->health = message->append_entries_result.capacity < DRIVER_HEALTH_N
                           ? (enum driver_health)message->append_entries_result.capacity
                           : DRIVER_HEALTH_UNKNOWN;
        if (driver_is_leader(driver) &&
            message->append_entries_result.term == driver->raft.current_term) {
            peer->followed_ms = peer->heard_ms;
        }
    } else if (message->type == RAFT_APPEND_ENTRIES &&
               message->append_entries.term >= driver->raft.current_term) {
        driver->leader_heard_ms = peer->heard_ms;
        peer->health = peer->health != DRIVER_LACKS_STATE ? peer->health : DRIVER_HEALTH_UNKNOWN;
    }
    note_address(peer, server->address, message->server_address);
}

/* Removes entries that the snapshot covers. They are committed, so every leader has them, but the
 * leader may not know that this node has them too. libraft would reject a message that begins
 * before its log. */
static void skip_known_entries(struct driver *driver, struct raft_message *message)
{
    struct raft_append_entries *append = &message->append_entries;
    raft_index known = driver->snapshot_index;
    if (append->prev_log_index >= known) {
        return;
    }
    if (append->prev_log_index + append->n_entries <= known) {
        message_free(message);
        append->entries = NULL;
        append->n_entries = 0;
    } else {
        unsigned skip = (unsigned)(known - append->prev_log_index);
        assert(append->entries != NULL);
        append->n_entries -= skip;
        memmove(append->entries, append->entries + skip,
                append->n_entries * sizeof(append->entries[0]));
    }
    append->prev_log_index = known;
    append->prev_log_term = driver->snapshot_term;
}

/* Compares an AppendEntries with this node's log, and sets *ret_upto to the last index at which
 * they match. Returns false if libraft will reject the message. */
static bool agrees(const struct driver *driver, const struct raft_append_entries *append,
                   raft_index *ret_upto)
{
    const struct log_cache *log = &driver->log;
    raft_index index = append->prev_log_index;
    if (append->term < driver->raft.current_term ||
        (log_cache_has(log, index) ? log_cache_at(log, index)->term != append->prev_log_term
                                   : index != log->first - 1)) {
        return false;
    }
    while (index < append->prev_log_index + append->n_entries && log_cache_has(log, index + 1) &&
           log_cache_at(log, index + 1)->term ==
               append->entries[index - append->prev_log_index].term) {
        index++;
    }
    *ret_upto = index;
    return true;
}

static size_t slot_bytes(const struct log_cache *log, raft_index index)
{
    return log_cache_at(log, index)->payload.len + sizeof(struct log_slot);
}

/* Returns the size of the committed entries in the log in memory. `agreed` is the last index at
 * which this log matches the leader's. The first entry does not count, because it stays when a
 * snapshot trims the log. */
static size_t held_bytes(const struct driver *driver, raft_index agreed, raft_index leader_commit)
{
    const struct log_cache *log = &driver->log;
    raft_index upto = leader_commit < agreed ? leader_commit : agreed;
    upto = upto > driver->raft.commit_index ? upto : driver->raft.commit_index;
    size_t bytes = log->bytes;
    for (raft_index index = log->last; index > upto && index > log->first; index--) {
        bytes -= slot_bytes(log, index);
    }
    return log_cache_has(log, log->first) ? bytes - slot_bytes(log, log->first) : 0;
}

/* Removes the first command for which there is no room, and all entries after it. The leader
 * repeats them. Other entries are small and always pass. The first entry of a leader's term must
 * pass: without it nothing is committed, and so nothing is truncated. */
static void leave_out_what_has_no_room(struct driver *driver, struct raft_message *message)
{
    struct raft_append_entries *append = &message->append_entries;
    raft_index agreed;
    if (append->n_entries == 0 || !agrees(driver, append, &agreed)) {
        return;
    }
    size_t held = held_bytes(driver, agreed, append->leader_commit);
    unsigned n = (unsigned)(agreed - append->prev_log_index);
    for (; n < append->n_entries; n++) {
        const struct raft_entry *entry = &append->entries[n];
        if (entry->type == RAFT_COMMAND &&
            !driver->callbacks->log_takes(driver->context, held, &entry->buf,
                                          entry->term < append->term)) {
            break;
        }
    }
    if (n == 0) {
        message_free(message);
        append->entries = NULL;
    }
    append->n_entries = n;
}

/* Returns whether this node already has the last entry of the offered snapshot, for example after a
 * state transfer that has just ended. libraft then only acknowledges the offer. */
static bool has_snapshot(const struct driver *driver, const struct raft_message *message)
{
    const struct raft_install_snapshot *install = &message->install_snapshot;
    return install->last_index <= driver->snapshot_index ||
           (log_cache_has(&driver->log, install->last_index) &&
            log_cache_at(&driver->log, install->last_index)->term == install->last_term);
}

/* Clears a peer's `too_far_behind` once this log has all entries that the peer still needs. */
static void note_caught_up(struct driver *driver, raft_id id)
{
    struct driver_peer *peer = driver_peer(driver, id);
    raft_index match = 0;
    if (peer != NULL && peer->too_far_behind && driver_is_leader(driver) &&
        raft_match_index(&driver->raft, id, &match) == 0 && match + 1 >= driver_log_first(driver)) {
        peer->too_far_behind = false;
        peer->offered_ms = 0;
    }
}

static struct raft_server *own_server(struct driver *driver)
{
    struct raft_configuration *configuration = &driver->raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].id == driver->raft.id) {
            return &configuration->servers[i];
        }
    }
    return NULL;
}

/* Passes a vote request to libraft, and meanwhile marks this node as a voter. A vote counts by the
 * candidate's configuration, not by the voter's (Ongaro, "Consensus: Bridging Theory and Practice",
 * 2014, 4.1). An entry that this node does not have yet may have made it a voter, and a majority
 * may need its vote. libraft refuses unless its own configuration lists the node as a voter. */
static int step_as_voter(struct driver *driver, struct raft_event *event)
{
    struct raft_server *own = own_server(driver);
    if (own == NULL || own->role == RAFT_VOTER || !driver->callbacks->may_stand(driver->context)) {
        return driver_step(driver, event);
    }
    struct raft *raft = &driver->raft;
    if (raft->state == RAFT_FOLLOWER &&
        !driver_peer_answers(driver, raft->follower_state.current_leader.id)) {
        raft->follower_state.current_leader.id = 0;
    }
    int role = own->role;
    own->role = RAFT_VOTER;
    int rv = driver_step(driver, event);
    own = own_server(driver);
    if (own != NULL) {
        own->role = role;
    }
    return rv;
}

/* Returns whether the message is a vote result although this node is no candidate. libraft must not
 * see it. To recognise a pre-vote's result, whose term no node has reached, libraft reads its
 * candidate state. In another role that memory holds other data, so libraft may mistake the term
 * for a real one. */
static bool is_vote_of_no_use(const struct driver *driver, const struct raft_message *message)
{
    return message->type == RAFT_REQUEST_VOTE_RESULT && driver->raft.state != RAFT_CANDIDATE;
}

/* If the candidate must not get this node's vote, makes its log look empty, so that libraft
 * refuses. */
static void candidate_check(const struct driver *driver, struct raft_request_vote *request)
{
    if (!driver_may_elect(
            driver, (struct driver_position){request->last_log_index, request->last_log_term})) {
        request->last_log_index = request->last_log_term = 0;
    }
}

static raft_term message_term(const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        return message->append_entries.term;
    case RAFT_APPEND_ENTRIES_RESULT:
        return message->append_entries_result.term;
    case RAFT_REQUEST_VOTE:
        return message->request_vote.term;
    case RAFT_REQUEST_VOTE_RESULT:
        return message->request_vote_result.term;
    case RAFT_INSTALL_SNAPSHOT:
        return message->install_snapshot.term;
    case RAFT_TIMEOUT_NOW:
        return message->timeout_now.term;
    }
    return 0;
}

/* Returns why the entries must not enter the log, or NULL. A message that libraft will reject needs
 * no check, and must get its answer: probes and forwarded requests are such messages. */
static const char *entries_fault(const struct driver *driver,
                                 const struct raft_append_entries *append)
{
    raft_index agreed;
    if (append->n_entries == 0 || !agrees(driver, append, &agreed)) {
        return NULL;
    }
    /* libraft protects the entries only up to its commit index, which a new leader may lower. */
    if (agreed < append->prev_log_index + append->n_entries && agreed < driver->committed_seen) {
        return "it replaces a committed entry";
    }
    raft_term before = append->prev_log_term;
    for (unsigned i = 0; i < append->n_entries; i++) {
        const struct raft_entry *entry = &append->entries[i];
        if (entry->term == 0 || !driver_entry_may_follow(entry, before) ||
            entry->term > append->term) {
            return "the terms of its entries are out of order";
        }
        if (entry->type == RAFT_CHANGE && entry->buf.len > CONFIGURATION_BYTES_MAX) {
            return "its configuration is too large";
        }
        before = entry->term;
    }
    return NULL;
}

/* Returns which of Raft's rules the message breaks, or NULL. */
static const char *message_fault(const struct driver *driver, const struct raft_message *message)
{
    const raft_term term = message_term(message);
    if (term > TERM_MAX) {
        return "its term is too high";
    }
    const bool is_from_leader =
        message->type == RAFT_APPEND_ENTRIES || message->type == RAFT_INSTALL_SNAPSHOT;
    if (is_from_leader && driver_is_leader(driver) && term == driver->raft.current_term) {
        return "its sender leads in the same term as this node";
    }
    if (message->type == RAFT_APPEND_ENTRIES) {
        return entries_fault(driver, &message->append_entries);
    }
    return NULL;
}

void driver_receive(struct driver *driver, struct raft_message *message)
{
    if (driver->closing || driver->failed || driver_dissents(driver, message)) {
        message_free(message);
        return;
    }
    if (message->type == RAFT_APPEND_ENTRIES) {
        skip_known_entries(driver, message);
    }
    const char *fault = message_fault(driver, message);
    if (fault != NULL) {
        connection_log_write(&driver->refusals, driver->callbacks->now_ms(driver->context),
                             CONNECTION_LOG_BROKEN_RULE, message->server_address, fault);
        message_free(message);
        return;
    }
    note_heard(driver, message);
    if (is_vote_of_no_use(driver, message) ||
        (message->type == RAFT_TIMEOUT_NOW && !driver_may_elect_itself(driver))) {
        return;
    }
    if (message->type == RAFT_REQUEST_VOTE) {
        candidate_check(driver, &message->request_vote);
        if (!message->request_vote.disrupt_leader && driver_promise_binds(driver)) {
            driver_failover_received(driver, message); /* It may answer a pre-vote later */
            return;
        }
    }
    if (message->type == RAFT_APPEND_ENTRIES_RESULT) {
        driver_pressure_take(driver, message);
        driver_gather_rejected(driver, message->server_id, message->append_entries_result.rejected);
        driver_flight_answered(driver, message);
        if (driver_read_result(driver, message) || is_stale_rejection(driver, message)) {
            return;
        }
    }
    if (message->type == RAFT_INSTALL_SNAPSHOT && !has_snapshot(driver, message)) {
        /* An InstallSnapshot message here has only metadata, not the leader's data, so libraft
         * cannot install it. Report the offer instead. */
        driver->callbacks->snapshot_offered(driver->context, message->install_snapshot.last_index);
        message_free(message);
        return;
    }
    if (message->type == RAFT_APPEND_ENTRIES) {
        driver_promise_give(driver, &message->append_entries);
        leave_out_what_has_no_room(driver, message);
    }
    struct raft_event event = {.type = RAFT_RECEIVE, .receive.message = message};
    int rv;
    if (message->type == RAFT_REQUEST_VOTE) {
        rv = step_as_voter(driver, &event);
    } else {
        rv = driver_step(driver, &event);
    }
    if (rv != 0) {
        driver_fail(driver, "raft refused a message: %s", raft_strerror(rv));
    }
    if (!driver->failed) {
        driver_failover_received(driver, message);
    }
    if (message->type == RAFT_APPEND_ENTRIES_RESULT && !driver->failed) {
        note_caught_up(driver, message->server_id);
        driver_answered(driver, message->server_id, &message->append_entries_result);
    }
    /* Free only the array of entries. The log owns their payloads now, or libraft has freed them.
     */
    if (message->type == RAFT_APPEND_ENTRIES && message->append_entries.n_entries > 0) {
        raft_free(message->append_entries.entries);
    }
}
