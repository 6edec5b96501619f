/* Queues of outgoing and incoming hints. A hint tells another node that a key is in use, and its
 * heat: how often it was read recently. include/tiers/hints.h has the public interface. Any thread
 * may call these functions, unless marked otherwise.
 *
 * A batch is "TKVHINT", u8 version (1), and one or more hints. A hint is u8 heat (0 to HEAT_MAX),
 * u16 length of the key (little-endian, 1 to TIERS_LONG_KEY_BYTES_MAX), and the key.
 */
#ifndef TIERS_FETCHER_HINTS_H
#define TIERS_FETCHER_HINTS_H

#include "hot/walk.h"
#include "tiers/hints.h"

#include <pthread.h>
#include <stdatomic.h>

/* What has caused a hint, the most important first: the promotion of a cold value, a read from the
 * warm tier, or the periodic walk through the hot tier. Each source has its own queue, so that a
 * busy source leaves room for the others. */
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
    /* For each source, whether to gather its hints. HINT_WARM is switched off while its queue is
     * full. So under heavy load only some of the warm reads spend time on making a hint. */
    atomic_bool wanted[HINT_SOURCES_N];
    /* When the program last collected outgoing hints with tiers_hints_take. */
    _Atomic uint64_t taken_ms;
    atomic_bool repeat;
    atomic_bool lost; /* Received hints were dropped since the last tiers_hints_put */
    _Atomic uint64_t sent, received, dropped;

    pthread_mutex_t mutex; /* Guards the queues. No other lock is taken while it is held */
    struct hint_queue out[HINT_SOURCES_N];
    struct hint_queue in;

    /* State of the periodic walk (a "round") through the hot tier. Fetcher thread only. */
    struct hot_walk walk;
    bool walking;
    uint64_t walked_ms; /* Time of the last step of a round */
    uint64_t hits_seen; /* The hot tier's hit count when the last round began */
};

/* Creates empty queues. Returns NULL if out of memory. */
struct hints *hints_new(void);
/* Frees `hints`, which may be NULL. */
void hints_free(struct hints *hints);

static inline bool hints_wanted(const struct hints *hints, enum hint_source source)
{
    return atomic_load_explicit(&hints->wanted[source], memory_order_relaxed);
}

/* Queues an outgoing hint for a key that a reader has used. The caller checks hints_wanted first.
 */
void hints_add(struct tiers *tiers, enum hint_source source, const struct tiers_record *record);

/* ---- Functions for the fetcher thread ---- */

/* Continues the walk through the hot tier that gathers hints. Stops all gathering if
 * tiers_hints_take has not been called for some seconds. Returns the milliseconds until the next
 * step. */
uint64_t hints_gather_step(struct tiers *tiers);
/* Moves the oldest received hints into an empty queue, as many as fit. */
void hints_receive(struct hints *hints, struct hint_queue *queue);
/* Decodes the hint at the beginning of `bytes`, and returns its encoded size. Returns 0 if no valid
 * hint begins there. */
size_t hint_decode(const unsigned char *bytes, size_t n_bytes, struct hint *ret_hint);
/* Records that `n` received hints were dropped for lack of room. */
void hints_lose(struct hints *hints, uint64_t n);

#endif
