/* The time of day of each node. It is moved inside the node's process, by a preloaded library. The
 * machine's clock stays as it is. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_CLOCKS_H
#define TIERKV_TESTS_DISTURBANCE_CLOCKS_H

#include <stddef.h>
#include <stdint.h>

/* Before any thread or node starts. */
void clocks_open(const char *folder);
/* From now on the node's clock is so far ahead, also after a restart. 0: it is right. */
void clocks_shift(size_t node, int64_t seconds);

#endif
