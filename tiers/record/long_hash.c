/* The AVX2 variant of XXH3-64 (record/long_hash.h). On x86-64 the build compiles this file with
 * AVX2, which not every processor has. So put no other code here. */
#define XXH_INLINE_ALL
#include "record/long_hash.h"

uint64_t record_long_hash_avx2(const void *bytes, size_t n, uint64_t seed)
{
    return XXH3_64bits_withSeed(bytes, n, seed);
}
