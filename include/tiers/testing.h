/* For tests and benchmarks of programs that embed libtiers: imitates a slow disk or a system
 * without io_uring, and runs an engine under a virtual clock. */
#ifndef TIERS_TESTING_H
#define TIERS_TESTING_H

#include "tiers/tiers.h"

#include <stdbool.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A disk with one head, which serves one request at a time, in the order of their start. A request
 * costs a seek unless it begins where the one before it ended. Every sync costs a seek too. */
struct tiers_disk_model {
    uint64_t seek_us;
    uint64_t bytes_per_second; /* 0: transfers take no time */
};

/* Makes all engines of the process behave as if their cold segments were on one simulated disk.
 * Each read, write and sync of a segment is really done, but completes no earlier than on the
 * model. No thread waits that would not wait for a real disk. NULL removes the model. Call it while
 * no engine is open; the model is copied. */
void tiers_cold_model_set(const struct tiers_disk_model *model);

/* If `refuse` is true, engines opened from now on do not use io_uring, as on a system that forbids
 * it. Threads then read and write their cold segments. */
void tiers_io_uring_refuse(bool refuse);

/* Opens an engine like tiers_open, for a simulation on one thread. Time comes from the callback
 * options->now_ms. The engine starts no background threads, so the same calls always leave the same
 * values in each tier. It does not sync its index: a power cut may destroy the data. */
TIERS_NODISCARD int tiers_simulation_open(const struct tiers_options *options,
                                          struct tiers **ret_tiers, char *error_text,
                                          size_t error_text_size);

/* Does the background work that is due by the clock. Call it before each request, but not between
 * tiers_apply_begin and tiers_apply_end. */
void tiers_simulation_step(struct tiers *tiers);

struct tiers_cold_traffic {
    uint64_t seeks; /* Seeks, counted by the rules of tiers_disk_model */
    uint64_t read_bytes;
    uint64_t written_bytes;
};

/* Starts counting all I/O of the process on cold segments in `traffic`, which is borrowed. NULL
 * stops the counting. Meanwhile, a thread that requests such I/O performs it itself, and syncs are
 * skipped. Use this only in simulations. */
void tiers_cold_traffic_count(struct tiers_cold_traffic *traffic);

#ifdef __cplusplus
}
#endif

#endif
