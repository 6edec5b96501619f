/* Selects accesses for the profiler, and passes them from the accessing threads to it.
 *
 * It samples keys, not accesses: all accesses of the keys whose hash is below a threshold
 * (Waldspurger, Park, Garthwaite, Ahmad, "Efficient MRC Construction with SHARDS", FAST 2015). For
 * all other keys it costs one load and one comparison. Samples go through a bounded ring. No thread
 * ever waits for it: when it is full, samples are dropped and counted.
 */
#ifndef TIERS_PROFILER_SAMPLER_H
#define TIERS_PROFILER_SAMPLER_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#define SAMPLER_EXCLUDED_MAX 8
#define SAMPLER_SLOTS        4096u
/* The threshold that samples every key (except a key whose hash is UINT64_MAX). */
#define SAMPLER_ALL UINT64_MAX

enum sample_kind {
    SAMPLE_READ,
    /* A read of a seldom-read key, which the hot tier admits only while it has free room. */
    SAMPLE_READ_SELDOM,
    SAMPLE_WRITE,
    /* A write of a seldom-read key. If the key is new to the hot tier, it stays only while there is
     * free room. */
    SAMPLE_WRITE_SELDOM,
    SAMPLE_DELETE,
    /* A read by a list that has not looked the key up, and so does not affect the hot tier. Its
     * size is an estimate, or 0 if unknown. */
    SAMPLE_LISTED,
};

struct sample {
    uint64_t key_hash;
    uint32_t size; /* Bytes that the key takes in the hot tier */
    uint8_t kind;  /* enum sample_kind */
};

struct sampler_slot {
    _Atomic uint64_t turn;
    struct sample sample;
};

struct sampler {
    /* Keys with a lower hash are sampled. Read at each access, seldom written. */
    alignas(128) _Atomic uint64_t threshold;
    _Atomic uint64_t excluded[SAMPLER_EXCLUDED_MAX];
    alignas(128) _Atomic uint64_t tail; /* Sequence number of the next slot to write */
    alignas(128) _Atomic uint64_t dropped;
    /* Sequence number of the next slot to read. Only sampler_pop uses it. */
    alignas(128) uint64_t head;
    struct sampler_slot slots[SAMPLER_SLOTS];
};

/* Creates a sampler, which samples nothing until a threshold is set. Returns NULL if out of memory.
 */
struct sampler *sampler_new(void);
/* Frees the sampler, which may be NULL. */
void sampler_free(struct sampler *sampler);

/* Whether accesses of the key are sampled. Any thread. */
static inline bool sampler_wants(const struct sampler *sampler, uint64_t key_hash)
{
    return __builtin_expect(
        key_hash < atomic_load_explicit(&sampler->threshold, memory_order_relaxed), 0);
}

/* Queues one access of a key for which sampler_wants has returned true. Never blocks. Any thread.
 */
void sampler_push(struct sampler *sampler, uint64_t key_hash, uint32_t size, enum sample_kind kind);

/* Takes up to `n_max` samples, oldest first, and returns their number. Only one thread may call it.
 */
size_t sampler_pop(struct sampler *sampler, struct sample *ret_samples, size_t n_max);

/* Replaces the list of keys that are not sampled. This is for very hot keys, whose samples would
 * cost much and tell little. Call it on the thread that calls sampler_pop. */
void sampler_exclude(struct sampler *sampler, const uint64_t *key_hashes, size_t n);
void sampler_threshold_set(struct sampler *sampler, uint64_t threshold);

/* Samples lost so far because the ring was full. */
uint64_t sampler_dropped(const struct sampler *sampler);

#endif
