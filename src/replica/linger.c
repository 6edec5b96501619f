/* See linger.h. */
#include "replica/linger.h"

/* Enough for an entry. */
#define ENOUGH_WRITES 16
#define ENOUGH_BYTES  (64u << 10)
/* With fewer writes at once, none would join the one that waits. They count for this time. */
#define CROWD    3
#define CROWD_MS 100

#define SUBMITTED_MS_MAX 6
#define STORED_MS_MAX    2 /* At least one, by a clock of milliseconds */

uint64_t linger_until_ms(struct lingering *linger, const struct linger_load *load, uint64_t now_ms)
{
    if (load->n_pending + load->n_in_flight >= CROWD) {
        linger->crowded_until_ms = now_ms + CROWD_MS;
    }
    if (load->n_in_flight == 0 || now_ms >= linger->crowded_until_ms ||
        load->n_pending >= ENOUGH_WRITES || load->pending_bytes >= ENOUGH_BYTES) {
        return 0;
    }
    uint64_t until_ms = load->submitted_ms + SUBMITTED_MS_MAX;
    if (load->stored_ms != 0 && load->stored_ms + STORED_MS_MAX < until_ms) {
        until_ms = load->stored_ms + STORED_MS_MAX;
    }
    return now_ms < until_ms ? until_ms : 0;
}
