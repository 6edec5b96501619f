/* The Raft loop. The code here runs on its thread, called by the Raft driver, the network layer
 * (the "wire") or libuv.
 *
 * The loop does one "turn" of work before and after each wait for I/O (uv_prepare, uv_check). A
 * turn reports stored entries and applies committed ones. It packs waiting writes into entries, and
 * publishes the status if it has changed. Other threads reach the loop through the inbox. Signals
 * without data use atomics and one uv_async.
 *
 * On a failure, driver_failed returns all operations and calls on_failed or on_damaged once. The
 * loop then stays idle until replica_stop.
 */
#include "cluster/replica/loop.h"

#include "cluster/raft/backend.h"
#include "cluster/raft/driver/leader_trust.h"
#include "cluster/replica/dispatch.h"
#include "cluster/replica/health/absence_log.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/health/rival.h"
#include "cluster/replica/health/status_report.h"
#include "cluster/replica/hint_relay.h"
#include "cluster/replica/history/eraser.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/history/memory.h"
#include "cluster/replica/history/sharing.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/lease/leases.h"
#include "cluster/replica/lease/session_orphans.h"
#include "cluster/replica/lease/timekeeper.h"
#include "cluster/replica/members/admission.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/members/cluster_version.h"
#include "cluster/replica/members/forming.h"
#include "cluster/replica/members/own_member.h"
#include "cluster/replica/members/priority.h"
#include "cluster/replica/messages/confirm.h"
#include "cluster/replica/messages/forward/client.h"
#include "cluster/replica/messages/forward/server.h"
#include "cluster/replica/messages/member_rpc.h"
#include "cluster/replica/quota/quotas.h"
#include "cluster/replica/repair/repair.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/transfer.h"
#include "cluster/replica/truncate.h"
#include "cluster/replica/write/batch.h"
#include "cluster/replica/write/locks.h"
#include "cluster/replica/write/pacer.h"
#include "cluster/replica/write/precedence.h"
#include "cluster/replica/write/throttle.h"
#include "cluster/replica/write/write.h"
#include "state/command/compression.h"

#include "cluster/replica/history/recent_changes.h"
#include "cluster/replica/messages/messages.h"
#include "runtime/access_trace/trace.h"
#include "runtime/log.h"
#include "security/audit.h"
#include "state/command/codec.h"
#include "state/grants/registry.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* A turn that has taken this long applies no further entry, so that timers and messages are not
 * delayed. */
#define APPLY_TURN_MS 10
/* Entries of about this total size are preloaded together: the engine reads in advance the data
 * that applying them needs. Preloading decompresses each entry. */
#define PRELOAD_BYTES (1u << 20)

void replica_loop_freeze(struct replica *replica)
{
    atomic_store(&replica->loop.freezing, true);
    replica_loop_wake(replica);
    thread_lock(&replica->thread);
    while (!replica->loop.is_frozen) {
        thread_wait(&replica->thread, NULL);
    }
    thread_unlock(&replica->thread);
}

void replica_loop_stop(struct replica *replica)
{
    atomic_store(&replica->loop.stopping, true);
    replica_loop_wake(replica);
}

/* ---- Called by the driver ---- */

static uint64_t now_ms(void *context)
{
    return replica_now_ms(context);
}

static uint64_t clock_ms(void *)
{
    return clock_now_ms();
}

static void raft_timer_fired(uv_timer_t *timer)
{
    struct replica *replica = timer->data;
    driver_timeout(&replica->driver);
}

static void set_timer(void *context, uint64_t at_ms)
{
    struct replica *replica = context;
    uint64_t now = replica_now_ms(replica);
    uv_timer_start(&replica->loop.raft_timer, raft_timer_fired, at_ms > now ? at_ms - now : 0, 0);
}

/* Whether the state machine must report changed keys: for watchers, or for writes that wait for a
 * lock. Always true on a node without a history. A watcher may arrive while a large entry is
 * applied, and only the history could tell it of that entry later. */
