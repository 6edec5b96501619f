/* Looks up the tunable parameters of the built-in eviction policies, and computes shares of a
 * capacity for them. Has no state. */
#include "types.h"

#include <math.h>

#define MILLION 1000000u

const struct tiers_policy_tuning *tiers_policy_tuning_of(const struct policy_type *type)
{
    static const struct {
        const struct policy_type *type;
        const struct tiers_policy_tuning *tuning;
    } tunings[] = {
        {&policy_clock, &policy_clock_tuning},       {&policy_slru, &policy_slru_tuning},
        {&policy_twoq, &policy_twoq_tuning},         {&policy_s3fifo, &policy_s3fifo_tuning},
        {&policy_wtinylfu, &policy_wtinylfu_tuning}, {&policy_lfu, &policy_lfu_tuning},
        {&policy_lirs, &policy_lirs_tuning},
    };

    for (size_t i = 0; i < sizeof(tunings) / sizeof(tunings[0]); i++) {
        if (tunings[i].type == type) {
            return tunings[i].tuning;
        }
    }
    return NULL;
}

struct policy *policy_create_usual(const struct tiers_policy_tuning *tuning, uint64_t capacity)
{
    double values[TIERS_POLICY_PARAMETERS_MAX];

    for (size_t i = 0; i < TIERS_POLICY_PARAMETERS_MAX; i++) {
        values[i] = tuning->parameters[i].usual;
    }
    return tuning->create(capacity, values);
}

static uint64_t share_rounded(uint64_t capacity, double share, uint64_t rounding)
{
    uint64_t millionths = (uint64_t)llround(share * MILLION);

    return capacity / MILLION * millionths + (capacity % MILLION * millionths + rounding) / MILLION;
}

uint64_t policy_share(uint64_t capacity, double share)
{
    return share_rounded(capacity, share, 0);
}

uint64_t policy_share_up(uint64_t capacity, double share)
{
    return share_rounded(capacity, share, MILLION - 1);
}
