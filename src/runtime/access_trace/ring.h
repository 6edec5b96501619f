/* A ring buffer that carries accesses from one thread, the producer, to the thread that writes the
 * trace, the consumer. Neither takes a lock or waits. A full ring refuses further accesses. A
 * zeroed struct is an empty ring. */
#ifndef TIERKV_RUNTIME_ACCESS_TRACE_RING_H
#define TIERKV_RUNTIME_ACCESS_TRACE_RING_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#define ACCESS_RING_SLOTS 65536
/* The keys of lists fill only so many slots, so that a long list displaces no single read. */
#define ACCESS_RING_LIST_SLOTS (ACCESS_RING_SLOTS / 8 * 7)
#define ACCESS_SIZE_UNKNOWN    ((1u << 30) - 1)

enum access_op { ACCESS_READ, ACCESS_WRITE, ACCESS_DELETE, ACCESS_LIST };

struct access_event {
    uint64_t time_ns; /* The time of the access, by the monotonic clock */
    uint64_t name;    /* The hash that stands for the key */
    union {
        uint32_t ttl_s;
        struct {
            uint32_t position : 29; /* The number of traced keys before this one in its list */
            uint32_t effect : 2;    /* enum access_list_effect */
            uint32_t is_cached : 1;
        } list; /* With ACCESS_LIST */
    };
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
    const uint64_t n_max = event->op == ACCESS_LIST ? ACCESS_RING_LIST_SLOTS : ACCESS_RING_SLOTS;
    if (n_put - ring->n_taken_seen >= n_max) {
        ring->n_taken_seen = atomic_load_explicit(&ring->n_taken, memory_order_acquire);
        if (n_put - ring->n_taken_seen >= n_max) {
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
