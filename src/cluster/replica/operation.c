/* Creates and frees operations, the requests that other threads send to the replica. Commands are
 * encoded here, on the requester's thread, so that the Raft loop only copies bytes. */
#include "cluster/replica/operation_private.h"

#include "base/bytes.h"
#include "base/clock.h"
#include "cluster/peer/identity.h"
#include "cluster/replica/replica.h"
#include "runtime/address.h"
#include "state/command/request.h"
#include "state/command/signature.h"
#include "state/grants/change.h"
#include "state/machine/state.h"
#include "state/machine/store.h"
#include "state/rules/change.h"

#include <stdlib.h>
#include <string.h>

static struct replica_operation *operation_new(enum replica_operation_type type)
{
    struct replica_operation *operation = calloc(1, sizeof(*operation));
    if (operation != NULL) {
        operation->type = type;
    }
    return operation;
}

/* Whether the command stores no key, and so needs no free disk space. */
static bool only_deletes(const struct command_op *ops, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (ops[i].type == COMMAND_OP_PUT || ops[i].type == COMMAND_OP_LOCK ||
            ops[i].type == COMMAND_OP_UNLOCK) {
            return false;
        }
    }
    return true;
}

struct replica_operation *replica_command_new(enum command_type type, const struct command_op *ops,
                                              size_t n)
{
    size_t bytes = command_size(type, ops, n);
    if (bytes == 0) {
        return NULL;
    }
    struct replica_operation *operation = operation_new(REPLICA_WRITE);
    if (operation == NULL) {
        return NULL;
    }
    operation->command = malloc(bytes);
    if (operation->command == NULL) {
        free(operation);
        return NULL;
    }
    operation->command_bytes = bytes;
    command_encode(type, ops, n, clock_wall_ms(), operation->command);
    operation->deletes = only_deletes(ops, n);
    return operation;
}

static struct command_op put_op(const struct replica_put *put)
{
    return (struct command_op){.type = COMMAND_OP_PUT,
                               .key = put->key,
                               .key_len = put->key_len,
                               .value = put->value,
                               .value_len = put->value_len};
}

struct replica_operation *replica_put_new(const struct replica_put *puts, size_t n)
{
    if (n == 0 || n > COMMAND_OPS_MAX) {
        return NULL;
    }
    struct command_op one;
    struct command_op *ops = &one;
    if (n > 1 && (ops = malloc(n * sizeof(*ops))) == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < n; i++) {
        ops[i] = put_op(&puts[i]);
    }
    struct replica_operation *operation = replica_command_new(COMMAND_WRITE, ops, n);
    if (ops != &one) {
        free(ops);
    }
    return operation;
}

struct replica_operation *replica_delete_new(const void *key, size_t key_len)
{
    struct command_op op = {.type = COMMAND_OP_DELETE, .key = key, .key_len = key_len};
    return replica_command_new(COMMAND_WRITE, &op, 1);
}

struct replica_operation *replica_history_new(const void *key, size_t key_len, uint64_t before,
                                              size_t n_max, size_t bytes_max)
{
    if (key_len == 0 || key_len > TIERS_LONG_KEY_BYTES_MAX) {
        return NULL;
    }
    struct replica_operation *operation = operation_new(REPLICA_HISTORY);
    struct replica_history *history = calloc(1, sizeof(*history));
    if (operation == NULL || history == NULL) {
        free(operation);
        free(history);
        return NULL;
    }
    memcpy(history->key, key, key_len);
    history->key_len = key_len;
    history->before = before;
    history->n_max = n_max;
    history->bytes_max = bytes_max;
    operation->history = history;
    return operation;
}

struct replica_operation *replica_changes_new(const void *from, size_t from_len, const void *to,
                                              size_t to_len, uint64_t after, size_t bytes_max)
{
    struct history_changes *changes = NULL;
    struct replica_operation *operation = NULL;
    if (from_len <= sizeof(changes->from) && to_len <= sizeof(changes->to)) {
        changes = calloc(1, sizeof(*changes));
        operation = operation_new(REPLICA_CHANGES);
    }
    if (operation == NULL || changes == NULL) {
        free(operation);
        free(changes);
        return NULL;
    }
    memcpy(changes->from, from_len > 0 ? from : "", from_len);
    memcpy(changes->to, to_len > 0 ? to : "", to_len);
    changes->from_len = from_len;
    changes->to_len = to_len;
    changes->after = after;
    changes->bytes_max = bytes_max;
    operation->changes = changes;
    return operation;
}

struct replica_operation *replica_history_copy_new(void)
{
    struct replica_operation *operation = operation_new(REPLICA_HISTORY_COPY);
    struct history_copy *copy = calloc(1, sizeof(*copy));
    if (operation == NULL || copy == NULL) {
        free(operation);
        free(copy);
        return NULL;
    }
    operation->copy = copy;
    return operation;
}

