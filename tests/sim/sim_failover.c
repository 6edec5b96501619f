/* See sim_failover.h. */
#include "sim/sim_failover.h"

#include "base/cluster_version_table.h"
#include "base/number.h"
#include "cluster/replica/replica_private.h"
#include "sim/sim_erasure.h"
#include "sim/sim_link.h"
#include "sim/sim_members.h"
#include "sim/sim_model.h"
#include "sim/sim_quota.h"
#include "sim/sim_request.h"
#include "state/command/codec.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define FAR_ONE_OF       3
#define FAR_DELAY_MS     50
#define FAR_ELECTION_MS  1000
#define FAR_HEARTBEAT_MS 100
#define PATIENCE_MS_MIN  250
#define SETTLE_MS_MAX    60000
#define LOCK_KEY         "held"
#define HOLDER_LEASE     2000 /* Lower ids belong to sim_leases.c and sim_txn.c */
#define RIVAL_LEASE      2001
#define RIVAL_TTL_MS     600000

enum fault {
    FAULT_KILL,
    FAULT_SILENCE,
    FAULT_FIREWALL,
    FAULT_FIREWALL_UNNOTICED,
    FAULT_PROXY,
    FAULT_RESETS,
    FAULT_ONE_FOLLOWER,
    FAULTS
};

static const char *const fault_texts[FAULTS] = {
    [FAULT_KILL] = "a kill of the leader",
    [FAULT_SILENCE] = "the silence of the leader",
    [FAULT_FIREWALL] = "a firewall before the leader",
    [FAULT_FIREWALL_UNNOTICED] = "a firewall that the leader does not notice",
    [FAULT_PROXY] = "the restart of a proxy",
    [FAULT_RESETS] = "the resetting of links",
    [FAULT_ONE_FOLLOWER] = "the rejection of one follower"};

struct sim_failover {
    struct sim_world *world;
    struct random random;
    enum fault fault;
    bool is_far;
    struct sim_node *leader; /* Before the fault */
    uint64_t term;           /* The same */
    uint64_t fault_ms;
    uint64_t replaced_ms; /* When a successor has first committed; 0: none has */

    struct sim_request setup, renewal, read, rival;
    uint64_t ttl_ms;
    uint64_t safe_until_ms; /* The holder may rely on its lock; 0: it has none yet */
    uint64_t committed;     /* The last entry of all when the read was sent */
    uint64_t ask_ms;        /* When the clients ask again */
    bool renews;
};

/* ---- The holder of the lock, and its rival ---- */

static struct replica_operation *lease_set_new(uint64_t lease, uint64_t ttl_ms)
{
    unsigned char id[COMMAND_ID_BYTES];
    const struct command_op op = {
        .type = COMMAND_OP_PUT, .key = id, .key_len = sizeof(id), .flags = ttl_ms};

    command_id_encode(lease, id);
    return replica_command_new(COMMAND_LEASE_SET, &op, 1);
}

static struct replica_operation *lock_new(uint64_t lease)
{
    const struct command_op op = {
        .type = COMMAND_OP_LOCK, .key = LOCK_KEY, .key_len = strlen(LOCK_KEY), .lease = lease};

    return replica_command_new(COMMAND_TXN, &op, 1);
}

static uint64_t holder_of(const struct sim_failover *trial)
{
    return sim_model_find(trial->world->model, LOCK_KEY, strlen(LOCK_KEY)).claims.holder;
}

