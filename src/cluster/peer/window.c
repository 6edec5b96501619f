/* Computes the send window, the limit on unacknowledged bytes to a peer, from recent
 * acknowledgements. See window.h. */
#include "cluster/peer/window.h"

#define QUEUE_MS 80
/* How far the estimated round trip may exceed the shortest one. The window compensates for at most
 * this much delay from other traffic, or from a busy peer. */
#define FOREIGN_MS_MAX 200

uint64_t window_span_ms(const struct window *window)
{
    return 2 * window->usual_ms + QUEUE_MS;
}

static uint64_t recent_bytes(const struct window *window, uint64_t now_ms)
{
    const uint64_t span_ms = window_span_ms(window), age_ms = now_ms - window->arrived_ms;
    return age_ms < span_ms ? window->arrived_bytes * (span_ms - age_ms) / span_ms : 0;
}

size_t window_bytes(const struct window *window, uint64_t now_ms)
{
    return WINDOW_BYTES_MIN + (size_t)recent_bytes(window, now_ms);
}

void window_arrived(struct window *window, size_t bytes, uint64_t took_ms, uint64_t now_ms)
{
    const uint64_t recent = recent_bytes(window, now_ms);
    const uint64_t most = WINDOW_BYTES_MAX - WINDOW_BYTES_MIN;
    if (!window->is_measured || took_ms < window->least_ms) {
        window->least_ms = took_ms;
    }
    /* Raise the estimated round trip only while this sender has little traffic, since the delay
     * then does not come from its own queue. */
    if (recent < WINDOW_BYTES_MIN / 2 || took_ms < window->usual_ms) {
        const uint64_t most_ms = window->least_ms + FOREIGN_MS_MAX;
        window->usual_ms = took_ms < most_ms ? took_ms : most_ms;
    }
    window->is_measured = true;
    window->arrived_bytes = recent + bytes < most ? recent + bytes : most;
    window->arrived_ms = now_ms;
}
