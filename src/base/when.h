/* Reads the text by which a user names a point of the history: a revision, a time or an age. No
 * I/O; any thread. */
#ifndef TIERKV_BASE_WHEN_H
#define TIERKV_BASE_WHEN_H

#include <stddef.h>
#include <stdint.h>

#define WHEN_TEXT_BYTES_MAX 63
/* Describes the valid texts in an error message. */
#define WHEN_ALLOWED "a revision, a time such as 2027-01-06T09:30:00Z, or an age such as 10m"

enum when_kind {
    WHEN_REVISION, /* Only digits */
    WHEN_TIME,     /* RFC 3339. The value is Unix time in milliseconds, rounded down */
    WHEN_AGE,      /* A duration with a unit. The value is in milliseconds */
};

struct when {
    enum when_kind kind;
    uint64_t value;
};

/* Parses `n` bytes. A time needs its zone, and must not be before 1970. A blank may stand for the
 * T, and also for the + of a zone, which the decoding of a query turns into a blank. Returns false
 * if the text is invalid. */
bool when_parse(const char *text, size_t n, struct when *ret_when);

#endif
