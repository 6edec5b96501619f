/* Pseudo-random numbers for tests. The same seed gives the same numbers. */
#ifndef TIERKV_TESTS_RANDOM_H
#define TIERKV_TESTS_RANDOM_H

#include <stddef.h>
#include <stdint.h>

struct random {
    uint64_t words[4];
};

/* Returns TIERKV_SEED from the environment, or a new seed. Prints it, so that a failure can be
 * repeated. */
uint64_t random_seed(void);
void random_init(struct random *random, uint64_t seed);
/* Returns numbers that random_seed() begins. */
struct random random_new(void);
uint64_t random_next(struct random *random);
/* A generator whose whole state is one number, which may begin with any value. */
uint64_t random_mix(uint64_t *state);
/* Writes the numbers that random_mix() gives from `state` on. */
void random_mix_fill(uint64_t state, void *bytes, size_t length);
/* Well mixed, as the hash of a key is. The same number gives the same hash. */
uint64_t random_hash(uint64_t number);
/* Returns a number from 0 to bound - 1. `bound` is greater than 0. */
uint64_t random_below(struct random *random, uint64_t bound);
void random_fill(struct random *random, void *bytes, size_t length);
/* Writes letters and a NUL, `size` bytes in all. The log cannot compress them. The same seed gives
 * the same letters. */
void random_text(uint64_t seed, char *text, size_t size);

/* Returns a decimal number from the environment, or the default. Ends the program if the text is
 * not a number. */
uint64_t environment_number(const char *name, uint64_t otherwise);

#endif