static bool is_observed(const struct replica *replica)
{
    return replica_loop_is_watched(&replica->loop) || locks_are_awaited(&replica->queue) ||
           replica->history_feed->history == NULL;
}

static void lease_changed(void *context, const struct state_lease *lease)
{
    struct replica *replica = context;
    leases_changed(replica, lease);
    if (lease->left_ms == 0) {
        locks_lease_ended(replica, lease->id);
    }
    if (lease->is_session && lease->left_ms <= STATE_LEASE_ENDS) {
        session_orphans_wake(replica->orphans);
    }
}

static void compacted(void *context, uint64_t revision)
{
    const struct replica_options *options = &((struct replica *)context)->options;
    if (options->on_compacted != NULL) {
        options->on_compacted(options->context, revision);
    }
}

/* Says so if the change of users that was just applied has evicted a user. */
static void eviction_log(const struct replica *replica)
{
    struct grants *own = NULL;
    const struct grants *grants = grants_registry_renew(state_grants(replica->state), &own);
    if (grants->evicted[0] != '\0') {
        log_warning("the issuers have too many users, so the sessions of one are ended",
                    LOG_TEXT("user", grants->evicted));
    }
    grants_release(own);
}

static void carried_out(void *context, uint64_t index, uint32_t number,
                        const struct command_view *command, uint64_t revision)
{
    const struct replica *replica = context;
    const struct audit_change change = {state_cluster_id(replica->state), index, number, revision};
    audit_change(replica->options.audit, &change, *command);
    if (command->type == COMMAND_GRANT && !replica->loop.replays) {
        eviction_log(replica);
    }
}

static void key_changed(void *context, const struct tiers_record *record, uint64_t time_ms,
                        bool is_unordered)
{
    const struct replica *replica = context;
    recent_changes_add(replica->recent, record, is_unordered);
    if (replica->loop.replays) {
        return;
    }
    if (replica->loop.trace != NULL) {
        access_lane_change(replica->loop.trace, record, time_ms);
    }
    if (replica->options.key_written != NULL) {
        replica->options.key_written(tiers_record_key(record), record->key_len);
    }
}

static void key_replaced(void *context, const struct tiers_record *former)
{
    recent_changes_replace(((struct replica *)context)->recent, former);
}

static void outcome_due(void *context, uint64_t index)
{
    history_feed_applying(context, index);
}

void replica_loop_hooks_set(struct replica *replica)
{
    struct replica_loop *loop = &replica->loop;
    loop->observed = is_observed(replica);
    const struct state_hooks hooks = {
        .outcomes = replica->history_feed->history != NULL,
        .outcome_due = outcome_due,
        .changes = loop->observed,
        .formers = loop->observed && replica->history_feed->history != NULL,
        .lease = lease_changed,
        .compacted = compacted,
        .erased = eraser_add,
        .carried_out = replica->options.audit != NULL ? carried_out : NULL,
        .key_changed = key_changed,
        .key_replaced = key_replaced,
        .context = replica};
    state_hooks_set(replica->state, &hooks);
}

bool replica_loop_replay_bound(struct replica *replica)
{
    struct replica_loop *loop = &replica->loop;
    loop->replayed_index = raft_last_index(&replica->driver.raft);
    loop->replayed_term = replica->driver.disk_term;
    if (replica->options.trace == NULL) {
        return true;
    }
    loop->trace = access_lane_open(replica->options.trace);
    return loop->trace != NULL;
}

void replica_watch(struct replica *replica, bool watch)
{
    atomic_store(&replica->loop.watched, watch);
    /* The counterpart of the fence in notify_watchers. The caller goes on to read the revision with
     * an acquiring load, which an Arm processor may otherwise perform before this store. */
    atomic_thread_fence(memory_order_seq_cst);
}

/* Reports the changes of an applied entry to the watchers. They learn of each new revision, even if
 * it has changed no key. */
