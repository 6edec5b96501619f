/* Reads durations such as 500ms, 1.5s or 1h30m. No I/O; any thread. */
#ifndef TIERKV_BASE_DURATION_H
#define TIERKV_BASE_DURATION_H

#include <stdbool.h>
#include <stdint.h>

enum duration_syntax {
    /* The units ms, s, m, h and d, in any letter case. Rounds to the nearest millisecond. */
    DURATION_NATIVE,
    /* The same. A number alone means seconds. */
    DURATION_COMMAND_LINE,
    /* Also blanks, units such as "min" or "hours", and the numbers of base/decimal.h. A number alone means
     * milliseconds. Rounds down. */
    DURATION_SETTING,
    /* Go's time.ParseDuration: a sign, ns and us, but no days. Rounds as duration_of_ns(). */
    DURATION_GO,
};

/* False: the text is no duration, or one that is too long. */
bool duration_parse(enum duration_syntax syntax, const char *text, uint64_t *ret_ms);
/* Rounds up, since 0 often means "for ever". A negative time becomes 0. False: Go has no such duration. */
bool duration_of_ns(double ns, uint64_t *ret_ms);

#endif
