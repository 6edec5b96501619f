/* Request ids in encoded commands. */
#include "lib/test.h"

#include "state/command/codec.h"
#include "state/command/request.h"

#include <stdlib.h>
#include <string.h>

static const unsigned char id[COMMAND_REQUEST_BYTES + 1] = "0123456789abcdef";

static void *encode(enum command_type type, const struct command_op *ops, size_t n,
                    size_t *ret_bytes)
{
    *ret_bytes = command_size(type, ops, n);
    void *command = malloc(*ret_bytes);
    assert_non_null(command);
    command_encode(type, ops, n, 77, command);
    return command;
}

TEST(a_write_becomes_a_transaction_with_the_same_operations)
{
    const struct command_op ops[] = {
        {.type = COMMAND_OP_PUT,
         .key = "a",
         .key_len = 1,
         .value = "value",
         .value_len = 5,
         .flags = 3,
         .expires_ms = 9},
        {.type = COMMAND_OP_DELETE, .key = "bc", .key_len = 2},
    };
    size_t bytes, with_bytes;
    void *command = encode(COMMAND_WRITE, ops, 2, &bytes);
    assert_true(command_takes_request(command) && !command_has_request(command));
    void *with = command_with_request(command, bytes, id, &with_bytes);
    assert_true(command_has_request(with) && !command_takes_request(with));
    assert_int_equal(command_ops(with), 3);

    struct command_view view;
    struct command_op op;
    assert_int_equal(command_decode(with, with_bytes, &view), 0);
    assert_int_equal(view.type, COMMAND_TXN);
    assert_true(view.time_ms == 77);
    command_view_next(&view, &op);
    assert_int_equal(op.type, COMMAND_OP_REQUEST);
    assert_memory_equal(op.key, id, COMMAND_REQUEST_BYTES);
    command_view_next(&view, &op);
    assert_true(op.type == COMMAND_OP_PUT && op.flags == 3 && op.expires_ms == 9);
    assert_memory_equal(op.value, "value", 5);
    command_view_next(&view, &op);
    assert_true(op.type == COMMAND_OP_DELETE && op.key_len == 2);
    free(command);
    free(with);
}

TEST(a_transaction_keeps_its_guards_behind_the_id)
{
    const struct command_op ops[] = {
        {.type = COMMAND_OP_AUTHOR, .key = "me", .key_len = 2},
        {.type = COMMAND_OP_GUARD,
         .options = COMMAND_GUARD(COMMAND_VERSION, COMMAND_LESS),
         .key = "a",
         .key_len = 1,
         .flags = 4},
        {.type = COMMAND_OP_PUT, .key = "a", .key_len = 1, .value = "", .lease = 8},
    };
    size_t bytes, with_bytes;
    void *command = encode(COMMAND_TXN, ops, 3, &bytes);
    void *with = command_with_request(command, bytes, id, &with_bytes);
    struct command_view view;
    assert_int_equal(command_decode(with, with_bytes, &view), 0);
    assert_int_equal(view.n_ops, 4);
    free(command);
    free(with);
}

TEST(other_commands_take_no_id)
{
    unsigned char lease[COMMAND_ID_BYTES];
    command_id_encode(5, lease);
    const struct command_op op = {
        .type = COMMAND_OP_DELETE, .key = lease, .key_len = sizeof(lease)};
    size_t bytes;
    void *command = encode(COMMAND_LEASE_END, &op, 1, &bytes);
    assert_false(command_takes_request(command));
    assert_false(command_has_request(command));
    free(command);
}
