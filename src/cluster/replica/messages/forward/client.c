/* Forwards clients' requests to the leader.
 *
 * The leader proposes the command, and responds with its result and log index. This node returns
 * the operation once it has applied that index itself. So the client then finds its write in a
 * `stale` read here. Responses about a lease return at once, because the lease could expire while a
 * slow node catches up.
 *
 * Each write carries a request id. If the leader or a message is lost, the request is sent again,
 * and a command that is in the log twice is carried out once. The id includes this node's commit
 * index, so the state machine knows whether it may have forgotten the first attempt: the outcome is
 * then unknown. Commands that cannot carry an id are not repeated, and return with an unknown
 * outcome.
 *
 * After REQUEST_TIMEOUTS election timeouts a request fails: with REPLICA_NO_LEADER if the leader
 * certainly does not have it, and with REPLICA_UNKNOWN otherwise.
 */
#include "cluster/replica/messages/forward/client.h"

#include "base/bytes.h"
#include "base/container.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/operation_return.h"
#include "cluster/replica/replica_private.h"

#include "cluster/replica/messages/forward/codec.h"
#include "state/command/request.h"
#include "state/rules/rules.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* How long a request waits for a response, in election timeouts. By default this is shorter than
 * the setting request-timeout, so the client can still be told that nothing was changed. */
#define REQUEST_TIMEOUTS 8
/* The pause before the same leader is asked again. */
#define AGAIN_MS 50
/* The assumed speed of a slow link: 1 Mbit/s, halved because a write travels to the leader and
 * back. */
#define NARROW_BYTES_PER_MS 60
/* Requests are sent in batches. If a batch has reads or lease renewals, writes are added to it only
 * up to this size. Such a batch must stay small, so that it can overtake large messages in the send
 * queue (peer/backlog.h). */
#define MIXED_BYTES_MAX 2048

struct request {
    struct member_request open;
    struct replica_operation *operation;
    uint64_t began_ms;
    /* How long this request and the messages before it would take on a slow link. */
    uint64_t travel_ms;
    bool added;           /* This node has added a request id as the command's first operation */
    bool may_be_in_log;   /* An earlier attempt may be in the leader's log */
    bool is_unrepeatable; /* A write without an id: it must not reach the log twice */
};

static struct request *request_of(struct member_request *open)
{
    return container_of(open, struct request, open);
}

/* Returns the first request of the list, or NULL if it is empty. */
static struct request *first_of(const struct member_requests *list)
{
    return list->n > 0 ? request_of(TAILQ_FIRST(&list->queue)) : NULL;
}

/* Whether the operation needs a log entry: it is a write, and not a dry run. */
static bool is_proposed(const struct replica_operation *operation)
{
    return operation->type == REPLICA_WRITE && !operation->is_dry;
}

/* A write may wait a limited time for a lock. Returns how much of that time is left at `then_ms`.
 */
static uint64_t wait_ms(const struct request *request, uint64_t then_ms)
{
    const struct replica_operation *operation = request->operation;
    uint64_t wait_ms = operation->type == REPLICA_WRITE ? operation->wait_ms : 0;
    uint64_t waited_ms = then_ms - request->began_ms;
    return wait_ms > waited_ms ? wait_ms - waited_ms : 0;
}

static bool is_late(const struct replica *replica, const struct request *request, uint64_t more_ms)
{
    return replica_now_ms(replica) - request->began_ms >=
           more_ms + REQUEST_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms +
               wait_ms(request, request->began_ms);
}

/* Queues a request for sending. Reads and lease renewals go before writes, which may be large. */
static void request_wait(struct forward_client *client, struct request *request)
{
    if (request->operation->type == REPLICA_WRITE) {
        member_request_move(&request->open, &client->waiting);
    } else {
        member_request_move_first(&request->open, &client->waiting);
    }
}

void forward_client_close(struct replica *replica)
{
    messages_batch_free(&replica->client->batch);
}

