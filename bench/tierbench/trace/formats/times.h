/* Parses times and durations. As in values.h, 8 readable bytes must follow each string. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TIMES_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_TIMES_H

#include "tierbench/trace/formats/values.h"

#include <stdckdint.h>

enum time_unit { UNIT_UNKNOWN, UNIT_S, UNIT_MS, UNIT_US, UNIT_NS };

/* Returns the unit named s, ms, us or ns, or else UNIT_UNKNOWN. */
enum time_unit time_unit_of(struct text name);

/* Guesses a timestamp's unit: seconds, unless the number is so large that only a finer unit gives a
 * plausible date. */
enum time_unit time_unit_guess(struct text time);

/* Reads a number that may have a fraction, behind a point or a comma, and an exponent. */
bool duration_parse(struct text text, enum time_unit unit, uint64_t *ret_us);

/* Reads a date and time of ISO 8601 from 1970 on: 2024-01-31T12:00:00.5+01:00. A blank may stand
 * for the T. Parts at the end may be left out; without a zone it is UTC. */
bool date_parse(struct text text, uint64_t *ret_us);

/* Parses a timestamp: a number in `unit`, or an ISO 8601 date. */
ALWAYS_INLINE bool time_parse(struct text text, enum time_unit unit, uint64_t *ret_us)
{
    uint64_t number;

    if (!number_parse(text, &number)) {
        return duration_parse(text, unit, ret_us) || date_parse(text, ret_us);
    }
    if (unit == UNIT_NS) {
        *ret_us = number / 1000;
        return true;
    }
    uint64_t factor = unit == UNIT_US ? 1 : unit == UNIT_MS ? 1000 : 1000000;
    return !ckd_mul(ret_us, number, factor);
}

static inline uint64_t ttl_of_us(uint64_t us)
{
    return us < TRACE_TTL_US_MAX ? us : TRACE_TTL_US_MAX;
}

/* Reads a time to live. A negative one means none, as in Redis. */
ALWAYS_INLINE bool ttl_parse(struct text text, enum time_unit unit, uint64_t *ret_us)
{
    uint32_t seconds;

    if (unit == UNIT_S && number_parse_32(text, &seconds)) {
        *ret_us = seconds * UINT64_C(1000000);
        return true;
    }
    bool negative = text_begins(text, "-");
    uint64_t us;
    if (!duration_parse(text_from(text, text.bytes + negative), unit, &us)) {
        return false;
    }
    *ret_us = negative ? 0 : ttl_of_us(us);
    return true;
}

/* Sets TRACE_TTL_KEPT for the memcached commands that change a value in place, because they keep
 * its TTL. */
ALWAYS_INLINE void ttl_keep_for(struct text verb, struct trace_record *record)
{
    if (record->op == 'w' && record->ttl_us == 0 && verb.length > 3 &&
        text_is_among(verb, "incr decr append prepend ")) {
        record->ttl_us = TRACE_TTL_KEPT;
    }
}

#endif
