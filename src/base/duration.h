/* Reads durations such as 500ms, 1.5s or 1h30m. No I/O; any thread. */
#ifndef TIERKV_BASE_DURATION_H
#define TIERKV_BASE_DURATION_H

#include <stdint.h>

enum duration_syntax {
    /* The units ms, s, m, h and d, in any letter case. Rounds to the nearest millisecond. */
    DURATION_NATIVE,
    /* Like DURATION_NATIVE, but also accepts a number without a unit, which means seconds. */
    DURATION_COMMAND_LINE,
    /* Accepts the native units, longer names such as "min" or "hours", blanks, and the number
     * formats of base/decimal.h. Only 0 may lack a unit. Rounds down. */
    DURATION_SETTING,
    /* The syntax of Go's time.ParseDuration, which has a sign and the units ns and us, but no days.
     * Rounds like duration_of_ns(). */
    DURATION_GO,
};

/* Parses a duration into milliseconds. Returns false if the text is invalid or the duration is too
 * long. */
bool duration_parse(enum duration_syntax syntax, const char *text, uint64_t *ret_ms);
/* Converts nanoseconds to milliseconds. Rounds up, so that a short time does not become 0, which
 * callers often take for "forever". A negative time becomes 0. Returns false if `ns` exceeds
 * INT64_MAX, which is the limit of Go's durations. */
bool duration_of_ns(double ns, uint64_t *ret_ms);

#endif
