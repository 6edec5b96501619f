/* Who has asked for a command, as the node that took the request has found: see command.h. Pure; any
 * thread. */
#ifndef TIERKV_STATE_COMMAND_SIGNATURE_H
#define TIERKV_STATE_COMMAND_SIGNATURE_H

#include "state/command/codec.h"

#define COMMAND_ADDRESS_BYTES  16
#define COMMAND_USER_BYTES_MAX 128

struct command_signature {
    const unsigned char *address; /* IPv6; those of IPv4 are mapped */
    const char *user;             /* Does not end with a NUL */
    size_t user_len;              /* 0: the client had no identity */
};

/* Appends a signature to a valid command that has none. The command must have room for
 * COMMAND_ADDRESS_BYTES + user_len more bytes. Returns its new size. */
size_t command_sign(void *command, size_t bytes, const struct command_signature *signature);
/* Takes the signature away, if there is one. Returns the command's new size. */
size_t command_unsign(void *command, size_t bytes);
/* The view may be at any operation. False: there is none. */
bool command_signature_read(const struct command_view *view,
                            struct command_signature *ret_signature);

#endif
