/* Encodes and decodes forwarded requests and their responses. codec.h has the format. */
#include "cluster/replica/messages/forward/codec.h"

#include "base/bytes.h"
#include "state/command/codec.h"
#include "state/command/request.h"
#include "state/rules/rules.h"

#include <stdlib.h>
#include <string.h>

#define REQUEST_BYTES 24 /* A request's header, before the command */
#define WAITED_BYTES  8
/* Size of the request's optional fields waited_ms and contender together. */
#define CONTENDS_BYTES 16
/* A response's header, up to and including the length of the array `counts`. */
#define RESPONSE_BYTES 36
/* The details in a REPLICA_OVER_QUOTA response, without the bytes of its three strings. */
#define REFUSAL_BYTES 24

enum request_type {
    REQUEST_WRITE,   /* A write. Without a command, it asks for Raft's read index instead. */
    REQUEST_DELETES, /* A write that only deletes */
    REQUEST_LEASE_RENEW,
    REQUEST_LEASE_GET,
    REQUEST_DRY,
    REQUEST_DRY_DELETES
};

static bool is_lease(enum replica_operation_type type)
{
    return type == REPLICA_LEASE_RENEW || type == REPLICA_LEASE_GET;
}

bool forward_is_possible(enum replica_operation_type type)
{
    return type == REPLICA_WRITE || type == REPLICA_READ_INDEX || is_lease(type);
}

/* ---- Encoding and decoding requests ---- */

static enum request_type write_type(const struct replica_operation *operation)
{
    if (operation->is_dry) {
        return operation->deletes ? REQUEST_DRY_DELETES : REQUEST_DRY;
    }
    return operation->deletes ? REQUEST_DELETES : REQUEST_WRITE;
}

bool forward_request_encode(struct messages_batch *batch, uint64_t number,
                            const struct replica_operation *operation, uint64_t wait_ms)
{
    bool write = operation->type == REPLICA_WRITE;
    size_t bytes = write ? operation->command_bytes : 0;
    bool waits = write && operation->wait_ms > 0, contends = write && operation->contender != 0;
    size_t tail = contends ? CONTENDS_BYTES : waits ? WAITED_BYTES : 0;
    unsigned char *frame = messages_batch_add(batch, number, REQUEST_BYTES + bytes + tail);
    if (frame == NULL) {
        return false;
    }
    bytes_little_endian_put(frame, bytes, 4);
    bytes_little_endian_put(frame + 16, operation->allowed_by, 8);
    if (write) {
        bytes_little_endian_put(frame + 4, write_type(operation), 4);
        bytes_little_endian_put(frame + 8, wait_ms, 8);
        memcpy(frame + REQUEST_BYTES, operation->command, bytes);
        if (waits) {
            bytes_little_endian_put(frame + REQUEST_BYTES + bytes,
                                    operation->waited_ms + (operation->wait_ms - wait_ms),
                                    WAITED_BYTES);
        }
        if (contends) {
            bytes_little_endian_put(frame + REQUEST_BYTES + bytes + WAITED_BYTES,
                                    operation->contender, 8);
        }
    } else if (is_lease(operation->type)) {
        bool renews = operation->type == REPLICA_LEASE_RENEW;
        bytes_little_endian_put(frame + 4, renews ? REQUEST_LEASE_RENEW : REQUEST_LEASE_GET, 4);
        bytes_little_endian_put(frame + 8, operation->lease->id, 8);
    }
    return true;
}

/* Whether the command is valid, and of a type that clients may send. A malformed command in the log
 * would stop all nodes. */
static bool is_for_clients(const void *command, size_t bytes)
{
    struct command_view view;
    if (command_decode(command, bytes, &view) != 0) {
        return false;
    }
    switch (view.type) {
    case COMMAND_MEMBER_SET:
    case COMMAND_MEMBER_REMOVE:
    case COMMAND_CLUSTER_INIT:
    case COMMAND_CLUSTER_RESET:
    case COMMAND_CLUSTER_VERSION:
        return false;
    default:
        return true;
    }
}

