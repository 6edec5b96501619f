/* Encodes and decodes requests to one member, and their replies. mail_codec.h has the format. */
#include "cluster/replica/messages/mail_codec.h"

#include "base/bytes.h"
#include "cluster/replica/operation_private.h"

#include <stdlib.h>
#include <string.h>

/* The fixed part of a frame, without the message or the strings. */
#define QUESTION_BYTES 24
#define CHANGE_BYTES   40

enum { FLAG_OBSERVER = 1, FLAG_FORCE = 2, FLAG_OWN = 4, FLAG_BEGUN = 8, FLAG_IF_MEMBER = 16 };

/* The types of operation, indexed by their number in a frame. */
static const enum replica_operation_type types[] = {
    REPLICA_ANSWER,   REPLICA_JOIN,    REPLICA_REMOVE, REPLICA_REPLACE,
    REPLICA_TRANSFER, REPLICA_PROMOTE, REPLICA_DEMOTE};
#define N_TYPES (sizeof(types) / sizeof(types[0]))

#define TEXT(name) offsetof(struct replica_change, name), sizeof(((struct replica_change *)0)->name)
static const struct {
    size_t at, bytes;
} texts[] = {{TEXT(name)},
             {TEXT(detail)},
             {TEXT(join.name)},
             {TEXT(join.http_address)},
             {TEXT(join.raft_address)},
             {TEXT(join.etcd_address)},
             {TEXT(join.version)}};
#define N_TEXTS (sizeof(texts) / sizeof(texts[0]))

static void change_write(unsigned char *frame, const struct replica_change *change)
{
    const unsigned flags = (change->join.observer ? FLAG_OBSERVER : 0) |
                           (change->force ? FLAG_FORCE : 0) | (change->is_own ? FLAG_OWN : 0) |
                           (change->is_begun ? FLAG_BEGUN : 0) |
                           (change->join.if_member ? FLAG_IF_MEMBER : 0);
    bytes_little_endian_put(frame + 16, flags, 8);
    bytes_little_endian_put(frame + 24, change->join.incarnation, 8);
    bytes_little_endian_put(frame + 32, change->leader_id, 8);
    char *at = (char *)frame + CHANGE_BYTES;
    for (size_t i = 0; i < N_TEXTS; i++) {
        at = stpcpy(at, (const char *)change + texts[i].at) + 1;
    }
}

bool mail_encode(struct messages_batch *batch, uint64_t number,
                 const struct replica_operation *operation)
{
    size_t type = N_TYPES - 1;
    while (type > 0 && types[type] != operation->type) {
        type--;
    }
    unsigned char *frame = messages_batch_add(batch, number,
                                              type > 0 ? CHANGE_BYTES + sizeof(*operation->change)
                                                       : QUESTION_BYTES + operation->message_bytes);
    if (frame == NULL) {
        return false;
    }
    bytes_little_endian_put(frame, type, 2);
    bytes_little_endian_put(frame + 2, type == 0 && operation->is_about_checks, 2);
    bytes_little_endian_put(frame + 4, (uint32_t)-operation->status, 4);
    bytes_little_endian_put(frame + 8, operation->allowed_by, 8);
    if (type > 0) {
        change_write(frame, operation->change);
    } else if (operation->message_bytes > 0) {
        bytes_little_endian_put(frame + 16, operation->message_bytes, 8);
        memcpy(frame + QUESTION_BYTES, operation->message, operation->message_bytes);
    }
    return true;
}

static bool change_read(const unsigned char *frame, size_t bytes, struct replica_change *change)
{
    size_t at = CHANGE_BYTES;
    for (size_t i = 0; i < N_TEXTS; i++) {
        const size_t n = at < bytes ? strnlen((const char *)frame + at, bytes - at) : 0;
        if (at + n >= bytes || n >= texts[i].bytes) {
            return false;
        }
        memcpy((char *)change + texts[i].at, frame + at, n + 1);
        at += n + 1;
    }
    const uint64_t flags = bytes_little_endian_get(frame + 16, 8);
    change->join.observer = (flags & FLAG_OBSERVER) != 0;
    change->join.if_member = (flags & FLAG_IF_MEMBER) != 0;
    change->force = (flags & FLAG_FORCE) != 0;
    change->is_own = (flags & FLAG_OWN) != 0;
    change->is_begun = (flags & FLAG_BEGUN) != 0;
    change->join.incarnation = bytes_little_endian_get(frame + 24, 8);
    change->leader_id = bytes_little_endian_get(frame + 32, 8);
    return true;
}

static bool message_read(const unsigned char *frame, size_t bytes,
                         struct replica_operation *operation)
{
    if (bytes < QUESTION_BYTES) {
        return false;
    }
    const uint64_t n = bytes_little_endian_get(frame + 16, 8);
    if (n > bytes - QUESTION_BYTES) {
        return false;
    }
    char *message = malloc(n + 1);
    if (message == NULL) {
        return false;
    }
    memcpy(message, frame + QUESTION_BYTES, n);
    message[n] = '\0';
    free(operation->message);
    operation->message = message;
    operation->message_bytes = n;
    return true;
}

bool mail_letter_decode(const struct raft_buffer *frame, struct replica_operation *operation,
                        struct replica_change *room)
{
    const unsigned char *bytes = frame->base;
    const size_t type = frame->len >= QUESTION_BYTES ? bytes_little_endian_get(bytes, 2) : N_TYPES;
    if (type >= N_TYPES || bytes_little_endian_get(bytes + 2, 2) > (type == 0 ? 1 : 0)) {
        return false;
    }
    operation->type = types[type];
    operation->allowed_by = bytes_little_endian_get(bytes + 8, 8);
    if (operation->type == REPLICA_ANSWER) {
        operation->is_about_checks = bytes[2] != 0;
        return message_read(bytes, frame->len, operation);
    }
    operation->change = room;
    if (!change_read(bytes, frame->len, room)) {
        return false;
    }
    /* Clear `detail`, the text that explains the result. A former leader may have set it in an
     * earlier attempt. */
    room->detail[0] = '\0';
    return operation_change_is_valid(operation->type, room);
}

bool mail_reply_decode(const struct raft_buffer *frame, struct replica_operation *operation)
{
    const unsigned char *bytes = frame->base;
    if (operation->type != REPLICA_ASK) {
        struct replica_change told = *operation->change;
        if (!change_read(bytes, frame->len, &told)) {
            return false;
        }
        *operation->change = told;
    } else if (!message_read(bytes, frame->len, operation)) {
        return false;
    }
    operation->status = -(int)(bytes_little_endian_get(bytes + 4, 4) & INT32_MAX);
    return true;
}
