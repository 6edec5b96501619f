/* Reads the text by which a user names a point of the history: a revision, a time or an age. Also
 * prints all times, in a form that it reads. Any thread. */
#ifndef TIERKV_BASE_WHEN_H
#define TIERKV_BASE_WHEN_H

#include <stddef.h>
#include <stdint.h>

#define WHEN_TEXT_BYTES_MAX 63
/* Describes the valid texts in an error message. */
#define WHEN_ALLOWED "a revision, a time such as 2027-01-06T09:30:00Z, or an age such as 10m"

enum when_kind {
    WHEN_REVISION, /* Only digits, or TIME@REVISION for one of several in a millisecond */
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
/* Returns the Unix time in milliseconds of a time in RFC 3339, or 0 for NULL or any other text. */
uint64_t when_time_ms(const char *text);

enum when_zone { WHEN_UTC, WHEN_LOCAL };

struct when_text {
    char text[WHEN_TEXT_BYTES_MAX + 1];
};

/* Prints a time as one word, such as 2027-01-06T10:30:00.250+01:00. An offset of 0 is Z. */
struct when_text when_format(uint64_t unix_ms, enum when_zone zone);

#endif