/* ---- Accepting operations for forwarding, and returning them ---- */

static void request_return(struct replica *replica, struct request *request, int status)
{
    struct replica_operation *operation = request->operation;
    member_request_close(&request->open);
    free(request);
    queue_leave(&replica->queue, operation, OPERATION_FORWARDED);
    if (status != REPLICA_OVER_QUOTA) {
        free(operation->refusal);
        operation->refusal = NULL;
    }
    operation->forward = false; /* The status is final, so do not forward again */
    operation_return(replica, operation, status);
}

/* Adds a new request id to the command, or returns false if out of memory. The first half of the id
 * differs between requests; the state machine relies on that. */
static bool request_id_add(struct replica *replica, struct request *request)
{
    struct replica_operation *operation = request->operation;
    unsigned char id[COMMAND_REQUEST_BYTES];
    bytes_little_endian_put(id, replica->run + request->open.number * UINT64_C(0x9e3779b97f4a7c15),
                            8);
    bytes_little_endian_put(id + 8, replica->run, 8);
    size_t bytes;
    void *command = command_with_request(operation->command, operation->command_bytes, id, &bytes);
    if (command == NULL) {
        return false;
    }
    free(operation->command);
    operation->command = command;
    limit_resize(&replica->queue.limit, operation, bytes);
    request->added = true;
    command_request_since_set(command, raft_commit_index(&replica->driver.raft));
    return true;
}

bool forward_client_take(struct replica *replica, struct replica_operation *operation, int status)
{
    bool write = is_proposed(operation);
    bool open = status == REPLICA_UNKNOWN;
    bool elsewhere = status == REPLICA_NOT_LEADER || status == REPLICA_NO_LEADER;
    if ((!elsewhere && !open) || !forward_is_possible(operation->type) ||
        (write && open && !command_has_request(operation->command)) || replica->driver.closing ||
        replica->driver.failed || operation->is_abandoned) {
        return false;
    }
    struct forward_client *client = replica->client;
    struct request *request = calloc(1, sizeof(*request));
    if (request == NULL) {
        return false;
    }
    request->operation = operation;
    /* A former leader may still respond, so any member may. */
    member_request_open(replica, &client->waiting, &request->open, 0);
    request->began_ms = replica_now_ms(replica);
    request->may_be_in_log = write && open;
    /* Add a request id, unless the write waits for a lock. Such a write is proposed several times,
     * and with an id each attempt would get the first result, "the lock is held". */
    if (write && operation->wait_ms == 0 && command_takes_request(operation->command) &&
        !request_id_add(replica, request)) {
        member_request_close(&request->open);
        free(request);
        return false;
    }
    request->is_unrepeatable = write && !command_has_request(operation->command);
    queue_enter(&replica->queue, operation, OPERATION_FORWARDED);
    request_wait(client, request);
    return true;
}

/* ---- Sending and repeating requests ---- */

/* Queues the request to be sent again. Fails it instead if it has timed out, if its client has
 * gone, or if it could be carried out twice. */
static void request_repeat(struct replica *replica, struct request *request)
{
    bool late = is_late(replica, request, 0) || request->operation->is_abandoned;
    if (request->may_be_in_log && (request->is_unrepeatable || late)) {
        request_return(replica, request, REPLICA_UNKNOWN);
    } else if (late) {
        request_return(replica, request, REPLICA_NO_LEADER);
    } else {
        request_wait(replica->client, request);
    }
}

/* Whether a write or its response can only be delayed, not lost, because the connections have not
 * broken. On a slow link, sending it again would only add to the delay. */
static bool is_under_way(struct replica *replica, const struct request *request)
{
    return request->operation->type == REPLICA_WRITE &&
           !is_late(replica, request, request->travel_ms) &&
           wire_is_unbroken(replica->wire, replica->client->leader, request->open.sent_ms);
}

