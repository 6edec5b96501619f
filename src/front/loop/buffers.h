/* Counts answers and messages in the memory budget (runtime/budget.h) before they are made. The next measurement of the
 * loop's connections replaces that count by what is left of them. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_BUFFERS_H
#define TIERKV_FRONT_LOOP_BUFFERS_H

#include "front/loop/loop.h"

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

/* All that would come free with the connection, unless others share its blobs. */
size_t buffers_weight_of(const struct connection *connection);
/* The most that all connections may hold. */
size_t buffers_held_bytes_max(const struct http_server *server);
/* Returns the room of answers that have left, earlier than the next check would. */
void buffers_recount(struct loop *loop);

/* For streams that can wait, since one change may be copied for thousands of them: whether they may send more
 * before the next check. */
bool buffers_stream_admit(struct loop *loop);

#endif
