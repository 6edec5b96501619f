/* Keys and JSON values for the benchmark of space, the same for TierKV and its baselines. The
 * values resemble the objects of Kubernetes: fixed field names, words of which some are frequent,
 * numbers, and random identifiers. No I/O; any thread. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_DOCUMENTS_H
#define TIERKV_BENCH_SUITE_COMPARE_DOCUMENTS_H

#include <stddef.h>
#include <stdint.h>

#define DOCUMENT_KEY_BYTES 36
#define DOCUMENT_BYTES_MIN 80
#define DOCUMENT_BYTES_MAX 65536

/* Writes DOCUMENT_KEY_BYTES bytes and a NUL. Keys are in the order of their numbers. */
void document_key(uint64_t number, char key[DOCUMENT_KEY_BYTES + 1]);

/* Writes a JSON object of exactly `bytes` bytes, without a NUL. `number` is the seed of its
 * content. */
void document_value(uint64_t number, char *value, size_t bytes);

#endif
