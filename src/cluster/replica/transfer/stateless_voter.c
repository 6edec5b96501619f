/* Runs Raft for a node that has no usable state, with an event loop of its own: see
 * stateless_voter.h. Between stateless_voter_start and stateless_voter_stop, all code runs on the
 * voter's thread. */
#include "cluster/replica/transfer/stateless_voter.h"

#include "base/clock.h"
#include "base/disk.h"
#include "base/thread.h"
#include "cluster/peer/messages.h"
#include "cluster/peer/wire.h"
#include "cluster/raft/backend.h"
#include "cluster/raft/driver/driver.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/members/admission.h"
#include "cluster/replica/members/wrong_data.h"
#include "cluster/replica/messages/transport.h"
#include "cluster/replica/truncate.h"
#include "runtime/log.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>

#define REASON_BYTES 512

struct stateless_voter {
    const struct replica_options *options;
    const struct identity *identity;
    uint64_t base;
    bool has_refused; /* The voter has refused an entry, and has logged the warning */
    struct thread thread;
    uv_loop_t loop;
    uv_async_t stop;
    uv_timer_t timer;
    uv_prepare_t turn;
    enum { OPEN_NOTHING, OPEN_BACKEND, OPEN_DRIVER } open;
    struct backend backend;
    struct driver driver;
    struct wire *wire;
    /* Buffer for answers to the leader's questions about the clock. Empty between two messages. */
};

/* ---- Callbacks of the Raft driver, which runs libraft ---- */

static int message_send(void *context, const struct raft_message *message, driver_sent done,
                        void *owner)
{
    return wire_send(((struct stateless_voter *)context)->wire, message, done, owner);
}

static uint64_t now_ms(void *context)
{
    return uv_now(&((struct stateless_voter *)context)->loop);
}

static uint64_t clock_ms(void *)
{
    return clock_now_ms();
}

static void timer_fired(uv_timer_t *timer)
{
    driver_timeout(&((struct stateless_voter *)timer->loop->data)->driver);
}

static void set_timer(void *context, uint64_t at_ms)
{
    struct stateless_voter *voter = context;
    const uint64_t now = now_ms(voter);
    uv_timer_start(&voter->timer, timer_fired, at_ms > now ? at_ms - now : 0, 0);
}

/* Whether the log has room for another entry, in memory and on disk. Logs a warning at the first
 * refusal.
 *
 * The memory limit is twice that of an ordinary follower, because the log may already have been at
 * that limit when the state became unusable. No entry may use the last disk_free_bytes_min bytes of
 * the disk. Not even a delete may, because it frees no space on a node without a state.
 */
static bool log_takes(void *context, size_t held_bytes, const struct raft_buffer *payload, bool)
{
    struct stateless_voter *voter = context;
    const struct replica_options *options = voter->options;
    struct statvfs fs;
    const bool is_long = held_bytes > 2 * truncate_follower_bytes_max(options);
    const bool takes = !is_long && backend_trouble(&voter->backend, now_ms(voter)) == 0 &&
                       (statvfs(options->directory, &fs) != 0 ||
                        disk_free_bytes(&fs) >= options->disk_free_bytes_min + payload->len);
    if (!takes && !voter->has_refused) {
        log_warning(
            "this node only votes until it has a new state: writes need a majority without it",
            LOG_TEXT("reason", is_long ? "its log is at the limit that follows from log_cache_bytes"
                                       : "the disk of its log is short of space"));
    }
    voter->has_refused |= !takes;
    return takes;
}

static int vote_store(void *context, raft_term term, raft_id vote)
{
    return backend_vote_store(&((struct stateless_voter *)context)->backend, term, vote);
}

/* Logs that the node cannot vote. The download of a new state (rebuild.h) goes on. If the cause
 * persists, the node meets it again when it starts with the new state. */
static void failed(void *, const char *reason)
{
    log_error("this node does not vote until it has a new state", LOG_TEXT("reason", reason));
}

static bool never(void *)
{
    return false;
}

