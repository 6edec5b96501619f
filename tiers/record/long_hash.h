/* XXH3-64 for long inputs such as values and records, with AVX2 if the processor has it. Any
 * thread.
 *
 * The xxHash library is built for baseline x86-64. Its own run-time dispatcher would choose
 * AVX-512, which lowers the clock rate of some processors.
 */
#ifndef TIERS_RECORD_LONG_HASH_H
#define TIERS_RECORD_LONG_HASH_H

#include <stddef.h>
#include <stdint.h>
#include <xxhash.h>

/* XXH3 uses vector instructions only for inputs of at least this many bytes. */
#define LONG_HASH_BYTES_MIN 241

uint64_t record_long_hash_avx2(const void *bytes, size_t n, uint64_t seed);

static inline uint64_t record_long_hash(const void *bytes, size_t n, uint64_t seed)
{
#ifdef __x86_64__
    if (n >= LONG_HASH_BYTES_MIN && __builtin_cpu_supports("avx2")) {
        return record_long_hash_avx2(bytes, n, seed);
    }
#endif
    return XXH3_64bits_withSeed(bytes, n, seed);
}

#endif
