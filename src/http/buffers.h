/* Counts what connections hold in the memory budget (base/budget.h): open requests, and answers that leave.
 *
 * libh2o does not tell when it frees memory, and waits forever for an HTTP/2 peer that does not accept its answers.
 * So each loop measures its connections many times a second. A large answer is counted before it is made, and the
 * next check replaces that by what is left of it. The loop closes:
 *
 * - a connection that has data to move, but moved almost none during the idle timeout;
 * - slow clients, once requests have waited for memory for a second;
 * - the connections that hold the most, if all of them together exceed the budget.
 *
 * Everything runs on the loop's thread.
 */
#ifndef TIERKV_HTTP_BUFFERS_H
#define TIERKV_HTTP_BUFFERS_H

#include "front/loop.h"

/* Smaller answers need no buffers_admit(). */
#define BUFFERS_LARGE_BYTES 4096

/* Whether there is room (room.h) for another answer of this size. If so, it is counted. */
bool buffers_admit(struct loop *loop, size_t bytes);
/* Counts an answer or a message in any case. */
void buffers_count(struct loop *loop, size_t bytes);
/* Whether open requests fill most of the budget, so that no more should begin to wait for changes. */
bool buffers_are_crowded(const struct http_server *server);

/* Counts a connection that the loop closes because of its peer, and sometimes logs one. */
void buffers_tell_cut(struct connection *connection, const char *reason);

/* Called in each round of the loop. */
void buffers_check(struct loop *loop);
/* Returns the room of answers that have left, earlier than the next check would. */
void buffers_recount(struct loop *loop);

/* For streams that can wait, since one change may be copied for thousands of them: whether they may send more
 * before the next check. */
bool buffers_stream_admit(struct loop *loop);

#endif
