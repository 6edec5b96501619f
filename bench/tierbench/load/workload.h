/* Synthetic workloads: the choice of keys, and the content of keys and values. The same seed gives
 * the same workload.
 *
 * Zipf's law chooses a rank; theta 0 is uniform, and 0.99 is the default of YCSB. Ranks are then
 * scattered over the key numbers, so that popular keys are not neighbours in the order of keys.
 */
#ifndef TIERKV_BENCH_TIERBENCH_LOAD_WORKLOAD_H
#define TIERKV_BENCH_TIERBENCH_LOAD_WORKLOAD_H

#include <endian.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define WORKLOAD_KEY_BYTES       20 /* "key-" and sixteen digits */
#define WORKLOAD_WIDE_KEY_BYTES  64
#define WORKLOAD_VALUE_BYTES_MIN 16 /* Each value begins with its key number and a version */

/* Constants of the distribution. After zipf_init() they are read-only, and all threads share
 * them. */
struct zipf {
    uint64_t n;
    double theta;
    double alpha;
    double zeta_n;
    double eta;
    /* A draw in [0, zeta_n) gives rank 1 if it lies in [1, threshold_second). */
    double threshold_second;
};

/* Prepares a distribution over `n` ranks, in O(n) time. Requires 0 <= theta < 1 and n >= 1. */
void zipf_init(struct zipf *zipf, uint64_t n, double theta);

/* A random number generator; one for each thread. */
struct workload_random {
    uint64_t state[2];
};

void workload_random_init(struct workload_random *random, uint64_t seed);
uint64_t workload_random_next(struct workload_random *random);
/* Returns a uniform random number in [0, 1). */
double workload_random_unit(struct workload_random *random);
/* Fills the buffer, whose size is a multiple of 8. */
void workload_random_fill(struct workload_random *random, void *buffer, size_t bytes);

/* Draws a rank in [0, n). Rank 0 is the most popular. */
uint64_t zipf_next(const struct zipf *zipf, struct workload_random *random);

/* Returns the key number for a rank. This is a permutation of [0, n). */
uint64_t workload_scatter(uint64_t rank, uint64_t n);

/* Writes the name of key `number`: WORKLOAD_KEY_BYTES bytes and a NUL. */
void workload_key(uint64_t number, char key[WORKLOAD_KEY_BYTES + 1]);

/* Writes a long binary key without a NUL. These keys sort like their numbers. Inline, because
 * measured loops call it. */
static inline void workload_wide_key(uint64_t number, char key[WORKLOAD_WIDE_KEY_BYTES])
{
    uint64_t big_endian = htobe64(number);

    memset(key, 'k', WORKLOAD_WIDE_KEY_BYTES - sizeof(big_endian));
    memcpy(key + WORKLOAD_WIDE_KEY_BYTES - sizeof(big_endian), &big_endian, sizeof(big_endian));
}

/* workload_value() generates the value for a key number and version. Half of the value is
 * compressible. workload_value_belongs() returns whether a value begins with this key number.
 * Values have at least 16 bytes. */
void workload_value(uint64_t number, uint64_t version, void *value, size_t value_bytes);
bool workload_value_belongs(uint64_t number, const void *value, size_t value_bytes);

#endif
