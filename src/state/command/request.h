/* Request ids of encoded commands. A command with an id is executed only once, even if the log
 * contains it several times: see state/machine/deduplication.h. The id is the key of the command's
 * first operation. From cluster version 3 on, that operation also carries two numbers:
 *
 *   flags        0 if a client chose the id. If a forwarding node chose it: a log index that
 *                was committed before the first attempt
 *   expires_ms   the time that has elapsed since the leader last set this field in its term,
 *                by its monotonic clock; or 0
 *
 * The functions have no side effects except allocation, and any thread may call them.
 */
#ifndef TIERKV_STATE_COMMAND_REQUEST_H
#define TIERKV_STATE_COMMAND_REQUEST_H

#include "state/command/command.h"

/* The leader fills in the elapsed time (`expires_ms` above) only if it is at least this long. */
#define COMMAND_ELAPSED_MS_MIN 1000

/* Whether a valid command carries a request id. */
bool command_has_request(const void *command);
/* Whether `command` carries the same request id as `other`, which must have an id. */
bool command_shares_request(const void *command, const void *other);
/* Whether command_with_request can add an id. True if the command has no id yet, and changes one of
 * these: user keys, the service catalog, users and roles, or the rules for key prefixes. Also true
 * for an erasure of earlier versions that has no id yet. */
bool command_takes_request(const void *command);
/* Like command_takes_request, for an id that a client chose. Commands that create or end a lease
 * accept such an id, too. */
bool command_takes_client_request(const void *command);
/* Returns the number of operations in an encoded command. */
size_t command_ops(const void *command);
/* Returns a copy of the command with the request id inserted as its first operation. The caller
 * frees the copy. Returns NULL if memory runs out. */
void *command_with_request(const void *command, size_t bytes,
                           const unsigned char id[COMMAND_REQUEST_BYTES], size_t *ret_bytes);
/* Set the log index and the elapsed time that the top of this file describes. The command must
 * carry a request id. */
void command_request_since_set(void *command, uint64_t index);
void command_request_elapsed_set(void *command, uint64_t elapsed_ms);
/* Sets the option COMMAND_REQUEST_WAITS: if the command is refused, the client can retry it with
 * the same request id. The command must carry an id. */
void command_request_waits_set(void *command);

#endif
