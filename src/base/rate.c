/* A token bucket that limits the bytes per second of background work. See rate.h. */
#include "base/rate.h"

void rate_init(struct rate *rate, uint64_t bytes_per_second_max, uint64_t saved_ms, uint64_t now_ms)
{
    *rate = (struct rate){
        .bytes_per_second_max = bytes_per_second_max, .saved_ms = saved_ms, .filled_ms = now_ms};
}

uint64_t rate_wait_ms(struct rate *rate, uint64_t now_ms)
{
    double limit = (double)rate->bytes_per_second_max;
    if (limit == 0) {
        return 0;
    }
    if (now_ms > rate->filled_ms) {
        rate->tokens += limit * (double)(now_ms - rate->filled_ms) / 1000;
        rate->filled_ms = now_ms;
    }
    const double tokens_max = limit * (double)rate->saved_ms / 1000;
    if (rate->tokens > tokens_max) {
        rate->tokens = tokens_max;
    }
    if (rate->tokens >= 0) {
        return 0;
    }
    double wait_ms = -rate->tokens / limit * 1000;
    uint64_t whole_ms = (uint64_t)wait_ms;
    return (double)whole_ms < wait_ms ? whole_ms + 1 : whole_ms;
}

void rate_pay(struct rate *rate, uint64_t bytes)
{
    if (rate->bytes_per_second_max != 0) {
        rate->tokens -= (double)bytes;
    }
}

uint64_t rate_pay_and_plan(struct rate *rate, uint64_t bytes, uint64_t now_ms)
{
    (void)rate_wait_ms(rate, now_ms); /* Refills, so that idle time beyond saved_ms pays nothing */
    rate_pay(rate, bytes);
    return now_ms + rate_wait_ms(rate, now_ms);
}
