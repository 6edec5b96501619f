/* Sends a request to one particular member, and serves such requests: see mail.h. A request is a
 * question, or a change of the membership. Its sender keeps it as a struct letter, and its receiver
 * as a struct errand.
 *
 * If the receiver of a change replies that it does not lead, the sender waits for a new leader, and
 * submits the change again. A request without a reply fails at its deadline.
 */
#include "cluster/replica/messages/mail.h"

#include "base/container.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/members/change.h"
#include "cluster/replica/messages/confirm.h"
#include "cluster/replica/replica_private.h"

#include "cluster/replica/messages/mail_codec.h"

#include <stdio.h>
#include <stdlib.h>

#define QUESTION_MS 2000
/* After the leader has changed, a membership change waits this many election timeouts for the old
 * leader's reply, or for a new leader. */
#define PATIENCE_TIMEOUTS 8
/* Limits on open requests: LETTERS_MAX on sent ones, ERRANDS_MAX on received ones. Further requests
 * fail with REPLICA_BUSY. LETTERS_MAX applies to each receiver, so that a silent member leaves room
 * for the others. */
#define LETTERS_MAX 64
#define ERRANDS_MAX 64

struct letter {
    struct letter *next;
    struct replica_operation *operation;
    uint64_t number, deadline_ms;
    raft_id to;
    raft_term term;
    bool is_declined; /* The receiver does not lead, and has dropped the change */
};

/* A request that this node has received, and where to send the reply. */
struct errand {
    /* Must be first: replica_operation_free frees the whole struct. */
    struct replica_operation operation;
    struct replica_change change;
    struct messages_envelope reply;
    char address[256];
};

int mail_open(struct mail *mail)
{
    mail->questions = inbox_new();
    mail->check_questions = inbox_new();
    return mail->questions != NULL && mail->check_questions != NULL ? 0 : -1;
}

static void question_free(void *context, struct replica_operation *question)
{
    (void)context;
    replica_operation_free(question);
}

static void questions_free(struct inbox *questions)
{
    queue_inbox_take(questions, question_free, NULL);
    inbox_free(questions);
}

void mail_close(struct mail *mail)
{
    questions_free(mail->questions);
    questions_free(mail->check_questions);
}

struct inbox *replica_questions(const struct replica *replica)
{
    return replica->mail->questions;
}

struct inbox *replica_check_questions(const struct replica *replica)
{
    return replica->mail->check_questions;
}

/* ---- Sending requests and handling their replies ---- */

static uint64_t patience_ms(const struct replica *replica)
{
    return PATIENCE_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
}

static bool has_room(const struct mail *mail, raft_id to)
{
    size_t n = 0;
    for (const struct letter *letter = mail->letters; letter != NULL; letter = letter->next) {
        n += letter->to == to;
    }
    return n < LETTERS_MAX;
}

/* Sends the operation to the member `to`, and allows `wait_ms` for the reply. Returns 0, or a
 * REPLICA_ code if nothing was sent. */
static int letter_send(struct replica *replica, struct replica_operation *operation, raft_id to,
                       uint64_t wait_ms)
{
    struct mail *mail = replica->mail;
    struct letter *letter = NULL;
    if (has_room(mail, to)) {
        letter = malloc(sizeof(*letter));
    }
    if (letter == NULL) {
        return REPLICA_BUSY;
    }
    if (!messages_send(
            &replica->driver,
            (struct messages_envelope){MESSAGES_LETTER, to, replica->run, ++mail->number, NULL},
            mail_code, operation)) {
        free(letter);
        return operation->type == REPLICA_ASK ? REPLICA_UNREACHABLE : REPLICA_BUSY;
    }
    *letter = (struct letter){.next = mail->letters,
                              .operation = operation,
                              .number = mail->number,
                              .deadline_ms = replica_now_ms(replica) + wait_ms,
                              .to = to,
                              .term = replica->driver.raft.current_term};
    mail->letters = letter;
    return 0;
}

static struct replica_operation *letter_remove(struct letter **link)
{
    struct letter *letter = *link;
    struct replica_operation *operation = letter->operation;
    *link = letter->next;
    free(letter);
    return operation;
}

