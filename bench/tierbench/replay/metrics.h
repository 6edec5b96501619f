/* Reads from a node's /metrics which tier answered its reads. */
#ifndef TIERKV_BENCH_TIERBENCH_REPLAY_METRICS_H
#define TIERKV_BENCH_TIERBENCH_REPLAY_METRICS_H

#include <stdint.h>

struct replay_hits {
    uint64_t hot, warm, cold, misses; /* Reads since the node started */
    uint64_t flushed_bytes, demoted_bytes, compacted_bytes;
};

/* Asks the node at "host:port" and adds to *hits. Returns 0, or -1 without an answer. Blocks for at
 * most `timeout_ms` and the time to connect. */
int replay_metrics_add(const char *address, unsigned timeout_ms, struct replay_hits *hits);

/* Reads the text of /metrics into *ret_hits. Missing figures become 0. */
void replay_metrics_parse(const char *text, struct replay_hits *ret_hits);

#endif
