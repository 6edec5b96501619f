/* Shadows of the warm tier: see shadows.h.
 *
 * One table has the sampled keys that were used, each with a bit for each shadow. The other values of
 * a shadow are only a number. A shadow that exceeds its capacity drops a sixteenth, as demotion does.
 */
#include "placement/shadows.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The sample halves when a shadow would hold more values, and doubles below a quarter of it. */
#define VALUES_MAX 2048
#define KEYS_MAX   16384
#define SLOTS      (2 * KEYS_MAX)
#define DROP_SHARE 16
/* A drop reads the whole table, and a small shadow drops often. So its table is small, too. */
#define KEYS_PER_VALUE 32
#define KEYS_MIN       256

/* The scores halve after this many reads for each value of a shadow, but not before READS_MIN. */
#define READS_PER_VALUE 4
#define READS_MIN       2048

/* A promotion and its demotion wear the SSD. They count as this part of a cold read, but all together
 * as less than 1 % of the reads. */
#define MOVE_COST      (1.0 / 8)
#define MOVES_COST_MAX 0.009
/* An unused value that was pushed out, if its read is sure to come. */
#define LOST_COST 0.5
/* In standard deviations. It exceeds the lead that a switch needs, so an inexact rule loses a tie. */
#define INEXACT_COST 1.25

struct key {
    uint64_t hash;
    struct tiers_key_use use;
    uint8_t warm; /* A bit for each shadow */
    bool hot;     /* It seems to be in memory */
};

struct shadow {
    size_t used;   /* Its values of keys in the table */
    size_t unused; /* Its other values */
    unsigned cut;  /* Highest rank that it dropped last */
    size_t hand;
    double misses, moves, lost;
};

struct shadows {
    unsigned shift;                /* One key in 2^shift is sampled */
    double keys;                   /* Of the store, within the sample */
    size_t values;                 /* The capacity of a shadow */
    size_t hot, hot_max, hot_hand; /* Keys that seem to be in memory */
    double reads, first_reads, hits;
    struct shadow each[PLACEMENT_RULES];
    size_t n;
    struct key table[KEYS_MAX];
    uint16_t slots[SLOTS]; /* By hash, with linear probing: 1 + a place in the table, or 0 */
};

struct shadows *shadows_new(void)
{
    return calloc(1, sizeof(struct shadows));
}

void shadows_free(struct shadows *shadows)
{
    free(shadows);
}

static uint16_t *slot_of(struct shadows *shadows, uint64_t hash)
{
    size_t i = hash % SLOTS;
    while (shadows->slots[i] != 0 && shadows->table[shadows->slots[i] - 1].hash != hash) {
        i = (i + 1) % SLOTS;
    }
    return &shadows->slots[i];
}

static uint64_t threshold_of(const struct shadows *shadows)
{
    return UINT64_MAX >> shadows->shift;
}

/* Keys that some shadow holds are worth most, so that they stay. */
static unsigned worth_of(const struct key *key)
{
    return key->warm != 0 ? 3 * USE_MAX + 1 : 2u * key->use.count + key->use.recency;
}

/* Forgets the keys outside the sample, and the `n` that are worth least. */
static void keys_forget(struct shadows *shadows, size_t n)
{
    size_t counts[3 * USE_MAX + 2] = {0}, kept = 0;
    unsigned cut = 0;
    for (size_t i = 0; i < shadows->n; i++) {
        counts[worth_of(&shadows->table[i])]++;
    }
    for (; counts[cut] < n; cut++) {
        n -= counts[cut];
    }
    memset(shadows->slots, 0, sizeof(shadows->slots));
    for (size_t i = 0; i < shadows->n; i++) {
        struct key key = shadows->table[i];
        bool at_cut = worth_of(&key) == cut && n > 0;
        n -= at_cut;
        if (at_cut || worth_of(&key) < cut || key.hash >= threshold_of(shadows)) {
            shadows->hot -= key.hot;
            for (unsigned rule = 0; rule < PLACEMENT_RULES; rule++) {
                shadows->each[rule].used -= key.warm >> rule & 1;
            }
        } else {
            shadows->table[kept++] = key;
            *slot_of(shadows, key.hash) = (uint16_t)kept;
        }
    }
    shadows->n = kept;
}

