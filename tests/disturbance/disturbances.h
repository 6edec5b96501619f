/* What befalls the cluster. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_DISTURBANCES_H
#define TIERKV_TESTS_DISTURBANCE_DISTURBANCES_H

#include <stdint.h>

/* Disturbs, heals, and disturbs again for about this time. At the end all nodes are ready, unless
 * the cluster hangs. */
void disturbances_run(uint64_t seed, uint64_t duration_ms);

#endif
