/* Samples the resident memory of one process, without mapped files, on a thread of its own.
 *
 * The kernel stalls a process at its limit before it kills it, so a node that takes too much often
 * survives. The peak shows it every time. Main thread only. */
#ifndef TIERKV_TESTS_MEMORY_PEAK_H
#define TIERKV_TESTS_MEMORY_PEAK_H

#include <stdint.h>
#include <sys/types.h>

void memory_peak_begin(pid_t pid);
/* Prints and returns the most memory that the process had since memory_peak_begin(). Returns 0 if
 * no process is being sampled. */
uint64_t memory_peak_end(void);

#endif
