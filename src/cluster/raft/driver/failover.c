/* Replaces a lost leader sooner than libraft's random timeouts do.
 *
 * A follower considers its leader lost when the leader's port is closed, when the leader asks for
 * votes again, or when its silence outlasts the follower's patience (patience.c). The follower then
 * forgets the leader, and so grants votes.
 *
 * The remaining voters take turns to stand for election. A voter's "rank" is its position in the
 * order of priorities, and among equals of ids. Turns are one "step" apart, a time long enough for
 * a pre-vote. A "round" has one step for each voter.
 *
 *   this node ...                                    its next turn
 *   loses the leader                                 after `rank` steps
 *   stands, or grants a pre-vote                     after a round
 *   begins a term, or votes                          none: the election waits for the disks
 *   is refused a vote, as in a split vote            after `rank` + 1 steps
 *   is refused by a voter that still has a leader    after a round
 *   refuses a vote, or is deposed                    after a round
 *
 * Each turn begins with a pre-vote, so a leader stays if a majority still hears it. Turns end one
 * election timeout after the loss. libraft's own timer runs meanwhile, and then takes over. Only
 * the timing changes: libraft decides each vote.
 *
 * The lost leader may be alive, and answer reads. So a follower keeps it until its own promise is
 * over (read_lease.c).
 */
#include "cluster/raft/driver/driver.h"

#include "runtime/log.h"

/* A step lasts this long, plus two round trips. */
#define STEP_MS_MIN 15
/* Each term without a leader doubles the step, at most this many times, since storing a vote may
 * take longer than a step. */
#define DOUBLINGS_MAX 4

static bool is_enabled(const struct driver *driver)
{
    return !driver->closing && !driver->failed;
}

static bool is_voter(const struct driver *driver)
{
    const struct raft_server *own = driver_server_find(driver, driver->raft.id);
    return own != NULL && own->role == RAFT_VOTER;
}

/* The leader that this node follows; 0: none. */
static raft_id followed_leader(const struct driver *driver)
{
    const struct raft *raft = &driver->raft;
    return raft->state == RAFT_FOLLOWER ? raft->follower_state.current_leader.id : 0;
}

/* ---- Scheduling this node's turns to stand for election ---- */

void driver_set_round_trip(struct driver *driver, uint64_t ms)
{
    driver_round_trip_note(&driver->failover.round_trip_ms, ms);
}

static uint64_t step_ms(const struct driver *driver)
{
    const raft_term terms = driver->raft.current_term - driver->failover.term;
    const raft_term doublings = terms > 1 ? terms - 1 : 0;
    return (STEP_MS_MIN + 2 * driver->failover.round_trip_ms)
           << (doublings < DOUBLINGS_MAX ? doublings : DOUBLINGS_MAX);
}

static unsigned priority_of(const struct driver *driver, raft_id id)
{
    const struct driver_callbacks *callbacks = driver->callbacks;
    return callbacks->priority != NULL ? callbacks->priority(driver->context, id) : 0;
}

static bool stands_before(const struct driver *driver, raft_id id, raft_id other)
{
    const unsigned priority = priority_of(driver, id);
    const unsigned other_priority = priority_of(driver, other);
    return priority != other_priority ? priority > other_priority : id < other;
}

/* Counts the voters that stand before `id`, except the lost leader. */
static unsigned voters_before(const struct driver *driver, raft_id id)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    unsigned n = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        n += server->role == RAFT_VOTER && server->id != driver->failover.leader &&
             stands_before(driver, server->id, id);
    }
    return n;
}

static unsigned rank(const struct driver *driver)
{
    return voters_before(driver, driver->raft.id);
}

static unsigned round_steps(const struct driver *driver)
{
    return voters_before(driver, UINT64_MAX) + 1;
}

static void turn_set(struct driver *driver, unsigned steps)
{
    struct driver_failover *failover = &driver->failover;
    const uint64_t at_ms = driver->callbacks->now_ms(driver->context) + steps * step_ms(driver);
    failover->turn_ms = at_ms < failover->until_ms ? at_ms : 0;
}

/* Returns whether this node may become a candidate now. libraft does not allow that while entries
 * are still being stored, so the node's turn then waits. */
static bool can_stand(const struct driver *driver)
{
    return driver->health == DRIVER_HEALTHY && driver->raft.last_stored >= driver->log.last &&
           is_voter(driver) && driver->callbacks->may_stand(driver->context) &&
           driver_may_elect_itself(driver);
}

/* Starts an election by making libraft's timer expire. A candidate is put back into the pre-vote
 * phase, which libraft would skip when it repeats an election. */
