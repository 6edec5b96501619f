/* How many bytes may be on their way to a peer: about as many as have arrived in the last two round trips
 * and 80 ms.
 *
 * TCP alone fills every queue on the way, the socket's and the routers'. On a narrow link a heartbeat would wait
 * there for seconds. With this window it waits for about that time, whatever the link's speed. On a fast link
 * the window doubles with each round trip. After a pause it is small again.
 *
 * Pure: no clock, no lock. Zeros are a valid start. */
#ifndef TIERKV_CLUSTER_PEER_WINDOW_H
#define TIERKV_CLUSTER_PEER_WINDOW_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* An eighth of a second at 1 Mbit/s. */
#define WINDOW_BYTES_MIN (16u << 10)
#define WINDOW_BYTES_MAX (32u << 20)

struct window {
    uint64_t arrived_bytes; /* Recently; fades with the time since arrived_ms */
    uint64_t arrived_ms;
    bool is_measured;
    uint64_t least_ms; /* The shortest round trip */
    uint64_t usual_ms; /* The round trip without this sender's own queue */
};

size_t window_bytes(const struct window *window, uint64_t now_ms);
/* How long bytes count as recent. */
uint64_t window_span_ms(const struct window *window);
/* The peer has confirmed these bytes, which were sent took_ms ago. */
void window_arrived(struct window *window, size_t bytes, uint64_t took_ms, uint64_t now_ms);

#endif
