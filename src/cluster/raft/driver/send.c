/* Sends messages to peers. The driver fills AppendEntries from the log in memory, or from disk for
 * older entries, and splits large messages. Lagging peers get entries at a limited rate, or the
 * offer of a snapshot if the entries are gone.
 *
 * The queue of each peer is limited, and messages beyond the limit are dropped. That is harmless:
 * libraft resends what matters, and in_flight.c restricts the resending to the entries that were
 * lost.
 */
#include "cluster/raft/driver/driver.h"

#include "base/array.h"
#include "cluster/peer/messages.h"
#include "runtime/log.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* A message takes no more entries from this size on, because the follower stores nothing until the
 * whole message has arrived. */
#define MESSAGE_BYTES_MAX (1u << 20)
/* Each payload has at least 8 bytes, so a message cannot exceed the receiver's limit on entries. */
static_assert(MESSAGE_BYTES_MAX / 8 < MESSAGE_ENTRIES_MAX, "peers take a message's entries");
/* A peer with more bytes waiting receives only heartbeats until it reads them. */
#define QUEUED_BYTES_MAX (16u << 20)
/* Replaces QUEUED_BYTES_MAX for a server without a vote. The limit is lower because there may be
 * many such servers, and no commit waits for them. */
#define QUEUED_BYTES_MAX_OBSERVER (2u << 20)
/* The limit for the number of messages that wait, however small they are. */
#define QUEUED_MAX 1024
/* Messages with log entries, and messages that are not Raft's own (driver_post), are refused from
 * these queue lengths on. The rest of the queue stays free for heartbeats. */
#define QUEUED_ENTRIES_MAX 768
#define QUEUED_POSTS_MAX   960
/* A message that is not Raft's own (driver_post) is exempt from the limit on queued bytes if it has
 * at most this size. Such a message may be the response to a forwarded read. */
#define POST_SMALL_BYTES 4096
/* The most bytes of entries that are sent while libraft only guesses where a peer's log ends. */
#define GUESS_BYTES_MAX      (64u << 10)
#define ENTRY_OVERHEAD_BYTES 64
/* A server without a vote that lacks more than this receives entries at a limited rate. */
#define LAG_BYTES_MAX (1u << 20)
/* The most entries that a rate-limited server is sent at a time. */
#define PACED_ENTRIES_MAX 65536u

struct send_request {
    struct driver *driver;
    raft_id peer;
    size_t bytes;
    /* The number of the run of consecutive entries (a "flight", in_flight.c) to which the message
     * belongs; 0 if it has no log entries. */
    uint64_t flight;
    struct driver_position last;
    /* The next five fields are used only to offer a snapshot. The request owns their memory. */
    struct raft_configuration configuration;
    void *manifest;
    char *address;
    struct raft_io_snapshot_get get;
    struct raft_message message;
    size_t n_batches;
    struct log_batch *batches[];
};

/* Allocates a send_request for one message, and counts it in the peer's queue. Returns NULL if out
 * of memory, or if the queue is full. */
static struct send_request *send_request_new(struct driver *driver, raft_id id, size_t n_batches)
{
    struct driver_peer *peer = driver_peer(driver, id);
    struct send_request *send = NULL;
    if (peer != NULL && peer->queued < QUEUED_MAX) {
        send = calloc(1, sizeof(*send) + n_batches * sizeof(struct log_batch *));
    }
    if (send == NULL) {
        return NULL;
    }
    peer->queued++;
    send->driver = driver;
    send->peer = id;
    send->get.data = send;
    raft_configuration_init(&send->configuration);
    return send;
}