static bool command_read(const unsigned char *command, size_t bytes,
                         struct replica_operation *operation)
{
    if (!is_for_clients(command, bytes)) {
        return false;
    }
    operation->command = malloc(bytes);
    if (operation->command != NULL) {
        memcpy(operation->command, command, bytes);
        operation->command_bytes = bytes;
    }
    return operation->command != NULL;
}

bool forward_request_decode(const unsigned char *frame, size_t bytes,
                            struct replica_operation *operation)
{
    operation->type = REPLICA_READ_INDEX;
    if (bytes < REQUEST_BYTES) {
        return false;
    }
    size_t command_bytes = bytes_little_endian_get(frame, 4);
    operation->allowed_by = bytes_little_endian_get(frame + 16, 8);
    uint64_t type = bytes_little_endian_get(frame + 4, 4),
             number = bytes_little_endian_get(frame + 8, 8);
    if (type == REQUEST_LEASE_RENEW || type == REQUEST_LEASE_GET) {
        struct replica_lease *lease = calloc(1, sizeof(*lease));
        if (lease == NULL) {
            return false;
        }
        lease->id = number;
        operation->type = type == REQUEST_LEASE_RENEW ? REPLICA_LEASE_RENEW : REPLICA_LEASE_GET;
        operation->lease = lease;
        return true;
    }
    if (command_bytes == 0) {
        return true;
    }
    if (command_bytes > bytes - REQUEST_BYTES) {
        return false;
    }
    operation->type = REPLICA_WRITE;
    operation->deletes = type == REQUEST_DELETES || type == REQUEST_DRY_DELETES;
    operation->is_dry = type == REQUEST_DRY || type == REQUEST_DRY_DELETES;
    operation->wait_ms = number;
    if (bytes - REQUEST_BYTES - command_bytes >= WAITED_BYTES) {
        operation->waited_ms =
            bytes_little_endian_get(frame + REQUEST_BYTES + command_bytes, WAITED_BYTES);
    }
    if (bytes - REQUEST_BYTES - command_bytes >= CONTENDS_BYTES) {
        operation->contender =
            bytes_little_endian_get(frame + REQUEST_BYTES + command_bytes + WAITED_BYTES, 8);
    }
    return command_read(frame + REQUEST_BYTES, command_bytes, operation);
}

/* ---- Encoding and decoding responses ---- */

static void text_write(struct bytes_writer *out, const void *text, size_t n)
{
    bytes_put(out, n, 4);
    bytes_put_string(out, text, n);
}

static bool lease_write(struct messages_batch *batch, uint64_t number,
                        const struct replica_operation *operation)
{
    const struct replica_lease *lease = operation->lease;
    size_t bytes = 4 + lease->text_len;
    for (size_t i = 0; i < lease->n_keys; i++) {
        bytes += 4 + lease->keys[i].len;
    }
    unsigned char *frame = messages_batch_add(batch, number, RESPONSE_BYTES + bytes);
    if (frame == NULL) {
        return false;
    }
    bytes_little_endian_put(frame, (uint32_t)-operation->status, 4);
    bytes_little_endian_put(frame + 4, lease->more_keys, 4);
    bytes_little_endian_put(frame + 8, operation->index, 8);
    bytes_little_endian_put(frame + 16, lease->ttl_ms, 8);
    bytes_little_endian_put(frame + 24, lease->left_ms, 8);
    bytes_little_endian_put(frame + 32, lease->n_keys, 4);
    struct bytes_writer out = bytes_writer_of(frame + RESPONSE_BYTES, bytes);
    text_write(&out, lease->text, lease->text_len);
    for (size_t i = 0; i < lease->n_keys; i++) {
        text_write(&out, lease->keys[i].bytes, lease->keys[i].len);
    }
    return true;
}