/* Repeats a request that was sent, but has no usable response. */
static void sent_repeat(struct replica *replica, struct member_request *open)
{
    struct request *request = request_of(open);
    request->may_be_in_log = is_proposed(request->operation);
    request_repeat(replica, request);
}

static void sent_repeat_if_due(struct replica *replica, struct member_request *open)
{
    const struct request *request = request_of(open);
    const uint64_t retry_ms =
        replica->options.election_timeout_ms + wait_ms(request, open->sent_ms);
    if (replica_now_ms(replica) - open->sent_ms >= retry_ms && !is_under_way(replica, request)) {
        sent_repeat(replica, open);
    }
}

static void waiting_expire(struct replica *replica, struct member_request *open)
{
    request_repeat(replica, request_of(open));
}

static bool batch_takes(const struct forward_client *client, const struct request *request)
{
    const struct replica_operation *operation = request->operation;
    return !messages_batch_is_full(&client->batch) &&
           (operation->type != REPLICA_WRITE ||
            first_of(&client->waiting)->operation->type == REPLICA_WRITE ||
            client->batch.bytes + operation->command_bytes <= MIXED_BYTES_MAX);
}

/* Sends one batch of waiting requests. If this node leads, they stay in client->batch for the
 * caller. Returns false if none could be sent. */
static bool requests_send(struct replica *replica)
{
    struct forward_client *client = replica->client;
    uint64_t now = replica_now_ms(replica);
    messages_batch_begin(&client->batch, MESSAGES_REQUESTS, replica->run);
    for (struct member_request *open = TAILQ_FIRST(&client->waiting.queue); open != NULL;
         open = TAILQ_NEXT(open, link)) {
        const struct request *request = request_of(open);
        if (!batch_takes(client, request) ||
            !forward_request_encode(&client->batch, open->number, request->operation,
                                    wait_ms(request, now))) {
            break;
        }
    }
    const size_t n = client->batch.n;
    const bool leads = client->leader == replica->identity.raft_id;
    if (n == 0 ||
        (!leads && !messages_batch_send(&client->batch, &replica->driver, client->leader))) {
        return false;
    }
    const struct driver_peer *peer = NULL;
    if (!leads) {
        peer = driver_peer(&replica->driver, client->leader);
    }
    for (size_t i = 0; i < n; i++) {
        struct request *request = first_of(&client->waiting);
        assert(request != NULL);
        request->open.sent_ms = now;
        request->travel_ms = peer != NULL ? peer->queued_bytes / NARROW_BYTES_PER_MS : 0;
        member_request_move(&request->open, &client->sent);
    }
    return true;
}

/* Gives the answered operations whose log index this node has applied back to their requesters, in
 * the order of the responses. A response may have to wait behind one with a higher index. Both
 * indexes are committed, so that wait is short. */
static void answered_return(struct replica *replica)
{
    struct request *request;
    while ((request = first_of(&replica->client->answered)) != NULL &&
           request->operation->index <= replica->driver.applied) {
        struct replica_operation *operation = request->operation;
        if (operation->type != REPLICA_READ_INDEX || operation->status != 0 ||
            agreement_allows_read(replica, operation->index, operation->present)) {
            request_return(replica, request, operation->status);
            continue;
        }
        /* This node's state may differ from the leader's, so retry the read. The leader's state may
         * be the wrong one, and then another node will soon lead. */
        operation->index = 0;
        replica->client->again_ms = replica_now_ms(replica) + AGAIN_MS;
        request_repeat(replica, request);
    }
}

