/* The *signature* of a command is the client's address and user name, as seen by the node that
 * received the request. It is not cryptographic. command.h has the format. Any thread may call
 * these functions. */
#ifndef TIERKV_STATE_COMMAND_SIGNATURE_H
#define TIERKV_STATE_COMMAND_SIGNATURE_H

#include "state/command/codec.h"

#define COMMAND_ADDRESS_BYTES  16
#define COMMAND_USER_BYTES_MAX 128

struct command_signature {
    const unsigned char *address; /* An IPv6 address, or an IPv4-mapped one */
    const char *user;             /* The user's name, not NUL-terminated */
    size_t user_len;              /* 0: the client had no identity */
};

/* Appends a signature to a valid command that has none. The command must have room for
 * COMMAND_ADDRESS_BYTES + user_len more bytes. Returns its new size. */
size_t command_sign(void *command, size_t bytes, const struct command_signature *signature);
/* Reads the signature of a command, wherever the view's cursor is. Returns false if the command has
 * no signature. */
bool command_signature_read(const struct command_view *view,
                            struct command_signature *ret_signature);

#endif
