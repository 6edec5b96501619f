/* Converts expiry times between the cluster's own clock and Unix time, using one offset for the
 * whole process. */
#include "runtime/expiry_time.h"

#include "base/clock.h"

#include <stdatomic.h>

static _Atomic int64_t unix_ahead_ms;
static _Atomic uint64_t reached_ms = UINT64_MAX;
static _Atomic uint64_t now_ms;

static uint64_t moved(uint64_t ms, int64_t by_ms)
{
    return ms == 0 ? 0 : by_ms < 0 && ms <= (uint64_t)-by_ms ? 1 : ms + (uint64_t)by_ms;
}

void expiry_time_unix_ahead_set(int64_t ahead_ms)
{
    atomic_store_explicit(&unix_ahead_ms, ahead_ms, memory_order_relaxed);
}

int64_t expiry_time_unix_ahead(void)
{
    return atomic_load_explicit(&unix_ahead_ms, memory_order_relaxed);
}

uint64_t expiry_time_to_unix(uint64_t expires_ms)
{
    return moved(expires_ms, expiry_time_unix_ahead());
}

uint64_t expiry_time_from_unix(uint64_t unix_ms)
{
    return moved(unix_ms, -expiry_time_unix_ahead());
}

void expiry_time_reached_set(uint64_t unix_ms)
{
    atomic_store_explicit(&reached_ms, unix_ms, memory_order_relaxed);
}

uint64_t expiry_time_at_most(uint64_t wall_ms)
{
    const uint64_t unix_ms = atomic_load_explicit(&reached_ms, memory_order_relaxed);
    return wall_ms < unix_ms ? wall_ms : unix_ms;
}

void expiry_time_now_set(uint64_t time_ms)
{
    atomic_store_explicit(&now_ms, time_ms, memory_order_relaxed);
}

uint64_t expiry_time_now(void)
{
    const uint64_t time_ms = atomic_load_explicit(&now_ms, memory_order_relaxed);
    return time_ms != 0 ? time_ms : expiry_time_from_unix(clock_wall_ms());
}