static void replies_take(struct sim_failover *trial)
{
    struct replica_operation *reply;

    if ((reply = sim_request_take(&trial->renewal)) != NULL) {
        if (reply->status == 0) {
            trial->safe_until_ms = trial->renewal.sent_ms + trial->ttl_ms;
        }
        if (trial->fault < FAULT_PROXY && trial->replaced_ms != 0 &&
            trial->renewal.sent_ms > trial->replaced_ms) {
            sim_count(SIM_COUNT_RENEWALS_AT_DEPOSED);
            if (reply->status == 0 &&
                trial->world->story->defect != SIM_DEFECT_LEASES_NOT_EXTENDED) {
                sim_fail("after %s, the deposed leader confirms a renewal",
                         fault_texts[trial->fault]);
            }
        }
        replica_operation_free(reply);
    }
    if ((reply = sim_request_take(&trial->read)) != NULL) {
        if (reply->status == 0 && reply->index < trial->committed) {
            sim_fail("after %s, %s answers a consistent read as of index %" PRIu64 ", but %" PRIu64
                     " was committed before",
                     fault_texts[trial->fault], trial->leader->name, reply->index,
                     trial->committed);
        }
        replica_operation_free(reply);
    }
    if ((reply = sim_request_take(&trial->rival)) != NULL) {
        replica_operation_free(reply);
    }
}

static void requests_send(struct sim_failover *trial)
{
    struct sim_world *world = trial->world;
    struct sim_node *other = sim_request_node(world, &trial->random);

    if (trial->leader->running && trial->renews && !sim_request_waits(&trial->renewal)) {
        sim_node_current = trial->leader;
        sim_request_send(&trial->renewal, replica_lease_new(REPLICA_LEASE_RENEW, HOLDER_LEASE),
                         world->election_ms);
    }
    if (trial->leader->running && !sim_request_waits(&trial->read)) {
        trial->committed = sim_checks_committed(world->checks);
        sim_node_current = trial->leader;
        sim_request_send(&trial->read, replica_read_index_new(), world->election_ms);
    }
    if (other != trial->leader && !sim_request_waits(&trial->rival)) {
        sim_node_current = other;
        struct replica_operation *lock = lock_new(RIVAL_LEASE);
        assert(lock != NULL);
        lock->forward = true;
        lock->wait_ms = world->election_ms;
        sim_request_send(&trial->rival, lock, 2 * world->election_ms);
    }
}

static void trial_step(struct sim_failover *trial)
{
    struct sim_world *world = trial->world;

    sim_world_step(world);
    replies_take(trial);
    if (world->now_ms < trial->safe_until_ms && holder_of(trial) != HOLDER_LEASE) {
        sim_fail("after %s, a lease has ended %" PRIu64 " ms too early%s",
                 fault_texts[trial->fault], trial->safe_until_ms - world->now_ms,
                 holder_of(trial) != 0 ? ", and its lock has a second holder" : "");
    }
    /* Steady reads keep the voters bound by promises. A failover is to meet those. After a reset
     * they would hide a needless election, so the clients then leave gaps. */
    const bool is_steady = trial->fault != FAULT_RESETS;
    if (is_steady) {
        (void)sim_node_lease_use(trial->leader);
    }
    if (trial->replaced_ms == 0 && sim_checks_committed_term(world->checks) > trial->term) {
        trial->replaced_ms = world->now_ms;
    }
    if (world->now_ms >= trial->ask_ms) {
        trial->ask_ms = world->now_ms + world->election_ms / (is_steady ? 10 : 2);
        requests_send(trial);
    }
}

static void trial_wait(struct sim_failover *trial, uint64_t ms)
{
    for (const uint64_t end_ms = trial->world->now_ms + ms; trial->world->now_ms < end_ms;) {
        trial_step(trial);
    }
}

/* ---- Before the fault ---- */

/* Whether all members follow this leader, have that entry, and know that all of them fail over. */
static bool is_settled(const struct sim_failover *trial, uint64_t index)
{
    const struct sim_world *world = trial->world;
    struct replica_status status;

    for (size_t i = 0; i < world->n; i++) {
        const struct sim_node *node = world->nodes[i];
        if (!node->founded) {
            continue;
        }
        if (!node->running) {
            return false;
        }
        sim_node_status(node, &status);
        if (status.term != trial->term || status.leader_id != trial->leader->endpoint.id ||
            status.applied_index < index || status.cluster_version < CLUSTER_VERSION_OLDEST ||
            !status.registered) {
            return false;
        }
    }
    /* An erasure may still cause a state transfer. A deposed leader may refuse a write that fits. */
    return sim_erasures_left(world->erasures) == NULL && sim_quotas_idle(world->quotas);
}

