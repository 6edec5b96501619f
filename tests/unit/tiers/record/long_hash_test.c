/* Machines compare their hashes, so every processor must get the library's. */
#include "lib/test.h"

#include "lib/random.h"
#include "tiers/record/long_hash.h"

static void any_length_and_alignment_has_the_hash_of_the_library(void **state)
{
    static unsigned char bytes[5000];
    struct random random = random_new();
    random_fill(&random, bytes, sizeof(bytes));
    for (size_t n = 0; n < sizeof(bytes) - 64; n++) {
        const unsigned char *from = bytes + random_below(&random, 64);
        const uint64_t seed = n % 8 == 0 ? 0 : random_next(&random);
        assert_int_equal(record_long_hash(from, n, seed), XXH3_64bits_withSeed(from, n, seed));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_length_and_alignment_has_the_hash_of_the_library),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