static void stand(struct driver *driver, uint64_t now)
{
    struct raft *raft = &driver->raft;
    raft->election_timer_start = now;
    if (raft->state == RAFT_FOLLOWER) {
        raft->follower_state.randomized_election_timeout = 0;
    } else {
        raft->candidate_state.randomized_election_timeout = 0;
        raft->candidate_state.in_pre_vote = true;
        raft->candidate_state.disrupt_leader = false;
    }
    turn_set(driver, round_steps(driver));
}

/* ---- Losing the leader ---- */

/* Replays a recent pre-vote request that was refused because this node still had a leader.
 * Followers do not all notice the leader's loss at the same moment. */
static void early_request_answer(struct driver *driver, uint64_t now)
{
    struct driver_failover *failover = &driver->failover;
    const struct raft_server *server = driver_server_find(driver, failover->early.candidate_id);
    if (server == NULL ||
        now - failover->early_ms > driver->raft.heartbeat_timeout + step_ms(driver)) {
        return;
    }
    struct raft_message message = {.type = RAFT_REQUEST_VOTE,
                                   .server_id = server->id,
                                   .server_address = server->address,
                                   .request_vote = failover->early};
    struct raft_event event = {.type = RAFT_RECEIVE, .receive.message = &message};
    failover->early.candidate_id = 0;
    const int rv = driver_step(driver, &event);
    if (rv != 0) {
        driver_fail(driver, "raft refused a message: %s", raft_strerror(rv));
    }
}

static void leader_lose(struct driver *driver, const char *cause)
{
    struct raft *raft = &driver->raft;
    struct driver_failover *failover = &driver->failover;
    const uint64_t now = driver->callbacks->now_ms(driver->context);
    if (now >= failover->until_ms) {
        /* Log once for each failover: on a bad link, the leader is lost again and again. */
        log_info("leader lost", LOG_HEX("raft_id", followed_leader(driver)),
                 LOG_TEXT("cause", cause), LOG_U64("silent_ms", now - driver->leader_heard_ms));
    }
    failover->loss_cause = NULL;
    failover->leader = followed_leader(driver);
    failover->term = raft->current_term;
    failover->until_ms = now + raft->election_timeout;
    raft->follower_state.current_leader.id = 0;
    raft->election_timer_start = now;
    turn_set(driver, rank(driver));
    early_request_answer(driver, now);
}

/* Loses the leader at once, or at the end of this node's promise. */
static void leader_lose_soon(struct driver *driver, const char *cause)
{
    if (!is_enabled(driver)) {
        return;
    }
    if (driver_promise_binds(driver)) {
        driver->failover.loss_cause = cause;
    } else {
        leader_lose(driver, cause);
    }
    driver_timer_arm(driver);
}

/* Abandons a transfer of leadership to `id`, as libraft would after an election timeout. As in that
 * case, the peer may be alive and still take over: see driver_transfer_check. */
static void transfer_give_up(struct driver *driver, raft_id id)
{
    struct raft *raft = &driver->raft;
    if (driver->successor == id) {
        driver->successor = 0;
    }
    if (raft->state == RAFT_LEADER && raft->leader_state.transferee == id) {
        raft->leader_state.transferee = 0;
        raft->leader_state.transferring = false;
    }
}

void driver_peer_refused(struct driver *driver, raft_id id)
{
    struct driver_peer *peer = NULL;
    if (driver_server_find(driver, id) != NULL) {
        peer = driver_peer(driver, id);
    }
    if (peer != NULL) {
        peer->is_closed = true;
        transfer_give_up(driver, id);
    }
    if (id != 0 && id == followed_leader(driver)) {
        leader_lose_soon(driver, "its port is closed");
    }
}

void driver_peer_disconnected(struct driver *driver, raft_id id)
{
    for (size_t i = 0; i < driver->n_peers; i++) {
        if (driver->peers[i].id == id) {
            driver->peers[i].followed_ms = 0;
        }
    }
}

/* Whether this node follows a leader, and would lose it by its silence. */
static bool awaits_leader(const struct driver *driver)
{
    return followed_leader(driver) != 0 && driver->failover.loss_cause == NULL &&
           is_enabled(driver) && is_voter(driver);
}

/* Returns when this node may lose its leader or has its turn, if no promise binds it. */
static uint64_t unbound_due_ms(const struct driver *driver)
{
    if (awaits_leader(driver)) {
        return driver_patience_due_ms(driver);
    }
    if (followed_leader(driver) != 0) {
        return driver->failover.loss_cause != NULL ? 0 : UINT64_MAX;
    }
    return driver->raft.state != RAFT_LEADER && driver->failover.turn_ms != 0 && can_stand(driver)
               ? driver->failover.turn_ms
               : UINT64_MAX;
}

uint64_t driver_failover_due_ms(const struct driver *driver)
{
    const uint64_t at_ms = unbound_due_ms(driver);
    return at_ms > driver->promise_until_ms ? at_ms : driver->promise_until_ms;
}