/* Waits until one leader has had all members with it for more than an election timeout. */
static void settle(struct sim_failover *trial)
{
    struct sim_world *world = trial->world;
    const uint64_t end_ms = world->now_ms + SETTLE_MS_MAX;

    for (unsigned n_settled = 0; n_settled < 3;) {
        const uint64_t index = sim_checks_committed(world->checks);
        if (world->now_ms >= end_ms) {
            sim_fail("the members do not settle on a leader, although nothing is broken any more");
        }
        for (const uint64_t ms = world->now_ms + world->election_ms / 2; world->now_ms < ms;) {
            sim_world_step(world);
        }
        n_settled = trial->leader != NULL && is_settled(trial, index) ? n_settled + 1 : 0;
        if (n_settled == 0) {
            trial->leader = sim_world_leader(world);
            trial->term = sim_checks_committed_term(world->checks);
        }
    }
}

/* sim_node_current is the leader. */
static void setup_write(struct sim_failover *trial, struct replica_operation *write)
{
    struct replica_operation *reply;

    sim_request_send(&trial->setup, write, SETTLE_MS_MAX);
    while ((reply = sim_request_take(&trial->setup)) == NULL) {
        sim_world_step(trial->world);
    }
    if (reply->status != 0) {
        sim_fail("a write gets status %d, although nothing is broken any more", reply->status);
    }
    replica_operation_free(reply);
}

static void lock_take(struct sim_failover *trial)
{
    trial->ttl_ms = trial->world->election_ms;
    sim_node_current = trial->leader;
    setup_write(trial, lease_set_new(RIVAL_LEASE, RIVAL_TTL_MS));
    sim_node_current = trial->leader;
    setup_write(trial, lease_set_new(HOLDER_LEASE, trial->ttl_ms));
    sim_node_current = trial->leader;
    setup_write(trial, lock_new(HOLDER_LEASE));
    trial->renews = true;
    trial_wait(trial, 1 + random_below(&trial->random, trial->world->election_ms / 2));
}

/* Timeouts are read at a start, so all nodes start again. */
static void distance_set(struct sim_world *world)
{
    world->network.delay_ms_min = FAR_DELAY_MS - 1;
    world->network.delay_ms_max = 1;
    world->election_ms = FAR_ELECTION_MS;
    world->heartbeat_ms = FAR_HEARTBEAT_MS;
    for (size_t i = 0; i < world->n; i++) {
        if (world->nodes[i]->founded && world->nodes[i]->running) {
            sim_node_stop(world->nodes[i]);
            sim_node_start(world->nodes[i], false);
        }
    }
}

/* ---- Faults that call for a successor ---- */

/* The time for a refused connection, a pre-vote, a vote and a commit: a round trip each. The first in rank may lack
 * entries, and a vote may be split. */
static uint64_t election_ms_max(const struct sim_failover *trial)
{
    return trial->is_far ? FAR_ELECTION_MS : trial->world->election_ms / 2;
}

/* No election may begin before the voters' promises for the read lease are over. They may take a quarter of the
 * election timeout. */
static uint64_t promised_ms(const struct sim_failover *trial)
{
    const struct sim_world *world = trial->world;
    uint64_t ms = 0;

    for (size_t i = 0; i < world->n; i++) {
        const struct sim_node *node = world->nodes[i];
        const uint64_t now_ms = world->now_ms + node->clock_ahead_ms;
        if (node != trial->leader && node->running &&
            node->replica->driver.promise_until_ms > now_ms) {
            ms = number_max(ms, node->replica->driver.promise_until_ms - now_ms);
        }
    }
    return number_min(ms, world->election_ms / 4);
}