uint64_t shadows_resize(struct shadows *shadows, uint64_t keys, uint64_t warm_values,
                        uint64_t hot_keys)
{
    unsigned before = shadows->shift;
    while (warm_values >> shadows->shift > VALUES_MAX) {
        shadows->shift++;
    }
    while (shadows->shift > 0 && warm_values >> shadows->shift < VALUES_MAX / 4) {
        shadows->shift--;
    }
    if (shadows->shift > before) {
        keys_forget(shadows, 0);
    }
    size_t values = (size_t)(warm_values >> shadows->shift);
    for (unsigned rule = 0; rule < PLACEMENT_RULES; rule++) {
        struct shadow *shadow = &shadows->each[rule];
        /* At first, and with a new sample, unused values fill the shadow. */
        if (shadows->shift != before || shadows->reads == 0) {
            shadow->unused = values > shadow->used ? values - shadow->used : 0;
        }
    }
    shadows->values = values;
    shadows->hot_max = (size_t)(hot_keys >> shadows->shift);
    shadows->keys = ldexp((double)keys, -(int)shadows->shift);
    return threshold_of(shadows);
}

static unsigned rank_of(const struct key *key, unsigned rule)
{
    return key->hot ? USE_MAX : placement_rank(&placement_rules[rule], key->use);
}

/* Drops `n` values, the lowest ranks first. */
static void values_drop(struct shadows *shadows, unsigned rule, size_t n)
{
    struct shadow *shadow = &shadows->each[rule];
    const unsigned unused_rank = placement_rank(&placement_rules[rule], (struct tiers_key_use){0});
    size_t counts[USE_MAX + 1] = {0};
    for (size_t i = 0; i < shadows->n; i++) {
        const struct key *key = &shadows->table[i];
        if (key->warm >> rule & 1) {
            counts[rank_of(key, rule)]++;
        }
    }
    for (shadow->cut = 0; shadow->cut < USE_MAX; shadow->cut++) {
        if (shadow->cut == unused_rank) {
            size_t lost = n < shadow->unused ? n : shadow->unused;
            shadow->unused -= lost;
            shadow->lost += (double)lost;
            n -= lost;
        }
        if (counts[shadow->cut] >= n) {
            break;
        }
        n -= counts[shadow->cut];
    }
    for (size_t i = 0, from = shadow->hand; i < shadows->n; i++) {
        size_t at = (from + i) % shadows->n;
        struct key *key = &shadows->table[at];
        if (key->warm >> rule & 1 && rank_of(key, rule) < shadow->cut + (n > 0)) {
            key->warm &= (uint8_t) ~(1u << rule);
            shadow->used--;
            if (rank_of(key, rule) == shadow->cut) {
                shadow->hand = at;
                n--;
            }
        }
    }
}

static void value_add(struct shadows *shadows, unsigned rule, struct key *key)
{
    struct shadow *shadow = &shadows->each[rule];
    key->warm |= (uint8_t)(1u << rule);
    size_t held = ++shadow->used + shadow->unused, slack = shadows->values / DROP_SHARE / 2;
    if (held > shadows->values + slack) {
        values_drop(shadows, rule, held - shadows->values + slack);
    }
}

/* Adds a key that is not in the table. It is one of a shadow's unused values by chance. */
static struct key *key_add(struct shadows *shadows, uint64_t hash)
{
    size_t most = shadows->values * KEYS_PER_VALUE;
    most = most < KEYS_MIN ? KEYS_MIN : most > KEYS_MAX ? KEYS_MAX : most;
    if (shadows->n >= most) {
        keys_forget(shadows, shadows->n - most + most / 8);
    }
    const double absent = shadows->keys - (double)shadows->n;
    const double place = (double)(hash >> 16 & 0xFFFF) / 0x10000 * absent;
    struct key *key = &shadows->table[shadows->n++];
    *key = (struct key){.hash = hash};
    *slot_of(shadows, hash) = (uint16_t)shadows->n;
    for (unsigned rule = 0; rule < PLACEMENT_RULES; rule++) {
        struct shadow *shadow = &shadows->each[rule];
        if (shadow->unused > 0 && place < (double)shadow->unused) {
            key->warm |= (uint8_t)(1u << rule);
            shadow->unused--;
            shadow->used++;
        } else { /* It may be one that was pushed out. Its read is then no longer to come */
            shadow->lost -= shadow->lost / fmax(1, absent - (double)shadow->unused);
        }
    }
    return key;
}

/* The reads after which the scores halve. */
static double half_life(const struct shadows *shadows)
{
    return fmax(READS_MIN, READS_PER_VALUE * (double)shadows->values);
}

