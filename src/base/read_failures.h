/* Tells bad sectors from read errors that pass. Both give EIO, so only further tries can tell them apart. Pure. */
#ifndef TIERKV_BASE_READ_FAILURES_H
#define TIERKV_BASE_READ_FAILURES_H

#include <stdbool.h>
#include <stdint.h>

/* Longer than the reset of a controller, or the failover of a path to network storage. */
#define READ_FAILURES_LASTING_MS    600000
#define READ_FAILURES_LASTING_TRIES 3

/* The failed tries in a row to read one file. Begins as zeros. */
struct read_failures {
    unsigned n;
    uint64_t first_ms;
};

/* Notes a try, and returns whether the failures now count as damage. `has_failed` is true only if the disk has read
 * something else meanwhile: a disk that reads nothing proves nothing about one file. */
static inline bool read_failures_note(struct read_failures *failures, bool has_failed,
                                      uint64_t now_ms)
{
    failures->first_ms = failures->n == 0 ? now_ms : failures->first_ms;
    failures->n = has_failed ? failures->n + 1 : 0;
    return failures->n >= READ_FAILURES_LASTING_TRIES &&
           now_ms - failures->first_ms >= READ_FAILURES_LASTING_MS;
}

#endif
