/* Keys of about 37 bytes with JSON values of about 130, for the benchmark of a large store.
 *
 * Keys are numbered, and come in blocks. Of four blocks, two are under orders/ and one is under
 * sessions/; these ascend with their numbers. The fourth is under devices/, in a random order.
 * No I/O; any thread. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_SMALL_KEYS_H
#define TIERKV_BENCH_SUITE_COMPARE_SMALL_KEYS_H

#include <stddef.h>
#include <stdint.h>

#define SMALL_KEYS_BLOCK 4096
/* These include the NUL. */
#define SMALL_KEYS_KEY_BYTES_MAX   64
#define SMALL_KEYS_VALUE_BYTES_MAX 192

/* These functions write a text with its NUL, and return its length. */
size_t small_keys_key(uint64_t number, char *key);
size_t small_keys_value(const char *key, uint64_t version, char *value);

#endif
