/* A token bucket that limits bytes per second. It reads no clock; the caller passes the time. It is
 * not thread-safe.
 *
 * Call rate_wait_ms before a batch of work, and rate_pay afterwards. So a batch may have any size:
 * a large batch leaves a debt, and the next batch waits until that is paid. The bucket holds the
 * tokens of a quarter of a second. Over any time, the bytes stay below limit * (time + 0.25 s) +
 * one batch.
 */
#ifndef TIERKV_BASE_RATE_H
#define TIERKV_BASE_RATE_H

#include <stdint.h>

struct rate {
    uint64_t bytes_per_second_max; /* 0: no limit */
    double tokens;                 /* Bytes that may be used at once; negative: a debt */
    uint64_t filled_ms;            /* Time of the last refill */
};

void rate_init(struct rate *rate, uint64_t bytes_per_second_max, uint64_t now_ms);
/* Refills the bucket, and returns the milliseconds until work may begin, or 0 if it may begin now.
 */
uint64_t rate_wait_ms(struct rate *rate, uint64_t now_ms);
void rate_pay(struct rate *rate, uint64_t bytes);

#endif
