/* The send window: how many unacknowledged bytes may be in flight to a peer. It is about the number
 * of bytes acknowledged within a time span of two round trips plus 80 ms.
 *
 * TCP alone fills every queue on the way, in the socket and in the routers. On a slow link a
 * heartbeat would wait there for seconds. With this window it waits for about that time span,
 * whatever the link's speed. On a fast link the window doubles with each round trip. After a pause
 * it is small again.
 *
 * The functions use no clock and no lock. Initialize the struct with zeros.
 */
#ifndef TIERKV_CLUSTER_PEER_WINDOW_H
#define TIERKV_CLUSTER_PEER_WINDOW_H

#include <stddef.h>
#include <stdint.h>

/* The smallest window takes an eighth of a second to send at 1 Mbit/s. */
#define WINDOW_BYTES_MIN (16u << 10)
#define WINDOW_BYTES_MAX (32u << 20)

struct window {
    uint64_t arrived_bytes; /* Recently acknowledged bytes, as of arrived_ms; decays with time */
    uint64_t arrived_ms;
    bool is_measured;
    uint64_t least_ms; /* The shortest round trip */
    /* The estimated round trip, without the delay that this sender's own traffic causes. */
    uint64_t usual_ms;
};

size_t window_bytes(const struct window *window, uint64_t now_ms);
/* Returns how long acknowledged bytes count towards the window. */
uint64_t window_span_ms(const struct window *window);
/* Records that the peer has acknowledged `bytes`, which were sent `took_ms` ago. */
void window_arrived(struct window *window, size_t bytes, uint64_t took_ms, uint64_t now_ms);

#endif
