/* See mail.h. */
#include "replica/forward/mail.h"

#include "raft/driver/driver.h"

#include <assert.h>
#include <string.h>

/* The previous index of the first kind of mail; the others follow. read_index.c and join.c use higher ones. */
#define QUESTIONS_INDEX (UINT64_C(1) << 60)

void mail_begin(struct mail *mail, enum mail_kind kind, uint64_t run)
{
    mail->kind = kind;
    mail->run = run;
    mail->n = mail->bytes = 0;
}

bool mail_is_full(const struct mail *mail)
{
    return mail->n == MAIL_LETTERS_MAX || mail->bytes >= MAIL_BYTES_MAX;
}

unsigned char *mail_add(struct mail *mail, uint64_t number, size_t bytes)
{
    assert(!mail_is_full(mail));
    bytes = (bytes + 7) / 8 * 8;
    if (mail->bytes + bytes > mail->capacity) {
        size_t capacity =
            2 * mail->capacity > mail->bytes + bytes ? 2 * mail->capacity : mail->bytes + bytes;
        void *grown = raft_realloc(mail->payload, capacity);
        if (grown == NULL) {
            return NULL;
        }
        mail->payload = grown;
        mail->capacity = capacity;
    }
    mail->letters[mail->n].number = number;
    mail->letters[mail->n].at = mail->bytes;
    mail->letters[mail->n++].bytes = bytes;
    unsigned char *room = mail->payload + mail->bytes;
    memset(room, 0, bytes);
    mail->bytes += bytes;
    return room;
}

bool mail_send(struct mail *mail, struct driver *driver, raft_id to)
{
    struct raft_entry entries[MAIL_LETTERS_MAX];
    for (size_t i = 0; i < mail->n; i++) {
        entries[i] = (struct raft_entry){
            .term = mail->letters[i].number,
            .type = RAFT_COMMAND,
            .buf = {.base = mail->payload + mail->letters[i].at, .len = mail->letters[i].bytes},
            .batch = mail->payload};
    }
    struct raft_message message = {
        .type = RAFT_APPEND_ENTRIES,
        .server_id = to,
        .append_entries = {.prev_log_index = QUESTIONS_INDEX + (mail->kind - MAIL_QUESTIONS),
                           .prev_log_term = mail->run,
                           .entries = entries,
                           .n_entries = (unsigned)mail->n}};
    void *payload = mail->payload;
    size_t bytes = mail->bytes;
    mail->payload = NULL;
    mail->n = mail->bytes = mail->capacity = 0;
    return driver_post(driver, &message, payload, bytes) == 0;
}

void mail_free(struct mail *mail)
{
    raft_free(mail->payload);
    mail->payload = NULL;
}

enum mail_kind mail_kind(const struct raft_message *message)
{
    const struct raft_append_entries *append = &message->append_entries;
    if (message->type != RAFT_APPEND_ENTRIES || append->term != 0 || append->n_entries == 0) {
        return MAIL_NONE;
    }
    const uint64_t later = append->prev_log_index - QUESTIONS_INDEX;
    return later <= MAIL_CONFIRMED - MAIL_QUESTIONS ? (enum mail_kind)(MAIL_QUESTIONS + later)
                                                    : MAIL_NONE;
}