static void successor_await(struct sim_failover *trial, uint64_t ms_min, uint64_t ms_max)
{
    while (trial->replaced_ms == 0) {
        if (trial->world->now_ms > trial->fault_ms + ms_max) {
            sim_fail("%" PRIu64 " ms after %s, no successor has committed an entry", ms_max,
                     fault_texts[trial->fault]);
        }
        trial_step(trial);
    }
    const uint64_t ms = trial->replaced_ms - trial->fault_ms;
    sim_event("replaced", trial->fault, trial->is_far, ms);
    if (ms < ms_min) {
        sim_fail("%" PRIu64 " ms after %s, there is already a successor", ms,
                 fault_texts[trial->fault]);
    }
}

static void leader_lose(struct sim_failover *trial)
{
    struct sim_world *world = trial->world;

    if (trial->fault == FAULT_SILENCE) {
        sim_links_silence(world->links, trial->leader);
        sim_node_crash(trial->leader);
        const uint64_t patience_ms = world->adapts_patience ? PATIENCE_MS_MIN : world->election_ms;
        successor_await(trial, patience_ms - world->heartbeat_ms,
                        world->election_ms + election_ms_max(trial));
        return;
    }
    if (trial->fault == FAULT_KILL) {
        sim_node_crash(trial->leader);
    } else {
        sim_links_reject_all(world->links, trial->leader, SETTLE_MS_MAX,
                             trial->fault == FAULT_FIREWALL);
    }
    successor_await(trial, 0, promised_ms(trial) + election_ms_max(trial));
}

/* ---- Faults that call for none ---- */

static struct sim_node *voter_choose(struct sim_failover *trial)
{
    const struct sim_world *world = trial->world;
    const size_t first = random_below(&trial->random, world->n);

    for (size_t i = 0; i < world->n; i++) {
        struct sim_node *node = world->nodes[(first + i) % world->n];
        if (node != trial->leader && node->founded && sim_members_votes(world, node)) {
            return node;
        }
    }
    sim_fail("the leader is the only voter");
}

/* All links of the leader are reset at once, and stay long enough to carry a heartbeat. Or one is reset at any rate. */
static void links_reset(struct sim_failover *trial, uint64_t end_ms)
{
    struct sim_world *world = trial->world;
    const struct sim_node *follower = voter_choose(trial);
    const bool hits_all = random_below(&trial->random, 3) > 0;
    const uint64_t half_ms = world->election_ms / 2;

    while (world->now_ms < end_ms) {
        if (hits_all) {
            sim_links_reject_all(world->links, trial->leader, 0, true);
        } else {
            sim_links_reject(world->links, follower, trial->leader, 0, true);
        }
        trial_wait(trial, (hits_all ? half_ms : 1) + random_below(&trial->random, half_ms));
    }
}

static void leader_keep(struct sim_failover *trial)
{
    struct sim_world *world = trial->world;
    const uint64_t ms = 3 * world->election_ms;
    struct replica_status status;

    if (trial->fault == FAULT_RESETS) {
        links_reset(trial, world->now_ms + ms);
    } else {
        sim_links_reject(world->links, voter_choose(trial), trial->leader, ms,
                         random_below(&trial->random, 2) == 0);
        trial_wait(trial, ms + world->election_ms);
    }
    for (size_t i = 0; i < world->n; i++) {
        if (!world->nodes[i]->founded || !world->nodes[i]->running) {
            continue;
        }
        sim_node_status(world->nodes[i], &status);
        if (status.term != trial->term) {
            sim_fail("%s has caused an election: %s has term %" PRIu64 ", and not %" PRIu64,
                     fault_texts[trial->fault], world->nodes[i]->name, status.term, trial->term);
        }
    }
}