static void send_request_free(void *owner)
{
    struct send_request *send = owner;
    /* The look-up cannot fail: a peer keeps its slot while messages to it are queued. */
    struct driver_peer *peer = driver_peer(send->driver, send->peer);
    assert(peer != NULL && peer->queued > 0 && peer->queued_bytes >= send->bytes);
    peer->queued--;
    peer->queued_bytes -= send->bytes;
    if (send->flight != 0) {
        driver_flight_left(&peer->flight, send->flight, send->last);
        driver_gather_left(send->driver, peer);
    }
    for (size_t i = 0; i < send->n_batches; i++) {
        log_batch_release(send->batches[i]);
    }
    raft_configuration_close(&send->configuration);
    raft_free(send->manifest);
    free(send->address);
    free(send);
}

/* Passes a message to the `send` callback. If the peer has reported a new address, the message goes
 * there even before the configuration changes, since that change may need the peer's vote. */
static int pass_to_network(struct send_request *send, const struct raft_message *message)
{
    struct driver *driver = send->driver;
    const struct driver_peer *peer = driver_peer(driver, send->peer);
    assert(peer != NULL);
    struct raft_message told = *message;
    if (peer->moved_to[0] != '\0' && strcmp(message->server_address, peer->moved_from) == 0) {
        told.server_address = peer->moved_to;
    }
    driver_read_lease_sending(driver, message);
    return driver->callbacks->send(driver->context, &told, send_request_free, send);
}

void driver_send_plain(struct driver *driver, const struct raft_message *message)
{
    struct send_request *send = send_request_new(driver, message->server_id, 0);
    if (send != NULL && pass_to_network(send, message) != 0) {
        send_request_free(send);
    }
}

/* Allocates a request for driver_post. The request takes ownership of `payload`. Returns NULL if
 * the peer's queue is full or if out of memory; the caller then still owns `payload`. */
static struct send_request *post_request_new(struct driver *driver, raft_id id, void *payload,
                                             size_t bytes)
{
    struct driver_peer *peer = driver_peer(driver, id);
    if (peer == NULL || peer->queued >= QUEUED_POSTS_MAX ||
        (peer->queued_bytes > QUEUED_BYTES_MAX && bytes > POST_SMALL_BYTES)) {
        return NULL;
    }
    struct send_request *send = send_request_new(driver, peer->id, 1);
    if (send == NULL) {
        return NULL;
    }
    struct log_batch *batch = log_batch_new(payload);
    if (batch == NULL) {
        send_request_free(send);
        return NULL;
    }
    send->batches[send->n_batches++] = batch;
    send->bytes = bytes;
    peer->queued_bytes += bytes;
    return send;
}

int driver_post(struct driver *driver, struct raft_message *message, void *payload, size_t bytes)
{
    const struct raft_server *server = driver_server_find(driver, message->server_id);
    const char *address = server != NULL ? server->address : message->server_address;
    struct send_request *send = NULL;
    if (address != NULL) {
        send = post_request_new(driver, message->server_id, payload, bytes);
    }
    if (send == NULL) {
        raft_free(payload);
        return address != NULL ? RAFT_BUSY : RAFT_BADID;
    }
    message->server_address = address;
    int rv = pass_to_network(send, message);
    if (rv != 0) {
        send_request_free(send);
    }
    return rv;
}

/* Whether the entry can be sent to peers. */
static bool is_sendable(const struct driver *driver, raft_index index)
{
    return index <= driver->log.last && index >= driver_log_first(driver);
}

/* Fills one message with entries from memory, from `index` on, and returns their number. A change
 * of the configuration always begins a new message: after another entry, the receiver's libraft
 * would record a wrong index for it. */
static unsigned fill_from_memory(struct driver *driver, struct send_request *send, raft_index index,
                                 unsigned n_max, size_t bytes_max)
{
    size_t bytes = 0;
    unsigned n = 0;
    while (n < n_max) {
        struct log_slot *slot = log_cache_at(&driver->log, index + n);
        if (n > 0 && (bytes >= bytes_max || slot->type == RAFT_CHANGE)) {
            break;
        }
        driver->message_entries[n] = (struct raft_entry){.term = slot->term,
                                                         .type = slot->type,
                                                         .buf = slot->payload,
                                                         .batch = slot->batch->base};
        if (send->n_batches == 0 || send->batches[send->n_batches - 1] != slot->batch) {
            slot->batch->references++;
            send->batches[send->n_batches++] = slot->batch;
        }
        bytes += slot->payload.len;
        n++;
    }
    return n;
}

