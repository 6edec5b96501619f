/* Decides whether pending writes wait briefly, so that more writes share one log entry. See
 * linger.h. */
#include "cluster/replica/write/linger.h"

/* Pending writes stop waiting when they reach this number or this size. */
#define ENOUGH_WRITES 16
#define ENOUGH_BYTES  (64u << 10)
/* Writes wait only if at least CROWD writes were under way at once within the last CROWD_MS. With
 * fewer writers, no other write would join the waiting one. */
#define CROWD    3
#define CROWD_MS 100

#define SUBMITTED_MS_MAX 6
/* Pending writes wait for the previous log entry to be committed, but at most this long after the
 * leader has stored that entry. The clock counts whole milliseconds, so 2 allows at least 1 ms. */
#define STORED_MS_MAX 2

/* `doubt` counts signs that waiting does not pay. Each wait adds 1, or DOUBT_STEP if it reaches its
 * deadline. Writes that find the log idle subtract DOUBT_STEP. At DOUBT_MAX, waiting is turned off
 * for PAUSE_MS. */
#define DOUBT_STEP 4
#define DOUBT_MAX  24
#define PAUSE_MS   500

static uint64_t deadline_of(const struct linger_load *load)
{
    const uint64_t latest_ms = load->submitted_ms + SUBMITTED_MS_MAX;
    return load->stored_ms != 0 && load->stored_ms + STORED_MS_MAX < latest_ms
               ? load->stored_ms + STORED_MS_MAX
               : latest_ms;
}

static void wait_end(struct replica_linger *linger, bool has_run_out, uint64_t now_ms)
{
    linger->doubt += has_run_out ? DOUBT_STEP : 1;
    if (linger->doubt >= DOUBT_MAX) {
        linger->doubt = 0;
        linger->paused_until_ms = now_ms + PAUSE_MS;
    }
}

uint64_t linger_until_ms(struct replica_linger *linger, const struct linger_load *load,
                         uint64_t now_ms)
{
    if (load->n_pending + load->n_in_flight >= CROWD) {
        linger->crowded_until_ms = now_ms + CROWD_MS;
    }
    const bool could_gain = load->n_in_flight > 0 && load->n_pending < ENOUGH_WRITES &&
                            load->pending_bytes < ENOUGH_BYTES &&
                            now_ms < linger->crowded_until_ms && now_ms >= linger->paused_until_ms;
    const bool has_waited = linger->waits;
    linger->waits = could_gain && now_ms < deadline_of(load);
    if (has_waited && !linger->waits) {
        wait_end(linger, could_gain, now_ms);
    } else if (load->n_in_flight == 0) {
        linger->doubt -= linger->doubt < DOUBT_STEP ? linger->doubt : DOUBT_STEP;
    }
    return linger->waits ? deadline_of(load) : 0;
}