static void state_changed(void *)
{
}

/* Ignores the leader's offer of a snapshot, because rebuild.c downloads a new state anyway. */
static void snapshot_offered(void *, raft_index)
{
}

/* `may_stand` is always false, so the voter never stands for election. */
static const struct driver_callbacks driver_callbacks = {.send = message_send,
                                                         .now_ms = now_ms,
                                                         .clock_ms = clock_ms,
                                                         .set_timer = set_timer,
                                                         .may_stand = never,
                                                         .log_takes = log_takes,
                                                         .vote_store = vote_store,
                                                         .state_changed = state_changed,
                                                         .snapshot_offered = snapshot_offered,
                                                         .failed = failed};

/* ---- Called by the network layer (peer/wire.h) ---- */

static bool admit(void *context, const struct preamble *preamble)
{
    struct stateless_voter *voter = context;
    const struct replica_options *options = voter->options;
    char reason[ADMISSION_REASON_BYTES];
    /* Stop the node if its data directory is an old copy that lacks entries which it has
     * acknowledged. A new state does not fix that: it may come from a member that lacks the same
     * entries. */
    if (!voter->driver.failed &&
        admission_finds_old_copy(options, voter->identity, &voter->driver, preamble, reason)) {
        wrong_data_note(options, reason);
        options->on_failed(options->context, reason);
        driver_fail(&voter->driver, "its data directory is too old");
    }
    return !voter->driver.failed && preamble->kind != PREAMBLE_STATE &&
           admission_refusal(voter->identity, &voter->driver, preamble) == NULL;
}

/* Fills the preamble of an outgoing connection. The cluster's id is enough: this voter only
 * answers, and the peer that asks has already checked the voter's incarnation (the id of its data
 * directory). */
static void introduce(void *context, raft_id, struct preamble *preamble)
{
    preamble->cluster_id = ((struct stateless_voter *)context)->identity->cluster_id;
}

/* Passes Raft's messages to the driver, answers questions about the clock, and drops all other
 * messages.
 *
 * The driver must not see a batch of messages that are not Raft's own (cluster/replica/messages/transport.h): it
 * would reject the batch as an outdated message. Nor
 * must it see TimeoutNow, which would make libraft stand for election.
 */
static void received(void *context, struct raft_message *message)
{
    struct stateless_voter *voter = context;
    const enum messages_kind kind = messages_kind(message);
    if (kind == MESSAGES_NONE && message->type != RAFT_TIMEOUT_NOW) {
        driver_receive(&voter->driver, message);
        return;
    }
    if (kind == MESSAGES_CLOCK) { /* A new leader may need the time of a majority of the voters. */
        const struct messages_frame frame = messages_frame_of(message, 0);
        timekeeper_answer_bare(&voter->driver, &frame);
    }
    message_free(message);
}

static const struct wire_callbacks wire_callbacks = {
    .admit = admit, .introduce = introduce, .received = received};

/* ---- Starting, running and stopping the voter's event loop ---- */

static void on_turn(uv_prepare_t *turn)
{
    struct driver *driver = &((struct stateless_voter *)turn->loop->data)->driver;
    driver_flush(driver);
    while (driver_resume(driver)) {
    }
}

static void on_stop(uv_async_t *stop)
{
    struct stateless_voter *voter = stop->loop->data;
    if (voter->open >= OPEN_DRIVER) {
        driver_stop(&voter->driver);
    }
    if (voter->wire != NULL) {
        wire_close(voter->wire);
    }
    if (voter->open >= OPEN_BACKEND) {
        backend_close(&voter->backend);
    }
    if (voter->open >= OPEN_DRIVER) {
        driver_close(&voter->driver);
    }
    uv_close((uv_handle_t *)&voter->stop, NULL);
    uv_close((uv_handle_t *)&voter->timer, NULL);
    uv_close((uv_handle_t *)&voter->turn, NULL);
}

static void loop_run(void *argument)
{
    uv_run(&((struct stateless_voter *)argument)->loop, UV_RUN_DEFAULT);
}

