/* See placer.h. Only accesses age the evidence, never time. So placement is the same whether a key is
 * read every millisecond or every hour.
 *
 * Readers and the applier queue the accesses of sampled keys. If the queue is full, the shadows miss
 * some. Only opening can fail.
 */
#include "mover/private.h"

/* A tick of recency passes when this part of the warm tier's values could have been replaced. So the
 * ticks cover a little more than the life of a value that is not read again. */
#define TICKS_PER_TURNOVER 12
/* Accesses that halve the tracker's counts, for each value in the warm tier. */
#define ACCESSES_PER_HALVING 32
/* Accesses that halve the heat, for each record in the hot tier. */
#define ACCESSES_PER_COOLING 8
/* Aging reads the whole tracker. With few values in the warm tier, it counts one for this many words. */
#define WORDS_PER_VALUE_MAX 64

#define BATCH_SAMPLES 64
/* Fewer reads tell nothing. */
#define READS_MIN 100

_Static_assert(USE_MAX == HEAT_MAX, "ranks and heat have one scale");
_Static_assert(PLACEMENT_RULES <= TIERS_PLACEMENT_RULES_MAX, "tiers_placement has all rules");

int mover_placer_open(struct mover *mover)
{
    struct tiers *tiers = mover->tiers;
    struct mover_placer *placer = &mover->placer;
    const char *name = tiers->options.placement;
    const struct tiers_rule *rule = tiers->options.placement_rule;
    if (rule != NULL) {
        name = rule->name;
    } else {
        rule = name != NULL ? tiers_rule_find(name) : placement_rules;
    }
    atomic_store(&tiers->placement_rule, rule);
    placer->told = (struct tiers_placement_rule){
        .name = rule->name,
        .automatic = name == NULL,
        .reason = name != NULL ? "the options name this rule" : "too few reads for a comparison"};
    struct warm_usage usage;
    warm_usage(tiers->warm, &usage);
    placer->ticked_at = -usage.cold_keys;
    tiers->placement_sampler = sampler_new();
    placer->shadows = name == NULL ? shadows_new() : NULL;
    return tiers->placement_sampler == NULL || (name == NULL && placer->shadows == NULL)
               ? TIERS_NO_MEMORY
               : 0;
}

void mover_placer_close(struct mover *mover)
{
    sampler_free(mover->tiers->placement_sampler);
    shadows_free(mover->placer.shadows);
}

/* Returns the whole periods from *at to `total`, at most `most`, and moves *at behind all of them. The
 * numbers may wrap around, and `total` may step back a little. */
static unsigned periods_take(uint64_t *at, uint64_t total, uint64_t period, unsigned most)
{
    uint64_t n = (int64_t)(total - *at) > 0 ? (total - *at) / period : 0;
    *at += n * period;
    return n < most ? (unsigned)n : most;
}

static void evidence_age(struct mover *mover, const struct warm_usage *usage,
                         const struct tiers_stats *counters, uint64_t hot_keys)
{
    struct tiers *tiers = mover->tiers;
    struct mover_placer *placer = &mover->placer;
    const struct tracker *tracker = heat_tracker(tiers->heat);
    uint64_t accesses = counters->hits_hot + counters->hits_warm + counters->hits_cold +
                        counters->flushed_keys + atomic_load(&tiers->hinted_reads);
    /* A cold value that was neither promoted nor is still cold was overwritten or deleted. */
    uint64_t wanted = counters->hits_cold + atomic_load(&tiers->hinted_cold_reads) +
                      counters->demoted_keys - counters->promoted_warm_keys - usage->cold_keys;
    uint64_t values = usage->keys - usage->cold_keys;
    uint64_t least = tracker->n_words / WORDS_PER_VALUE_MAX;
    uint64_t most = tracker->n_words * TRACKER_KEYS_PER_WORD;
    values = values < least ? least : values > most ? most : values;

    const struct use_aging aging = {
        .ticks = periods_take(&placer->ticked_at, wanted, values / TICKS_PER_TURNOVER + 1,
                              TICKS_PER_TURNOVER / 2),
        .halve = periods_take(&placer->halved_at, accesses, values * ACCESSES_PER_HALVING + 1, 1)};
    if (aging.ticks > 0 || aging.halve) {
        tracker_age(tracker, aging);
        if (placer->shadows != NULL) {
            shadows_age(placer->shadows, aging);
        }
        placer->halved |= aging.halve;
    }
    /* While the hot tier has room, it admits keys of any heat. */
    if (!atomic_load(&tiers->hot_has_room)) {
        heat_age(tiers->heat, accesses - placer->cooled_at, (hot_keys + 1) * ACCESSES_PER_COOLING);
    }
    placer->cooled_at = accesses;
}