static void scores_halve(struct shadows *shadows)
{
    shadows->reads /= 2;
    shadows->first_reads /= 2;
    shadows->hits /= 2;
    for (unsigned rule = 0; rule < PLACEMENT_RULES; rule++) {
        shadows->each[rule].misses /= 2;
        shadows->each[rule].moves /= 2;
        shadows->each[rule].lost /= 2;
    }
}

/* Nobody tells of evictions from memory. So the keys take turns to leave it. */
static void hot_set(struct shadows *shadows, struct key *key, bool hot)
{
    shadows->hot = shadows->hot - key->hot + hot;
    key->hot = hot;
    while (shadows->hot > shadows->hot_max) {
        struct key *other = &shadows->table[shadows->hot_hand++ % shadows->n];
        shadows->hot -= other->hot;
        other->hot = false;
    }
}

void shadows_access(struct shadows *shadows, uint64_t key_hash, enum shadow_access access)
{
    const bool may_miss = access == SHADOW_READ;
    if (key_hash >= threshold_of(shadows)) {
        return;
    }
    uint16_t slot = *slot_of(shadows, key_hash);
    struct key *key = slot != 0 ? &shadows->table[slot - 1] : key_add(shadows, key_hash);
    key->use = key_use_touched(key->use);
    if (access != SHADOW_WRITE) {
        hot_set(shadows, key, access == SHADOW_HIT);
    }
    for (unsigned i = 0; i < PLACEMENT_RULES; i++) {
        const struct tiers_rule *rule = &placement_rules[i];
        struct shadow *shadow = &shadows->each[i];
        if (key->warm >> i & 1) {
            continue;
        }
        bool promotes =
            placement_rank(rule, key->use) >= placement_rank_needed(rule->eager, shadow->cut);
        /* Under this rule, memory would not have had the value either, or it would have taken room. */
        shadow->misses += access != SHADOW_WRITE;
        shadow->moves += may_miss && promotes;
        if (promotes || !may_miss) {
            value_add(shadows, i, key);
        }
    }
    shadows->reads += may_miss;
    shadows->hits += access == SHADOW_HIT ? SHADOW_HIT_SHARE : 0;
    shadows->first_reads += may_miss && slot == 0;
    if (shadows->reads >= 2 * half_life(shadows)) {
        scores_halve(shadows);
    }
}

void shadows_age(struct shadows *shadows, struct use_aging aging)
{
    for (size_t i = 0; i < shadows->n; i++) {
        shadows->table[i].use = key_use_aged(shadows->table[i].use, aging);
    }
    for (unsigned rule = 0; rule < PLACEMENT_RULES && aging.halve; rule++) {
        shadows->each[rule].cut = placement_cut_aged(shadows->each[rule].cut);
    }
}

static double cost_of(const struct shadows *shadows, unsigned rule)
{
    const struct shadow *shadow = &shadows->each[rule];
    /* An unused value that was pushed out is a cold read to come, if first reads go on at their pace. */
    double chance = shadows->first_reads / fmax(1, shadows->reads) * half_life(shadows) /
                    fmax(1, shadows->keys - (double)shadows->n);
    double moves =
        fmin(MOVE_COST * shadow->moves, MOVES_COST_MAX * (shadows->reads + shadows->hits));
    double doubt =
        rule == placement_rule_find("balanced") ? INEXACT_COST * sqrt(shadow->misses) : 0;
    return shadow->misses + moves + doubt + LOST_COST * fmin(1, chance) * shadow->lost;
}

unsigned shadows_choose(const struct shadows *shadows, unsigned current)
{
    unsigned best = current;
    for (unsigned rule = 0; rule < PLACEMENT_RULES; rule++) {
        best = cost_of(shadows, rule) < cost_of(shadows, best) ? rule : best;
    }
    /* The square root is the standard deviation of a count. Two shadows differ by much less, since they
     * see the same reads. A rule that moves less needs a smaller lead. */
    double cost = cost_of(shadows, current);
    bool calmer = placement_rules[current].eager && !placement_rules[best].eager;
    return cost - cost_of(shadows, best) > sqrt(cost) / (calmer ? 4 : 1) ? best : current;
}

double shadows_reads(const struct shadows *shadows)
{
    return shadows->reads;
}

double shadows_cold_share(const struct shadows *shadows, unsigned rule)
{
    return shadows->reads > 0 ? fmin(1, shadows->each[rule].misses / shadows->reads) : 0;
}

unsigned shadows_cut(const struct shadows *shadows, unsigned rule)
{
    return shadows->each[rule].cut;
}