static bool refuse(char reason[REASON_BYTES], const char *text)
{
    snprintf(reason, REASON_BYTES, "%s", text);
    return false;
}

/* Opens the log, the driver and the peer port, and starts them. On failure it returns false and
 * sets `reason`; on_stop then closes the parts that are open. */
static bool raft_open(struct stateless_voter *voter, char reason[REASON_BYTES])
{
    const struct replica_options *options = voter->options;
    if (backend_open_around(options->bad_blocks, &voter->backend, &voter->loop, options->directory,
                            NULL, BACKEND_ANY_STATE, options->log_cache_bytes, reason,
                            REASON_BYTES) != 0) {
        return false;
    }
    voter->open = OPEN_BACKEND;
    voter->backend.cluster_id = voter->identity->cluster_id;
    voter->base = voter->backend.loaded.base.index;
    if (voter->backend.term == 0) {
        return refuse(reason, "its term and vote are gone");
    }
    const struct driver_options driver_options = {
        .id = voter->identity->raft_id,
        .address = options->raft_address,
        .election_timeout_ms = options->election_timeout_ms,
        .adapts_patience = options->adapts_patience,
        .heartbeat_ms = options->heartbeat_ms,
        .applied = BACKEND_ANY_STATE,
        .lost = {voter->backend.lost.index, voter->backend.lost.term}};
    int rv =
        driver_init(&voter->driver, &voter->backend.io, &driver_options, &driver_callbacks, voter);
    if (rv != 0) {
        return refuse(reason, raft_strerror(rv));
    }
    voter->open = OPEN_DRIVER;
    driver_set_health(&voter->driver, DRIVER_LACKS_STATE);
    uv_update_time(&voter->loop);
    if (wire_open(&voter->loop, options->raft_listen, options->tls, &wire_callbacks, voter,
                  &voter->wire, reason, REASON_BYTES) != 0 ||
        driver_start(&voter->driver, reason, REASON_BYTES) != 0) {
        return false;
    }
    rv = wire_start(voter->wire, driver_options.id, driver_options.address);
    if (rv != 0) {
        return refuse(reason, uv_strerror(rv));
    }
    return true;
}

/* Opens the loop's handles and Raft, and starts the thread. On failure it closes them again, and
 * returns false. */
static bool loop_start(struct stateless_voter *voter, char reason[REASON_BYTES])
{
    if (uv_async_init(&voter->loop, &voter->stop, on_stop) != 0) {
        return false;
    }
    uv_timer_init(&voter->loop, &voter->timer);
    uv_prepare_init(&voter->loop, &voter->turn);
    uv_prepare_start(&voter->turn, on_turn);
    if (!raft_open(voter, reason) || thread_start(&voter->thread, "raft", loop_run, voter) != 0) {
        on_stop(&voter->stop);
        loop_run(voter);
        return false;
    }
    return true;
}

struct stateless_voter *stateless_voter_start(const struct replica_options *options,
                                              const struct identity *identity)
{
    char reason[REASON_BYTES] = "out of memory, descriptors or threads";
    struct stateless_voter *voter = calloc(1, sizeof(*voter));
    const bool has_loop = voter != NULL && uv_loop_init(&voter->loop) == 0;
    if (!has_loop) {
        goto fail;
    }
    voter->options = options;
    voter->identity = identity;
    voter->loop.data = voter;
    if (!loop_start(voter, reason)) {
        goto fail;
    }
    return voter;
fail:
    failed(NULL, reason);
    if (has_loop) {
        (void)uv_loop_close(&voter->loop);
    }
    free(voter);
    return NULL;
}

uint64_t stateless_voter_base(const struct stateless_voter *voter)
{
    return voter->base;
}

void stateless_voter_stop(struct stateless_voter *voter)
{
    if (voter != NULL) {
        uv_async_send(&voter->stop);
        thread_join(&voter->thread);
        (void)uv_loop_close(&voter->loop);
        free(voter);
    }
}