/* Reads entries from disk. After a failure, all entries on disk count as unavailable until the next
 * snapshot. Peers that lack them get a state transfer instead. */
static int stored_read(struct driver *driver, raft_index index, size_t bytes_max, unsigned n_max,
                       struct raft_entry *entries, unsigned *ret_n, void **ret_base)
{
    int rv = driver->callbacks->stored_read(driver->context, index, bytes_max, n_max, entries,
                                            ret_n, ret_base);
    if (rv != 0 && rv != RAFT_NOMEM) {
        log_warning("log entries cannot be read for a node that lacks them",
                    LOG_U64("index", index), LOG_TEXT("cause", raft_strerror(rv)));
        driver->stored_unreadable = true;
    }
    return rv;
}

/* Fills one message with entries from disk, from `index` on, and returns their number. Returns 0 if
 * they cannot be read, or if out of memory. */
static unsigned fill_from_disk(struct driver *driver, struct send_request *send, raft_index index,
                               unsigned n_max, size_t bytes_max)
{
    void *base;
    unsigned read = 0;
    if (stored_read(driver, index, bytes_max, n_max, driver->message_entries, &read, &base) != 0) {
        return 0;
    }
    send->batches[0] = log_batch_new(base);
    if (send->batches[0] == NULL) {
        raft_free(base);
        return 0;
    }
    send->n_batches = 1;
    unsigned n = 1;
    while (n < read && driver->message_entries[n].type != RAFT_CHANGE) {
        n++;
    }
    return n;
}

/* Fills one message with entries from memory or from disk, and returns their number. */
static unsigned fill(struct driver *driver, struct send_request *send, raft_index index,
                     unsigned n_max, size_t bytes_max)
{
    if (bytes_max > MESSAGE_BYTES_MAX) {
        bytes_max = MESSAGE_BYTES_MAX;
    }
    unsigned n = 0;
    if (n_max == 0) {
        n = 0;
    } else if (log_cache_has(&driver->log, index)) {
        n = fill_from_memory(driver, send, index, n_max, bytes_max);
    } else if (is_sendable(driver, index)) {
        n = fill_from_disk(driver, send, index, n_max, bytes_max);
    }
    for (unsigned i = 0; i < n; i++) {
        send->bytes += driver->message_entries[i].buf.len + ENTRY_OVERHEAD_BYTES;
    }
    return n;
}

/* Returns whether the entries after `match` exceed `bytes_max`, or are not all in memory. */
static bool lags(struct driver *driver, raft_index match, size_t bytes_max)
{
    if (match + 1 < driver->log.first) {
        return true;
    }
    size_t bytes = 0;
    for (raft_index index = match + 1; index <= driver->log.last && bytes <= bytes_max; index++) {
        bytes += log_cache_at(&driver->log, index)->payload.len + ENTRY_OVERHEAD_BYTES;
    }
    return bytes > bytes_max;
}

/* Looks up the term of an entry, in memory or on disk. Returns false if the entry is no longer
 * available. */
static bool term_of(struct driver *driver, raft_index index, raft_term *ret_term)
{
    if (log_cache_has(&driver->log, index)) {
        *ret_term = log_cache_at(&driver->log, index)->term;
        return true;
    }
    struct raft_entry entry;
    unsigned n;
    void *base;
    if (!is_sendable(driver, index) || stored_read(driver, index, 1, 1, &entry, &n, &base) != 0) {
        return false;
    }
    *ret_term = entry.term;
    raft_free(base);
    return true;
}

