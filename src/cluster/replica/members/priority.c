/* Sends and weighs the bids for the leadership. See priority.h. */
#include "cluster/replica/members/priority.h"

#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/messages/member_request.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/write/stage.h"

#include "base/bytes.h"
#include "base/cluster_version_table.h"
#include "base/number.h"
#include "runtime/log.h"

#define BID_INTERVAL_MS 500
/* A node counts as away once its state is this many election timeouts old. */
#define AWAY_TIMEOUTS 3
/* A voter must have been steady for STEADY_MS before it takes over. If the leadership keeps coming
 * back, the time is multiplied by the number of handovers, up to HANDOVERS_MAX. That count ends
 * after QUIET_MS without one. */
#define STEADY_MS     10000
#define HANDOVERS_MAX 30
#define QUIET_MS      (10 * 60000)

enum { BID_PRIORITY, BID_STEADY_MS, BID_PRESENT_MS, BID_CHOOSES, BID_WORDS };

unsigned priority_of(const struct replica *replica, raft_id id)
{
    const struct command_member *row = state_member_find(replica->state, id);
    return row != NULL ? row->priority : 0;
}

void priority_withdraw(struct replica *replica)
{
    atomic_store(&replica->priority->is_withdrawn, true);
}

/* ---- The chosen leader ---- */

static void chosen_set(struct priority_state *priority, raft_id id, raft_term term,
                       uint64_t since_ms)
{
    priority->chosen = id;
    priority->chosen_term = term;
    priority->chosen_ms = since_ms;
}

static bool is_chosen(const struct replica *replica, raft_id id)
{
    return replica->priority->chosen == id &&
           replica->priority->chosen_term == replica->driver.raft.current_term;
}

void priority_choose(struct replica *replica, raft_id id)
{
    /* A node that stops also asks for a transfer, but any successor will do for it. */
    if (atomic_load(&replica->priority->is_withdrawn)) {
        return;
    }
    const raft_term term = replica->driver.raft.current_term;
    chosen_set(replica->priority, id, id == replica->identity.raft_id ? term : term + 1,
               replica_now_ms(replica));
}

/* ---- On the leader ---- */

/* Whether the leader may change a row or hand over without disturbing a change of the members. */
static bool is_at_ease(const struct replica *replica)
{
    return leadership_is_established(replica) && !change_is_under_way(replica) &&
           !driver_transferring(&replica->driver);
}

static void row_update(struct replica *replica, raft_id id, unsigned priority)
{
    const struct command_member *row = state_member_find(replica->state, id);
    if (row == NULL || row->priority == priority) {
        return;
    }
    struct command_member member = *row;
    member.priority = priority;
    size_t bytes = 0;
    void *command = command_member_set(&member, clock_wall_ms(), &bytes);
    write_own(replica, command, bytes);
}

/* Whether a healthy voter with a higher priority than `priority` answers. */
static bool is_outbid(const struct replica *replica, unsigned priority)
{
    const struct driver *driver = &replica->driver;
    for (unsigned i = 0; i < driver->raft.configuration.n; i++) {
        const struct raft_server *server = &driver->raft.configuration.servers[i];
        if (server->role == RAFT_VOTER && priority_of(replica, server->id) > priority &&
            driver_peer_answers(driver, server->id) &&
            driver_peer_health(driver, server->id) == DRIVER_HEALTHY) {
            return true;
        }
    }
    return false;
}

/* Ends the choice of this leader if the bid is of a better voter that has returned since. */
static void choice_review(struct replica *replica, raft_id from,
                          const uint64_t bid[static BID_WORDS])
{
    struct priority_state *own = replica->priority;
    const struct raft_server *server = driver_server_find(&replica->driver, from);
    if (server != NULL && server->role == RAFT_VOTER &&
        bid[BID_PRIORITY] > replica->options.leader_priority && bid[BID_STEADY_MS] >= STEADY_MS &&
        bid[BID_PRESENT_MS] < replica_now_ms(replica) - own->chosen_ms &&
        is_chosen(replica, replica->identity.raft_id)) {
        own->chosen_ms = 0;
    }
}

/* Whether the leader should hand over to the sender of this bid. */
static bool bid_wins(const struct replica *replica, const uint64_t bid[static BID_WORDS])
{
    const struct priority_state *own = replica->priority;
    const uint64_t now = replica_now_ms(replica);
    /* A new leader first waits for a bid that may tell it that it is chosen. */
    if (bid[BID_PRIORITY] <= replica->options.leader_priority ||
        now - replica->driver.elected_ms < 2 * BID_INTERVAL_MS) {
        return false;
    }
    if (is_chosen(replica, replica->identity.raft_id) && own->chosen_ms != 0) {
        return false;
    }
    uint64_t needed_ms = STEADY_MS * (uint64_t)number_max(own->n_handovers, 1);
    if (own->n_handovers > 0 && now - own->handed_over_ms < needed_ms) {
        return false;
    }
    /* Give a better voter the time to become steady too, which saves a second handover. */
    if (is_outbid(replica, (unsigned)bid[BID_PRIORITY])) {
        needed_ms += STEADY_MS;
    }
    return bid[BID_STEADY_MS] >= needed_ms;
}

