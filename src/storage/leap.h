/* Leaves out revisions in a state that no node uses, for a restore. */
#ifndef TIERKV_STORAGE_LEAP_H
#define TIERKV_STORAGE_LEAP_H

#include <stdint.h>

/* Opens the engine in these directories, leaves out revisions after its last one, `revision` (state/leap.h),
 * and closes it. 0 or a TIERS_ code. Blocks. */
int storage_leap(const char *warm_path, const char *cold_path, uint64_t revision);

#endif
