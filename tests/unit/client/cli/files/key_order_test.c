/* The places of a file's names rise, and few of them change. */
#include "client/cli/files/key_order.h"

#include "client/cli/overlays/shape.h"
#include "lib/test.h"

#include <string.h>

#define NAMES 2000

/* Returns how many have changed. */
static size_t assign(uint32_t *places, size_t n)
{
    static uint32_t before[NAMES];
    size_t n_changed = 0;

    memcpy(before, places, n * sizeof(*places));
    assert_true(key_order_assign(places, n, 0));
    for (size_t i = 0; i < n; i++) {
        assert_in_range(places[i], i > 0 ? places[i - 1] + 1 : 1, FORMAT_FLAGS_PLACE_END - 1);
        n_changed += places[i] != before[i];
    }
    return n_changed;
}

TEST(only_moved_and_new_names_change)
{
    assert_int_equal(assign((uint32_t[]){900, 100, 200, 0, 300, 300}, 6), 3);
    assert_int_equal(assign((uint32_t[]){0, 1, FORMAT_FLAGS_PLACE_END - 1, 0}, 4), 4);
}

TEST(insertions_at_one_spot_move_few_neighbours)
{
    for (size_t spot = 0; spot <= 1000; spot += 500) {
        uint32_t places[NAMES] = {0};
        size_t n_changed = 0;
        assign(places, 1000);
        for (size_t n = 1000; n < 1200; n++) {
            memmove(&places[spot + 1], &places[spot], (n - spot) * sizeof(*places));
            places[spot] = 0;
            n_changed += assign(places, n + 1);
        }
        assert_in_range(n_changed, 200, 200 * 40);
    }
}