static void notify_watchers(struct replica *replica, const struct state_effects *effects)
{
    static const struct tiers_record *const none[1];
    struct replica_loop *loop = &replica->loop;
    if (effects->revision <= loop->revision) {
        return;
    }
    loop->revision = effects->revision;
    /* The fence ensures that a new watcher either sees this revision as applied, or is seen by the
     * check below. */
    atomic_thread_fence(memory_order_seq_cst);
    if (loop->observed && replica_loop_is_watched(&replica->loop)) {
        replica->options.on_changes(replica->options.context,
                                    effects->changes_lost    ? NULL
                                    : effects->n_changes > 0 ? effects->changes
                                                             : none,
                                    effects->n_changes, effects->revision, effects->formers,
                                    effects->n_formers);
    }
}

/* Decompresses and decodes a log entry. Returns false if that fails, or if `decompressor` is NULL.
 */
static bool entry_open(struct command_decompressor *decompressor, const struct raft_buffer *payload,
                       struct command_entry_view *ret_view)
{
    const void *entry = NULL;
    size_t bytes = 0;
    if (decompressor == NULL) {
        return false;
    }
    if (command_entry_decompress(decompressor, payload->base, payload->len, &entry, &bytes) != 0) {
        return false;
    }
    return command_entry_decode(entry, bytes, ret_view) == 0;
}

/* Whether the entry can be decoded. If it is damaged itself, or has an unknown command, rebuilding
 * the state would not help. */
static bool entry_is_sound(const struct raft_buffer *payload)
{
    struct command_decompressor *decompressor = command_decompressor_new();
    struct command_entry_view view;
    const bool is_sound = entry_open(decompressor, payload, &view);
    command_decompressor_free(decompressor);
    return is_sound;
}

/* Applies one committed entry to the state, and tells the other parts of the replica about its
 * effects. Returns 0, or a TIERS_ code, which stops the driver. */
static int entry_apply(void *context, raft_index index, raft_term term, enum raft_entry_type type,
                       const struct raft_buffer *payload)
{
    struct replica *replica = context;
    struct state_effects effects = {0};
    const uint64_t erasure = replica->eraser->last;
    if (is_observed(replica) != replica->loop.observed) {
        replica_loop_hooks_set(replica);
    }
    /* Note whether the entry is replayed, which means that the log already had it when the node
     * started. Compare the term too, because a later leader may have replaced the entry at this
     * index. */
    replica->loop.replays =
        index <= replica->loop.replayed_index && term <= replica->loop.replayed_term;
    state_replay_set(replica->state, replica->loop.replays);
    history_feed_begin(replica, index);
    quotas_applying(replica->quotas, index);
    void *plain = NULL;
    int rv;
    if (type == RAFT_COMMAND) {
        rv = batcher_apply(replica, index, term, &plain, &effects);
    } else {
        rv = state_apply_empty(replica->state, index);
    }
    if (rv != 0) {
        log_error("entry cannot be applied", LOG_U64("index", index),
                  LOG_TEXT("cause", tiers_strerror(rv)));
        replica->loop.met_damage =
            rv == TIERS_CORRUPT && (type != RAFT_COMMAND || entry_is_sound(payload));
        goto done;
    }
    replica->loop.has_applied = true;
    if (effects.is_unknown) {
        log_warning("a write from before the crash needs a damaged key: its result is unknown",
                    LOG_U64("revision", effects.revision));
    }
    if (effects.changes_lost || effects.import_changed) {
        recent_changes_forget(replica->recent, effects.revision);
    } else if (replica->eraser->last != erasure) {
        recent_changes_erase(replica->recent);
    }
    write_rules_follow(replica);
    if (type == RAFT_COMMAND) {
        const size_t bytes = command_entry_bytes(payload->base, payload->len);
        brake_charge(&replica->throttle->applying, bytes);
        truncate_applied(replica, bytes);
    }
    agreement_applied(replica);
    if (index % STATUS_REPORT_MARK_ENTRIES == 0) {
        status_report_mark(replica);
    }
    history_feed_applied(replica, index, payload->len, &effects);
    pacer_applied(replica, index, effects.tombstone_bytes);
    if (locks_are_awaited(&replica->queue)) {
        locks_changed(replica, effects.changes, effects.n_changes);
    }
    notify_watchers(replica, &effects);
    if (effects.outcome_bytes > HISTORY_FEED_LARGE_BYTES) {
        state_effects_release(replica->state);
    }
    if (effects.members_changed) {
        change_rows_changed(replica);
        admission_cluster_applied(replica);
    }
    if (effects.members_changed || effects.import_changed || type == RAFT_CHANGE ||
        state_copies(replica->state)->n_changes != replica->status.copies.n_changes) {
        status_publish(replica);
    }
done:
    free(plain);
    return rv;
}

