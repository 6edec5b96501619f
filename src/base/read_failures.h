/* Distinguishes bad sectors from transient read errors. Both give EIO, so an error counts as
 * permanent only if retries keep failing for a long time. No I/O. */
#ifndef TIERKV_BASE_READ_FAILURES_H
#define TIERKV_BASE_READ_FAILURES_H

#include <stdint.h>

/* Read errors count as permanent once they have lasted for this time and this many attempts. The
 * time is longer than the reset of a disk controller, or a path failover of network storage. */
#define READ_FAILURES_LASTING_MS    600000
#define READ_FAILURES_LASTING_TRIES 3

/* Counts the consecutive failed attempts to read one file. Initialize it to zeros. */
struct read_failures {
    unsigned n;
    uint64_t first_ms;
};

/* Records a read attempt, and returns whether the failures now count as permanent damage. Pass true
 * for `has_failed` only if other reads from the same disk have succeeded meanwhile. If the whole
 * disk fails, that proves nothing about this file. */
static inline bool read_failures_note(struct read_failures *failures, bool has_failed,
                                      uint64_t now_ms)
{
    failures->first_ms = failures->n == 0 ? now_ms : failures->first_ms;
    failures->n = has_failed ? failures->n + 1 : 0;
    return failures->n >= READ_FAILURES_LASTING_TRIES &&
           now_ms - failures->first_ms >= READ_FAILURES_LASTING_MS;
}

#endif
