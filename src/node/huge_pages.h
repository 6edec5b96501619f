/* Decides when the process gets transparent huge pages. Main thread.
 *
 * They make reads and writes faster, but also make memory resident that nobody has touched. So only a large or busy
 * process gets them, and only if its budget covers the waste. This also holds on a host that gives them unasked. All
 * of it is advice to the kernel: nothing fails. */
#ifndef TIERKV_NODE_HUGE_PAGES_H
#define TIERKV_NODE_HUGE_PAGES_H

#include <stdint.h>

/* Turns them off. Once, before the first allocation: it needs no library to be initialized. */
void huge_pages_open(void);
/* At each start of the node. */
void huge_pages_plan(uint64_t memory_bytes, unsigned loops);
/* Ten times a second. */
void huge_pages_turn(void);

#endif