/* Returns the decompressed size of an entry, which measures the work of applying it better than its
 * size in the log. */
static size_t apply_bytes(void *, const struct raft_buffer *payload)
{
    return command_entry_bytes(payload->base, payload->len);
}

/* Whether the next entry can be applied without waiting for the SSD. If not, the engine reads in
 * the background what this entry needs, and what some committed entries after it need. */
static bool entry_is_preloaded(struct replica *replica)
{
    struct driver *driver = &replica->driver;
    raft_index index = driver->applied + 1;
    if (!state_preload_run(replica->state)) {
        return false;
    }
    if (index <= state_preloaded(replica->state)) {
        return true;
    }
    bool has_room = true;
    for (size_t bytes = 0;
         has_room && bytes < PRELOAD_BYTES && index <= raft_commit_index(&driver->raft); index++) {
        struct log_slot *slot = log_cache_at(&driver->log, index);
        struct raft_buffer entry = {0};
        if (slot->type == RAFT_COMMAND) {
            entry = batcher_commands(replica->batcher, slot);
        }
        bytes += command_entry_bytes(slot->payload.base, slot->payload.len);
        has_room = state_preload_entry(replica->state, index, entry.base, entry.len);
    }
    return state_preload_run(replica->state);
}

static bool apply_ready(void *context)
{
    struct replica *replica = context;
    struct replica_loop *loop = &replica->loop;
    if (loop->has_applied && uv_hrtime() / 1000000 >= replica_now_ms(replica) + APPLY_TURN_MS) {
        loop->yields = true;
        return false;
    }
    return !loop->is_frozen && tiers_apply_ready(replica->tiers) &&
           brake_until_ms(&replica->throttle->applying) == 0 && !history_feed_is_busy(replica) &&
           entry_is_preloaded(replica);
}

static bool may_stand(void *context)
{
    return own_member_is_known(context);
}

static unsigned priority(void *context, raft_id id)
{
    return priority_of(context, id);
}

/* Whether a follower's log has room for another entry, in memory and on disk.
 *
 * The leader slows writes much earlier (throttle.c). So only a follower whose engine is slower than
 * those of a majority reaches the memory limit.
 *
 * `held_bytes`, the size of the log in memory, counts only entries known to be committed. If
 * uncommitted entries counted, a follower could refuse an entry that cannot be committed until this
 * follower stores it, and then nothing would ever be applied and truncated. So the log takes at
 * most truncate_follower_bytes_max, plus one message, plus the leader's uncommitted entries. The
 * leader's own log in memory limits those uncommitted entries.
 *
 * On a nearly full disk, the disk's reserve is the limit: see health.c.
 */
static bool log_takes(void *context, size_t held_bytes, const struct raft_buffer *payload,
                      bool former)
{
    struct replica *replica = context;
    if (held_bytes > truncate_follower_bytes_max(&replica->options)) {
        return false;
    }
    return health_log_takes(replica, payload, former);
}

static int vote_store(void *context, raft_term term, raft_id vote)
{
    return backend_vote_store(((struct replica *)context)->backend, term, vote);
}

static raft_index stored_first(void *context)
{
    return log_first(((struct replica *)context)->backend->log);
}

static int stored_read(void *context, raft_index index, size_t bytes_max, unsigned n_max,
                       struct raft_entry *entries, unsigned *ret_n, void **ret_base)
{
    return backend_read(((struct replica *)context)->backend, index, bytes_max, n_max, entries,
                        ret_n, ret_base);
}