static bool refusal_write(struct messages_batch *batch, uint64_t number,
                          const struct rule_refusal *refusal)
{
    const size_t name_len = strlen(refusal->rule), message_len = strlen(refusal->fault.message);
    const size_t bytes = REFUSAL_BYTES + name_len + message_len + refusal->key_len;
    unsigned char *frame = messages_batch_add(batch, number, RESPONSE_BYTES + bytes);
    if (frame == NULL) {
        return false;
    }
    bytes_little_endian_put(frame, (uint32_t)-REPLICA_OVER_QUOTA, 4);
    struct bytes_writer out = bytes_writer_of(frame + RESPONSE_BYTES, bytes);
    bytes_put(&out, refusal->cause, 4);
    bytes_put(&out, refusal->retry_after_ms, 8);
    text_write(&out, refusal->rule, name_len);
    text_write(&out, refusal->fault.message, message_len);
    text_write(&out, refusal->key, refusal->key_len);
    return true;
}

bool forward_response_encode(struct messages_batch *batch, uint64_t number,
                             const struct replica_operation *operation)
{
    if (is_lease(operation->type)) {
        return lease_write(batch, number, operation);
    }
    if (operation->status == REPLICA_OVER_QUOTA) {
        return refusal_write(batch, number, operation->refusal);
    }
    bool write = operation->type == REPLICA_WRITE;
    size_t n_counts = write && operation->counts != NULL ? command_ops(operation->command) : 0;
    unsigned char *frame =
        messages_batch_add(batch, number, RESPONSE_BYTES + n_counts * sizeof(uint32_t));
    if (frame == NULL) {
        return false;
    }
    bytes_little_endian_put(frame, (uint32_t)-operation->status, 4);
    bytes_little_endian_put(frame + 8, operation->index, 8);
    if (write || operation->type == REPLICA_READ_INDEX) {
        bytes_little_endian_put(frame + 24, operation->present, 8);
    }
    if (!write) {
        return true;
    }
    bytes_little_endian_put(frame + 4, operation->refused_at, 4);
    bytes_little_endian_put(frame + 16, operation->revision, 8);
    bytes_little_endian_put(frame + 32, n_counts, 4);
    for (size_t i = 0; i < n_counts; i++) {
        bytes_little_endian_put(frame + RESPONSE_BYTES + 4 * i, operation->counts[i], 4);
    }
    return true;
}

/* Reads a string that follows its length, and returns a NUL-terminated copy from malloc. Returns
 * NULL if the frame is malformed, or if out of memory. */
static char *text_read(struct bytes_reader *rest, size_t *ret_n)
{
    const size_t n = bytes_get(rest, 4);
    const void *bytes = bytes_take(rest, n);
    if (rest->failed) {
        return NULL;
    }
    char *text = malloc(n + 1);
    if (text != NULL) {
        *(char *)mempcpy(text, bytes, n) = '\0';
        *ret_n = n;
    }
    return text;
}

static bool lease_read(const unsigned char *frame, size_t bytes, struct replica_lease *lease)
{
    struct bytes_reader rest = bytes_reader_of(frame + RESPONSE_BYTES, bytes - RESPONSE_BYTES);
    size_t n_keys = bytes_little_endian_get(frame + 32, 4);
    lease->ttl_ms = bytes_little_endian_get(frame + 16, 8);
    lease->left_ms = bytes_little_endian_get(frame + 24, 8);
    lease->more_keys = bytes_little_endian_get(frame + 4, 4) != 0;
    lease->text = text_read(&rest, &lease->text_len);
    lease->keys = NULL;
    if (n_keys > REPLICA_LEASE_KEYS_MAX) {
        return false;
    }
    lease->keys = calloc(n_keys + 1, sizeof(*lease->keys));
    if (lease->text == NULL || lease->keys == NULL) {
        return false;
    }
    while (lease->n_keys < n_keys) {
        struct tiers_key *key = &lease->keys[lease->n_keys];
        key->bytes = text_read(&rest, &key->len);
        if (key->bytes == NULL) {
            return false;
        }
        lease->n_keys++;
    }
    return true;
}

