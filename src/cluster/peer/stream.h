/* What all connections between peers have in common. Raft loop only. */
#ifndef TIERKV_CLUSTER_PEER_STREAM_H
#define TIERKV_CLUSTER_PEER_STREAM_H

#include "cluster/peer/channel.h"

#include <uv.h>

/* NULL: out of memory. */
uv_tcp_t *stream_new(uv_loop_t *loop);
/* To be called once the stream is connected. */
void stream_configure(uv_tcp_t *stream);
/* Where nothing is sent back, Linux acknowledges each short message by a packet. After this call it does so for
 * every second one, until the next pause. */
void stream_delay_acks(uv_tcp_t *stream);
/* Sends the channel's output during a greeting. A failure shows when the stream is read. */
void stream_send_output(uv_tcp_t *stream, struct channel *channel);
/* Ends the connection, so that the next read reports it. The stream stays open. */
void stream_break(uv_tcp_t *stream);
/* Closes the stream and frees it. */
void stream_close(uv_tcp_t *stream);

#endif
