/* Tracks whether the cold disk works, from the results of real reads and writes and from an active
 * check. include/tiers/cold_disk.h has the contract. Any thread may call these functions, unless
 * marked otherwise. */
#ifndef TIERS_COLD_HEALTH_H
#define TIERS_COLD_HEALTH_H

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

/* The disk counts as failing once reads have failed at this many different locations, with no
 * successful read in between. */
#define COLD_BAD_PLACES_MAX 4

struct cold;

struct cold_place {
    uint64_t segment, offset;
    uint32_t bytes; /* Length of the read; a multiple of the block size */
};

struct cold_health {
    atomic_bool watched, suspended;
    _Atomic uint64_t reads, writes; /* Numbers of completed operations */
    /* The number of threads that are opening a segment file or loading its compression dictionary
     * for a read (cold_segment_prepare). */
    atomic_uint n_preparing;
    /* errno of the last write or sync if it shows a failure of the disk, else 0. */
    _Atomic int write_error;
    _Atomic uint64_t write_failed_ms;

    /* Guards changes of `bad` and `n_bad`. While it is held, no other lock is taken and no I/O is
     * done. */
    pthread_mutex_t lock;
    struct cold_place bad[COLD_BAD_PLACES_MAX];
    atomic_uint n_bad;

    uint64_t segment_found; /* Id of the last segment that cold_health_check has looked for */
};

void cold_health_open(struct cold_health *health);
void cold_health_close(struct cold_health *health);
struct cold_health *cold_health_of(struct cold *cold);

/* These two functions record the result of an operation: 0, or an errno value. Call
 * cold_health_read after a read, and cold_health_written after a sync or a failed write. */
void cold_health_read(struct cold_health *health, const struct cold_place *place, int error);
void cold_health_written(struct cold_health *health, int error);

/* Checks that the directory is still there and that the disk works. If `writes` is true, also
 * writes a probe file. Returns 0, TIERS_NOT_FOUND (files are gone) or TIERS_IO. With
 * cold_options.accepts_damage, a missing segment is no failure, and *ret_missing gets its id. */
[[nodiscard]] int cold_health_check(struct cold *cold, bool writes, uint64_t *ret_missing,
                                    char *error_text, size_t error_text_size);

#endif
