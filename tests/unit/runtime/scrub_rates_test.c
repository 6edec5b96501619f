#include "lib/test.h"

#include "runtime/scrub_rates.h"

TEST(the_scrubbers_together_keep_the_limit_and_each_has_one)
{
    for (uint64_t limit = 4; limit <= UINT64_C(1) << 50; limit += limit / 3) {
        const struct scrub_rates rates = scrub_rates_of(limit);
        assert_in_range(rates.tiers + rates.history + rates.log, limit - 3, limit);
        assert_true(rates.tiers > 0 && rates.history > 0 && rates.log > 0);
    }
}

TEST(only_no_limit_gives_no_limit)
{
    const struct scrub_rates none = scrub_rates_of(0), least = scrub_rates_of(1);
    assert_int_equal(none.tiers + none.history + none.log, 0);
    assert_true(least.tiers > 0 && least.history > 0 && least.log > 0);
}
