/* Limits the memory that connections hold: bodies that arrive, and answers that leave.
 *
 * libh2o waits forever for an HTTP/2 peer that does not accept its answers, or that sends a body
 * very slowly. It also collects whole bodies in memory. So each loop checks its connections many
 * times a second:
 *
 * - It closes a connection that has data to move, but moved almost none during the idle timeout.
 * - If all connections together hold more than the loop's share of buffers_bytes_max, it closes
 *   those that hold the most.
 * - It refuses a large answer that has no room, before the answer is made.
 *
 * Between two checks a loop can exceed the limit only by the data that it reads in that time.
 * Everything runs on the loop's thread.
 */
#ifndef TIERKV_HTTP_BUFFERS_H
#define TIERKV_HTTP_BUFFERS_H

#include "front/loop.h"

/* Smaller answers need no buffers_admit(). */
#define BUFFERS_LARGE_BYTES 4096

/* Whether there is room for another answer of this size. There always is if no other connection
 * holds anything. */
bool buffers_admit(struct loop *loop, size_t bytes);

/* Counts a connection that the loop closes because of its peer, and sometimes logs one. */
void buffers_tell_cut(struct connection *connection, const char *reason);

/* Called in each round of the loop. */
void buffers_check(struct loop *loop);

/* For streams that can wait, since one change may be copied for thousands of them: whether they may send more
 * before the next check, and what they have sent. */
bool buffers_stream_admit(struct loop *loop);
void buffers_stream_count(struct loop *loop, size_t bytes);

#endif