/* Whether a command of the log has given the cluster this id. */
static bool log_has_reset(const struct log_cache *log, uint64_t cluster_id)
{
    struct command_decompressor *decompressor = command_decompressor_new();
    bool has = false;
    for (raft_index index = log->first; index <= log->last && !has; index++) {
        const struct log_slot *slot = log_cache_at(log, index);
        struct command_entry_view entry = {0};
        const bool opens =
            slot->type == RAFT_COMMAND && entry_open(decompressor, &slot->payload, &entry);
        for (size_t i = 0; opens && i < entry.count; i++) {
            struct command_view command;
            struct command_op op;
            command_entry_view_next(&entry, &command);
            if (command.type == COMMAND_CLUSTER_RESET) {
                command_view_next(&command, &op);
                has |= command_id_decode(op.key) == cluster_id;
            }
        }
    }
    command_decompressor_free(decompressor);
    return has;
}

/* Whether the snapshot at which the log begins belongs to this node's cluster.
 *
 * The state knows only its last two cluster ids. After two restores or recoveries, the snapshot may
 * have an earlier id. So it is also accepted if a command in the log sets the current id.
 */
static bool manifest_fits(void *context, const void *manifest, size_t bytes, raft_index index,
                          char *error_text, size_t error_text_size)
{
    const struct replica *replica = context;
    return backend_snapshot_check(manifest, bytes, index, replica->state, error_text,
                                  error_text_size) ||
           log_has_reset(&replica->driver.log, state_cluster_id(replica->state));
}

static void state_changed(void *context)
{
    struct replica *replica = context;
    enum raft_state state = replica->driver.raft.state;
    read_lease_check(replica);
    log_info("raft state changed", LOG_TEXT("state", raft_state_name(state)),
             LOG_U64("term", replica->driver.raft.current_term),
             LOG_U64("last_index", replica->driver.log.last),
             LOG_U64("commit_index", replica->driver.raft.commit_index));
    if (state != RAFT_LEADER) {
        leases_forget(replica, replica_not_leader_status(replica));
        write_suspend(replica);
        change_suspend(replica);
    }
    status_publish(replica);
}

static void snapshot_offered(void *context, raft_index index)
{
    catch_up_snapshot_offered(context, index);
    status_publish(context);
    transfer_fetch(context);
}

static void peer_too_far_behind(void *context, raft_id id, raft_index first_index)
{
    struct replica *replica = context;
    log_warning("a member is too far behind and needs the whole state",
                LOG_TEXT("name", replica_member_name(replica, id)), LOG_HEX("raft_id", id),
                LOG_U64("first_log_index", first_index));
}

/* Fails all waiting operations, and hands them back to their requesters. Called when the loop fails
 * or stops. */
static void operations_end(struct replica *replica, int status)
{
    assert(replica_loop_ended(&replica->loop) != 0);
    leases_forget(replica, status);
    write_abandon(replica, status);
    forward_client_abandon(replica, status);
    confirm_abandon(replica);
    change_abandon(replica, status);
    member_rpc_abandon(replica);
    history_sharing_abandon(replica);
    assert(queue_is_idle(&replica->queue));
}

static void driver_failed(void *context, const char *reason)
{
    struct replica *replica = context;
    atomic_store(&replica->loop.stopped, true);
    read_lease_check(replica);
    operations_end(replica, REPLICA_STOPPED);
    repair_abandon(replica->repair);
    status_publish(replica);
    log_error("raft stopped", LOG_TEXT("reason", reason));
    if (replica->loop.met_damage && replica->options.on_damaged != NULL) {
        replica->options.on_damaged(replica->options.context, reason);
    } else if (replica->options.on_failed != NULL) {
        replica->options.on_failed(replica->options.context, reason);
    }
}

static int message_send(void *context, const struct raft_message *message, driver_sent done,
                        void *owner)
{
    struct replica *replica = context;
    read_lease_check(replica);
    return wire_send(replica->wire, message, done, owner);
}

