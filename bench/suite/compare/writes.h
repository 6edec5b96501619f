/* Helpers that the write benchmarks share: keys, random values, etcd's messages and the report. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_WRITES_H
#define TIERKV_BENCH_SUITE_COMPARE_WRITES_H

#include "tierbench/base/latency.h"

#include <stddef.h>
#include <stdint.h>

#define WRITES_KEY_FORMAT "fill-%010" PRIu64          /* The same keys as in baselines/fill.c */
#define WRITES_RANDOM     UINT64_C(88172645463325252) /* A fixed seed, for repeatable runs */

/* Returns the next number of the sequence whose state is `*random`. */
uint64_t writes_random(uint64_t *random);

/* Fills a value with random bytes, which no compressor makes smaller. */
void writes_value(uint64_t *random, unsigned char *value, size_t n_bytes);

#define WRITES_ETCD_PATH      "/etcdserverpb.KV/Put"
#define WRITES_ETCD_BYTES_MAX 110 /* Largest size of a message without its value */

/* Encodes a gRPC message that puts a key, without the bytes of the value. Returns the offset at
 * which the caller must append the value. */
size_t writes_etcd_put(unsigned char *message, const char *key, size_t value_bytes);

#define WRITES_ETCD_TXN_PATH "/etcdserverpb.KV/Txn"
/* Like writes_etcd_put(), but encodes a transaction that puts the key only if its mod_revision
 * equals `revision`. */
size_t writes_etcd_txn(unsigned char *message, const char *key, uint64_t revision,
                       size_t value_bytes);
/* Appends a put to a transaction that has `offset` bytes so far; an offset of 0 begins a new
 * transaction. Returns the offset at which the caller must append the value. */
size_t writes_etcd_operation(unsigned char *message, size_t offset, const char *key,
                             size_t value_bytes);
/* Returns the revision in a transaction's response, or 0 if the condition did not hold. */
uint64_t writes_etcd_revision(const unsigned char *answer, size_t n);

/* Prints the number of acknowledged writes, their rate and their latencies, one a line. */
void writes_report(const struct latency *latency, uint64_t duration_ns);

#endif
