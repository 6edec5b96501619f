/* See forward.h. */
#include "replica/forward/forward.h"

#include "replica/replica_private.h"

#include "peer/messages.h"

static void letter_open(struct replica *replica, enum mail_kind kind, raft_id from, uint64_t run,
                        uint64_t number, const unsigned char *letter, size_t bytes)
{
    if (kind == MAIL_QUESTIONS) {
        answer_take(replica, from, run, number, letter, bytes);
    } else if (kind != MAIL_ANSWERS) {
        confirm_letter(replica, kind, from, number);
    } else if (run == replica->run) {
        ask_answered(replica, number, letter, bytes);
    }
}

bool forward_deliver(struct replica *replica, struct mail *mail, raft_id to)
{
    if (to != replica->identity.raft_id) {
        return mail_send(mail, &replica->driver, to);
    }
    for (size_t i = 0; i < mail->n; i++) {
        letter_open(replica, mail->kind, to, mail->run, mail->letters[i].number,
                    mail->payload + mail->letters[i].at, mail->letters[i].bytes);
    }
    mail->n = mail->bytes = 0;
    return true;
}

bool forward_receive(struct replica *replica, struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    enum mail_kind kind = mail_kind(message);
    if (kind == MAIL_NONE) {
        return false;
    }
    for (unsigned i = 0; i < append->n_entries && replica_loop_ended(&replica->loop) == 0; i++) {
        letter_open(replica, kind, message->server_id, append->prev_log_term,
                    append->entries[i].term, append->entries[i].buf.base,
                    append->entries[i].buf.len);
    }
    message_free(message);
    return true;
}

void forward_turn(struct replica *replica)
{
    ask_turn(replica);
    answer_turn(replica);
    confirm_turn(replica);
}
