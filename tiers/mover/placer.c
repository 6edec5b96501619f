/* See placer.h. Only accesses age the evidence, never time. So placement is the same whether a key is
 * read every millisecond or every hour.
 */
#include "mover/private.h"

#include <limits.h>

/* Accesses that halve the tracker's counts, for each value in the warm tier. */
#define ACCESSES_PER_HALVING 32
/* Accesses that halve the heat, for each record in the hot tier. */
#define ACCESSES_PER_COOLING 8
/* Aging reads the whole tracker. With few values in the warm tier, it counts one for this many words. */
#define WORDS_PER_VALUE_MAX 128

/* The densities are learned twice in a tick, and in a large store after this many cold accesses. */
#define LEARNING_ACCESSES_MAX 4096

/* What a value loses for being in memory, too, if such copies would leave the SSD no room for others. */
#define COPY_RANK_LOSS 4

_Static_assert(USE_MAX == HEAT_MAX, "ranks and heat have one scale");

void mover_placer_open(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    struct mover_placer *placer = &mover->placer;
    const char *name = tiers->options.placement;
    const struct tiers_rule *named =
        name != NULL ? tiers_rule_find(name) : tiers->options.placement_rule;
    tiers->placement_rule = named != NULL ? named : placement_rule_default;
    placer->told = (struct tiers_placement_rule){
        .name = tiers->placement_rule->name,
        .automatic = named == NULL,
        .reason = named != NULL ? "the options name this rule"
                                : "it learns from the load which keys are read again"};
    struct warm_usage usage;
    warm_usage(tiers->warm, &usage);
    placer->ticked_at = placer->learned_at = placer->cut_aged_at = -usage.cold_keys;
}

/* Returns the whole periods from *at to `total`, at most `most`, and moves *at behind all of them. The
 * numbers may wrap around, and `total` may step back a little. */
static unsigned periods_take(uint64_t *at, uint64_t total, uint64_t period, unsigned most)
{
    uint64_t n = (int64_t)(total - *at) > 0 ? (total - *at) / period : 0;
    *at += n * period;
    return n < most ? (unsigned)n : most;
}

/* `wanted`: the accesses to cold values so far. `tick`: those of one tick. */
static void densities_learn(struct mover *mover, uint64_t keys, uint64_t wanted, uint64_t tick)
{
    const uint64_t period = tick / 2 < LEARNING_ACCESSES_MAX ? tick / 2 + 1 : LEARNING_ACCESSES_MAX;
    const unsigned n = periods_take(&mover->placer.learned_at, wanted, period, UINT_MAX);
    if (n > 0) {
        heat_learn(mover->tiers->heat, keys, (double)n * (double)period / (double)tick);
    }
}

void mover_placer_step(struct mover *mover, const struct tiers_stats *counters, uint64_t hot_keys)
{
    struct tiers *tiers = mover->tiers;
    struct mover_placer *placer = &mover->placer;
    const struct tracker *tracker = heat_tracker(tiers->heat);
    struct warm_usage usage;
    warm_usage(tiers->warm, &usage);
    uint64_t accesses = counters->hits_hot + counters->hits_warm + counters->hits_cold +
                        counters->flushed_keys + atomic_load(&tiers->hinted_reads);
    /* A cold value that was neither promoted nor is still cold was overwritten or deleted. */
    uint64_t wanted = counters->hits_cold + atomic_load(&tiers->hinted_cold_reads) +
                      counters->demoted_keys - counters->promoted_warm_keys - usage.cold_keys;
    uint64_t values = usage.keys - usage.cold_keys;
    atomic_store(&placer->memory_rivals,
                 hot_keys >= values - values / 4 &&
                     tiers->budgets.hot_bytes >= tiers->budgets.warm_bytes / 2);
    uint64_t least = tracker->n_words / WORDS_PER_VALUE_MAX;
    uint64_t most = tracker->n_words * TRACKER_KEYS_PER_WORD;
    values = values < least ? least : values > most ? most : values;

    /* The ticks of recency cover a little more than the life of a value that is not read again. */
    const uint64_t tick = values / TICKS_PER_TURNOVER + 1;
    densities_learn(mover, usage.keys, wanted, tick);
    const struct use_aging aging = {
        .ticks = periods_take(&placer->ticked_at, wanted, tick, TICKS_PER_TURNOVER / 2),
        .halve = periods_take(&placer->halved_at, accesses, values * ACCESSES_PER_HALVING + 1, 1)};
    if (aging.ticks > 0 || aging.halve) {
        tracker_age(tracker, aging);
    }
    /* Counts fall when they are halved. Other ranks may fall with any tick. */
    placer->aged |= aging.halve || (tiers->placement_rule->exact &&
                                    periods_take(&placer->cut_aged_at, wanted,
                                                 tick * TICKS_PER_TURNOVER / 2, 1) > 0);
    /* While the hot tier has room, it admits keys of any heat. */
    if (!atomic_load(&tiers->hot_has_room)) {
        heat_age(tiers->heat, accesses - placer->cooled_at, (hot_keys + 1) * ACCESSES_PER_COOLING);
    }
    placer->cooled_at = accesses;
}

unsigned placer_rank(struct tiers *tiers, uint64_t key_hash, const void *key, size_t key_len,
                     const struct warm_item *item)
{
    struct tiers_key_use use = heat_use(tiers->heat, key_hash);
    const struct tiers_record *record = NULL;
    unsigned rank = placement_rank(tiers->placement_rule, use);
    if (use.count + use.recency > 0 &&
        hot_peek(tiers->hot, key_hash, TIERS_SPACE_USER, key, key_len, &record) != HOT_MISS) {
        bool same = tiers_record_digest(record) == item->digest;
        tiers_record_release(record);
        /* What is used and in memory stays on the SSD, for a restart. Few of its reads were counted. */
        if (same && !atomic_load(&tiers->mover->placer.memory_rivals)) {
            return HEAT_MAX;
        }
        if (same) {
            rank = rank > COPY_RANK_LOSS ? rank - COPY_RANK_LOSS : 0;
        }
    }
    return controller_rank(rank, item->value_len);
}