/* Returns whether the server gets entries at a limited rate, and sets *ret_match to the entry after
 * which to continue. The limit applies to a lagging server without a vote, and to any server that
 * needs entries from disk. It also applies if libraft wants to send a snapshot although the log has
 * the needed entries. */
static bool is_paced(struct driver *driver, const struct driver_peer *peer, raft_index *ret_match)
{
    const struct raft_server *server = driver_server_find(driver, peer->id);
    if (server == NULL || raft_match_index(&driver->raft, peer->id, ret_match) != 0) {
        return false;
    }
    if (!is_sendable(driver, *ret_match)) {
        *ret_match = peer->told_last;
        return peer->snapshot_due && is_sendable(driver, *ret_match);
    }
    return (server->role != RAFT_VOTER || *ret_match + 1 < driver->log.first) &&
           lags(driver, *ret_match, LAG_BYTES_MAX);
}

/* Decides what a rate-limited server (catch_up_rate.h) is sent now, whatever libraft wants to send.
 * The server gets the entries after `match`, once the previous entries are acknowledged or lost.
 * Returns false if nothing is to be sent now. Otherwise it sets the range of entries in *append,
 * and their size limit in *ret_bytes_max. */
static bool catch_up_rate(struct driver *driver, struct driver_peer *peer, raft_index match,
                          struct raft_append_entries *append, size_t *ret_bytes_max)
{
    uint64_t now = driver->callbacks->now_ms(driver->context);
    bool heartbeat_due = now >= peer->paced_ms + driver->raft.heartbeat_timeout;
    const bool is_under_way = peer->flight.is_alive && match < peer->flight.sent.index;
    if (match < peer->paced_upto) {
        if (!heartbeat_due) {
            return false;
        }
        catch_up_rate_lost(&driver->catch_up_rate);
    }
    if (!term_of(driver, match, &append->prev_log_term)) {
        return false;
    }
    *ret_bytes_max = 0;
    if (!is_under_way) {
        *ret_bytes_max = catch_up_rate_available(&driver->catch_up_rate, now);
    }
    if (*ret_bytes_max == 0 && !heartbeat_due) {
        return false;
    }
    append->prev_log_index = match;
    append->n_entries = 0;
    if (*ret_bytes_max > 0) {
        append->n_entries = driver->log.last - match < PACED_ENTRIES_MAX
                                ? (unsigned)(driver->log.last - match)
                                : PACED_ENTRIES_MAX;
    }
    return true;
}

void driver_note_commit(struct driver *driver, uint64_t took_ms, size_t bytes)
{
    catch_up_rate_committed(&driver->catch_up_rate, driver->callbacks->now_ms(driver->context),
                            took_ms, bytes);
}

/* ---- Offering a snapshot: only its metadata, so that the peer asks for the state ---- */

static void offer_loaded(struct raft_io_snapshot_get *get, struct raft_snapshot *snapshot,
                         int status)
{
    struct send_request *send = get->data;
    if (status != 0) {
        raft_free(snapshot);
        send_request_free(send);
        return;
    }
    struct raft_install_snapshot *install = &send->message.install_snapshot;
    /* The snapshot may be newer than the one asked for, so all metadata comes from it. */
    install->last_index = snapshot->index;
    install->last_term = snapshot->term;
    install->conf_index = snapshot->configuration_index;
    install->data = snapshot->bufs[0];
    send->manifest = snapshot->bufs[0].base;
    send->configuration = snapshot->configuration;
    install->conf = send->configuration;
    raft_free(snapshot->bufs);
    raft_free(snapshot);
    send->message.server_address = send->address;
    struct driver *driver = send->driver;
    if (!driver_is_leader(driver) || driver->raft.current_term != install->term ||
        pass_to_network(send, &send->message) != 0) {
        send_request_free(send);
    }
}

