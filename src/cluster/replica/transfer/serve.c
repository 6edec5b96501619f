/* Sends the state to a node that lacks it. transfer.h has the protocol. Each transfer has a slot in
 * replica->servings.
 *
 * 1. The Raft loop accepts the connection, records from which index on the log must be kept, and
 *    starts a thread.
 * 2. The thread takes a checkpoint: a snapshot of the engine.
 * 3. It asks the loop for the manifest with the matching term and configuration, because only the
 *    loop may use libraft.
 * 4. It sends the manifest and the checkpoint.
 * 5. The log is kept for a while longer. The receiver has to restart, and then needs the entries
 *    written during the transfer.
 *
 * Failure: if the connection breaks, the thread keeps the checkpoint and waits. The loop hands it
 * the receiver's next connection. The transfer is given up if the open checkpoint would fill the
 * SSD.
 */
#include "cluster/replica/transfer/transfer.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "cluster/peer/window.h"
#include "cluster/peer/wire.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/history/eraser.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/manifest.h"
#include "cluster/replica/truncate.h"
#include "runtime/log.h"

#include "tiers/checkpoint.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/* How long the log is kept after a transfer while the receiver confirms no further entries. */
#define HOLD_MS_MAX     60000
#define WINDOW_PAUSE_NS 1000000
#define RETURN_PAUSE_NS 20000000
/* Error code for a broken or cancelled connection, chosen not to collide with the TIERS_ codes. */
#define SINK_BROKEN -1000
/* Retries of taking a checkpoint while the engine repairs damage. In total they stay far below the
 * receiver's timeout. */
#define BUSY_PAUSE_MS  100
#define BUSY_TRIES_MAX 50
/* How often a waiting transfer checks whether its open checkpoint is about to fill the SSD and
 * block writes. */
#define LOOK_MS 100
/* Penalty that is added to sending.waited_ms when the receiver reconnects without having made
 * progress. This limits the number of such reconnects. */
#define FRUITLESS_MS 30000

/* The private state of a sending thread. */
struct sending {
    struct transfer_serving *serving;
    struct tiers_checkpoint *checkpoint;
    uint64_t looked_ms;
    uint64_t sent_bytes;
    /* The stream offset at which the current connection began, and the highest such offset so far.
     */
    uint64_t offset, offset_most;
    uint64_t waited_ms; /* Time spent waiting for the receiver since it last made progress */
    /* The transfer is being resumed, and the engine is still skipping the checkpoint's bytes before
     * `offset`. */
    bool is_skipping;

    /* Flow control. These fields are reset for each connection. */
    struct window window;
    size_t queued_bytes; /* Sent, and not known to have arrived */
};

/* ---- The thread that sends the state ---- */

/* Sleeps for `ns`. Returns 0, SINK_BROKEN if the transfer is cancelled, or TIERS_NO_SPACE if its
 * checkpoint is about to fill the SSD. */
static int sending_pause(struct sending *sending, long ns)
{
    nanosleep(&(struct timespec){.tv_nsec = ns}, NULL);
    if (sending->serving->thread.stopping) {
        return SINK_BROKEN;
    }
    if (clock_now_ms() - sending->looked_ms < LOOK_MS) {
        return 0;
    }
    sending->looked_ms = clock_now_ms();
    return tiers_checkpoint_is_in_the_way(sending->checkpoint) ? TIERS_NO_SPACE : 0;
}

/* Begins the time over which the rate is averaged. */
static void throttle_reset(struct transfer_serving *serving)
{
    rate_init(&serving->rate, serving->replica->options.transfer_bytes_per_second_max,
              RATE_SAVES_ALL, clock_now_ms());
}

