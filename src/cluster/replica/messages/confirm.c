/* Holds a write back until all members have flushed it: see confirm.h.
 *
 * 1. The node that has the write sends MESSAGES_WANTED, with the write's log index, to each member
 *    that has not confirmed this index.
 * 2. Each member flushes its state up to there, and answers with MESSAGES_CONFIRMED.
 * 3. The write returns when all have confirmed, or after CONFIRM_TIMEOUTS election timeouts.
 *
 * Messages may get lost, so step 1 is repeated every AGAIN_MS.
 */
#include "cluster/replica/messages/confirm.h"

#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/messages/member_request.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/truncate.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CONFIRM_TIMEOUTS 2
#define AGAIN_MS         100
#define PEERS_N          (REPLICA_MEMBERS_MAX + 1)

static raft_index durable_index(struct replica *replica)
{
    struct tiers_position position;
    tiers_position_durable(replica->tiers, &position);
    return position.index;
}

/* Finds or assigns the slot of the member `id`, reusing the slots of former members. Returns NULL
 * if `id` is not a member. */
static struct confirm_peer *peer_of(struct replica *replica, raft_id id)
{
    struct confirm_peer *unused = NULL;
    for (struct confirm_peer *peer = replica->confirm->peers;
         peer < replica->confirm->peers + PEERS_N; peer++) {
        if (peer->id == id) {
            return peer;
        }
        unused =
            peer->id == 0 || driver_server_find(&replica->driver, peer->id) == NULL ? peer : unused;
    }
    if (unused == NULL || driver_server_find(&replica->driver, id) == NULL) {
        return NULL;
    }
    *unused = (struct confirm_peer){.id = id};
    return unused;
}

/* ---- Flushing this node's state, and confirming that to the members that ask ---- */

void confirm_flush_want(struct replica *replica, raft_index index)
{
    replica->confirm->flush_to =
        index > replica->confirm->flush_to ? index : replica->confirm->flush_to;
}

void confirm_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct confirm_peer *peer = peer_of(replica, frame->from);
    const raft_index index = frame->number;
    if (peer != NULL && frame->kind == MESSAGES_CONFIRMED) {
        peer->confirmed = index > peer->confirmed ? index : peer->confirmed;
    } else if (peer != NULL) {
        peer->wanted = index;
        confirm_flush_want(replica, index);
    }
}

static void flush_and_confirm(struct replica *replica)
{
    struct confirm *confirm = replica->confirm;
    const raft_index durable = durable_index(replica);
    for (struct confirm_peer *peer = confirm->peers; peer < confirm->peers + PEERS_N; peer++) {
        if (peer->wanted != 0 && peer->wanted <= durable) {
            peer->wanted = 0;
            member_request_send(
                replica, peer->id,
                (struct member_message){.kind = MESSAGES_CONFIRMED, .number = durable});
        }
    }
    if (confirm->flush_to <= durable) {
        confirm->flush_to = 0;
    } else if (replica->driver.applied >= confirm->flush_to &&
               history_feed_hurry(replica, confirm->flush_to)) {
        truncate_flush_ask(replica, &confirm->flush_asked);
    }
}

/* ---- Waiting for confirmations ---- */

void confirm_take(struct replica *replica, struct replica_operation *operation)
{
    assert(operation->type == REPLICA_WRITE && operation->everywhere);
    operation->everywhere = false;
    operation->until_ms =
        replica_now_ms(replica) + CONFIRM_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
    queue_push(&replica->queue, &replica->confirm->waiting, operation, OPERATION_WAITS_FOR_MEMBERS);
    confirm_flush_want(replica, operation->index);
}

static bool lags(struct replica *replica, raft_id id, raft_index index)
{
    if (id == replica->driver.raft.id) {
        return durable_index(replica) < index;
    }
    const struct confirm_peer *peer = peer_of(replica, id);
    return peer == NULL || peer->confirmed < index;
}

/* Returns how many members have not confirmed the entry `index`. Unless `names` is NULL, writes
 * their names there, separated by commas. */
static size_t lagging_find(struct replica *replica, raft_index index, FILE *names)
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    size_t n = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        const raft_id id = configuration->servers[i].id;
        if (!lags(replica, id, index)) {
            continue;
        }
        n++;
        if (names != NULL) {
            fprintf(names, "%s%s", n > 1 ? "," : "", replica_member_name(replica, id));
        }
    }
    return n;
}

static void write_return(struct replica *replica, struct replica_operation *operation)
{
    size_t bytes;
    int status = 0;
    if (lagging_find(replica, operation->index, NULL) > 0) {
        FILE *names = open_memstream(&operation->lagging, &bytes);
        lagging_find(replica, operation->index, names);
        status = names != NULL && fclose(names) == 0 ? 0 : REPLICA_UNKNOWN;
    }
    queue_return(replica, operation, status);
}

static bool owes_confirmation(struct replica *replica, const struct raft_server *server)
{
    return lags(replica, server->id, replica->confirm->asked);
}

static void members_ask(struct replica *replica, raft_index index)
{
    struct confirm *confirm = replica->confirm;
    const uint64_t now = replica_now_ms(replica);
    if (index <= confirm->asked && now - confirm->asked_ms < AGAIN_MS) {
        return;
    }
    confirm->asked = index;
    confirm->asked_ms = now;
    member_request_send_all(replica,
                            (struct member_message){.kind = MESSAGES_WANTED, .number = index},
                            owes_confirmation);
}

static void waiting_serve(struct replica *replica)
{
    struct replica_queue *waiting = &replica->confirm->waiting;
    raft_index newest = 0;
    for (size_t n = waiting->n; n > 0; n--) {
        struct replica_operation *operation = queue_pop(&replica->queue, waiting);
        if (replica_now_ms(replica) < operation->until_ms &&
            lagging_find(replica, operation->index, NULL) > 0) {
            newest = operation->index > newest ? operation->index : newest;
            queue_push(&replica->queue, waiting, operation, OPERATION_WAITS_FOR_MEMBERS);
        } else {
            write_return(replica, operation);
        }
    }
    if (newest != 0) {
        members_ask(replica, newest);
    }
}

void confirm_abandon(struct replica *replica)
{
    while (replica->confirm->waiting.n > 0) {
        write_return(replica, queue_pop(&replica->queue, &replica->confirm->waiting));
    }
}

/* ---- Requests that were allowed by outdated users, roles or rules ---- */

/* Samples the version number of the users, roles and rules every half election timeout. The
 * previous sample becomes version_settled. The leader refuses a forwarded request whose permissions
 * were checked against a version below version_settled. So members have at least half an election
 * timeout to apply a change, and yet the change is enforced before its wait for confirmations times
 * out. */
static void sample_policy_version(struct replica *replica)
{
    struct confirm *confirm = replica->confirm;
    const uint64_t now = replica_now_ms(replica);
    if (confirm->looked_ms != 0 &&
        now - confirm->looked_ms < replica->options.election_timeout_ms / 2) {
        return;
    }
    const uint64_t version = state_policy_version(replica->state);
    confirm->version_settled = confirm->looked_ms != 0 ? confirm->version_recent : version;
    confirm->version_recent = version;
    confirm->looked_ms = now;
}

bool confirm_is_outdated(const struct replica *replica, const struct replica_operation *operation)
{
    return operation->allowed_by != 0 &&
           operation->allowed_by - 1 < replica->confirm->version_settled;
}

void confirm_turn(struct replica *replica)
{
    sample_policy_version(replica);
    if (replica->confirm->flush_to != 0) {
        flush_and_confirm(replica);
    }
    waiting_serve(replica);
}
