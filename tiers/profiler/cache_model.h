/* The cache model: predicts the hit rates of every policy while the hot tier serves.
 *
 * There is a small cache, which has only keys, for each policy and for several capacities around
 * the hot tier's own. It sees the accesses of a sample of the keys. Its capacity is scaled down by
 * the sample's rate, so that it misses as often as the full cache would (Waldspurger, Saemundsson,
 * Ahmad, Park, "Cache Modeling and Optimization using Miniature Simulations", USENIX ATC 2017).
 *
 * Misses are divided by all reads, not by the sampled ones. The few hottest keys hit in any case.
 * So it does not matter whether the sample has them (the correction of SHARDS, FAST 2015).
 *
 * keys_max limits the memory of each small cache, and samples_per_s_max the time. The rate of a
 * capacity is halved when it exceeds one of these, and raised again when it is far below both.
 * Counts fade by a quarter per window of ten seconds, so that the curves follow the load.
 *
 * Pure: the caller brings samples and time. One thread at a time.
 */
#ifndef TIERS_PROFILER_CACHE_MODEL_H
#define TIERS_PROFILER_CACHE_MODEL_H

#include "profiler/sampler.h"
#include "tiers/tiers.h"

#define CACHE_MODEL_WINDOW_MS 10000

struct cache_model;

struct cache_model_options {
    uint64_t hot_bytes;
    uint64_t keys_max;          /* In each small cache. 0: the default */
    uint64_t samples_per_s_max; /* For each capacity, on average. 0: the default */
    uint64_t now_ms;
};

struct cache_model_step {
    uint64_t now_ms;
    uint64_t reads;   /* Reads of existing keys since the last step */
    uint64_t dropped; /* Samples lost since the last step */
};

/* NULL: out of memory. */
struct cache_model *cache_model_new(const struct cache_model_options *options);
/* NULL is ignored. */
void cache_model_free(struct cache_model *model);

void cache_model_feed(struct cache_model *model, const struct sample *samples, size_t n);

/* Ends a step: counts the samples since the last one, and adapts the rates. True: a window has
 * ended. */
bool cache_model_step(struct cache_model *model, const struct cache_model_step *step);

/* What the sampler should take, as of the last step: keys whose hash is below the threshold,
 * without the excluded ones. cache_model_excluded returns the number of excluded keys. */
uint64_t cache_model_threshold(const struct cache_model *model);
size_t cache_model_excluded(const struct cache_model *model,
                            uint64_t ret_key_hashes[static SAMPLER_EXCLUDED_MAX]);

/* Fills in everything except samples_dropped, which becomes 0. */
void cache_model_curve(const struct cache_model *model, struct tiers_curve *ret_curve);

#endif
