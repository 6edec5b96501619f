/* A token bucket that limits bytes per second. It reads no clock; the caller passes the time. It is
 * not thread-safe.
 *
 * Call rate_wait_ms before a batch of work, and rate_pay afterwards. So a batch may have any size:
 * a large batch leaves a debt, and the next batch waits until that is paid. While no work is done,
 * the bucket saves the tokens of at most `saved_ms`. Over any time, the bytes stay below
 * limit * (time + saved_ms) + one batch.
 *
 * A zeroed bucket has no limit.
 */
#ifndef TIERKV_BASE_RATE_H
#define TIERKV_BASE_RATE_H

#include <stdint.h>

/* The usual `saved_ms`. It lets work that was held up briefly still get its limit. */
#define RATE_SAVED_MS 250
/* As `saved_ms`: only the average since rate_init is limited. */
#define RATE_SAVES_ALL UINT64_MAX

struct rate {
    uint64_t bytes_per_second_max; /* 0: no limit */
    uint64_t saved_ms;
    double tokens;      /* Bytes that may be used at once; negative: a debt */
    uint64_t filled_ms; /* Time of the last refill */
};

/* Makes an empty bucket. */
void rate_init(struct rate *rate, uint64_t bytes_per_second_max, uint64_t saved_ms,
               uint64_t now_ms);
/* Refills the bucket, and returns the milliseconds until work may begin, or 0 if it may begin now.
 */
uint64_t rate_wait_ms(struct rate *rate, uint64_t now_ms);
void rate_pay(struct rate *rate, uint64_t bytes);
/* For a caller that plans its next batch instead of asking before it: pays for a batch that has ended
 * at `now_ms`, and returns the time at which the next may begin. */
uint64_t rate_pay_and_plan(struct rate *rate, uint64_t bytes, uint64_t now_ms);

#endif