/* Loses the leader if a cause is known, or if this node's patience is over. */
static void leader_check(struct driver *driver, uint64_t now)
{
    if (driver->failover.loss_cause != NULL) {
        leader_lose(driver, driver->failover.loss_cause);
        return;
    }
    driver_patience_look(driver, now, driver_failover_due_ms(driver));
    if (now >= driver_patience_end_ms(driver)) {
        driver_patience_lost(driver);
        leader_lose(driver, "it is silent");
    }
}

void driver_failover_timeout(struct driver *driver, uint64_t now)
{
    if (followed_leader(driver) != 0 && now >= driver_failover_due_ms(driver)) {
        leader_check(driver, now);
    }
    if (now >= driver->failover.until_ms) {
        driver->failover.turn_ms = 0;
    }
    if (!driver->failed && followed_leader(driver) == 0 && now >= driver_failover_due_ms(driver)) {
        stand(driver, now);
    }
}

/* ---- Reacting to sent and received messages ---- */

/* Keeps connections to the other followers open, so that an election waits for no handshake.
 * Followers send each other nothing else, so this sends a message that every node ignores: a
 * refused vote of term 0. */
static void voters_connect(struct driver *driver, uint64_t now)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    driver->failover.connect_ms = now + driver->raft.election_timeout;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->role == RAFT_VOTER && server->id != driver->raft.id &&
            server->id != followed_leader(driver)) {
            driver_send_plain(driver, &(struct raft_message){.type = RAFT_REQUEST_VOTE_RESULT,
                                                             .server_id = server->id,
                                                             .server_address = server->address});
        }
    }
}

static void leader_heard(struct driver *driver, const struct raft_append_entries *append)
{
    const uint64_t now = driver->callbacks->now_ms(driver->context);
    driver->failover.turn_ms = 0;
    if (append->term == driver->raft.current_term) {
        driver->failover.loss_cause = NULL;
        driver_patience_leader_heard(driver, followed_leader(driver));
    }
    /* Connect only when up to date, since a lagging node's configuration may list former members.
     */
    if (now >= driver->failover.connect_ms && append->leader_commit != 0 &&
        append->leader_commit <= driver->log.last && is_enabled(driver) && is_voter(driver) &&
        driver->callbacks->may_stand(driver->context)) {
        voters_connect(driver, now);
    }
}

/* Saves a pre-vote request that was refused or dropped while this node has a leader. If the leader
 * itself has sent it, the leader has stepped down. */
static void early_request_keep(struct driver *driver, const struct raft_request_vote *request)
{
    driver->failover.early = *request;
    driver->failover.early_ms = driver->callbacks->now_ms(driver->context);
    if (request->candidate_id == followed_leader(driver) &&
        request->term > driver->raft.current_term) {
        leader_lose_soon(driver, "it has stepped down");
    }
}

/* Returns the number of steps until this node's next turn, if the message shows that the election
 * may have failed. Otherwise returns 0. */
static unsigned steps_after_setback(const struct driver *driver, const struct raft_message *message)
{
    const struct raft *raft = &driver->raft;
    const struct raft_request_vote_result *result = &message->request_vote_result;
    if (raft->state == RAFT_FOLLOWER) {
        return raft->voted_for == 0 ? round_steps(driver) : 0;
    }
    if (message->type != RAFT_REQUEST_VOTE_RESULT || raft->state != RAFT_CANDIDATE ||
        raft->candidate_state.in_pre_vote || result->pre_vote || result->vote_granted ||
        result->term == 0) {
        return 0;
    }
    return result->term == raft->current_term ? rank(driver) + 1 : round_steps(driver);
}

void driver_failover_received(struct driver *driver, const struct raft_message *message)
{
    if (followed_leader(driver) == 0) {
        const unsigned steps = steps_after_setback(driver, message);
        if (steps != 0 && driver->failover.turn_ms == 0) {
            turn_set(driver, steps);
            driver_timer_arm(driver);
        }
    } else if (message->type == RAFT_APPEND_ENTRIES) {
        leader_heard(driver, &message->append_entries);
    } else if (message->type == RAFT_REQUEST_VOTE && message->request_vote.pre_vote) {
        early_request_keep(driver, &message->request_vote);
    }
}

void driver_failover_sent(struct driver *driver, const struct raft_message *message)
{
    if (message->type == RAFT_REQUEST_VOTE) {
        if (!message->request_vote.pre_vote) {
            driver->failover.turn_ms = 0;
        }
        return;
    }
    const struct raft_request_vote_result *result = &message->request_vote_result;
    const bool has_voted = driver->raft.voted_for != 0;
    if (!result->pre_vote && result->vote_granted) {
        driver->failover.turn_ms = 0;
    } else if (result->pre_vote ? result->vote_granted && driver->failover.turn_ms != 0
                                : !has_voted && followed_leader(driver) == 0) {
        turn_set(driver, round_steps(driver));
    }
}
