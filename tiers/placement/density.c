/* Estimates the hit density: how many reads a value will answer for its bytes and its time on the
 * SSD (see density.h).
 *
 * Keys are grouped into *states* by their access history: the *level* of their read count, their
 * *age* since the last access, and the *kind* of that access. A *rate* is the number of accesses
 * per key and tick. A *turnover*, the time in which all warm values could be replaced, has
 * DENSITY_TICKS_PER_TURNOVER ticks.
 *
 * - density_learn adds the observed keys and accesses of each state to decaying sums.
 * - density_ranks estimates each state's read rate, mixed with a prior guess where observations are
 *   few. It follows a key through its later ages to find the best mean rate, and takes the
 *   logarithm as the *rank*: the priority for staying on the SSD.
 * - density_of adjusts that rank for the size of a value.
 */
#include "placement/density.h"

#include <math.h>
#include <stddef.h>

#define KINDS ((size_t)2 * DENSITY_GAPS)

/* Half-lives of the decaying sums, in ticks. The sums for keys without any access history
 * (DENSITY_UNUSED) decay faster, because first reads come in bursts, and are numerous enough for a
 * quick estimate. */
#define HALF_LIFE_TICKS        96
#define UNUSED_HALF_LIFE_TICKS 6

/* A prior guess of a rate has the weight of this many observed reads. */
#define GUESS_READS 4
/* rates_guess mixes a guessed read rate with the observed reads. This many observed reads halve the
 * weight of the guess. A fixed weight would not do: the guess may be a hundred times too low, and
 * would then outweigh hundreds of reads. */
#define GUESS_HALF_READS 8

/* A value stays on the SSD for about this many ticks even if its rank is low. The background scan
 * that moves values to the cold tier takes that long to reach its key. */
#define STAY_TICKS_MIN 2

/* The scale of ranks: one expected read per turnover gives RANK_OF_ONE_READ, and each doubling of
 * the rate adds RANKS_PER_DOUBLING. */
#define RANK_OF_ONE_READ   10
#define RANKS_PER_DOUBLING 2

/* These bytes are added to the size of each value, so that the rank of a tiny value stays bounded.
 */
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
                   RANKS_PER_DOUBLING * log2(fmax(rate * DENSITY_TICKS_PER_TURNOVER, 1e-9)));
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
    /* If a value was read repeatedly, its size alone does not lower its rank below DENSITY_RETURNS,
     * the minimum for a move from the cold tier to the SSD. So even a large value may take room
     * that nothing else needs. */
    const float least = use.count > 1 && state_rank >= DENSITY_RETURNS ? DENSITY_RETURNS : 0;
    /* Stay below TIERS_RANK_MAX, which is reserved for values that are also in the hot tier. */
    return (uint8_t)(rank < least ? least : rank < TIERS_RANK_MAX ? rank : TIERS_RANK_MAX - 1);
}

/* Returns the read rate to assume before anything was observed. For a key that was read only once,
 * this rate is too low for a promotion. */
static double rate_assumed(size_t level, size_t age)
{
    static const double repeats[DENSITY_LEVELS] = {0.1, 0.25, 1, 2, 3, 5, 8, 14};
    return repeats[level] / (4 + (double)age * 2 / 3) / DENSITY_TICKS_PER_TURNOVER;
}

static size_t state_of(size_t kind, size_t level, size_t age)
{
    return (kind * DENSITY_LEVELS + level) * DENSITY_AGES + age;
}

/* Computes a prior read rate for each level and age, for states with few observations. It pools the
 * states of that level and age whose last access was a read. If these have few reads too, it leans
 * on the next lower level, or on rate_assumed.
 *
 * If too few keys have had an age to expect GUESS_READS reads, it also leans on the younger age,
 * as if each age halved the rate. This matters if the SSD has ample room: a tick is then long,
 * and real rates are far above rate_assumed. A tick may take the keys in use to an age that no key
 * has had, and they must not fall below the keys that nobody reads. */
static void rates_guess(const struct density *density, double ret_rates[][DENSITY_AGES])
{
    for (size_t level = 0; level < DENSITY_LEVELS; level++) {
        for (size_t age = 0; age < DENSITY_AGES; age++) {
            double reads = 0, key_ticks = 0;
            for (size_t gap = 0; gap < DENSITY_GAPS; gap++) {
                reads += density->of[state_of(gap, level, age)].reads;
                key_ticks += density->of[state_of(gap, level, age)].key_ticks;
            }
            double guess =
                fmax(rate_assumed(level, age), level > 1 ? ret_rates[level - 1][age] : 0);
            const double younger = age > 0 ? ret_rates[level][age - 1] / 2 : 0;
            if (key_ticks * younger < GUESS_READS) {
                guess = fmax(guess, younger);
            }
            const double weight = GUESS_READS / (1 + reads / GUESS_HALF_READS);
            ret_rates[level][age] = (reads + weight) / (key_ticks + weight / guess);
        }
    }
}

/* What is expected to happen to a key at one age, until it grows older or an access moves it to
 * another state. */
struct stay {
    double rate;  /* Reads per tick */
    double ticks; /* Expected time that the key spends at this age */
    double left;  /* Probability of reaching the next age without an access */
};

/* Returns the highest mean read rate that a value of this age can reach, over all choices of how
 * long to keep it warm. */
static double rate_best(const struct stay stays[DENSITY_AGES], size_t age)
{
    double reads = 0, ticks = 0, best = 0, left = 1;
    for (size_t i = age; i < DENSITY_AGES; i++) {
        /* On average, the key is already halfway through its current age. */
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
        /* How many ticks this age lasts. The last age never ends, so assume one turnover for it. */
        const unsigned ticks = age == DENSITY_AGES - 1 ? DENSITY_TICKS_PER_TURNOVER
                               : age + DENSITY_RECENCY_SLOW >= TIERS_RANK_MAX
                                   ? DENSITY_TICKS_PER_SLOW_STEP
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
    /* Recompute the ranks of the keys that were written but never read. Use the fixed rate_assumed
     * as their prior guess, because that guess must not depend on the keys that were read. */
    for (size_t age = 0; age < DENSITY_AGES; age++) {
        guesses[0][age] = rate_assumed(0, age);
    }
    const size_t unread = state_of(KINDS - 1, 0, 0);
    ages_rank(&density->of[unread], guesses[0], &ret_ranks[unread]);
    const struct density_sums *unused = &density->of[DENSITY_UNUSED];
    /* Rank the keys without any access history by twice their measured read rate. If first reads go
     * on at this rate, as in a scan, all these keys are read within 1/rate, and the average key
     * waits half as long. */
    ret_ranks[DENSITY_UNUSED] = rank_of(2 * unused->reads / (unused->key_ticks + 1));
}
