/* Hints that wait to be taken out of the engine, or to be used in it. include/tiers/hints.h has the
 * contract. Any thread, unless marked otherwise.
 *
 * A batch is "TKVHINT", u8 version (1), and one or more hints. A hint is u8 heat (0 to HEAT_MAX), u16
 * length of the key (little-endian, 1 to TIERS_LONG_KEY_BYTES_MAX), and the key. */
#ifndef TIERS_FETCHER_HINTS_H
#define TIERS_FETCHER_HINTS_H

#include "hot/walk.h"
#include "tiers/hints.h"

#include <pthread.h>
#include <stdatomic.h>

/* Each source has a queue of its own, so that a busy one leaves room for the others. */
enum hint_source { HINT_PROMOTED, HINT_WARM, HINT_HOT, HINT_SOURCES_N };

struct hint {
    unsigned heat;
    const unsigned char *key;
    size_t key_len;
};

/* Encoded hints, the oldest first. */
struct hint_queue {
    unsigned char *bytes;
    size_t n_bytes, capacity;
};

struct hints {
    /* Whether hints of a source are wanted. Reads of the warm tier are not while their queue is full:
     * under a heavy load they are a sample, and cost the other reads nothing. */
    atomic_bool wanted[HINT_SOURCES_N];
    _Atomic uint64_t taken_ms; /* Last call of tiers_hints_take */
    atomic_bool repeat;
    atomic_bool lost; /* Received hints were dropped since the last tiers_hints_put */
    _Atomic uint64_t sent, received, dropped;

    pthread_mutex_t mutex; /* Guards the queues. A leaf */
    struct hint_queue out[HINT_SOURCES_N];
    struct hint_queue in;

    /* The round through the hot tier. Only for the fetcher. */
    struct hot_walk walk;
    bool walking;
    uint64_t walked_ms; /* End of the last round */
    uint64_t hits_seen; /* Hits in the hot tier at its beginning */
};

/* NULL: out of memory. */
struct hints *hints_new(void);
/* NULL is ignored. */
void hints_free(struct hints *hints);

static inline bool hints_wanted(const struct hints *hints, enum hint_source source)
{
    return atomic_load_explicit(&hints->wanted[source], memory_order_relaxed);
}

/* Tells of a key that a reader has used, if hints_wanted. */
void hints_add(struct tiers *tiers, enum hint_source source, const struct tiers_record *record);

/* The rest is for the fetcher. */

/* Goes on with the round through the hot tier. Stops all gathering if nobody takes hints. Returns the
 * milliseconds until the next step. */
uint64_t hints_gather_step(struct tiers *tiers);
/* Moves the oldest received hints into an empty queue, as many as fit. */
void hints_receive(struct hints *hints, struct hint_queue *queue);
/* Decodes the hint at the beginning of the bytes, and returns its size. 0: there is no valid one. */
size_t hint_decode(const unsigned char *bytes, size_t n_bytes, struct hint *ret_hint);
/* Counts received hints for which there was no room. */
void hints_lose(struct hints *hints, uint64_t n);

#endif
