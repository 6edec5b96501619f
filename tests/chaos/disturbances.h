/* What befalls the cluster. Main thread only.
 *
 *   processes  kills, restarts, pauses, power cuts of one node or all; nodes that are replaced, or leave and return
 *   network    partitions, also one-way; late messages; narrow and lossy links; flipped bits; swapped addresses
 *   peers      a rejecting firewall or a restarting proxy before the leader; links that reset again and again
 *   clocks     one node's time of day steps by hours or days
 *   disks      full, failing, hanging, slow, lost, put back to a snapshot; read errors that pass
 *   damage     flipped bits and zeroed sectors in any file of one node, running or stopped
 *
 * Narrow links need the kernel's HTB and u32, resets its INET_DIAG_DESTROY, and read errors FUSE. */
#ifndef TIERKV_TESTS_DISTURBANCE_DISTURBANCES_H
#define TIERKV_TESTS_DISTURBANCE_DISTURBANCES_H

#include <stdint.h>

/* From now on only those come whose names match this pattern of the shell. Borrowed. If none does, it
 * prints the names and returns false. */
bool disturbances_choose(const char *pattern);

/* Disturbs, heals, and disturbs again for about this time. At the end all nodes are ready, unless
 * the cluster hangs. */
void disturbances_run(uint64_t seed, uint64_t duration_ms);

#endif
