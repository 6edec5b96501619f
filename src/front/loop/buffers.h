/* Charges responses and stream messages to the memory budget (runtime/budget.h) before they are
 * built. Each event loop periodically measures its connections, and then replaces these charges by
 * the bytes that are still unsent. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_LOOP_BUFFERS_H
#define TIERKV_FRONT_LOOP_BUFFERS_H

#include "front/loop/loop.h"

/* Responses below this size need not call buffers_admit(). */
#define BUFFERS_LARGE_BYTES 4096

/* Charges a response of this size to the budget. Returns false, and charges nothing, if the budget
 * has no room for it (see reservation.h). */
bool buffers_admit(struct loop *loop, size_t bytes);
/* Charges a response or a message to the budget, even if that exceeds the limit. */
void buffers_count(struct loop *loop, size_t bytes);
/* Returns whether open requests fill most of the budget. If so, no further request should start to
 * wait for changes. */
bool buffers_are_crowded(const struct front_server *server);
/* The same with a higher limit, for lock waits and streams of renewals. So watches cannot keep
 * those out. */
bool buffers_are_full(const struct front_server *server);
/* Charge and release memory that a request holds for as long as it waits, and that the measurement
 * of its connection misses. It counts toward the two limits above, and is never refused. */
void buffers_stand(struct front_server *server, size_t bytes);
void buffers_stand_end(struct front_server *server, size_t bytes);

/* Records that the loop closes a connection because its client misbehaves: sets connection->cut,
 * increments a metric, and logs a rate-limited warning. */
void buffers_tell_cut(struct loop_connection *connection, const char *reason);

/* Returns the bytes that closing the connection would free, assuming that no other connection
 * shares its buffers. */
size_t buffers_weight_of(const struct loop_connection *connection);
/* Returns the limit on the bytes that all connections together may hold. */
size_t buffers_held_bytes_max(const struct front_server *server);
/* Measures the memory of the loop's connections ahead of schedule, so that sent responses are no
 * longer charged to the memory budget. Does nothing if they have only just been measured. */
void buffers_recount(struct loop *loop);

/* Returns whether streamed responses, such as watches, may build more messages before the
 * connections are next measured. Streams need this limit because one change of a key may be copied
 * to thousands of them. */
bool buffers_stream_admit(struct loop *loop);

#endif