/* Returns whether there were samples. */
static bool shadows_feed(struct mover *mover, const struct warm_usage *usage, uint64_t hot_keys)
{
    struct shadows *shadows = mover->placer.shadows;
    struct sampler *sampler = mover->tiers->placement_sampler;
    uint64_t threshold =
        shadows_resize(shadows, usage->keys, usage->keys - usage->cold_keys, hot_keys);
    /* Without cold values all rules are equal, and accesses need not pay for samples. */
    sampler_threshold_set(sampler, usage->cold_keys > 0 ? threshold : 0);
    struct sample samples[BATCH_SAMPLES];
    size_t n = 0, all = 0;
    do {
        n = sampler_pop(sampler, samples, BATCH_SAMPLES);
        for (size_t i = 0; i < n; i++) {
            shadows_access(shadows, samples[i].key_hash, (enum shadow_access)samples[i].size);
        }
        all += n;
    } while (n == BATCH_SAMPLES && all < SAMPLER_SLOTS);
    return all > 0;
}

/* True: another rule is in use now. */
static bool rule_choose(struct mover *mover)
{
    struct mover_placer *placer = &mover->placer;
    struct tiers_placement_rule told = placer->told;
    unsigned before = (unsigned)(atomic_load(&mover->tiers->placement_rule) - placement_rules);
    if (shadows_reads(placer->shadows) < READS_MIN) {
        return false;
    }
    unsigned now = shadows_choose(placer->shadows, before);
    told.name = placement_rules[now].name;
    told.switches += now != before;
    told.reason = "it is predicted to send the fewest reads to the cold tier";
    told.n_predicted = PLACEMENT_RULES;
    for (unsigned rule = 0; rule < PLACEMENT_RULES; rule++) {
        told.cold_shares[rule] = shadows_cold_share(placer->shadows, rule);
        if (told.cold_shares[rule] < shadows_cold_share(placer->shadows, now)) {
            told.reason = "another rule is predicted to save too few cold reads for its moves";
        }
    }
    thread_lock(&mover->thread);
    placer->told = told;
    thread_unlock(&mover->thread);
    if (now != before) {
        atomic_store(&mover->tiers->placement_rule, &placement_rules[now]);
        engine_event(
            mover->tiers, TIERS_EVENT_INFO, "placement_switched",
            "values are placed by the rule %s now: of the reads that memory does not answer, "
            "%.1f %% are predicted to reach the cold tier, against %.1f %% with %s",
            told.name, 100 * told.cold_shares[now], 100 * told.cold_shares[before],
            placement_rules[before].name);
    }
    return now != before;
}

bool mover_placer_step(struct mover *mover, const struct tiers_stats *counters, uint64_t hot_keys)
{
    struct warm_usage usage;
    warm_usage(mover->tiers->warm, &usage);
    bool fed = mover->placer.shadows != NULL && shadows_feed(mover, &usage, hot_keys);
    evidence_age(mover, &usage, counters, hot_keys);
    return fed && rule_choose(mover);
}

unsigned mover_placer_cut(const struct mover *mover)
{
    return shadows_cut(mover->placer.shadows,
                       (unsigned)(engine_rule(mover->tiers) - placement_rules));
}

unsigned placer_rank(struct tiers *tiers, uint64_t key_hash, const void *key, size_t key_len,
                     const struct warm_item *item)
{
    struct tiers_key_use use = tracker_get(heat_tracker(tiers->heat), key_hash);
    const struct tiers_record *record = NULL;
    /* What is used and in memory stays on the SSD, for a restart. Few of its reads were counted. */
    if (use.count + use.recency > 0 &&
        hot_peek(tiers->hot, key_hash, TIERS_SPACE_USER, key, key_len, &record) != HOT_MISS) {
        bool same = tiers_record_digest(record) == item->digest;
        tiers_record_release(record);
        if (same) {
            return HEAT_MAX;
        }
    }
    return controller_rank(placement_rank(engine_rule(tiers), use), item->value_len);
}