void priority_bid_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct priority_state *own = replica->priority;
    struct driver *driver = &replica->driver;
    uint64_t bid[BID_WORDS];
    if (frame->bytes < sizeof(bid) || frame->term != driver->raft.current_term ||
        !driver_is_leader(driver)) {
        return;
    }
    for (size_t i = 0; i < BID_WORDS; i++) {
        bid[i] = bytes_little_endian_get(frame->payload + 8 * i, 8);
    }
    if (bid[BID_CHOOSES] != 0 && !is_chosen(replica, replica->identity.raft_id)) {
        chosen_set(own, replica->identity.raft_id, frame->term, driver->elected_ms);
    }
    if (!is_at_ease(replica) || bid[BID_PRIORITY] > COMMAND_PRIORITY_MAX) {
        return;
    }
    row_update(replica, frame->from, (unsigned)bid[BID_PRIORITY]);
    choice_review(replica, frame->from, bid);
    if (!bid_wins(replica, bid) || driver_transfer(driver, frame->from) != 0) {
        return;
    }
    log_info("a voter has a higher leader-priority: this node hands leadership over",
             LOG_TEXT("successor", replica_member_name(replica, frame->from)));
    own->n_handovers = (unsigned)number_min(own->n_handovers + 1, HANDOVERS_MAX);
    own->handed_over_ms = replica_now_ms(replica);
}

/* ---- On every member ---- */

/* Notes whether this node is away or unsteady at present. Both go by the age that its state has had
 * since the last turn, so that they cover a pause of this process. */
static void lapses_note(struct replica *replica, uint64_t now)
{
    struct priority_state *own = replica->priority;
    const struct driver *driver = &replica->driver;
    const uint64_t age_ms_max = replica->options.election_timeout_ms + 2 * REPLICA_HOUSEKEEPING_MS;
    if (own->away_ms == 0) {
        /* The first turn: the replica has started one interval ago. */
        own->away_ms = now - REPLICA_HOUSEKEEPING_MS;
    }
    if (now - number_max(own->current_ms, own->away_ms) > AWAY_TIMEOUTS * age_ms_max) {
        own->away_ms = now;
    }
    if (own->current_ms == 0 || now - own->current_ms > age_ms_max ||
        driver->health != DRIVER_HEALTHY || atomic_load(&own->is_withdrawn)) {
        own->unsteady_ms = now;
    }
    own->unsteady_ms = number_max(own->unsteady_ms, driver->patience.interrupted_ms);
    own->current_ms = atomic_load(&replica->catch_up->current_ms);
}

static void bid_send(struct replica *replica, raft_id leader, uint64_t now)
{
    struct priority_state *own = replica->priority;
    const uint64_t bid[BID_WORDS] = {[BID_PRIORITY] = replica->options.leader_priority,
                                     [BID_STEADY_MS] = now - own->unsteady_ms,
                                     [BID_PRESENT_MS] = now - own->away_ms,
                                     [BID_CHOOSES] = is_chosen(replica, leader)};
    member_request_send(replica, leader, (struct member_message){MESSAGES_BID, 0, bid, BID_WORDS});
}

void priority_turn(struct replica *replica)
{
    struct priority_state *own = replica->priority;
    const uint64_t now = replica_now_ms(replica);
    const raft_id id = replica->identity.raft_id;
    const raft_id leader = leadership_leader(replica);
    const raft_term term = replica->driver.raft.current_term;
    const unsigned priority = replica->options.leader_priority;
    lapses_note(replica, now);
    if (now - own->handed_over_ms >= QUIET_MS) {
        own->n_handovers = 0;
    }
    if (leader == 0 || (term == own->term && now < own->due_ms) ||
        state_cluster_version(replica->state) < CLUSTER_VERSION_OF_PRIORITIES) {
        return;
    }
    own->term = term;
    own->due_ms = now + BID_INTERVAL_MS;
    if (leader == id) {
        if (is_at_ease(replica)) {
            row_update(replica, id, priority);
        }
    } else if (priority != 0 || priority_of(replica, id) != 0 || is_chosen(replica, leader)) {
        bid_send(replica, leader, now);
    }
}
