/* What befalls the cluster. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_DISTURBANCES_H
#define TIERKV_TESTS_DISTURBANCE_DISTURBANCES_H

#include <stdbool.h>
#include <stdint.h>

/* From now on only those come whose names match this pattern of the shell. Borrowed. If none does, it
 * prints the names and returns false. */
bool disturbances_choose(const char *pattern);

/* Disturbs, heals, and disturbs again for about this time. At the end all nodes are ready, unless
 * the cluster hangs. */
void disturbances_run(uint64_t seed, uint64_t duration_ms);

#endif
