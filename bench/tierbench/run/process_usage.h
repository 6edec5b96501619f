/* Reports what this process has used, as the kernel counts it. */
#ifndef TIERKV_BENCH_TIERBENCH_RUN_PROCESS_USAGE_H
#define TIERKV_BENCH_TIERBENCH_RUN_PROCESS_USAGE_H

#include <stdint.h>

struct process_usage {
    uint64_t anonymous_bytes; /* Resident memory that no file backs */
    uint64_t mapped_bytes;    /* Resident pages of mapped files */
    /* Bytes that all threads passed to write(2) and similar calls, but not to io_uring. */
    uint64_t written_bytes;
    bool io_known; /* The kernel has I/O accounting; otherwise written_bytes is 0 */
};

/* Reads the current usage. Values that cannot be read are 0. */
void process_usage(struct process_usage *ret_usage);

/* Reads "NAME: NUMBER" from the text of a file in /proc. Returns 0 if the name is absent. */
uint64_t process_usage_field(const char *text, const char *name);

#endif
