/* Signatures of commands. */
#include "state/command/signature.h"

#include "lib/test.h"
#include "state/command/request.h"

#include <stdlib.h>
#include <string.h>

TEST(a_signature_outlasts_a_request_id)
{
    const struct command_op put = {.type = COMMAND_OP_PUT, .key = "k", .key_len = 1};
    const unsigned char address[COMMAND_ADDRESS_BYTES] = {1, 2, 3}, id[COMMAND_REQUEST_BYTES] = {4};
    unsigned char plain[256], command[256];
    const size_t plain_bytes = command_size(COMMAND_WRITE, &put, 1);
    command_encode(COMMAND_WRITE, &put, 1, 5, plain);
    memcpy(command, plain, plain_bytes);
    const size_t bytes =
        command_sign(command, plain_bytes, &(struct command_signature){address, "ann", 3});

    size_t longer_bytes;
    void *longer = command_with_request(command, bytes, id, &longer_bytes);
    struct command_view view;
    struct command_signature signature;
    assert_int_equal(command_decode(longer, longer_bytes, &view), 0);
    assert_true(command_signature_read(&view, &signature));
    assert_memory_equal(signature.address, address, sizeof(address));
    assert_int_equal(signature.user_len, 3);
    assert_memory_equal(signature.user, "ann", 3);
    free(longer);

    for (size_t cut = 0; cut < bytes; cut++) {
        assert_int_equal(command_decode(command, cut, &view), TIERS_CORRUPT);
    }
}