const struct driver_callbacks replica_loop_driver_callbacks = {
    .send = message_send,
    .now_ms = now_ms,
    .clock_ms = clock_ms,
    .set_timer = set_timer,
    .apply = entry_apply,
    .apply_bytes = apply_bytes,
    .apply_ready = apply_ready,
    .may_stand = may_stand,
    .priority = priority,
    .log_takes = log_takes,
    .vote_store = vote_store,
    .stored_first = stored_first,
    .stored_read = stored_read,
    .manifest_fits = manifest_fits,
    .state_changed = state_changed,
    .snapshot_offered = snapshot_offered,
    .peer_too_far_behind = peer_too_far_behind,
    .failed = driver_failed,
};

/* ---- Callbacks of the network layer ---- */

static void message_received(void *context, struct raft_message *message)
{
    struct replica *replica = context;
    if (messages_receive(replica, message)) {
        return;
    }
    catch_up_received(replica, message);
    driver_receive(&replica->driver, message);
}

static void peer_disconnected(void *context, raft_id peer)
{
    driver_peer_disconnected(&((struct replica *)context)->driver, peer);
}

static void peer_refused(void *context, raft_id peer)
{
    driver_peer_refused(&((struct replica *)context)->driver, peer);
}

static void state_serve(void *context, const struct preamble *preamble, int fd)
{
    transfer_serve(context, preamble, fd);
}

const struct wire_callbacks replica_loop_wire_callbacks = {.admit = admission_admit,
                                                           .introduce = admission_introduce,
                                                           .serve_state = state_serve,
                                                           .received = message_received,
                                                           .disconnected = peer_disconnected,
                                                           .refused = peer_refused};

/* ---- The work of each loop iteration ---- */

static void operation_take(void *replica, struct replica_operation *operation)
{
    dispatch_take(replica, operation);
}

static void take_operations(struct replica *replica)
{
    queue_inbox_take(replica->queue.inbox, operation_take, replica);
}

static void idle_spins(uv_idle_t *)
{
    /* The idle handle is active only to keep the loop from sleeping */
}

static void linger_ends(uv_timer_t *)
{
    /* The timer only wakes the loop for another turn */
}

/* Returns the earlier of two times, of which 0 means never. */
static uint64_t earlier_ms(uint64_t one_ms, uint64_t other_ms)
{
    return one_ms != 0 && (other_ms == 0 || one_ms < other_ms) ? one_ms : other_ms;
}

/* Advances the writes that wait or are forwarded, proposes the pending ones, and sets a timer for
 * those that must wait longer.
 *
 * wire_cork holds outgoing messages back meanwhile. So one packet can carry a response to a
 * follower, the new commit index, and the few writes that have waited for this commit.
 */
static void writes_turn(struct replica *replica)
{
    const struct batcher *batcher = replica->batcher;
    write_turn(replica);
    wire_cork(replica->wire, true);
    const bool responds = replica->server->done != NULL;
    messages_turn(replica);
    wire_cork(replica->wire, responds && batcher->lingers_until_ms != 0);
    session_orphans_turn(replica);
    write_pump(replica);
    wire_cork(replica->wire, false);
    const uint64_t writes_ms =
        batcher->lingers_until_ms != 0 ? batcher->lingers_until_ms : throttle_until_ms(replica);
    const uint64_t stages_ms = earlier_ms(quotas_due_ms(replica->quotas), pacer_due_ms(replica));
    const uint64_t until_ms = earlier_ms(writes_ms, stages_ms);
    const uint64_t now = replica_now_ms(replica);
    if (until_ms != 0) {
        uv_timer_start(&replica->loop.linger, linger_ends, until_ms > now ? until_ms - now : 0, 0);
    } else {
        uv_timer_stop(&replica->loop.linger);
    }
}

