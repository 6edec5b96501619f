/* Layout of the shared file through which a test injects faults into `hard_disk --faults`. Both
 * programs map the file, and the test may change it at any time. */
#ifndef TIERKV_BENCH_SUITE_DISK_FAULTS_H
#define TIERKV_BENCH_SUITE_DISK_FAULTS_H

#include <stdint.h>

struct disk_faults {
    _Atomic bool is_fast;    /* Turns off the simulated seek and transfer delays */
    _Atomic bool reads_fail; /* Reads fail with EIO; writes still work */
    _Atomic uint64_t n_failed;
};

#endif
