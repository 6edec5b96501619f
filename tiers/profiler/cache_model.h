/* The cache model: predicts the hit rates of every eviction policy while the hot tier serves.
 *
 * The model simulates a small cache without values for each policy, and for several capacities
 * around the hot tier's own. Each cache sees the accesses of a sample of the keys. Its capacity is
 * scaled down by the sampling rate, so that it misses as often as the full cache would
 * (Waldspurger, Saemundsson, Ahmad, Park, "Cache Modeling and Optimization using Miniature
 * Simulations", USENIX ATC 2017).
 *
 * Misses are divided by all reads, not by the sampled ones. The few hottest keys cause almost no
 * misses. So it hardly matters whether the sample has them (the correction of SHARDS, FAST 2015).
 *
 * keys_max limits the memory of each small cache, and samples_per_s_max the processor time. The
 * sampling rate of a capacity is halved when one of these limits is exceeded, and raised again far
 * below both. Counts fade by a quarter per window of ten seconds, so that the predictions follow
 * the load.
 *
 * The model uses no I/O and no clock: the caller passes samples and time. Not thread-safe.
 */
#ifndef TIERS_PROFILER_CACHE_MODEL_H
#define TIERS_PROFILER_CACHE_MODEL_H

#include "profiler/sampler.h"
#include "tiers/tiers.h"

#define CACHE_MODEL_WINDOW_MS 10000

struct cache_model;

struct cache_model_options {
    uint64_t hot_bytes;
    uint64_t keys_max; /* Limit of the keys in each simulated cache; 0 for the default */
    /* Limit of the average samples per second for each capacity; 0 for the default. */
    uint64_t samples_per_s_max;
    uint64_t now_ms;
};

struct cache_model_step {
    uint64_t now_ms;
    uint64_t reads; /* Reads of existing keys since the last call of cache_model_step. */
    /* Samples lost since the last call of cache_model_step, because their queue was full. */
    uint64_t dropped;
};

/* Creates a model. Returns NULL if out of memory. */
struct cache_model *cache_model_new(const struct cache_model_options *options);
/* Frees the model, which may be NULL. */
void cache_model_free(struct cache_model *model);

void cache_model_feed(struct cache_model *model, const struct sample *samples, size_t n);

/* Accounts for the reads and samples since the last call, and adapts the sampling rates. Call it
 * periodically. Returns true if a window has ended. */
bool cache_model_step(struct cache_model *model, const struct cache_model_step *step);

/* Tell which keys the sampler should take: keys whose hash is below the threshold, except the
 * excluded ones. cache_model_excluded stores the excluded hashes, and returns their number. */
uint64_t cache_model_threshold(const struct cache_model *model);
size_t cache_model_excluded(const struct cache_model *model,
                            uint64_t ret_key_hashes[static SAMPLER_EXCLUDED_MAX]);

/* Stores the predicted hit rates for all policies and capacities in *ret_curve. Its field
 * samples_dropped is set to 0. */
void cache_model_curve(const struct cache_model *model, struct tiers_curve *ret_curve);

#endif