struct replica_operation *replica_read_index_new(void)
{
    struct replica_operation *operation = operation_new(REPLICA_READ_INDEX);
    if (operation != NULL) {
        operation->forward = true;
    }
    return operation;
}

static bool join_valid(const struct replica_join *join)
{
    struct address address;
    return identity_name_valid(join->name) && address_parse(join->http_address, &address) &&
           address_parse(join->raft_address, &address);
}

bool operation_change_is_valid(enum replica_operation_type type,
                               const struct replica_change *change)
{
    bool joins = type == REPLICA_JOIN || type == REPLICA_REPLACE;
    bool may_be_empty = type == REPLICA_TRANSFER && change->name[0] == '\0';
    return (!joins || join_valid(&change->join)) &&
           (type == REPLICA_JOIN || may_be_empty || identity_name_valid(change->name));
}

struct replica_operation *replica_change_new(enum replica_operation_type type,
                                             struct replica_change *change)
{
    if (!operation_change_is_valid(type, change)) {
        return NULL;
    }
    struct replica_operation *operation = operation_new(type);
    if (operation != NULL) {
        operation->change = change;
    }
    change->detail[0] = '\0';
    return operation;
}

struct replica_operation *replica_ask_new(const char *member, const void *question, size_t bytes)
{
    struct replica_operation *operation = operation_new(REPLICA_ASK);
    if (operation == NULL || (operation->message = malloc(bytes)) == NULL) {
        free(operation);
        return NULL;
    }
    memcpy(operation->message, question, bytes);
    operation->message_bytes = bytes;
    operation->asked = identity_raft_id(member);
    return operation;
}

/* Creates a write whose command has one number as its only argument. */
static struct replica_operation *number_new(enum command_type type, uint64_t number)
{
    unsigned char key[COMMAND_ID_BYTES];
    const struct command_op op = {.type = COMMAND_OP_DELETE, .key = key, .key_len = sizeof(key)};
    command_id_encode(number, key);
    return replica_command_new(type, &op, 1);
}

struct replica_operation *replica_lease_end_new(uint64_t id)
{
    return number_new(COMMAND_LEASE_END, id);
}

struct replica_operation *replica_compact_new(uint64_t revision)
{
    return number_new(COMMAND_COMPACT, revision);
}

/* Creates a write that changes users, roles or rules. Frees `change`, which may be NULL.
 *
 * It sets `deletes`, which lets a write pass on a full disk. A full disk must not prevent revoking
 * a right or setting a quota.
 */
static struct replica_operation *policy_new(enum command_type type, const char *key, void *change,
                                            size_t bytes)
{
    if (change == NULL) {
        return NULL;
    }
    const struct command_op op = {
        .type = COMMAND_OP_PUT, .key = key, .key_len = 1, .value = change, .value_len = bytes};
    struct replica_operation *operation = replica_command_new(type, &op, 1);
    free(change);
    if (operation != NULL) {
        operation->forward = operation->everywhere = operation->deletes = true;
    }
    return operation;
}

struct replica_operation *replica_grant_new(const struct grants_change *change)
{
    char *text = grants_change_encode(change);
    return policy_new(COMMAND_GRANT, "G", text, text != NULL ? strlen(text) : 0);
}

struct replica_operation *replica_rule_new(const struct rules_change *change)
{
    size_t bytes = 0;
    void *encoded = rules_change_encode(change, &bytes);
    return policy_new(COMMAND_RULE, "U", encoded, bytes);
}

bool replica_operation_sign(struct replica_operation *operation, const char *user,
                            const unsigned char address[static 16])
{
    const struct command_signature signature = {address, user, strlen(user)};
    void *grown = realloc(operation->command,
                          operation->command_bytes + COMMAND_ADDRESS_BYTES + signature.user_len);
    if (grown == NULL) {
        return false;
    }
    operation->command = grown;
    operation->command_bytes = command_sign(grown, operation->command_bytes, &signature);
    return true;
}

int replica_operation_id_add(struct replica_operation *operation,
                             const unsigned char id[static COMMAND_REQUEST_BYTES],
                             uint64_t n_refused)
{
    if (operation->type != REPLICA_WRITE || !command_takes_client_request(operation->command)) {
        return 0;
    }
    unsigned char own[COMMAND_REQUEST_BYTES];
    memcpy(own, id, sizeof(own));
    bytes_little_endian_put(own, bytes_little_endian_get(id, 8) ^ n_refused, 8);
    /* Give the command that creates a lease a different request id. One client request for a lock
     * may need two commands: first to create its lease, and then to take the lock. */
    own[8] ^= *(const unsigned char *)operation->command == COMMAND_LEASE_SET;
    void *command = command_with_request(operation->command, operation->command_bytes, own,
                                         &operation->command_bytes);
    if (command == NULL) {
        return REPLICA_NO_MEMORY;
    }
    free(operation->command);
    operation->command = command;
    if (operation->wait_ms > 0) {
        command_request_waits_set(command);
    }
    return 1;
}