/* Does one turn: applies committed entries, lets each part of the replica react to the last events,
 * and hands finished operations back to their requesters.
 *
 * The turn has five phases. Their order matters for these reasons:
 *
 * 1. Decide whether the node may go on. agreement_turn stops a node whose state a majority
 *    contradicts, before this turn applies or proposes anything. leader_trust_turn notices a pause
 *    of the loop, before catch_up_turn and status_refresh count this node as the leader. The first
 *    queue_flush precedes the early return, because a driver that fails returns all operations, and
 *    their requesters must still get them.
 *
 * 2. Apply. throttle_update comes first, because it sets the rates at which entries are applied and
 *    proposed. driver_flush reports the stored entries, which may commit them. driver_resume
 *    follows it, because it tells whether committed entries remain, and the loop must then not
 *    sleep.
 *
 * 3. Prepare, from cluster_version_turn to catch_up_turn. A new leader does most of this only once
 *    it has applied the entries of earlier leaders, so it follows phase 2. forming_turn precedes
 *    change_advance: Raft allows one change of the configuration at a time, and the cluster takes
 *    no writes until forming_turn has made its own.
 *
 * 4. Propose and forward, in writes_turn. It follows phase 3, so that the commands and the probe
 *    queued there can leave in this turn. Also, a new leader proposes no write before
 *    timekeeper_turn has started its clock.
 *
 * 5. Publish. The phases before may change the role or the members, or begin a transfer of
 *    leadership, so read_lease_turn and status_refresh follow them. history_feed_turn offers the
 *    entries that have just been stored and applied. queue_flush comes last, because the loop may
 *    sleep next, and no finished operation should wait for that.
 *
 * A suspended read lease does not wait for phase 5: read_lease_check withdraws it before any
 * message leaves. Entries are also applied between turns, as soon as a message commits them.
 */
static void run_turn(struct replica *replica)
{
    /* 1. Decide */
    agreement_turn(replica);
    if (!agreement_holds(replica->agreement) && !replica->driver.closing) {
        transfer_serve_cancel(replica);
    }
    queue_flush(&replica->queue);
    leader_trust_turn(replica->leader_trust, &replica->driver, replica_now_ms(replica));
    if (replica->driver.closing || replica->driver.failed) {
        return;
    }

    /* 2. Apply */
    truncate_turn(replica);
    throttle_update(replica);
    driver_flush(&replica->driver);
    bool more = driver_resume(&replica->driver);
    if (replica->driver.failed) {
        return;
    }

    /* 3. Prepare */
    cluster_version_turn(replica);
    timekeeper_turn(replica);
    own_member_register(replica);
    forming_turn(replica);
    change_advance(replica);
    batcher_resume(replica);
    status_report_follow(replica);
    catch_up_turn(replica);

    /* 4. Propose and forward */
    writes_turn(replica);

    /* 5. Publish */
    leader_trust_settle(replica->leader_trust, &replica->driver);
    read_lease_turn(replica);
    history_feed_turn(replica);
    history_sharing_turn(replica);
    repair_turn(replica->repair);
    status_refresh(replica);
    queue_flush(&replica->queue);
    struct replica_loop *loop = &replica->loop;
    const bool spins = more || loop->yields;
    loop->has_applied = loop->yields = false;
    if (spins) {
        uv_idle_start(&loop->idle, idle_spins);
    } else {
        uv_idle_stop(&loop->idle);
    }
}

static void on_prepare(uv_prepare_t *handle)
{
    run_turn(handle->data);
}

static void on_check(uv_check_t *handle)
{
    run_turn(handle->data);
}

static void on_inbox(uv_poll_t *handle, int, int)
{
    take_operations(handle->data);
}

static void on_housekeeping(uv_timer_t *timer)
{
    struct replica *replica = timer->data;
    if (replica->driver.closing || replica->driver.failed) {
        return;
    }
    health_check(replica);
    status_report_turn(replica);
    priority_turn(replica);
    rival_turn(replica);
    absence_log_turn(replica->roll_call, &replica->status.published,
                     replica->options.election_timeout_ms);
    leases_turn(replica);
    locks_turn(replica);
    precedence_turn(replica);
    hint_relay_turn(replica);
    history_sharing_tick(replica);
    repair_tick(replica->repair);
    transfer_serve_poll(replica);
    transfer_fetch_poll(replica);
    truncate_log_if_long(replica);
    truncate_salvage_turn(replica);
    truncate_scrub_turn(replica);
    eraser_turn(replica);
    history_memory_tick(replica);
    status_publish(replica);
}

