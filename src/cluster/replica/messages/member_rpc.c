/* Sends a request to one particular member, and serves such requests: see member_rpc.h. A request
 * is a question, or a change of the membership.
 *
 * If the receiver of a change replies that it does not lead, the sender waits for a new leader, and
 * submits the change again. A request without a reply fails at its deadline.
 */
#include "cluster/replica/messages/member_rpc.h"

#include "base/container.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/messages/confirm.h"
#include "cluster/replica/replica_private.h"

#include "cluster/replica/messages/member_rpc_codec.h"

#include <stdio.h>
#include <stdlib.h>

#define QUESTION_MS 2000
/* After the leader has changed, a membership change waits this many election timeouts for the old
 * leader's reply, or for a new leader. */
#define PATIENCE_TIMEOUTS 8
/* Limits on open requests: REQUESTS_MAX on sent ones, INCOMING_MAX on received ones. Further
 * requests fail with REPLICA_BUSY. REQUESTS_MAX applies to each receiver, so that a silent member
 * leaves room for the others. */
#define REQUESTS_MAX 64
#define INCOMING_MAX 64

struct member_rpc_request {
    struct member_request open;
    struct replica_operation *operation;
    uint64_t deadline_ms;
    raft_term term;
    bool is_declined; /* The receiver does not lead, and has dropped the change */
};

/* A request that this node has received, and where to send the reply. */
struct incoming_request {
    /* Must be first: replica_operation_free frees the whole struct. */
    struct replica_operation operation;
    struct replica_change change;
    struct messages_envelope reply;
    char address[256];
};

int member_rpc_open(struct member_rpc *rpc)
{
    rpc->questions = inbox_new();
    rpc->check_questions = inbox_new();
    return rpc->questions != NULL && rpc->check_questions != NULL ? 0 : -1;
}

static void question_free(void *, struct replica_operation *question)
{
    replica_operation_free(question);
}

static void questions_free(struct inbox *questions)
{
    queue_inbox_take(questions, question_free, NULL);
    inbox_free(questions);
}

void member_rpc_close(struct member_rpc *rpc)
{
    questions_free(rpc->questions);
    questions_free(rpc->check_questions);
}

struct inbox *replica_questions(const struct replica *replica)
{
    return replica->rpc->questions;
}

struct inbox *replica_check_questions(const struct replica *replica)
{
    return replica->rpc->check_questions;
}

/* ---- Sending requests and handling their replies ---- */

static uint64_t patience_ms(const struct replica *replica)
{
    return PATIENCE_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
}

static bool has_room(const struct member_rpc *rpc, raft_id to)
{
    size_t n = 0;
    for (const struct member_request *request = TAILQ_FIRST(&rpc->requests.queue); request != NULL;
         request = TAILQ_NEXT(request, link)) {
        n += request->to == to;
    }
    return n < REQUESTS_MAX;
}

static struct member_rpc_request *request_of(struct member_request *open)
{
    return container_of(open, struct member_rpc_request, open);
}

/* Closes and frees the request, and returns its operation. */
static struct replica_operation *request_remove(struct member_rpc_request *request)
{
    struct replica_operation *operation = request->operation;
    member_request_close(&request->open);
    free(request);
    return operation;
}

/* Sends the operation to the member `to`, and allows `wait_ms` for the reply. Returns 0, or a
 * REPLICA_ code if nothing was sent. */
static int request_send(struct replica *replica, struct replica_operation *operation, raft_id to,
                        uint64_t wait_ms)
{
    struct member_rpc_request *request = NULL;
    if (has_room(replica->rpc, to)) {
        request = malloc(sizeof(*request));
    }
    if (request == NULL) {
        return REPLICA_BUSY;
    }
    *request = (struct member_rpc_request){.operation = operation,
                                           .deadline_ms = replica_now_ms(replica) + wait_ms,
                                           .term = replica->driver.raft.current_term};
    member_request_open(replica, &replica->rpc->requests, &request->open, to);
    if (!messages_send(&replica->driver,
                       member_request_envelope(replica, &request->open, MESSAGES_RPC_REQUEST, to),
                       member_rpc_code, operation)) {
        request_remove(request);
        return operation->type == REPLICA_ASK ? REPLICA_UNREACHABLE : REPLICA_BUSY;
    }
    return 0;
}

void member_rpc_ask(struct replica *replica, struct replica_operation *operation)
{
    const struct command_member *member = state_member_find(replica->state, operation->asked);
    int status = REPLICA_NO_MEMBER;
    if (member != NULL) {
        status = request_send(replica, operation, member->raft_id, QUESTION_MS);
    }
    if (status != 0) {
        queue_return(replica, operation, status);
    }
}

/* Corrects the status of a forwarded membership change that an earlier leader may have carried out,
 * in part or in full. The status that the current leader has reported does not reflect that work.
 * So "no such member" counts as a successful removal, and temporary errors become
 * REPLICA_UNKNOWN. */
static int status_overall(const struct replica_operation *operation, int status)
{
    if (operation->type == REPLICA_ASK || !operation->change->forward ||
        !operation->change->is_begun) {
        return status;
    }
    switch (status) {
    case REPLICA_NO_MEMBER:
        return operation->type == REPLICA_REMOVE ? 0 : status;
    case REPLICA_NO_LEADER:
    case REPLICA_BUSY:
    case REPLICA_NO_MEMORY:
    case REPLICA_SHUTDOWN:
        return REPLICA_UNKNOWN;
    default:
        return status;
    }
}

