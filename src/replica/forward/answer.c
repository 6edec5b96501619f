/* The leader's side of ask.c.
 *
 * Each question becomes an operation of this node, under the same limits as those of its clients. Its
 * result goes back with the log index. The asking node is also told at once that this index is
 * committed. Otherwise it would wait for the next heartbeat.
 *
 * Failure: without memory a question or an answer is lost, and the node asks again. */
#include "replica/forward/answer.h"

#include "replica/replica_private.h"

#include "replica/forward/forward.h"
#include "replica/forward/letter.h"

#include <stdlib.h>

struct answering {
    struct replica_operation operation; /* First: replica_operation_free frees the whole */
    struct answering *next;
    raft_id asker;
    uint64_t run, number;
};

void answer_open(struct replica *replica)
{
    replica->answer.done_end = &replica->answer.done;
}

static void done_append(struct replica *replica, struct answering *answering)
{
    answering->next = NULL;
    *replica->answer.done_end = answering;
    replica->answer.done_end = &answering->next;
}

static struct answering *done_remove(struct replica *replica)
{
    struct answering *answering = replica->answer.done;
    replica->answer.done = answering->next;
    if (replica->answer.done == NULL) {
        replica->answer.done_end = &replica->answer.done;
    }
    return answering;
}

void answer_close(struct replica *replica)
{
    while (replica->answer.done != NULL) {
        replica_operation_free(&done_remove(replica)->operation);
    }
    mail_free(&replica->answer.mail);
}

static void operation_returned(struct replica *replica, struct replica_operation *operation)
{
    done_append(replica, (struct answering *)(void *)operation);
}

void answer_take(struct replica *replica, raft_id asker, uint64_t run, uint64_t number,
                 const unsigned char *letter, size_t bytes)
{
    struct answering *answering = calloc(1, sizeof(*answering));
    if (answering == NULL) {
        return;
    }
    answering->asker = asker;
    answering->run = run;
    answering->number = number;
    struct replica_operation *operation = &answering->operation;
    operation->returned = operation_returned;
    if (!letter_question_read(letter, bytes, operation)) {
        replica_operation_free(operation);
        return;
    }
    operation->status =
        confirm_is_outdated(replica, operation) ? REPLICA_BUSY : replica_admit(replica, operation);
    if (operation->status == 0) {
        replica_loop_take(replica, operation);
    } else {
        done_append(replica, answering);
    }
}

void answer_turn(struct replica *replica)
{
    struct answer *answer = &replica->answer;
    while (answer->done != NULL) {
        raft_id asker = answer->done->asker;
        uint64_t run = answer->done->run;
        raft_index index = 0;
        bool client_waits = false;
        mail_begin(&answer->mail, MAIL_ANSWERS, run);
        while (answer->done != NULL && answer->done->asker == asker && answer->done->run == run &&
               !mail_is_full(&answer->mail)) {
            struct answering *answering = done_remove(replica);
            letter_answer_write(&answer->mail, answering->number, &answering->operation);
            index = answering->operation.index > index ? answering->operation.index : index;
            client_waits = client_waits || !catch_up_is_probe(&answering->operation);
            replica_operation_free(&answering->operation);
        }
        if (answer->mail.n > 0) {
            forward_deliver(replica, &answer->mail, asker);
        }
        if (client_waits) {
            driver_hurry(&replica->driver, asker, index);
        }
    }
}
