/* Decides when the process gets transparent huge pages. Main thread only.
 *
 * Huge pages make reads and writes faster, but they also make untouched memory resident. So only a
 * large or busy process gets them, and only if its memory budget covers that waste. This also holds
 * on a host that enables huge pages for all processes. The functions only advise the kernel, and
 * cannot fail.
 */
#ifndef TIERKV_NODE_HUGE_PAGES_H
#define TIERKV_NODE_HUGE_PAGES_H

#include <stdint.h>

/* Turns huge pages off. Call it once, before the first allocation. It works before any library is
 * initialized. */
void huge_pages_open(void);
/* Decides whether the memory budget allows huge pages with this number of event loops. Call it at
 * each start of the node. */
void huge_pages_plan(uint64_t memory_bytes, unsigned loops);
/* Turns huge pages on or off, according to the load and the size of the process. Call it ten times
 * a second. */
void huge_pages_turn(void);

#endif