bool forward_client_turn(struct replica *replica)
{
    struct forward_client *client = replica->client;
    answered_return(replica);
    if (client->waiting.n == 0 && client->sent.n == 0) {
        return false;
    }
    raft_id leader = leadership_leader(replica);
    uint64_t now = replica_now_ms(replica);
    if (leader != client->leader || replica->driver.raft.current_term != client->term) {
        member_request_each(replica, &client->sent, sent_repeat);
        client->leader = leader;
        client->term = replica->driver.raft.current_term;
        client->again_ms = 0;
        member_request_each(replica, &client->waiting, waiting_expire);
    }
    if (now - client->looked_ms >= AGAIN_MS) {
        client->looked_ms = now;
        member_request_each(replica, &client->sent, sent_repeat_if_due);
        member_request_each(replica, &client->waiting, waiting_expire);
    }
    while (leader != 0 && now >= client->again_ms && client->waiting.n > 0) {
        if (!requests_send(replica)) {
            client->again_ms = now + AGAIN_MS;
        } else if (leader == replica->identity.raft_id) {
            return true;
        }
    }
    return false;
}

bool forward_client_is_idle(const struct forward_client *client)
{
    return client->waiting.n == 0 && client->sent.n == 0 && client->answered.n == 0;
}

/* ---- Handling the leader's responses ---- */

/* Handles a response without a log index: the leader has refused the request, or does not know its
 * outcome. Either fails the request or retries it. */
static void request_refused(struct replica *replica, struct request *request)
{
    int status = request->operation->status;
    bool elsewhere =
        status == REPLICA_NOT_LEADER || status == REPLICA_NO_LEADER || status == REPLICA_SHUTDOWN;
    bool lost = status == REPLICA_UNKNOWN || status == REPLICA_STOPPED;
    if (!elsewhere && !lost && !request->may_be_in_log) {
        request_return(replica, request, status);
        return;
    }
    /* Give up with an unknown outcome. An earlier attempt may have been carried out, but the quota
     * would refuse every retry. */
    if (status == REPLICA_OVER_QUOTA && request->operation->refusal->cause != RULE_OVER_RATE) {
        request_return(replica, request, REPLICA_UNKNOWN);
        return;
    }
    request->may_be_in_log = request->may_be_in_log || (lost && is_proposed(request->operation));
    replica->client->again_ms = replica_now_ms(replica) + AGAIN_MS;
    request_repeat(replica, request);
}

/* Handles a write that the state machine has refused because of its request id, by failing or
 * retrying it. Returns false, and does nothing, if the response is final as it is. */
static bool request_id_refused(struct replica *replica, struct request *request)
{
    struct replica_operation *operation = request->operation;
    const bool is_too_old = request->added && operation->status == REPLICA_FORGOTTEN;
    if (!is_too_old && (operation->status != REPLICA_TOO_MANY_IDS || !request->may_be_in_log)) {
        return false;
    }
    if (request->may_be_in_log) {
        request_return(replica, request, REPLICA_UNKNOWN);
        return true;
    }
    /* The state machine found the commit index in the request id too old. No earlier attempt can be
     * in the log, so the only cause is that this node lags. Retry with the newer index from the
     * response. */
    command_request_since_set(operation->command, operation->index);
    operation->index = 0;
    request_repeat(replica, request);
    return true;
}

void forward_client_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct forward_client *client = replica->client;
    struct member_request *open = member_request_find(replica, &client->sent, frame);
    if (open == NULL) {
        return;
    }
    struct request *request = request_of(open);
    if (!forward_response_decode(frame->payload, frame->bytes, request->added,
                                 request->operation)) {
        sent_repeat(replica, open);
    } else if (request->operation->index == 0) {
        request_refused(replica, request);
    } else if (request->operation->type == REPLICA_LEASE_RENEW ||
               request->operation->type == REPLICA_LEASE_GET) {
        request_return(replica, request, request->operation->status);
    } else if (!request_id_refused(replica, request)) {
        member_request_move(open, &client->answered);
    }
}

void forward_client_abandon(struct replica *replica, int status)
{
    struct forward_client *client = replica->client;
    const struct member_requests *all[] = {&client->waiting, &client->sent, &client->answered};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        for (struct request *request; (request = first_of(all[i])) != NULL;) {
            bool open = is_proposed(request->operation) && (request->may_be_in_log || i > 0);
            request_return(replica, request, open ? REPLICA_UNKNOWN : status);
        }
    }
}
