/* Tracks whether the warm tier's file fits into memory, and whether one of its pages was recently
 * missing there (residency.h). Cannot fail. */
#include "reader/residency.h"

/* After the file did not fit into memory, it counts as fitting again only with 1/ROOM_DIVISOR of
 * its size to spare. This keeps the result from switching back and forth. */
#define ROOM_DIVISOR 8

void residency_miss(struct residency *residency)
{
    atomic_store_explicit(&residency->missed, true, memory_order_relaxed);
    atomic_store_explicit(&residency->assumed, false, memory_order_relaxed);
}

void residency_step(struct residency *residency, uint64_t file_bytes, uint64_t available_bytes)
{
    uint64_t room = residency_fits(residency) ? 0 : file_bytes / ROOM_DIVISOR;
    bool fits = file_bytes <= available_bytes && room <= available_bytes - file_bytes;
    bool missed = atomic_exchange_explicit(&residency->missed, false, memory_order_relaxed);
    atomic_store_explicit(&residency->fits, fits, memory_order_relaxed);
    residency->available_bytes = available_bytes;
    residency->calm_steps = missed || !fits ? 0 : residency->calm_steps + 1;
    atomic_store_explicit(&residency->assumed, residency->calm_steps >= RESIDENCY_CALM_STEPS,
                          memory_order_relaxed);
    atomic_fetch_add_explicit(&residency->epoch, 1, memory_order_relaxed);
}