static void offer_snapshot(struct driver *driver, struct driver_peer *peer)
{
    const struct raft_server *server = driver_server_find(driver, peer->id);
    if (server == NULL) {
        return;
    }
    if (!peer->too_far_behind) {
        peer->too_far_behind = true;
        driver->callbacks->peer_too_far_behind(driver->context, peer->id, driver_log_first(driver));
    }
    uint64_t now = driver->callbacks->now_ms(driver->context);
    if (peer->offered_ms != 0 && now - peer->offered_ms < DRIVER_SNAPSHOT_OFFER_MS) {
        return;
    }
    peer->offered_ms = now;
    struct send_request *send = send_request_new(driver, peer->id, 0);
    if (send == NULL) {
        return;
    }
    send->message = (struct raft_message){.type = RAFT_INSTALL_SNAPSHOT, .server_id = peer->id};
    send->message.install_snapshot.term = driver->raft.current_term;
    /* Copy the address, since a change of the configuration may free libraft's string. */
    send->address = strdup(server->address);
    if (send->address == NULL ||
        driver->io->snapshot_get(driver->io, &send->get, offer_loaded) != 0) {
        send_request_free(send);
    }
}

/* ---- Sending entries, heartbeats and results ---- */

static bool has_room(const struct driver *driver, const struct driver_peer *peer)
{
    if (peer->queued >= QUEUED_ENTRIES_MAX || peer->queued_bytes > QUEUED_BYTES_MAX) {
        return false;
    }
    if (peer->queued_bytes <= QUEUED_BYTES_MAX_OBSERVER) {
        return true;
    }
    const struct raft_server *server = driver_server_find(driver, peer->id);
    return server != NULL && server->role == RAFT_VOTER;
}

static void heartbeat_send(struct driver *driver, struct driver_peer *peer,
                           struct raft_message message)
{
    struct raft_append_entries *append = &message.append_entries;
    append->n_entries = 0;
    if (!driver_flight_overtake(peer, append)) {
        driver_gather_sent(peer, append);
    }
    peer->beat_ms = driver->callbacks->now_ms(driver->context);
    driver_send_plain(driver, &message);
}

/* Sends the first entries of *rest in one message, and removes them from *rest. Returns their size,
 * or 0 if nothing was sent. */
static size_t part_send(struct driver *driver, struct driver_peer *peer, struct raft_message *rest,
                        size_t bytes_max)
{
    struct raft_append_entries *append = &rest->append_entries;
    const unsigned n_max = append->n_entries;
    if (!array_reserve(&driver->message_entries, &driver->message_entries_capacity, n_max)) {
        return 0;
    }
    struct send_request *send = send_request_new(driver, peer->id, n_max);
    if (send == NULL) {
        return 0;
    }
    const unsigned n = fill(driver, send, append->prev_log_index + 1, n_max, bytes_max);
    if (n == 0) {
        send_request_free(send);
        offer_snapshot(driver, peer); /* libraft wrongly believes that the entries are available */
        return 0;
    }
    const size_t bytes = send->bytes;
    const struct driver_position last = {append->prev_log_index + n,
                                         driver->message_entries[n - 1].term};
    send->flight = peer->flight.number;
    send->last = last;
    peer->queued_bytes += bytes;
    driver_flight_sent(&peer->flight, last);
    append->entries = driver->message_entries; /* The array is read only during the send call */
    append->n_entries = n;
    if (pass_to_network(send, rest) != 0) {
        send_request_free(send); /* Treat the message as lost in the network */
    }
    driver_gather_sent(peer, append);
    append->n_entries = n_max - n;
    append->prev_log_index = last.index;
    append->prev_log_term = last.term;
    return bytes;
}

/* Sends the message's entries that are not in flight yet, as far as they fit into `bytes_max` and
 * the peer's queue. The rest follows with a later message from libraft. Sets *ret_upto to the last
 * entry sent, and *ret_bytes to the size sent.
 *
 * It sends a heartbeat if no entries were sent. It also sends a due heartbeat while entries wait in
 * the queue, because libraft counts those entries as a heartbeat.
 */
