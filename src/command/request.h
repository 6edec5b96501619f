/* Request ids of encoded commands. A transaction that carries one is carried out once, however often
 * it is in the log. Pure except for memory; any thread. */
#ifndef TIERKV_COMMAND_REQUEST_H
#define TIERKV_COMMAND_REQUEST_H

#include "command/command.h"

/* Whether the command carries an id. It must be valid. */
bool command_has_request(const void *command);
/* Whether command_with_request can add an id: the command writes user keys, names or grants. */
bool command_takes_request(const void *command);
/* The number of operations. */
size_t command_ops(const void *command);
/* A command that does the same, and carries the id. Its other operations follow
 * that of the id, in their order. From malloc; NULL: out of memory. */
void *command_with_request(const void *command, size_t bytes,
                           const unsigned char id[COMMAND_REQUEST_BYTES], size_t *ret_bytes);

#endif