static bool counts_read(const unsigned char *frame, size_t bytes, bool added,
                        struct replica_operation *operation)
{
    size_t n = bytes_little_endian_get(frame + 32, 4);
    if (n > (bytes - RESPONSE_BYTES) / 4) {
        return false;
    }
    if (n == 0) {
        return true;
    }
    operation->counts = malloc(n * sizeof(uint32_t));
    for (size_t i = added; i < n && operation->counts != NULL; i++) {
        operation->counts[i - added] =
            (uint32_t)bytes_little_endian_get(frame + RESPONSE_BYTES + 4 * i, 4);
    }
    return operation->counts != NULL;
}

/* Decodes the details of a REPLICA_OVER_QUOTA response, which say why a quota refused the write.
 * The result is from malloc. Returns NULL if the frame is malformed, or if out of memory. */
static struct rule_refusal *refusal_read(const unsigned char *frame, size_t bytes)
{
    struct bytes_reader rest = bytes_reader_of(frame + RESPONSE_BYTES, bytes - RESPONSE_BYTES);
    const uint64_t cause = bytes_get(&rest, 4), retry_after_ms = bytes_get(&rest, 8);
    struct tiers_key name, message, key, *const texts[] = {&name, &message, &key};
    struct rule_refusal *refusal;
    for (size_t i = 0; i < 3; i++) {
        texts[i]->len = bytes_get(&rest, 4);
        texts[i]->bytes = bytes_take(&rest, texts[i]->len);
    }
    if (rest.failed || cause < RULE_OVER_BYTES || cause > RULE_OVER_RATE ||
        name.len >= sizeof(refusal->rule) || message.len >= sizeof(refusal->fault.message) ||
        key.len > TIERS_LONG_KEY_BYTES_MAX) {
        return NULL;
    }
    refusal = calloc(1, sizeof(*refusal) + key.len);
    if (refusal != NULL) {
        refusal->cause = cause;
        refusal->retry_after_ms = retry_after_ms;
        memcpy(refusal->rule, name.bytes, name.len);
        memcpy(refusal->fault.message, message.bytes, message.len);
        memcpy(refusal->key, key.bytes, key.len);
        refusal->key_len = key.len;
    }
    return refusal;
}

bool forward_response_decode(const unsigned char *frame, size_t bytes, bool added,
                             struct replica_operation *operation)
{
    if (bytes < RESPONSE_BYTES) {
        return false;
    }
    operation->status = -(int)bytes_little_endian_get(frame, 4);
    operation->index = bytes_little_endian_get(frame + 8, 8);
    if (is_lease(operation->type)) {
        /* If the leader has refused the request, leave operation->lease untouched, because the
         * request may be retried. */
        const bool is_refusal = operation->status != 0 && operation->index == 0;
        if (!is_refusal && !lease_read(frame, bytes, operation->lease)) {
            /* Fail without a retry, because `lease` already holds a part of the results. */
            operation->status = REPLICA_NO_MEMORY;
        }
        return true;
    }
    operation->present = bytes_little_endian_get(frame + 24, 8);
    if (operation->type == REPLICA_READ_INDEX) {
        return true;
    }
    free(operation->refusal); /* Left over from an earlier attempt */
    operation->refusal = NULL;
    if (operation->status == REPLICA_OVER_QUOTA) {
        operation->refusal = refusal_read(frame, bytes);
        return operation->refusal != NULL;
    }
    operation->refused_at = (uint32_t)bytes_little_endian_get(frame + 4, 4);
    if (added && operation->status == 0) {
        operation->marks = 0; /* They describe the added id, of which the client knows nothing */
    } else if (added && operation->refused_at > 0) {
        operation->refused_at--;
    }
    operation->revision = bytes_little_endian_get(frame + 16, 8);
    return counts_read(frame, bytes, added, operation);
}