static void send_entries(struct driver *driver, struct driver_peer *peer,
                         const struct raft_message *message, size_t bytes_max, raft_index *ret_upto,
                         size_t *ret_bytes)
{
    const uint64_t now = driver->callbacks->now_ms(driver->context);
    struct raft_message rest = *message;
    driver_flight_trim(driver, peer, &rest);
    if (peer->queued_bytes == 0) {
        peer->beat_ms = now;
    }
    size_t bytes = 0, part = 1;
    while (part > 0 && rest.append_entries.n_entries > 0 && bytes < bytes_max &&
           has_room(driver, peer)) {
        part = part_send(driver, peer, &rest, bytes_max - bytes);
        bytes += part;
    }
    if (bytes == 0 || now >= peer->beat_ms + driver->raft.heartbeat_timeout) {
        heartbeat_send(driver, peer, rest);
    }
    *ret_upto = rest.append_entries.prev_log_index;
    *ret_bytes = bytes;
}

/* Returns whether libraft only guesses where the peer's log matches, and would send many bytes on
 * that guess. After a rejection it tries one index after the other, each time with all later
 * entries. */
static bool is_costly_guess(struct driver *driver, const struct driver_peer *peer,
                            raft_index previous)
{
    raft_index match = 0;
    return peer->flight.is_doubted && !peer->flight.is_alive &&
           raft_match_index(&driver->raft, peer->id, &match) == 0 && match < previous &&
           lags(driver, previous, GUESS_BYTES_MAX);
}

void driver_send_entries(struct driver *driver, const struct raft_message *message)
{
    /* Entries that batching.c has held back must not outlast the leadership. */
    assert(driver->raft.state == RAFT_LEADER);
    assert(message->append_entries.term == driver->raft.current_term);
    struct driver_peer *peer = driver_peer(driver, message->server_id);
    if (peer == NULL) {
        return;
    }
    raft_index match = 0;
    raft_index upto = 0;
    size_t bytes = 0;
    if (!is_paced(driver, peer, &match)) {
        if (is_costly_guess(driver, peer, message->append_entries.prev_log_index)) {
            heartbeat_send(driver, peer, *message);
        } else {
            send_entries(driver, peer, message, SIZE_MAX, &upto, &bytes);
        }
        return;
    }
    struct raft_message paced = *message;
    size_t bytes_max = SIZE_MAX;
    if (!catch_up_rate(driver, peer, match, &paced.append_entries, &bytes_max)) {
        return;
    }
    send_entries(driver, peer, &paced, bytes_max, &upto, &bytes);
    catch_up_rate_sent(&driver->catch_up_rate, bytes);
    peer->paced_upto = upto;
    peer->paced_ms = driver->callbacks->now_ms(driver->context);
}

/* Handles the response of a peer to which libraft wants to send a snapshot. The snapshot is offered
 * only if the response shows that this log lacks entries that the peer needs. Otherwise the peer
 * gets entries.
 *
 * libraft itself would send the snapshot without asking where the peer's log ends, although the
 * peer may have received the state a moment ago. libraft also ignores the peer's responses if its
 * own snapshot has changed since. The responses keep coming, because libraft still sends
 * heartbeats.
 */