void mail_ask(struct replica *replica, struct replica_operation *operation)
{
    const struct command_member *member = state_member_find(replica->state, operation->asked);
    int status = REPLICA_NO_MEMBER;
    if (member != NULL) {
        status = letter_send(replica, operation, member->raft_id, QUESTION_MS);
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

void mail_change_return(struct replica *replica, struct replica_operation *operation, int status)
{
    const raft_id leader =
        status == REPLICA_NOT_LEADER && operation->change->forward ? leadership_leader(replica) : 0;
    if (leader != 0) {
        status = letter_send(replica, operation, leader,
                             change_ms_max(replica, operation) + patience_ms(replica));
        if (status == 0) {
            return;
        }
    }
    queue_return(replica, operation, status_overall(operation, status));
}

static void letter_return(struct replica *replica, struct letter **link, int status)
{
    struct replica_operation *operation = letter_remove(link);
    queue_return(replica, operation, status_overall(operation, status));
}

static void letter_give_up(struct replica *replica, struct letter **link)
{
    letter_return(replica, link,
                  (*link)->operation->type == REPLICA_ASK ? REPLICA_UNREACHABLE
                  : (*link)->is_declined                  ? REPLICA_NO_LEADER
                                                          : REPLICA_UNKNOWN);
}

void mail_reply_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct letter **link = &replica->mail->letters;
    while (*link != NULL && ((*link)->number != frame->number || (*link)->to != frame->from)) {
        link = &(*link)->next;
    }
    if (*link == NULL || frame->run != replica->run ||
        !mail_reply_decode(frame, (*link)->operation)) {
        return;
    }
    const int status = (*link)->operation->status;
    const bool is_elsewhere =
        status == REPLICA_NOT_LEADER || status == REPLICA_NO_LEADER || status == REPLICA_SHUTDOWN;
    if (is_elsewhere && (*link)->operation->type != REPLICA_ASK) {
        (*link)->is_declined = true;
    } else if (is_elsewhere || status == REPLICA_STOPPED) {
        letter_give_up(replica, link);
    } else {
        letter_return(replica, link, status);
    }
}

void mail_turn(struct replica *replica)
{
    struct letter **link = &replica->mail->letters;
    for (struct letter *letter; (letter = *link) != NULL;) {
        const uint64_t now = replica_now_ms(replica);
        const raft_id leader = leadership_leader(replica);
        const bool is_replaced =
            leader != letter->to || replica->driver.raft.current_term != letter->term;
        if (letter->operation->type != REPLICA_ASK && (is_replaced || letter->is_declined) &&
            letter->deadline_ms > now + patience_ms(replica)) {
            letter->deadline_ms = now + patience_ms(replica);
        }
        if (letter->is_declined && is_replaced && leader != 0) {
            change_take(replica, letter_remove(link));
            link = &replica->mail->letters; /* change_take may have changed the list */
        } else if (now >= letter->deadline_ms) {
            letter_give_up(replica, link);
        } else {
            link = &letter->next;
        }
    }
}

void mail_abandon(struct replica *replica)
{
    while (replica->mail->letters != NULL) {
        letter_give_up(replica, &replica->mail->letters);
    }
}

/* ---- Serving the requests of other members ---- */

static void errand_reply(struct replica *replica, struct replica_operation *operation)
{
    const struct errand *errand = container_of(operation, struct errand, operation);
    if (!replica->driver.closing) {
        (void)messages_send(&replica->driver, errand->reply, mail_code, operation);
    }
    replica->mail->n_errands--;
    replica_operation_free(operation);
}

/* Checks whether a received request may run, and returns 0 or a REPLICA_ code. Refuses a sender
 * that is no longer a member. Also refuses a membership change if the sender checked the client's
 * permissions against outdated users and roles. */
static int errand_admit(struct replica *replica, const struct errand *errand)
{
    const struct replica_operation *operation = &errand->operation;
    if (driver_server_find(&replica->driver, errand->reply.to) == NULL) {
        return REPLICA_NO_LEADER;
    }
    if (replica->mail->n_errands > ERRANDS_MAX ||
        (operation->type != REPLICA_ANSWER && confirm_is_outdated(replica, operation))) {
        return REPLICA_BUSY;
    }
    return replica_admit(replica, operation);
}

void mail_letter_receive(struct replica *replica, const struct messages_frame *frame)
{
    struct errand *errand = calloc(1, sizeof(*errand));
    if (errand == NULL || !mail_letter_decode(frame, &errand->operation, &errand->change)) {
        free(errand);
        return;
    }
    errand->reply = (struct messages_envelope){MESSAGES_REPLY, frame->from, frame->run,
                                               frame->number, errand->address};
    snprintf(errand->address, sizeof(errand->address), "%s", frame->address);
    replica->mail->n_errands++;

    struct replica_operation *operation = &errand->operation;
    operation->returned = errand_reply;
    operation->status = errand_admit(replica, errand);
    if (operation->status != 0) {
        errand_reply(replica, operation);
    } else if (operation->type == REPLICA_ANSWER) {
        inbox_put_chain(operation->is_about_checks ? replica->mail->check_questions
                                                   : replica->mail->questions,
                        &operation->item, &operation->item);
    } else {
        queue_activate(operation);
        change_take(replica, operation);
    }
}
