/* What the loads that write have in common: keys, random values and the report. */
#ifndef TIERKV_BENCH_COMPARE_WRITES_H
#define TIERKV_BENCH_COMPARE_WRITES_H

#include "tierbench/base/latency.h"

#include <stddef.h>
#include <stdint.h>

#define WRITES_KEY_FORMAT "fill-%010" PRIu64          /* The same keys as in baselines/fill.c */
#define WRITES_RANDOM     UINT64_C(88172645463325252) /* Seed, so that runs are alike */

/* Returns the next number of the sequence whose state is `*random`. */
uint64_t writes_random(uint64_t *random);

/* Fills a value with random bytes, which no compressor makes smaller. */
void writes_value(uint64_t *random, unsigned char *value, size_t n_bytes);

#define WRITES_ETCD_PATH      "/etcdserverpb.KV/Put"
#define WRITES_ETCD_BYTES_MAX 110 /* Around the value */

/* Writes the gRPC message that puts a key, up to where its value begins. Returns this place's
 * offset; the message ends with the value. */
size_t writes_etcd_put(unsigned char *message, const char *key, size_t value_bytes);

#define WRITES_ETCD_TXN_PATH "/etcdserverpb.KV/Txn"
/* The same for a transaction that puts the key if its mod_revision is this one. */
size_t writes_etcd_txn(unsigned char *message, const char *key, uint64_t revision,
                       size_t value_bytes);
/* The same for one more put in a transaction that has `offset` bytes so far; 0 begins one. */
size_t writes_etcd_operation(unsigned char *message, size_t offset, const char *key,
                             size_t value_bytes);
/* The revision of a transaction's answer. 0: its condition did not hold. */
uint64_t writes_etcd_revision(const unsigned char *answer, size_t n);

/* Prints the number of acknowledged writes, their rate and their latencies, one a line. */
void writes_report(const struct latency *latency, uint64_t duration_ns);

#endif
