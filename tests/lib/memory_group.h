/* A control group that limits the memory of a test, as containers do. Needs root. Works with both
 * versions of control groups. Main thread only. */
#ifndef TIERKV_TESTS_MEMORY_GROUP_H
#define TIERKV_TESTS_MEMORY_GROUP_H

#include <stdint.h>

/* Returns false if the machine does not allow it, and prints the reason on standard error. Skip
 * tests that need the group then. */
bool memory_group_open(uint64_t limit_bytes);
/* Moves the test itself into the group or out of it. Programs that it starts in the group stay
 * there. */
void memory_group_enter(void);
void memory_group_leave(void);
/* Returns the number of processes in the group that the kernel has killed for lack of memory. */
uint64_t memory_group_killed(void);
/* All processes in the group must have ended. */
void memory_group_close(void);

#endif
