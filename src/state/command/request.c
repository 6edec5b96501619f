/* Reads, adds and edits the request id of an encoded command.
 *
 * Adding an id turns a COMMAND_WRITE into a COMMAND_TXN. Both encode puts and deletes in the same
 * way, so the operations are copied unchanged.
 */
#include "state/command/request.h"

#include "base/bytes.h"
#include "state/command/codec.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define HEAD_BYTES    16
#define OPS_AT        2 /* Offset of the number of operations in a command's header */
#define OP_HEAD_BYTES 24
#define OPTIONS_AT    1 /* This offset and the next two are in an operation's header */
#define FLAGS_AT      8
#define EXPIRES_AT    16

static enum command_type type_of(const void *command)
{
    return (enum command_type) * (const unsigned char *)command;
}

size_t command_ops(const void *command)
{
    return bytes_little_endian_get((const unsigned char *)command + OPS_AT, 2);
}

static bool may_have_request(const void *command)
{
    return type_of(command) == COMMAND_TXN || type_of(command) == COMMAND_CATALOG ||
           type_of(command) == COMMAND_GRANT || type_of(command) == COMMAND_ERASE ||
           type_of(command) == COMMAND_RULE;
}

bool command_has_request(const void *command)
{
    return ((const unsigned char *)command)[HEAD_BYTES] == COMMAND_OP_REQUEST;
}

bool command_shares_request(const void *command, const void *other)
{
    const size_t at = HEAD_BYTES + OP_HEAD_BYTES;
    return command_has_request(command) &&
           memcmp((const char *)command + at, (const char *)other + at, COMMAND_REQUEST_BYTES) == 0;
}

bool command_takes_request(const void *command)
{
    return type_of(command) == COMMAND_WRITE ||
           (may_have_request(command) && !command_has_request(command));
}

bool command_takes_client_request(const void *command)
{
    return command_takes_request(command) ||
           ((type_of(command) == COMMAND_LEASE_SET || type_of(command) == COMMAND_LEASE_END) &&
            !command_has_request(command));
}

void *command_with_request(const void *command, size_t bytes,
                           const unsigned char id[COMMAND_REQUEST_BYTES], size_t *ret_bytes)
{
    const size_t added = OP_HEAD_BYTES + COMMAND_REQUEST_BYTES;
    unsigned char *changed = malloc(bytes + added);
    if (changed == NULL) {
        return NULL;
    }
    assert(command_takes_client_request(command));
    memcpy(changed, command, HEAD_BYTES);
    changed[0] = type_of(command) == COMMAND_WRITE ? COMMAND_TXN : type_of(command);
    bytes_little_endian_put(changed + OPS_AT, command_ops(command) + 1, 2);
    const struct command_op request = {
        .type = COMMAND_OP_REQUEST, .key = id, .key_len = COMMAND_REQUEST_BYTES};
    memcpy(command_op_encode(&request, changed + HEAD_BYTES),
           (const unsigned char *)command + HEAD_BYTES, bytes - HEAD_BYTES);
    *ret_bytes = bytes + added;
    return changed;
}

void command_request_since_set(void *command, uint64_t index)
{
    assert(command_has_request(command));
    bytes_little_endian_put((unsigned char *)command + HEAD_BYTES + FLAGS_AT, index, 8);
}

void command_request_waits_set(void *command)
{
    assert(command_has_request(command));
    ((unsigned char *)command)[HEAD_BYTES + OPTIONS_AT] = COMMAND_REQUEST_WAITS;
}

void command_request_elapsed_set(void *command, uint64_t elapsed_ms)
{
    assert(command_has_request(command));
    bytes_little_endian_put((unsigned char *)command + HEAD_BYTES + EXPIRES_AT, elapsed_ms, 8);
}
