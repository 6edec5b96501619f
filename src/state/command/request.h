/* Request ids of encoded commands. A transaction that carries one is carried out once, however often
 * it is in the log: see state/machine/once.h. From cluster version 3 on, the id's operation has two numbers:
 *
 *   flags        0 for a client's id. For a forwarding node's: a log index that was committed before the first try
 *   expires_ms   the time since the last id of this term that had one, by the leader's monotonic clock; or 0
 *
 * Pure except for memory; any thread. */
#ifndef TIERKV_STATE_COMMAND_REQUEST_H
#define TIERKV_STATE_COMMAND_REQUEST_H

#include "state/command/command.h"

#define COMMAND_VERSION_OF_STRICT_IDS 3
/* The leader lets this much time gather before it reports it. */
#define COMMAND_ELAPSED_MS_MIN 1000

/* Whether the command carries an id. It must be valid. */
bool command_has_request(const void *command);
/* Whether it carries the id of the other command, which has one. */
bool command_shares_request(const void *command, const void *other);
/* Whether command_with_request can add an id: the command writes user keys, names or grants. */
bool command_takes_request(const void *command);
/* The same for a client's id, which the beginning and the end of a lease take, too. */
bool command_takes_client_request(const void *command);
/* The number of operations. */
size_t command_ops(const void *command);
/* A command that does the same, and carries the id. Its other operations follow
 * that of the id, in their order. From malloc; NULL: out of memory. */
void *command_with_request(const void *command, size_t bytes,
                           const unsigned char id[COMMAND_REQUEST_BYTES], size_t *ret_bytes);
/* Set the two numbers, in a command that carries an id. */
void command_request_since_set(void *command, uint64_t index);
void command_request_elapsed_set(void *command, uint64_t elapsed_ms);
/* Sets COMMAND_REQUEST_WAITS there. */
void command_request_waits_set(void *command);

#endif
