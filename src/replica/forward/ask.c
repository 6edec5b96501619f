/* Asks the leader in the place of clients.
 *
 * The leader proposes the command, and answers with its result and log index. This node returns the
 * operation once it has applied that index itself. So whoever got the answer finds the write in a
 * `stale` read here.
 *
 * Each write carries a request id. After a loss of the leader or of a message the question is sent
 * again, and a command that is in the log twice is carried out once. Commands that cannot carry an id
 * are not repeated: they return with an unknown outcome.
 *
 * Failure: after ASK_TIMEOUTS a question returns as REPLICA_NO_LEADER if the leader surely does not
 * have it, and as REPLICA_UNKNOWN otherwise. */
#include "replica/forward/ask.h"

#include "replica/replica_private.h"

#include "command/little_endian.h"
#include "command/request.h"
#include "replica/forward/forward.h"
#include "replica/forward/letter.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* How long a question waits for an answer, in election timeouts. By default that is less than
 * request-timeout, after which the client would not learn that nothing has happened. */
#define ASK_TIMEOUTS 8
/* The pause before the same leader is asked again. */
#define AGAIN_MS 50

struct question {
    struct question *next;
    struct replica_operation *operation;
    uint64_t number;
    uint64_t began_ms, asked_ms;
    bool added;    /* The id was added to the command, as its first operation */
    bool may_be;   /* The leader may have it in the log */
    bool is_final; /* It cannot be asked twice */
};

/* How long the leader may still hold the question back by its requester's wish, if it is asked then. */
static uint64_t wait_ms(const struct question *question, uint64_t then_ms)
{
    const struct replica_operation *operation = question->operation;
    uint64_t wait_ms = operation->type == REPLICA_WRITE ? operation->wait_ms : 0;
    uint64_t waited_ms = then_ms - question->began_ms;
    return wait_ms > waited_ms ? wait_ms - waited_ms : 0;
}

static bool is_late(const struct replica *replica, const struct question *question)
{
    return replica_now_ms(replica) - question->began_ms >=
           ASK_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms +
               wait_ms(question, question->began_ms);
}

static void questions_open(struct questions *questions)
{
    questions->first = NULL;
    questions->end = &questions->first;
}

static void question_append(struct questions *questions, struct question *question)
{
    question->next = NULL;
    *questions->end = question;
    questions->end = &question->next;
}

static struct question *question_remove(struct questions *questions, struct question **link)
{
    struct question *question = *link;
    *link = question->next;
    if (*link == NULL) {
        questions->end = link;
    }
    return question;
}

void ask_open(struct replica *replica)
{
    questions_open(&replica->ask.waiting);
    questions_open(&replica->ask.asked);
    questions_open(&replica->ask.answered);
}

void ask_close(struct replica *replica)
{
    mail_free(&replica->ask.mail);
}

/* ---- Operations ---- */

static void question_return(struct replica *replica, struct question *question, int status)
{
    struct replica_operation *operation = question->operation;
    free(question);
    operation->forward = false; /* The status is final */
    queue_return(replica, operation, status);
}

/* The first half of the id differs between questions; the state machine relies on that. */
static bool request_add(struct replica *replica, struct question *question)
{
    struct replica_operation *operation = question->operation;
    unsigned char id[COMMAND_REQUEST_BYTES];
    little_endian_put(id, replica->run + question->number * UINT64_C(0x9e3779b97f4a7c15), 8);
    little_endian_put(id + 8, replica->run, 8);
    size_t bytes;
    void *command = command_with_request(operation->command, operation->command_bytes, id, &bytes);
    if (command == NULL) {
        return false;
    }
    atomic_fetch_add(&replica->queue.waiting_bytes, bytes - operation->command_bytes);
    free(operation->command);
    operation->command = command;
    operation->command_bytes = bytes;
    question->added = true;
    return true;
}

bool ask_take(struct replica *replica, struct replica_operation *operation, int status)
{
    bool write = operation->type == REPLICA_WRITE;
    bool open = status == REPLICA_UNKNOWN;
    if ((status != REPLICA_NOT_LEADER && status != REPLICA_NO_LEADER && !open) ||
        !letter_is_for(operation->type) ||
        (write && open && !command_has_request(operation->command)) ||
        state_level(replica->state) == 0 || replica->driver.closing || replica->driver.failed) {
        return false;
    }
    struct ask *ask = &replica->ask;
    struct question *question = calloc(1, sizeof(*question));
    if (question == NULL) {
        return false;
    }
    question->operation = operation;
    question->number = ++ask->number;
    question->began_ms = replica_now_ms(replica);
    question->may_be = write && open;
    /* A write that waits for a lock is proposed several times. With an id it would get the first answer
     * each time: the lock is held. */
    if (write && operation->wait_ms == 0 && command_takes_request(operation->command) &&
        !request_add(replica, question)) {
        free(question);
        return false;
    }
    question->is_final = write && !command_has_request(operation->command);
    question_append(&ask->waiting, question);
    return true;
}

/* ---- Asking ---- */

/* The question is to be asked again, unless that could do harm or takes too long. */
static void question_repeat(struct replica *replica, struct question *question)
{
    bool late = is_late(replica, question);
    if (question->may_be && (question->is_final || late)) {
        question_return(replica, question, REPLICA_UNKNOWN);
    } else if (late) {
        question_return(replica, question, REPLICA_NO_LEADER);
    } else {
        question_append(&replica->ask.waiting, question);
    }
}

