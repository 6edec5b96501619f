/* The file of `hard_disk --faults`. A test maps it too, and may change it at any time. */
#ifndef TIERKV_BENCH_DISK_FAULTS_H
#define TIERKV_BENCH_DISK_FAULTS_H

#include <stdbool.h>
#include <stdint.h>

struct disk_faults {
    _Atomic bool is_fast;    /* No request waits for the head */
    _Atomic bool reads_fail; /* With EIO. Writes work */
    _Atomic uint64_t n_failed;
};

#endif
