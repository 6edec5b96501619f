/* Hit density: see density.h. Rates are accesses for each key and tick. */
#include "placement/density.h"

#include <math.h>
#include <stddef.h>

#define KINDS ((size_t)2 * DENSITY_GAPS)

/* The sums halve in so many ticks. First reads come in bursts, and there are many to learn from. */
#define HALF_LIFE_TICKS        96
#define UNUSED_HALF_LIFE_TICKS 6

/* A guessed rate weighs as much as this many reads. */
#define GUESS_READS 4
/* An assumed rate may be a hundred times too low, and would then outweigh hundreds of reads. So this many halve its weight. */
#define GUESS_HALF_READS 8

/* A value stays about this long in any case, until demotion comes by. */
#define STAY_TICKS_MIN 2

/* The rank of one read in a turnover, and the ranks that each doubling adds. */
#define RANK_OF_ONE_READ   10
#define RANKS_PER_DOUBLING 2

/* Added to each size, so that tiny values do not rank without limit. */
#define ITEM_BYTES 32.0F

void density_learn(struct density *density, const struct density_census *census, double ticks)
{
    const double fading = exp2(-ticks / HALF_LIFE_TICKS);
    for (size_t i = 0; i < DENSITY_STATES; i++) {
        struct density_sums *sums = &density->of[i];
        const double kept = i == DENSITY_UNUSED ? exp2(-ticks / UNUSED_HALF_LIFE_TICKS) : fading;
        sums->key_ticks = kept * sums->key_ticks + ticks * census->keys[i];
        sums->reads = kept * sums->reads + (double)census->reads[i];
        sums->writes = kept * sums->writes + (double)census->writes[i];
    }
}

static float rank_of(double rate)
{
    return (float)(RANK_OF_ONE_READ +
                   RANKS_PER_DOUBLING * log2(fmax(rate * TICKS_PER_TURNOVER, 1e-9)));
}

uint8_t density_of(float state_rank, struct tiers_key_use use)
{
    if (use.listed) {
        return DENSITY_RETURNS - 1;
    }
    float rank = state_rank;
    if (use.mean_bytes > 0) {
        rank += RANKS_PER_DOUBLING * log2f(((float)use.mean_bytes + ITEM_BYTES) /
                                           ((float)use.stored_bytes + ITEM_BYTES));
    }
    /* However large a value in use is, it may take room that nothing else needs. */
    const float least = use.count > 1 && state_rank >= DENSITY_RETURNS ? DENSITY_RETURNS : 0;
    /* The highest rank is left to values that are in memory. */
    return (uint8_t)(rank < least ? least : rank < TIERS_RANK_MAX ? rank : TIERS_RANK_MAX - 1);
}

/* The rate of reads before anything is known. A key that was read once gets too little for a promotion. */
static double rate_assumed(size_t level, size_t age)
{
    static const double repeats[DENSITY_LEVELS] = {0.1, 0.25, 1, 2, 3, 5, 8, 14};
    return repeats[level] / (4 + (double)age * 2 / 3) / TICKS_PER_TURNOVER;
}

static size_t state_of(size_t kind, size_t level, size_t age)
{
    return (kind * DENSITY_LEVELS + level) * DENSITY_AGES + age;
}

/* A state with few reads borrows from the others of its count, and those from the next lower count. */
static void rates_guess(const struct density *density, double ret_rates[][DENSITY_AGES])
{
    for (size_t level = 0; level < DENSITY_LEVELS; level++) {
        for (size_t age = 0; age < DENSITY_AGES; age++) {
            const double guess =
                fmax(rate_assumed(level, age), level > 1 ? ret_rates[level - 1][age] : 0);
            double reads = 0, key_ticks = 0;
            for (size_t gap = 0; gap < DENSITY_GAPS; gap++) {
                reads += density->of[state_of(gap, level, age)].reads;
                key_ticks += density->of[state_of(gap, level, age)].key_ticks;
            }
            const double weight = GUESS_READS / (1 + reads / GUESS_HALF_READS);
            ret_rates[level][age] = (reads + weight) / (key_ticks + weight / guess);
        }
    }
}

/* What becomes of a key in one age. Each access ends its stay in the state. */
struct stay {
    double rate;  /* Of reads */
    double ticks; /* Expected */
    double left;  /* The chance that it reaches the next age */
};

/* The rate over the best time for which to keep a value of this age. */
static double rate_best(const struct stay stays[DENSITY_AGES], size_t age)
{
    double reads = 0, ticks = 0, best = 0, left = 1;
    for (size_t i = age; i < DENSITY_AGES; i++) {
        /* Half of its present age has passed. */
        const double passes = i == age ? sqrt(stays[i].left) : stays[i].left;
        const double stay = left * stays[i].ticks / (i == age ? 1 + passes : 1);
        reads += stay * stays[i].rate;
        ticks += stay;
        left *= passes;
        if (i >= age + STAY_TICKS_MIN || i == DENSITY_AGES - 1) {
            best = fmax(best, reads / ticks);
        }
    }
    return best;
}

/* Ranks the states that differ only in their age. */
static void ages_rank(const struct density_sums sums[DENSITY_AGES],
                      const double guesses[DENSITY_AGES], float ret_ranks[DENSITY_AGES])
{
    struct stay stays[DENSITY_AGES];
    for (size_t age = 0; age < DENSITY_AGES; age++) {
        const double key_ticks = sums[age].key_ticks + GUESS_READS / guesses[age];
        const double rate = (sums[age].reads + GUESS_READS) / key_ticks;
        const double accesses = rate + sums[age].writes / key_ticks;
        /* The last age has no end. */
        const unsigned ticks = age == DENSITY_AGES - 1                ? TICKS_PER_TURNOVER
                               : age + RECENCY_SLOW >= TIERS_RANK_MAX ? TICKS_PER_SLOW_STEP
                                                                      : 1;
        const double ended = -expm1(-accesses * ticks);
        stays[age] = (struct stay){.rate = rate, .ticks = ended / accesses, .left = 1 - ended};
    }
    for (size_t age = 0; age < DENSITY_AGES; age++) {
        ret_ranks[age] = rank_of(rate_best(stays, age));
    }
}

void density_ranks(const struct density *density, float ret_ranks[DENSITY_STATES])
{
    double guesses[DENSITY_LEVELS][DENSITY_AGES];
    rates_guess(density, guesses);
    for (size_t kind = 0; kind < KINDS; kind++) {
        for (size_t level = 0; level < DENSITY_LEVELS; level++) {
            const size_t first = state_of(kind, level, 0);
            ages_rank(&density->of[first], guesses[level], &ret_ranks[first]);
        }
    }
    /* Keys that were only written borrow nothing from those that were read. */
    for (size_t age = 0; age < DENSITY_AGES; age++) {
        guesses[0][age] = rate_assumed(0, age);
    }
    const size_t unread = state_of(KINDS - 1, 0, 0);
    ages_rank(&density->of[unread], guesses[0], &ret_ranks[unread]);
    const struct density_sums *unused = &density->of[DENSITY_UNUSED];
    /* If first reads go on at their pace, a key waits for half the time in which all are read. */
    ret_ranks[DENSITY_UNUSED] = rank_of(2 * unused->reads / (unused->key_ticks + 1));
}
