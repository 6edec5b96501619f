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

/* The subject of a response. forward_response_decode() explains `added`. */
struct response {
    struct replica_operation *operation;
    bool added;
};

static void lease_code(struct coder *coder, struct replica_operation *operation)
{
    struct replica_lease *lease = operation->lease;
    CODER_FIELD(coder, lease->more_keys, 4);
    CODER_FIELD(coder, operation->index, 8);
    if (coder->reads && operation->status != 0 && operation->index == 0) {
        return; /* The request may be retried after this refusal, so allocate no results */
    }
    CODER_FIELD(coder, lease->ttl_ms, 8);
    CODER_FIELD(coder, lease->left_ms, 8);
    lease->keys = coder_array(coder, lease->keys, &lease->n_keys, REPLICA_LEASE_KEYS_MAX,
                              sizeof(*lease->keys), 4);
    lease->text = coder_string_owned(coder, lease->text, &lease->text_len, UINT32_MAX, 4);
    for (size_t i = 0; i < lease->n_keys; i++) {
        struct tiers_key *key = &lease->keys[i];
        key->bytes = coder_string_owned(coder, key->bytes, &key->len, UINT32_MAX, 4);
    }
}

/* Passes a C string without its NUL. When decoding, the `size` bytes of `text` must be zeros. */
static void text_code(struct coder *coder, char *text, size_t size)
{
    size_t n = strlen(text);
    coder_string_within(coder, text, &n, size - 1, 4);
}

/* Passes the details of a REPLICA_OVER_QUOTA response, which say why a quota refused the write. */
static void refusal_code(struct coder *coder, struct replica_operation *operation)
{
    if (coder->reads) {
        operation->index = 0;
        operation->refusal = calloc(1, sizeof(*operation->refusal) + TIERS_LONG_KEY_BYTES_MAX);
    }
    struct rule_refusal *refusal = operation->refusal;
    coder_require(coder, refusal != NULL);
    if (refusal == NULL) {
        return;
    }
    (void)coder_bytes(coder, NULL, RESPONSE_BYTES - 4);
    refusal->cause = coder_size(coder, refusal->cause, RULE_OVER_RATE, 4);
    coder_require(coder, refusal->cause >= RULE_OVER_BYTES);
    CODER_FIELD(coder, refusal->retry_after_ms, 8);
    text_code(coder, refusal->rule, sizeof(refusal->rule));
    text_code(coder, refusal->fault.message, sizeof(refusal->fault.message));
    coder_string_within(coder, refusal->key, &refusal->key_len, TIERS_LONG_KEY_BYTES_MAX, 4);
}

static void read_index_code(struct coder *coder, struct replica_operation *operation)
{
    (void)coder_number(coder, 0, 4);
    CODER_FIELD(coder, operation->index, 8);
    (void)coder_number(coder, 0, 8);
    CODER_FIELD(coder, operation->present, 8);
    (void)coder_number(coder, 0, 4);
}

static void write_code(struct coder *coder, struct replica_operation *operation, bool added)
{
    CODER_FIELD(coder, operation->refused_at, 4);
    CODER_FIELD(coder, operation->index, 8);
    CODER_FIELD(coder, operation->revision, 8);
    CODER_FIELD(coder, operation->present, 8);
    if (added && operation->status == 0) {
        operation->marks = 0; /* They describe the added id, of which the client knows nothing */
    } else if (added && operation->refused_at > 0) {
        operation->refused_at--;
    }
    const size_t n =
        coder_number(coder, operation->counts != NULL ? command_ops(operation->command) : 0, 4);
    coder_require(coder, n <= bytes_left(&coder->reader) / 4);
    if (n == 0 || !coder_is_sound(coder)) {
        return;
    }
    if (coder->reads) {
        operation->counts = calloc(n, sizeof(*operation->counts));
        coder_require(coder, operation->counts != NULL);
    }
    (void)coder_bytes(coder, NULL, added ? 4 : 0);
    for (size_t i = 0; i < n - added && operation->counts != NULL; i++) {
        CODER_FIELD(coder, operation->counts[i], 4);
    }
}

static void response_code(struct coder *coder, void *subject)
{
    const struct response *response = subject;
    struct replica_operation *operation = response->operation;
    operation->status = -(int)(coder_number(coder, (uint32_t)-operation->status, 4) & INT32_MAX);
    if (is_lease(operation->type)) {
        lease_code(coder, operation);
    } else if (operation->status == REPLICA_OVER_QUOTA) {
        refusal_code(coder, operation);
    } else if (operation->type == REPLICA_READ_INDEX) {
        read_index_code(coder, operation);
    } else {
        write_code(coder, operation, response->added);
    }
}

bool forward_response_encode(struct messages_batch *batch, uint64_t number,
                             struct replica_operation *operation)
{
    return messages_batch_encode(batch, number, response_code,
                                 &(struct response){operation, false});
}

bool forward_response_decode(const unsigned char *frame, size_t bytes, bool added,
                             struct replica_operation *operation)
{
    if (bytes < RESPONSE_BYTES) {
        return false;
    }
    free(operation->refusal); /* Left over from an earlier attempt */
    operation->refusal = NULL;
    const bool is_read =
        coder_read(response_code, &(struct response){operation, added}, frame, bytes);
    if (!is_read && is_lease(operation->type)) {
        /* Fail without a retry, because `lease` already holds a part of the results. */
        operation->status = REPLICA_NO_MEMORY;
        return true;
    }
    return is_read;
}
