/* See expiry_clock.h. */
#include "replica/lease/expiry_clock.h"

#include "command/codec.h"

#define FOLLOWS_PER 16

uint64_t expiry_clock_turn(struct expiry_clock *clock, uint64_t now_ms, uint64_t unix_ms)
{
    int64_t ahead_ms = atomic_load_explicit(&clock->ahead_ms, memory_order_relaxed);
    int64_t right_ms = (int64_t)(unix_ms - now_ms), wrong_ms = right_ms - ahead_ms;
    int64_t most_ms = (int64_t)(now_ms - clock->turned_ms) / FOLLOWS_PER;
    if (ahead_ms != 0 && wrong_ms > most_ms) {
        wrong_ms = most_ms;
    } else if (ahead_ms != 0 && wrong_ms < -most_ms) {
        wrong_ms = -most_ms;
    }
    clock->turned_ms = now_ms;
    atomic_store_explicit(&clock->ahead_ms, ahead_ms + wrong_ms, memory_order_relaxed);
    return now_ms + (uint64_t)(ahead_ms + wrong_ms);
}

void expiry_clock_stop(struct expiry_clock *clock)
{
    atomic_store_explicit(&clock->ahead_ms, 0, memory_order_relaxed);
}

void expiry_clock_set(const struct expiry_clock *clock, uint64_t now_ms, void *command)
{
    int64_t ahead_ms = atomic_load_explicit(&clock->ahead_ms, memory_order_relaxed);
    if (ahead_ms != 0) {
        command_ends_move(command, now_ms + (uint64_t)ahead_ms);
    }
}