/* Repeats questions without an answer: all of them, or those that are due. */
static void asked_repeat(struct replica *replica, bool all)
{
    struct questions *asked = &replica->ask.asked;
    struct question **link = &asked->first;
    uint64_t patience_ms = replica->options.election_timeout_ms;
    while (*link != NULL) {
        struct question *question = *link;
        if (!all && replica_now_ms(replica) - question->asked_ms <
                        patience_ms + wait_ms(question, question->asked_ms)) {
            link = &question->next;
            continue;
        }
        question_remove(asked, link);
        question->may_be = question->operation->type == REPLICA_WRITE;
        question_repeat(replica, question);
    }
}

static void waiting_expire(struct replica *replica)
{
    struct questions waiting = replica->ask.waiting;
    questions_open(&replica->ask.waiting);
    while (waiting.first != NULL) {
        struct question *question = waiting.first;
        waiting.first = question->next;
        question_repeat(replica, question);
    }
}

/* Sends the next questions. False: they have to wait. */
static bool questions_send(struct replica *replica)
{
    struct ask *ask = &replica->ask;
    uint64_t now = replica_now_ms(replica);
    const struct question *last = NULL;
    mail_begin(&ask->mail, MAIL_QUESTIONS, replica->run);
    for (const struct question *question = ask->waiting.first;
         question != NULL && !mail_is_full(&ask->mail) &&
         letter_question_write(&ask->mail, question->number, question->operation,
                               wait_ms(question, now));
         question = question->next) {
        last = question;
    }
    if (last == NULL || !forward_deliver(replica, &ask->mail, ask->leader)) {
        return false;
    }
    struct question *question;
    do {
        assert(ask->waiting.first != NULL);
        question = question_remove(&ask->waiting, &ask->waiting.first);
        question->asked_ms = now;
        question_append(&ask->asked, question);
    } while (question != last);
    return true;
}

/* An answer may wait for an earlier one with a higher index. Both are committed, so this is short. */
static void answered_return(struct replica *replica)
{
    struct questions *answered = &replica->ask.answered;
    while (answered->first != NULL &&
           answered->first->operation->index <= replica->driver.applied) {
        struct question *question = question_remove(answered, &answered->first);
        question_return(replica, question, question->operation->status);
    }
}

void ask_turn(struct replica *replica)
{
    struct ask *ask = &replica->ask;
    answered_return(replica);
    if (ask->waiting.first == NULL && ask->asked.first == NULL) {
        return;
    }
    raft_id leader = status_leader(replica);
    uint64_t now = replica_now_ms(replica);
    if (leader != ask->leader || replica->driver.raft.current_term != ask->term) {
        asked_repeat(replica, true);
        ask->leader = leader;
        ask->term = replica->driver.raft.current_term;
        ask->again_ms = 0;
    }
    if (now - ask->looked_ms >= AGAIN_MS) {
        ask->looked_ms = now;
        asked_repeat(replica, false);
        waiting_expire(replica);
    }
    while (leader != 0 && now >= ask->again_ms && ask->waiting.first != NULL) {
        if (!questions_send(replica)) {
            ask->again_ms = now + AGAIN_MS;
        }
    }
}

/* ---- Answers ---- */

/* The leader has not carried the command out. */
static void question_refused(struct replica *replica, struct question *question)
{
    int status = question->operation->status;
    bool elsewhere =
        status == REPLICA_NOT_LEADER || status == REPLICA_NO_LEADER || status == REPLICA_SHUTDOWN;
    bool lost = status == REPLICA_UNKNOWN || status == REPLICA_STOPPED;
    if (!elsewhere && !lost && !question->may_be) {
        question_return(replica, question, status);
        return;
    }
    question->may_be = question->may_be || (lost && question->operation->type == REPLICA_WRITE);
    replica->ask.again_ms = replica_now_ms(replica) + AGAIN_MS;
    question_repeat(replica, question);
}

void ask_answered(struct replica *replica, uint64_t number, const unsigned char *letter,
                  size_t bytes)
{
    struct ask *ask = &replica->ask;
    struct question **link = &ask->asked.first;
    while (*link != NULL && (*link)->number != number) {
        link = &(*link)->next;
    }
    if (*link == NULL) {
        return; /* The second answer to a question that was repeated */
    }
    struct question *question = question_remove(&ask->asked, link);
    if (!letter_answer_read(letter, bytes, question->added, question->operation)) {
        question->may_be = question->operation->type == REPLICA_WRITE;
        question_repeat(replica, question);
        return;
    }
    if (question->operation->index == 0) {
        question_refused(replica, question);
        return;
    }
    question_append(&ask->answered, question);
}

void ask_abandon(struct replica *replica, int status)
{
    struct ask *ask = &replica->ask;
    struct questions *all[] = {&ask->waiting, &ask->asked, &ask->answered};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        while (all[i]->first != NULL) {
            struct question *question = question_remove(all[i], &all[i]->first);
            bool open = question->operation->type == REPLICA_WRITE && (question->may_be || i > 0);
            question_return(replica, question, open ? REPLICA_UNKNOWN : status);
        }
    }
}