/* ---- The trial ---- */

static void fault_run(struct sim_failover *trial)
{
    static const enum sim_count counts[FAULTS] = {
        [FAULT_KILL] = SIM_COUNT_TRIALS_KILL,
        [FAULT_SILENCE] = SIM_COUNT_TRIALS_SILENCE,
        [FAULT_FIREWALL] = SIM_COUNT_TRIALS_FIREWALL,
        [FAULT_FIREWALL_UNNOTICED] = SIM_COUNT_TRIALS_UNNOTICED,
        [FAULT_PROXY] = SIM_COUNT_TRIALS_PROXY,
        [FAULT_RESETS] = SIM_COUNT_TRIALS_RESETS,
        [FAULT_ONE_FOLLOWER] = SIM_COUNT_TRIALS_ONE_FOLLOWER};
    struct sim_world *world = trial->world;

    trial->fault_ms = world->now_ms;
    sim_event("trial", trial->fault, trial->leader->place, trial->is_far);
    sim_count(counts[trial->fault]);
    if (trial->fault >= FAULT_RESETS) {
        leader_keep(trial);
    } else if (trial->fault == FAULT_PROXY) {
        sim_links_reject_all(world->links, trial->leader,
                             1 + random_below(&trial->random, world->election_ms),
                             random_below(&trial->random, 2) == 0);
        trial_wait(trial, 2 * world->election_ms);
    } else {
        leader_lose(trial);
    }
}

/* A deposed leader is asked for renewals to the end. */
static void rival_await(struct sim_failover *trial)
{
    const uint64_t end_ms = trial->world->now_ms + 10 * trial->world->election_ms;

    while (holder_of(trial) != RIVAL_LEASE) {
        if (trial->world->now_ms >= end_ms) {
            sim_fail("after %s, a lock does not go to the next client", fault_texts[trial->fault]);
        }
        trial->renews = trial->fault < FAULT_PROXY;
        trial_step(trial);
    }
}

/* Seeds take the faults in turn. A planted defect gets the one that finds it. */
static enum fault fault_of(const struct sim_story *story)
{
    switch (story->defect) {
    case SIM_DEFECT_RENEWAL_UNCONFIRMED:
    case SIM_DEFECT_LEASES_NOT_EXTENDED:
    case SIM_DEFECT_READ_BY_TRUST:
        return FAULT_FIREWALL_UNNOTICED;
    case SIM_DEFECT_END_IS_PROOF:
        return FAULT_RESETS;
    case SIM_DEFECT_REFUSAL_IGNORED:
        return FAULT_KILL;
    default:
        return (enum fault)(story->seed % FAULTS);
    }
}

void sim_failover_try(struct sim_world *world)
{
    struct sim_failover *trial = calloc(1, sizeof(*trial));
    size_t n_voters = 0;

    assert(trial != NULL);
    world->failover = trial;
    trial->world = world;
    random_init(&trial->random, random_next(&world->random));
    trial->fault = fault_of(world->story);
    trial->is_far = world->story->seed % FAR_ONE_OF == 0;
    if (trial->is_far) {
        distance_set(world);
        sim_count(SIM_COUNT_TRIALS_FAR);
    }
    settle(trial);
    for (size_t i = 0; i < world->n; i++) {
        n_voters += world->nodes[i]->founded && sim_members_votes(world, world->nodes[i]);
    }
    if (n_voters >= 5) {
        sim_count(SIM_COUNT_TRIALS_OF_FIVE);
    }
    lock_take(trial);
    fault_run(trial);
    rival_await(trial);
    sim_disturb_heal(world);
}

void sim_failover_free(struct sim_failover *failover)
{
    if (failover != NULL) {
        sim_request_close(&failover->setup);
        sim_request_close(&failover->renewal);
        sim_request_close(&failover->read);
        sim_request_close(&failover->rival);
        free(failover);
    }
}