/* ---- Starting and stopping ---- */

void replica_loop_close(struct replica *replica)
{
    struct replica_loop *loop = &replica->loop;
    /* Close the repair module first, or the storage engine could signal loop->wake after that
     * handle is closed. */
    repair_close(replica->repair);
    uv_close((uv_handle_t *)&loop->inbox_readable, NULL);
    uv_close((uv_handle_t *)&loop->wake, NULL);
    uv_close((uv_handle_t *)&loop->raft_timer, NULL);
    uv_close((uv_handle_t *)&loop->housekeeping, NULL);
    uv_close((uv_handle_t *)&loop->linger, NULL);
    uv_close((uv_handle_t *)&loop->prepare, NULL);
    uv_close((uv_handle_t *)&loop->check, NULL);
    uv_close((uv_handle_t *)&loop->idle, NULL);
}

static void begin_stop(struct replica *replica)
{
    if (replica->driver.closing) {
        return;
    }
    take_operations(replica);
    session_orphans_close(replica->orphans);
    operations_end(replica, REPLICA_SHUTDOWN);
    transfer_serve_stop(replica);
    transfer_fetch_stop(replica);
    driver_stop(&replica->driver);
    wire_close(replica->wire);
    backend_close(replica->backend);
    driver_close(&replica->driver);
    replica_loop_close(replica);
}

static void on_wake(uv_async_t *handle)
{
    struct replica *replica = handle->data;
    if (atomic_load(&replica->loop.stopping)) {
        begin_stop(replica);
    } else if (atomic_load(&replica->loop.freezing)) {
        thread_lock(&replica->thread);
        replica->loop.is_frozen = true;
        thread_notify(&replica->thread);
        thread_unlock(&replica->thread);
    } else if (!replica->driver.failed) {
        if (replica->leases->is_preloading || replica->leases->is_reading) {
            leases_turn(replica);
        }
        transfer_serve_poll(replica);
        transfer_fetch_poll(replica);
        truncate_log_if_long(replica);
    }
}

int replica_loop_open(struct replica *replica)
{
    struct replica_loop *loop = &replica->loop;
    int rv = uv_async_init(&loop->uv, &loop->wake, on_wake);
    if (rv != 0) {
        return rv;
    }
    rv = uv_poll_init(&loop->uv, &loop->inbox_readable, inbox_fd(replica->queue.inbox));
    if (rv != 0) {
        uv_close((uv_handle_t *)&loop->wake, NULL);
        uv_run(&loop->uv, UV_RUN_NOWAIT);
        return rv;
    }
    uv_timer_init(&loop->uv, &loop->raft_timer);
    uv_timer_init(&loop->uv, &loop->housekeeping);
    uv_timer_init(&loop->uv, &loop->linger);
    uv_prepare_init(&loop->uv, &loop->prepare);
    uv_check_init(&loop->uv, &loop->check);
    uv_idle_init(&loop->uv, &loop->idle);
    loop->raft_timer.data = loop->housekeeping.data = loop->prepare.data = replica;
    loop->check.data = loop->idle.data = loop->inbox_readable.data = loop->wake.data = replica;
    uv_prepare_start(&loop->prepare, on_prepare);
    uv_check_start(&loop->check, on_check);
    uv_timer_start(&loop->housekeeping, on_housekeeping, REPLICA_HOUSEKEEPING_MS,
                   REPLICA_HOUSEKEEPING_MS);
    uv_poll_start(&loop->inbox_readable, UV_READABLE, on_inbox);
    return 0;
}

void replica_loop_run(void *argument)
{
    struct replica *replica = argument;
    uv_run(&replica->loop.uv, UV_RUN_DEFAULT);
    /* Fail the operations that arrived after begin_stop had emptied the inbox. */
    take_operations(replica);
    queue_flush(&replica->queue);
    assert(queue_is_idle(&replica->queue));
}
