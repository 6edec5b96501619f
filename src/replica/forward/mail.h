/* What nodes send each other beside Raft's own messages: questions to the leader, and its answers.
 *
 * A mail travels as an AppendEntries of term 0, which no leader sends. So it needs no connection of its
 * own, and a node that does not know mails rejects it as an old message. Each entry is a letter: its
 * term is the number of the question, and its payload is in letter.h.
 *
 * Payloads end with zeros up to a multiple of 8 bytes. The message's previous index tells the
 * kind, and its previous term is the run of the process that asks. A mail may get lost or
 * overtake another, but it never comes twice. Raft loop. */
#ifndef TIERKV_REPLICA_FORWARD_MAIL_H
#define TIERKV_REPLICA_FORWARD_MAIL_H

#include <raft.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct driver;

/* For the last two see confirm.h. */
enum mail_kind { MAIL_NONE, MAIL_QUESTIONS, MAIL_ANSWERS, MAIL_WANTED, MAIL_CONFIRMED };

#define MAIL_LETTERS_MAX 1024
/* No further letter is added beyond this size. */
#define MAIL_BYTES_MAX (1u << 20)

struct mail {
    enum mail_kind kind;
    uint64_t run;
    size_t n, bytes, capacity;
    unsigned char *payload; /* From raft_malloc */
    struct {
        uint64_t number;
        size_t at, bytes;
    } letters[MAIL_LETTERS_MAX];
};

/* Begins an empty mail. */
void mail_begin(struct mail *mail, enum mail_kind kind, uint64_t run);
bool mail_is_full(const struct mail *mail);
/* Adds a letter and returns the room for its payload, filled with zeros. NULL: out of memory. */
unsigned char *mail_add(struct mail *mail, uint64_t number, size_t bytes);
/* Sends the letters and empties the mail. False: they are lost, since memory is short or too many
 * messages wait for that node. */
bool mail_send(struct mail *mail, struct driver *driver, raft_id to);
void mail_free(struct mail *mail);

/* MAIL_NONE: the message is Raft's own. */
enum mail_kind mail_kind(const struct raft_message *message);

#endif
