/* Which ranges of system keys a salvage may give up. */
#include "lib/test.h"

#include "state/damage/salvage.h"

#include <string.h>

#define RANGE(low, high)                                                                           \
    (&(struct tiers_loss){.key = {low, strlen(low)}, .before = {high, strlen(high)}})

static void a_range_may_span_several_spare_kinds(void **state)
{
    char kinds[SALVAGE_KINDS_BYTES];
    assert_true(salvage_range_is_spare(RANGE("F1", "X9")));
    assert_true(salvage_range_is_spare(RANGE("Auann", "D1")));
    assert_true(salvage_range_is_spare(RANGE("", "As")));
    assert_string_equal(salvage_range_kinds(RANGE("Aia", "Aiz"), kinds), "issuer");
    assert_true(salvage_range_is_spare(RANGE("Aia", "Aiz")));
    assert_string_equal(salvage_range_kinds(RANGE("K1", "L9"), kinds), "lease, key of a lease");
}

static void it_never_takes_the_switch_an_erasure_or_a_member(void **state)
{
    char kinds[SALVAGE_KINDS_BYTES];
    assert_false(salvage_range_is_spare(RANGE("Arstaff", "Auann")));
    assert_false(salvage_range_is_spare(RANGE("", "D1")));
    assert_false(salvage_range_is_spare(RANGE("Auann", "K1")));
    assert_false(salvage_range_is_spare(RANGE("E1", "E9")));
    assert_false(salvage_range_is_spare(RANGE("X1", "member/1")));
    assert_false(salvage_range_is_spare(RANGE("member/1", "")));
    assert_non_null(strstr(salvage_range_kinds(RANGE("", ""), kinds), "record of the cluster"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_range_may_span_several_spare_kinds),
        cmocka_unit_test(it_never_takes_the_switch_an_erasure_or_a_member),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
