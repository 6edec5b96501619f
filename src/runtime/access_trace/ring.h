/* A ring buffer that carries accesses from one thread, the producer, to the thread that writes the
 * trace, the consumer. Neither takes a lock or waits. A full ring refuses further accesses. A
 * zeroed struct is an empty ring. */
#ifndef TIERKV_RUNTIME_ACCESS_TRACE_RING_H
#define TIERKV_RUNTIME_ACCESS_TRACE_RING_H

#include <stdalign.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ACCESS_RING_SLOTS   65536
#define ACCESS_SIZE_UNKNOWN ((1u << 30) - 1)

enum access_op { ACCESS_READ, ACCESS_WRITE, ACCESS_DELETE };

struct access_event {
    uint64_t time_ns; /* The time of the access, by the monotonic clock */
    uint64_t name;    /* The hash that stands for the key */
    uint32_t ttl_s;
    uint32_t size : 30;
    uint32_t op : 2;
};

/* Producer and consumer each keep a copy of the other's counter (`_seen`), so that they seldom read
 * the other's cache line. */
struct access_ring {
    alignas(64) _Atomic uint64_t n_put;
    uint64_t n_taken_seen;
    alignas(64) _Atomic uint64_t n_taken;
    uint64_t n_put_seen;
    alignas(64) struct access_event slots[ACCESS_RING_SLOTS];
};

/* Queues an access. Returns false if the ring is full. Only the producer calls this. */
static inline bool access_ring_put(struct access_ring *ring, const struct access_event *event)
{
    const uint64_t n_put = atomic_load_explicit(&ring->n_put, memory_order_relaxed);
    if (n_put - ring->n_taken_seen == ACCESS_RING_SLOTS) {
        ring->n_taken_seen = atomic_load_explicit(&ring->n_taken, memory_order_acquire);
        if (n_put - ring->n_taken_seen == ACCESS_RING_SLOTS) {
            return false;
        }
    }
    ring->slots[n_put % ACCESS_RING_SLOTS] = *event;
    atomic_store_explicit(&ring->n_put, n_put + 1, memory_order_release);
    return true;
}

/* Makes all accesses queued so far visible to access_ring_first(). Only the consumer calls this. */
static inline void access_ring_look(struct access_ring *ring)
{
    ring->n_put_seen = atomic_load_explicit(&ring->n_put, memory_order_acquire);
}

/* Returns the oldest access, or NULL. It is valid until access_ring_drop(). Only the consumer calls
 * this. */
static inline const struct access_event *access_ring_first(struct access_ring *ring)
{
    const uint64_t n_taken = atomic_load_explicit(&ring->n_taken, memory_order_relaxed);
    return n_taken != ring->n_put_seen ? &ring->slots[n_taken % ACCESS_RING_SLOTS] : NULL;
}

/* Removes the oldest access. Only the consumer calls this. */
static inline void access_ring_drop(struct access_ring *ring)
{
    const uint64_t n_taken = atomic_load_explicit(&ring->n_taken, memory_order_relaxed);
    atomic_store_explicit(&ring->n_taken, n_taken + 1, memory_order_release);
}

#endif