void member_rpc_change_return(struct replica *replica, struct replica_operation *operation,
                              int status)
{
    const raft_id leader =
        status == REPLICA_NOT_LEADER && operation->change->forward ? leadership_leader(replica) : 0;
    if (leader != 0) {
        status = request_send(replica, operation, leader,
                              change_ms_max(replica, operation) + patience_ms(replica));
        if (status == 0) {
            return;
        }
    }
    queue_return(replica, operation, status_overall(operation, status));
}

static void request_return(struct replica *replica, struct member_rpc_request *request, int status)
{
    struct replica_operation *operation = request_remove(request);
    queue_return(replica, operation, status_overall(operation, status));
}

static void request_give_up(struct replica *replica, struct member_request *open)
{
    struct member_rpc_request *request = request_of(open);
    request_return(replica, request,
                   request->operation->type == REPLICA_ASK ? REPLICA_UNREACHABLE
                   : request->is_declined                  ? REPLICA_NO_LEADER
                                                           : REPLICA_UNKNOWN);
}

void member_rpc_reply_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct member_request *open = member_request_find(replica, &replica->rpc->requests, frame);
    if (open == NULL || !member_rpc_reply_decode(frame, request_of(open)->operation)) {
        return;
    }
    struct member_rpc_request *request = request_of(open);
    const int status = request->operation->status;
    const bool is_elsewhere =
        status == REPLICA_NOT_LEADER || status == REPLICA_NO_LEADER || status == REPLICA_SHUTDOWN;
    if (is_elsewhere && request->operation->type != REPLICA_ASK) {
        request->is_declined = true;
    } else if (is_elsewhere || status == REPLICA_STOPPED) {
        request_give_up(replica, open);
    } else {
        request_return(replica, request, status);
    }
}

static void request_review(struct replica *replica, struct member_request *open)
{
    struct member_rpc_request *request = request_of(open);
    const uint64_t now = replica_now_ms(replica);
    const raft_id leader = leadership_leader(replica);
    const bool is_replaced =
        leader != open->to || replica->driver.raft.current_term != request->term;
    if (request->operation->type != REPLICA_ASK && (is_replaced || request->is_declined) &&
        request->deadline_ms > now + patience_ms(replica)) {
        request->deadline_ms = now + patience_ms(replica);
    }
    if (request->is_declined && is_replaced && leader != 0) {
        change_take(replica, request_remove(request));
    } else if (now >= request->deadline_ms) {
        request_give_up(replica, open);
    }
}

void member_rpc_turn(struct replica *replica)
{
    member_request_each(replica, &replica->rpc->requests, request_review);
}

void member_rpc_abandon(struct replica *replica)
{
    member_request_each(replica, &replica->rpc->requests, request_give_up);
}

/* ---- Serving the requests of other members ---- */

static void incoming_reply(struct replica *replica, struct replica_operation *operation)
{
    const struct incoming_request *incoming =
        container_of(operation, struct incoming_request, operation);
    if (!replica->driver.closing) {
        (void)messages_send(&replica->driver, incoming->reply, member_rpc_code, operation);
    }
    replica->rpc->n_incoming--;
    replica_operation_free(operation);
}

/* Checks whether a received request may run, and returns 0 or a REPLICA_ code. Refuses a sender
 * that is no longer a member. Also refuses a membership change if the sender checked the client's
 * permissions against outdated users and roles. */
static int incoming_admit(struct replica *replica, const struct incoming_request *incoming)
{
    const struct replica_operation *operation = &incoming->operation;
    if (driver_server_find(&replica->driver, incoming->reply.to) == NULL) {
        return REPLICA_NO_LEADER;
    }
    if (replica->rpc->n_incoming > INCOMING_MAX ||
        (operation->type != REPLICA_ANSWER && confirm_is_outdated(replica, operation))) {
        return REPLICA_BUSY;
    }
    return replica_admit(replica, operation);
}

void member_rpc_request_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct incoming_request *incoming = calloc(1, sizeof(*incoming));
    if (incoming == NULL ||
        !member_rpc_request_decode(frame, &incoming->operation, &incoming->change)) {
        free(incoming);
        return;
    }
    incoming->reply = (struct messages_envelope){MESSAGES_RPC_REPLY, frame->from, frame->run,
                                                 frame->number, incoming->address};
    snprintf(incoming->address, sizeof(incoming->address), "%s", frame->address);
    replica->rpc->n_incoming++;

    struct replica_operation *operation = &incoming->operation;
    operation->returned = incoming_reply;
    operation->status = incoming_admit(replica, incoming);
    if (operation->status != 0) {
        incoming_reply(replica, operation);
    } else if (operation->type == REPLICA_ANSWER) {
        inbox_put_chain(operation->is_about_checks ? replica->rpc->check_questions
                                                   : replica->rpc->questions,
                        &operation->item, &operation->item);
    } else {
        queue_activate(operation);
        change_take(replica, operation);
    }
}
