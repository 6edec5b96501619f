/* Encodes and decodes requests to one member, and their replies. member_rpc_codec.h has the format.
 */
#include "cluster/replica/messages/member_rpc_codec.h"

#include "base/number.h"
#include "cluster/replica/operation_private.h"

#include <stdlib.h>
#include <string.h>

/* The frame of a change always has this size. Zeros fill it after the strings. */
#define CHANGE_BYTES (40 + sizeof(struct replica_change))

enum { FLAG_OBSERVER = 1, FLAG_FORCE = 2, FLAG_OWN = 4, FLAG_BEGUN = 8, FLAG_IF_MEMBER = 16 };

/* The types of operation, indexed by their number in a frame. */
static const enum replica_operation_type types[] = {
    REPLICA_ANSWER,   REPLICA_JOIN,    REPLICA_REMOVE, REPLICA_REPLACE,
    REPLICA_TRANSFER, REPLICA_PROMOTE, REPLICA_DEMOTE};
#define N_TYPES (sizeof(types) / sizeof(types[0]))

/* Passes a string with its NUL. `text` has `size` bytes. */
static void text_code(struct coder *coder, char *text, size_t size)
{
    const char *from = coder->reads ? (const char *)coder->reader.at : text;
    const size_t n =
        1 + strnlen(from, coder->reads ? number_min(size, bytes_left(&coder->reader)) : size);
    coder_require(coder, n <= size);
    if (coder_bytes(coder, text, n) != NULL && coder->reads) {
        memcpy(text, from, n);
    }
}

static void change_code(struct coder *coder, struct replica_change *change)
{
    struct replica_join *join = &change->join;
    const uint64_t flags =
        coder_number(coder,
                     (join->observer ? FLAG_OBSERVER : 0) | (change->force ? FLAG_FORCE : 0) |
                         (change->is_own ? FLAG_OWN : 0) | (change->is_begun ? FLAG_BEGUN : 0) |
                         (join->if_member ? FLAG_IF_MEMBER : 0),
                     8);
    join->observer = (flags & FLAG_OBSERVER) != 0;
    join->if_member = (flags & FLAG_IF_MEMBER) != 0;
    change->force = (flags & FLAG_FORCE) != 0;
    change->is_own = (flags & FLAG_OWN) != 0;
    change->is_begun = (flags & FLAG_BEGUN) != 0;
    CODER_FIELD(coder, join->incarnation, 8);
    CODER_FIELD(coder, change->leader_id, 8);
    text_code(coder, change->name, sizeof(change->name));
    text_code(coder, change->detail, sizeof(change->detail));
    text_code(coder, join->name, sizeof(join->name));
    text_code(coder, join->http_address, sizeof(join->http_address));
    text_code(coder, join->raft_address, sizeof(join->raft_address));
    text_code(coder, join->etcd_address, sizeof(join->etcd_address));
    text_code(coder, join->version, sizeof(join->version));
    if (!coder->reads) {
        (void)coder_bytes(coder, NULL, CHANGE_BYTES - coder->n);
    }
}

/* When decoding, operation->change must point to a buffer, and the other fields must be zero. */
void member_rpc_code(struct coder *coder, void *subject)
{
    struct replica_operation *operation = subject;
    size_t type = N_TYPES - 1;
    while (type > 0 && types[type] != operation->type) {
        type--;
    }
    type = coder_size(coder, type, N_TYPES - 1, 2);
    const bool is_about_checks =
        coder_size(coder, type == 0 && operation->is_about_checks, type == 0, 2) != 0;
    operation->status = -(int)(coder_number(coder, (uint32_t)-operation->status, 4) & INT32_MAX);
    CODER_FIELD(coder, operation->allowed_by, 8);
    if (coder->reads) {
        operation->type = types[type];
    }
    if (type > 0) {
        change_code(coder, operation->change);
        return;
    }
    operation->is_about_checks = is_about_checks;
    operation->message =
        coder_string_owned(coder, operation->message, &operation->message_bytes, SIZE_MAX, 8);
}

bool member_rpc_request_decode(const struct messages_frame *frame,
                               struct replica_operation *operation, struct replica_change *buffer)
{
    operation->change = buffer;
    if (!coder_read(member_rpc_code, operation, frame->payload, frame->bytes)) {
        return false;
    }
    /* Clear `detail`, the text that explains the result. A former leader may have set it in an
     * earlier attempt. */
    buffer->detail[0] = '\0';
    return operation->type == REPLICA_ANSWER || operation_change_is_valid(operation->type, buffer);
}

bool member_rpc_reply_decode(const struct messages_frame *frame,
                             struct replica_operation *operation)
{
    const bool is_question = operation->type == REPLICA_ASK;
    struct replica_change told = {.forward = !is_question && operation->change->forward};
    struct replica_operation reply = {0};
    reply.change = &told;
    if (!coder_read(member_rpc_code, &reply, frame->payload, frame->bytes) ||
        is_question != (reply.type == REPLICA_ANSWER)) {
        free(reply.type == REPLICA_ANSWER ? reply.message : NULL);
        return false;
    }
    if (is_question) {
        free(operation->message);
        operation->message = reply.message;
        operation->message_bytes = reply.message_bytes;
    } else {
        *operation->change = told;
    }
    operation->status = reply.status;
    return true;
}