/* Waits until the average rate is within the limit. */
static int throttle(struct sending *sending, size_t n)
{
    struct transfer_serving *serving = sending->serving;
    int error = 0;
    sending->sent_bytes += n;
    rate_pay(&serving->rate, n);
    while (error == 0 && !serving->has_next) {
        const uint64_t ahead_ms = rate_wait_ms(&serving->rate, clock_now_ms());
        if (ahead_ms < 5) {
            break;
        }
        error = sending_pause(sending, 1000000L * (long)(ahead_ms < LOOK_MS ? ahead_ms : LOOK_MS));
    }
    return error;
}

/* Returns how many bytes may be sent now. The bytes that TCP has not acknowledged are limited,
 * because on a slow link heartbeats would otherwise queue behind the state. Returns SIZE_MAX if the
 * socket has failed, so that the next send reports the error. */
static size_t window_room(struct sending *sending)
{
    const struct transfer_serving *serving = sending->serving;
    struct tcp_info info;
    socklen_t size = sizeof(info);
    int queued;
    if (getsockopt(serving->link.fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
        info.tcpi_state != TCP_ESTABLISHED || ioctl(serving->link.fd, SIOCOUTQ, &queued) != 0) {
        return SIZE_MAX;
    }
    const uint64_t now_ms = clock_now_ms();
    if ((size_t)queued < sending->queued_bytes) {
        window_arrived(&sending->window, sending->queued_bytes - (size_t)queued,
                       info.tcpi_rtt / 1000, now_ms);
    }
    sending->queued_bytes = (size_t)queued;
    const size_t most = window_bytes(&sending->window, now_ms);
    return sending->queued_bytes <= most - most / 4 ? most - sending->queued_bytes : 0;
}

static int bytes_send(struct sending *sending, const void *bytes, size_t n)
{
    struct transfer_serving *serving = sending->serving;
    for (size_t at = 0; at < n;) {
        const size_t room = window_room(sending), part = n - at < room ? n - at : room;
        if (serving->thread.stopping ||
            link_send(&serving->link, (const char *)bytes + at, part) != 0) {
            return SINK_BROKEN;
        }
        if (part == 0) {
            const int error = sending_pause(sending, WINDOW_PAUSE_NS);
            if (error != 0) {
                return error;
            }
        }
        sending->queued_bytes += part;
        at += part;
    }
    return throttle(sending, n);
}

/* Starts a connection's stream: resets the flow control, and sends the ticket (the checkpoint's id
 * for resuming, if any) and the manifest. */
static int head_send(struct sending *sending)
{
    const struct transfer_serving *serving = sending->serving;
    unsigned char head[16];
    const size_t from = serving->ticket != 0 ? 0 : 12;
    bytes_little_endian_put(head, TRANSFER_TICKET_MAGIC, 4);
    bytes_little_endian_put(head + 4, serving->ticket, 8);
    bytes_little_endian_put(head + 12, serving->manifest_bytes, 4);
    throttle_reset(sending->serving);
    sending->queued_bytes = 0;
    sending->window = (struct window){0};
    const int error = bytes_send(sending, head + from, sizeof(head) - from);
    if (error != 0) {
        return error;
    }
    return bytes_send(sending, serving->manifest, serving->manifest_bytes);
}

/* Switches to the receiver's new connection, if there is one, and returns whether it did. Without
 * `may_move`, it switches only if that connection resumes at the current offset. */
static bool link_switch(struct sending *sending, bool may_move)
{
    struct transfer_serving *serving = sending->serving;
    thread_lock(&serving->thread);
    const bool switches =
        serving->has_next && (may_move || serving->next_offset == sending->offset);
    if (switches) {
        link_close(&serving->link);
        serving->link = serving->next_link;
        serving->next_link = (struct link){.fd = -1};
        serving->has_next = false;
        sending->offset = serving->next_offset;
    }
    thread_unlock(&serving->thread);
    return switches;
}

/* The engine's callback that sends the next bytes of the checkpoint. `n` is 0 while the engine
 * skips to the offset at which the stream resumes.
 *
 * Skipping a large index may take longer than the receiver's timeout. So a reconnect for the same
 * offset is accepted here, without starting the skip again.
 */
static int stream_write(void *context, const void *bytes, size_t n)
{
    struct sending *sending = context;
    const struct transfer_serving *serving = sending->serving;
    if (sending->is_skipping && link_switch(sending, false)) {
        const int error = head_send(sending);
        if (error != 0) {
            return error;
        }
    }
    if (serving->has_next || serving->thread.stopping) {
        return SINK_BROKEN;
    }
    if (sending->is_skipping) {
        throttle_reset(sending->serving);
        sending->is_skipping = n == 0;
    }
    if (n == 0) {
        return 0;
    }
    return bytes_send(sending, bytes, n);
}

static bool has_waited_enough(const struct sending *sending, bool is_sent)
{
    return sending->waited_ms >=
           (is_sent || sending->serving->is_hurried ? HOLD_MS_MAX : TRANSFER_KEEP_MS);
}

/* Waits for the receiver to reconnect, and returns true if the sending should resume. Returns false
 * if the receiver releases the checkpoint, or the wait is given up. The wait is needed even if the
 * whole stream was sent (`is_sent`), because it may not have arrived. */
static bool receiver_await(struct sending *sending, bool is_sent)
{
    struct transfer_serving *serving = sending->serving;
    const uint64_t offset_before = sending->offset;
    if (!is_sent) {
        shutdown(serving->link.fd, SHUT_WR);
    }
    for (char release; !link_switch(sending, true);) {
        const uint64_t before_ms = clock_now_ms();
        if (recv(serving->link.fd, &release, 1, MSG_DONTWAIT) > 0) {
            return false;
        }
        if (has_waited_enough(sending, is_sent) || sending_pause(sending, RETURN_PAUSE_NS) != 0) {
            serving->is_abandoned = !is_sent;
            return false;
        }
        sending->waited_ms += clock_now_ms() - before_ms;
    }
    if (sending->offset > sending->offset_most) {
        sending->offset_most = sending->offset;
        sending->waited_ms = 0;
    } else if (sending->offset <= offset_before) {
        sending->waited_ms += FRUITLESS_MS;
    }
    return !has_waited_enough(sending, false);
}

/* Asks the Raft loop for the manifest of `index`, and waits for it. Returns false if the loop
 * cannot build one, or the transfer is cancelled. */
static bool manifest_ask(struct transfer_serving *serving, raft_index index)
{
    thread_lock(&serving->thread);
    serving->asked = index;
    thread_unlock(&serving->thread);
    replica_loop_wake(serving->replica);
    thread_lock(&serving->thread);
    while (serving->asked != 0 && !serving->thread.stopping) {
        thread_wait(&serving->thread, NULL);
    }
    bool known = serving->asked == 0 && serving->manifest != NULL;
    thread_unlock(&serving->thread);
    return known;
}

static const char *failure_of(int error)
{
    switch (error) {
    case 0:
        return NULL;
    case SINK_BROKEN:
        return "the connection broke";
    case TIERS_BUSY:
        return "some values need a repair or another form, and the receiver will ask again";
    case TIERS_NO_SPACE:
        return "the transfer was given up, because it would fill this node's SSD and stop writes";
    default:
        return tiers_strerror(error);
    }
}

static void outcome_log(const struct sending *sending, const char *failure)
{
    const uint64_t peer = sending->serving->peer;
    if (failure == NULL) {
        log_info("state sent", LOG_HEX("raft_id", peer), LOG_U64("bytes", sending->sent_bytes));
    } else {
        log_warning("state not sent", LOG_HEX("raft_id", peer), LOG_TEXT("reason", failure),
                    LOG_U64("bytes", sending->sent_bytes));
    }
}

/* Sends the manifest and the checkpoint, and resumes each time that the receiver reconnects. */
static void state_send(struct sending *sending)
{
    struct transfer_serving *serving = sending->serving;
    struct tiers_position position;
    tiers_checkpoint_position(sending->checkpoint, &position);
    if (!manifest_ask(serving, position.index)) {
        outcome_log(sending, "the log no longer has the entries that follow the stored state");
        return;
    }
    tiers_checkpoint_allow_lost(sending->checkpoint);
    int error;
    do {
        sending->is_skipping = true;
        error = head_send(sending);
        if (error == 0) {
            error = tiers_checkpoint_write_from(sending->checkpoint, sending->offset, stream_write,
                                                sending);
        }
        outcome_log(sending, failure_of(error));
    } while (serving->ticket != 0 && (error == 0 || error == SINK_BROKEN) &&
             receiver_await(sending, error == 0));
    if (serving->is_abandoned) {
        log_info("state transfer given up", LOG_HEX("raft_id", serving->peer));
    }
}

static int checkpoint_take(struct transfer_serving *serving,
                           struct tiers_checkpoint **ret_checkpoint)
{
    struct tiers *tiers = serving->replica->tiers;
    for (unsigned tries = 1;; tries++) {
        /* Flush first: the manifest names the cluster's current id, so the checkpoint must contain
         * that id too. */
        int error = tiers_flush(tiers);
        if (error == 0) {
            error = tiers_checkpoint_open(tiers, ret_checkpoint);
        }
        if (error != TIERS_BUSY || tries == BUSY_TRIES_MAX ||
            !thread_pause(&serving->thread, BUSY_PAUSE_MS)) {
            return error;
        }
    }
}

static void serving_run(void *argument)
{
    struct transfer_serving *serving = argument;
    struct sending sending = {.serving = serving};
    const int error = checkpoint_take(serving, &sending.checkpoint);
    if (error == 0) {
        state_send(&sending);
        tiers_checkpoint_close(sending.checkpoint);
    } else {
        outcome_log(&sending, failure_of(error));
    }
    atomic_store(&serving->ended, true);
    replica_loop_wake(serving->replica);
}

/* ---- On the Raft loop: accepting transfers, building manifests and keeping the log ---- */

static void serving_cancel(struct transfer_serving *serving)
{
    thread_ask_to_stop(&serving->thread);
    thread_lock(&serving->thread);
    shutdown(serving->link.fd, SHUT_RDWR);
    thread_unlock(&serving->thread);
}

static void serving_join(struct transfer_serving *serving)
{
    thread_join(&serving->thread);
    link_close(&serving->link);
    link_close(&serving->next_link);
}

/* Hands the receiver's new connection to the sending thread. Shuts down the old connection, which
 * may still look alive on this side. */
static void serving_resume(struct transfer_serving *serving, uint64_t offset, int fd)
{
    transfer_socket_configure(fd);
    thread_lock(&serving->thread);
    shutdown(serving->link.fd, SHUT_RDWR);
    link_close(&serving->next_link);
    serving->next_link =
        (struct link){.fd = fd, .channel = wire_channel_take(serving->replica->wire)};
    serving->next_offset = offset;
    serving->has_next = true;
    thread_unlock(&serving->thread);
}

/* Returns the peer's slot, or else a free one. If all are in use, returns NULL, and shortens the
 * time for which the running transfers wait for disconnected receivers. */
static struct transfer_serving *slot_for(struct replica *replica, uint64_t peer)
{
    for (size_t i = 0; i < TRANSFERS_MAX; i++) {
        if (replica->servings[i].used && replica->servings[i].peer == peer) {
            return &replica->servings[i];
        }
    }
    for (size_t i = 0; i < TRANSFERS_MAX; i++) {
        if (!replica->servings[i].used) {
            return &replica->servings[i];
        }
    }
    for (size_t i = 0; i < TRANSFERS_MAX; i++) {
        replica->servings[i].wanted_until_ms = replica_now_ms(replica) + HOLD_MS_MAX;
    }
    return NULL;
}

static void slot_free(struct transfer_serving *serving)
{
    free(serving->manifest);
    memset(serving, 0, sizeof(*serving));
}

/* Whether this node's state is trustworthy enough to be sent.
 *
 * A follower must first get a read index, because that exchange compares its state with the
 * leader's. If no leader is known, the follower sends anyway: no comparison is possible, and the
 * election may need the node that asks.
 */
static bool may_send(const struct replica *replica)
{
    return agreement_allows_copy(replica) && !tiers_index_is_damaged(replica->tiers) &&
           (driver_is_leader(&replica->driver) || leadership_leader(replica) == 0 ||
            atomic_load(&replica->catch_up->current_ms) != 0);
}

void transfer_serve(struct replica *replica, const struct preamble *preamble, int fd)
{
    struct transfer_serving *serving = slot_for(replica, preamble->source);
    if (serving == NULL || !may_send(replica) ||
        driver_server_find(&replica->driver, preamble->source) == NULL) {
        close(fd);
        return;
    }
    if (serving->thread.started && serving->ticket != 0 && serving->ticket == preamble->ticket) {
        serving_resume(serving, preamble->offset, fd);
        return;
    }
    if (serving->thread.started) {
        /* The peer wants to start from scratch. Cancel its old transfer; the peer will ask again.
         */
        serving_cancel(serving);
        close(fd);
        return;
    }
    if (serving->used) {
        slot_free(serving);
    }
    if (preamble->can_resume && getrandom(&serving->ticket, 8, GRND_NONBLOCK) != 8) {
        serving->ticket = 0;
    }
    serving->has_led = driver_is_leader(&replica->driver);
    serving->next_link.fd = -1;
    serving->used = true;
    serving->replica = replica;
    serving->peer = preamble->source;
    serving->link = (struct link){.fd = fd, .channel = wire_channel_take(replica->wire)};
    /* Keep the log from the durable index on. The checkpoint will contain at least everything up to
     * there. */
    serving->hold = atomic_load(&replica->truncation->durable_index);
    transfer_socket_configure(fd);
    log_info("state is being sent", LOG_HEX("raft_id", serving->peer),
             LOG_TEXT("address", preamble->address),
             LOG_TEXT("tls", serving->link.channel != NULL ? "yes" : "no"));
    if (thread_start(&serving->thread, "transfer", serving_run, serving) != 0) {
        link_close(&serving->link);
        slot_free(serving);
    }
}

/* Returns the term of the applied entry `index`, or 0 if it is not known.
 *
 * After a restart, the state may contain entries that libraft does not yet know to be committed, or
 * the log may begin right after the state. The term is wanted even then, because another node may
 * need this state before anything can be committed. But a crash may have left different entries at
 * these indexes in a follower's log. So such entries are trusted only if that log ends in the
 * current term.
 */
static raft_term term_of(struct driver *driver, raft_index index)
{
    const struct log_cache *log = &driver->log;
    if (index == driver->snapshot_index) {
        return driver->snapshot_term;
    }
    return log_cache_has(log, index) &&
                   (index <= driver->committed_seen || driver_is_leader(driver) ||
                    log_cache_at(log, log->last)->term == driver->raft.current_term)
               ? log_cache_at(log, index)->term
               : 0;
}

/* Returns the encoded manifest for a state at `index`; the caller frees it. Returns NULL if the log
 * does not have that index, or if memory runs out. */
static void *manifest_for(struct replica *replica, raft_index index, size_t *ret_bytes)
{
    struct driver *driver = &replica->driver;
    struct manifest manifest = {.cluster_id = state_cluster_id(replica->state),
                                .index = index,
                                .term = term_of(driver, index),
                                .configuration_index = index};
    if (index == 0 || index > driver->applied || (manifest.term == 0 && driver_is_leader(driver))) {
        return NULL;
    }
    int rv;
    if (manifest.term == 0) {
        /* Without a term the receiver keeps its log as it is, and any configuration will do. */
        rv = driver_configuration_copy(&driver->raft.configuration, &manifest.configuration);
    } else {
        rv = driver_configuration_applied(driver, index, &manifest.configuration,
                                          &manifest.configuration_index);
    }
    if (rv != 0) {
        return NULL;
    }
    /* Cap the configuration's index at the state's. A newer configuration is safe to send: it is
     * committed, and the receiver will get its entry again. */
    if (manifest.configuration_index > index) {
        manifest.configuration_index = index;
    }
    void *bytes = NULL;
    if (manifest_encode(&manifest, &bytes, ret_bytes) != 0) {
        bytes = NULL;
    }
    raft_configuration_close(&manifest.configuration);
    return bytes;
}

static void manifest_answer(struct replica *replica, struct transfer_serving *serving)
{
    thread_lock(&serving->thread);
    if (serving->asked != 0) {
        serving->hold = serving->asked;
        serving->manifest = manifest_for(replica, serving->asked, &serving->manifest_bytes);
        serving->asked = 0;
        thread_notify(&serving->thread);
    }
    thread_unlock(&serving->thread);
}

/* Whether the transfer should wait only briefly for a disconnected receiver. This is so if an
 * erasure (the removal of deleted data from the disks) is pending, if another node waits for a
 * slot, or if the receiver is unlikely to come back. */
static bool is_hurried(struct replica *replica, const struct transfer_serving *serving)
{
    return replica->eraser->logged != replica->eraser->last ||
           replica_now_ms(replica) < serving->wanted_until_ms ||
           (serving->has_led && !driver_is_leader(&replica->driver)) ||
           driver_server_find(&replica->driver, serving->peer) == NULL;
}

void transfer_serve_poll(struct replica *replica)
{
    for (size_t i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer_serving *serving = &replica->servings[i];
        if (!serving->thread.started) {
            continue;
        }
        manifest_answer(replica, serving);
        serving->is_hurried = is_hurried(replica, serving);
        if (!atomic_load(&serving->ended)) {
            continue;
        }
        serving_join(serving);
        serving->hold_until_ms =
            replica_now_ms(replica) + (serving->is_abandoned ? 0 : HOLD_MS_MAX);
    }
}

/* Whether the log need no longer be kept for the receiver of a finished transfer. It is kept until
 * the receiver has confirmed all entries that this node's engine holds durably. The wait also ends
 * if the receiver is removed or makes no progress for a while, or if this node does not lead. */
static bool hold_is_over(struct replica *replica, struct transfer_serving *serving)
{
    raft_index match = 0;
    if (!driver_is_leader(&replica->driver) ||
        raft_match_index(&replica->driver.raft, serving->peer, &match) != 0) {
        return true;
    }
    uint64_t now = replica_now_ms(replica);
    if (match > serving->hold) {
        serving->hold = match;
        serving->hold_until_ms = now + HOLD_MS_MAX;
    }
    return now >= serving->hold_until_ms ||
           match >= atomic_load(&replica->truncation->durable_index);
}

raft_index transfer_serve_hold(struct replica *replica)
{
    raft_index least = UINT64_MAX;
    for (size_t i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer_serving *serving = &replica->servings[i];
        if (!serving->used) {
            continue;
        }
        if (!serving->thread.started && hold_is_over(replica, serving)) {
            slot_free(serving);
        } else if (serving->hold < least) {
            least = serving->hold;
        }
    }
    return least;
}

void transfer_serve_cancel(struct replica *replica)
{
    for (size_t i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer_serving *serving = &replica->servings[i];
        if (serving->thread.started) {
            serving_cancel(serving);
        }
    }
}

void transfer_serve_stop(struct replica *replica)
{
    transfer_serve_cancel(replica);
    for (size_t i = 0; i < TRANSFERS_MAX; i++) {
        struct transfer_serving *serving = &replica->servings[i];
        if (serving->thread.started) {
            serving_join(serving);
        }
        if (serving->used) {
            slot_free(serving);
        }
    }
}
