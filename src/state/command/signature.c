/* Adds and reads the signature of a command: the client's address and user name. */
#include "state/command/signature.h"

#include <assert.h>
#include <string.h>

#define SIZE_AT 1 /* Offset of the signature's size in a command's header */

size_t command_sign(void *command, size_t bytes, const struct command_signature *signature)
{
    unsigned char *head = command;
    assert(head[SIZE_AT] == 0 && signature->user_len <= COMMAND_USER_BYTES_MAX);
    head[SIZE_AT] = (unsigned char)(COMMAND_ADDRESS_BYTES + signature->user_len);
    memcpy(head + bytes, signature->address, COMMAND_ADDRESS_BYTES);
    memcpy(head + bytes + COMMAND_ADDRESS_BYTES, signature->user, signature->user_len);
    return bytes + head[SIZE_AT];
}

bool command_signature_read(const struct command_view *view,
                            struct command_signature *ret_signature)
{
    if (view->signature_bytes == 0) {
        return false;
    }
    *ret_signature =
        (struct command_signature){.address = view->signature,
                                   .user = (const char *)view->signature + COMMAND_ADDRESS_BYTES,
                                   .user_len = view->signature_bytes - COMMAND_ADDRESS_BYTES};
    return true;
}