void replica_operation_id_hide(struct replica_operation *operation)
{
    if (operation->status != 0 && operation->status != REPLICA_FORGOTTEN) {
        operation->refused_at -= operation->refused_at > 0;
    }
    if (operation->counts != NULL) {
        memmove(operation->counts, operation->counts + 1,
                (command_ops(operation->command) - 1) * sizeof(*operation->counts));
    }
}

struct replica_operation *replica_lease_new(enum replica_operation_type type, uint64_t id)
{
    struct replica_operation *operation = operation_new(type);
    struct replica_lease *lease = calloc(1, sizeof(*lease));
    if (operation == NULL || lease == NULL) {
        free(operation);
        free(lease);
        return NULL;
    }
    lease->id = id;
    operation->lease = lease;
    return operation;
}

static void lease_free(struct replica_lease *lease)
{
    for (size_t i = 0; i < lease->n_keys; i++) {
        free((void *)(uintptr_t)lease->keys[i].bytes);
    }
    free(lease->keys);
    free(lease->text);
    free(lease);
}

void replica_operation_free(struct replica_operation *operation)
{
    if (operation == NULL) {
        return;
    }
    free(operation->refusal);
    if (operation->type == REPLICA_WRITE) {
        free(operation->command);
        free(operation->frames);
        rules_document_free(operation->document);
        free(operation->counts);
        free(operation->lagging);
    } else if (operation->type == REPLICA_HISTORY) {
        history_versions_free(&operation->history->versions);
        free(operation->history);
    } else if (operation->type == REPLICA_CHANGES) {
        history_changes_free(operation->changes);
        free(operation->changes->parts);
        free(operation->changes);
    } else if (operation->type == REPLICA_HISTORY_COPY) {
        free(operation->copy->bytes);
        free(operation->copy);
    } else if (operation->type == REPLICA_LEASE_RENEW || operation->type == REPLICA_LEASE_GET) {
        lease_free(operation->lease);
    } else if (operation->type == REPLICA_ASK || operation->type == REPLICA_ANSWER) {
        free(operation->message);
    }
    free(operation);
}

static int status_of(int state_status)
{
    switch (state_status) {
    case 0:
    case STATE_MORE:
        return 0;
    case STATE_REFUSED:
        return REPLICA_REFUSED;
    case STATE_NO_LEASE:
        return REPLICA_NO_LEASE;
    case STATE_LEASE_EXISTS:
        return REPLICA_LEASE_EXISTS;
    case STATE_TOO_MANY:
        return REPLICA_TOO_MANY_KEYS;
    case STATE_TOO_EARLY:
        return REPLICA_TOO_EARLY;
    case STATE_FORGOTTEN:
        return REPLICA_FORGOTTEN;
    case STATE_TOO_MANY_IDS:
        return REPLICA_TOO_MANY_IDS;
    case STATE_HIDDEN:
        return REPLICA_DAMAGED;
    case STATE_IMPORTING:
        return REPLICA_IMPORTING;
    default:
        return REPLICA_CONFLICT;
    }
}

int operation_result(struct replica_operation *operation, const struct state_result *result)
{
    operation->revision = result->revision;
    operation->refused_at = result->refused_at;
    operation->present = result->present;
    operation->counts = result->counts;
    return status_of(result->status);
}

/* ---- The stored records (rows) of leases, which state/machine/lease.c writes ---- */

#define ROW_NUMBERS_BYTES 24 /* Size of the numbers that precede the text in a row */

void replica_lease_key(uint64_t id, unsigned char ret_key[static REPLICA_LEASE_KEY_BYTES])
{
    ret_key[0] = STORE_ROW_LEASE;
    bytes_big_endian_put(ret_key + 1, id, 8);
}

const char *replica_lease_text(const void *row, size_t n, size_t *ret_n)
{
    *ret_n = n > ROW_NUMBERS_BYTES ? n - ROW_NUMBERS_BYTES : 0;
    return *ret_n > 0 ? (const char *)row + ROW_NUMBERS_BYTES : "";
}

const char *replica_strerror(int error)
{
    switch (error) {
#define X(name, code, message)                                                                     \
    case name:                                                                                     \
        return message;
        REPLICA_ERRORS(X)
#undef X
    case 0:
        return "success";
    default:
        return "unknown error";
    }
}