void driver_answered(struct driver *driver, raft_id id,
                     const struct raft_append_entries_result *result)
{
    struct driver_peer *peer = driver_peer(driver, id);
    const struct raft_server *server = driver_server_find(driver, id);
    if (peer == NULL || server == NULL || !driver_is_leader(driver) ||
        result->term != driver->raft.current_term) {
        return;
    }
    if (result->rejected == 0) {
        peer->snapshot_due = false;
        peer->told_last = 0;
    }
    if (!peer->snapshot_due) {
        return;
    }
    /* Keep the lowest index that the peer reports, as long as this log has it. A peer with
     * conflicting entries reports one index less each time that the leader steps back. But the peer
     * also rejects the messages that follow, and then reports the end of its log again, which would
     * undo the progress. */
    if (result->last_log_index < peer->told_last || !is_sendable(driver, peer->told_last)) {
        peer->told_last = result->last_log_index;
    }
    raft_index match = 0;
    if (!is_paced(driver, peer, &match)) {
        if (!is_sendable(driver, match)) {
            offer_snapshot(driver, peer);
        }
        return;
    }
    struct raft_message message = {.type = RAFT_APPEND_ENTRIES,
                                   .server_id = id,
                                   .server_address = server->address,
                                   .append_entries = {.term = driver->raft.current_term,
                                                      .leader_commit = driver->raft.commit_index}};
    driver_send_entries(driver, &message);
}

/* Sends a vote result, and corrects the term of a refused pre-vote. libraft answers in the
 * requested term, even if it refuses because its own term is newer. A candidate that learns the
 * newer term nowhere else would ask for ever. */
static void send_vote_result(struct driver *driver, const struct raft_message *message)
{
    struct raft_message told = *message;
    struct raft_request_vote_result *result = &told.request_vote_result;
    if (result->pre_vote && !result->vote_granted && result->term < driver->raft.current_term) {
        result->term = driver->raft.current_term;
    }
    driver_send_plain(driver, &told);
}

/* Sends an AppendEntries result, unless the same success was sent a moment ago. Each message that
 * only announces a commit would cause such a duplicate. */
static void send_append_result(struct driver *driver, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    /* A success acknowledges only durable entries. */
    assert(result->rejected != 0 || result->last_log_index <= driver->raft.last_stored);
    /* Drop a result for server 0, which libraft sends if the driver has made it forget the leader.
     */
    struct driver_peer *peer = NULL;
    if (message->server_id != 0) {
        peer = driver_peer(driver, message->server_id);
    }
    const uint64_t now = driver->callbacks->now_ms(driver->context);
    if (peer == NULL ||
        (result->rejected == 0 && peer->result.rejected == 0 && result->term == peer->result.term &&
         result->last_log_index == peer->result.last_log_index &&
         result->capacity == peer->result.capacity &&
         now < peer->result_ms + driver->raft.heartbeat_timeout / 8)) {
        return;
    }
    if (result->rejected < DRIVER_NONCE_BASE) {
        peer->result = *result;
        peer->result_ms = now;
    }
    struct raft_message told = *message;
    driver_pressure_add(driver, &told.append_entries_result);
    driver_send_plain(driver, &told);
}

/* Asserts that libraft's AppendEntries lies within the log, and after all entries that the peer has
 * acknowledged: its match index is below its next index. receive.c drops the rejections that would
 * make libraft go further back. */
static void progress_check(const struct driver *driver, const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    raft_index match = 0;
    (void)raft_match_index(&driver->raft, message->server_id, &match);
    assert(match <= append->prev_log_index);
    assert(append->prev_log_index + append->n_entries <= driver->log.last);
}

void driver_send(struct driver *driver, const struct raft_message *message)
{
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        progress_check(driver, message);
        driver->last_append_ms = driver->callbacks->now_ms(driver->context);
        driver_gather(driver, message);
        break;
    case RAFT_INSTALL_SNAPSHOT:
        if (driver_peer(driver, message->server_id) != NULL) {
            driver_peer(driver, message->server_id)->snapshot_due = true;
        }
        break;
    case RAFT_APPEND_ENTRIES_RESULT:
        send_append_result(driver, message);
        break;
    case RAFT_REQUEST_VOTE:
        driver_failover_sent(driver, message);
        driver_send_plain(driver, message);
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        driver_failover_sent(driver, message);
        send_vote_result(driver, message);
        break;
    default:
        driver_send_plain(driver, message);
    }
}
