/* Parses a revision, a time of RFC 3339, or an age, and prints a time. */
#include "base/when.h"

#include "base/duration.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define DIGITS "0123456789"

/* Reads a number of exactly `n_digits` digits that is at most `most`, and advances *at past it. */
static bool number_take(const char **at, size_t n_digits, int most, int *ret_number)
{
    if (strspn(*at, DIGITS) != n_digits) {
        return false;
    }
    *ret_number = (int)strtol(*at, NULL, 10);
    *at += n_digits;
    return *ret_number <= most;
}

/* Advances *at if its character is one of `choices`. */
static bool sign_take(const char **at, const char *choices)
{
    if (**at == '\0' || strchr(choices, **at) == NULL) {
        return false;
    }
    (*at)++;
    return true;
}

/* Reads a date as the seconds from 1970 to its start. */
static bool date_take(const char **at, int64_t *ret_seconds)
{
    int year, month, day;

    if (!number_take(at, 4, 9999, &year) || !sign_take(at, "-") ||
        !number_take(at, 2, 12, &month) || !sign_take(at, "-") || !number_take(at, 2, 31, &day)) {
        return false;
    }
    struct tm date = {.tm_year = year - 1900, .tm_mon = month - 1, .tm_mday = day};
    *ret_seconds = timegm(&date);
    /* timegm() moves a day that does not exist into another month. */
    return date.tm_mon == month - 1;
}

/* Reads HH:MM as seconds. */
static bool hours_take(const char **at, int *ret_seconds)
{
    int hour, minute;

    if (!number_take(at, 2, 23, &hour) || !sign_take(at, ":") || !number_take(at, 2, 59, &minute)) {
        return false;
    }
    *ret_seconds = (hour * 60 + minute) * 60;
    return true;
}

/* Reads the seconds of a time, with their fraction, as milliseconds. 60 is a leap second. */
static bool seconds_take(const char **at, int *ret_ms)
{
    int seconds;

    if (!number_take(at, 2, 60, &seconds)) {
        return false;
    }
    *ret_ms = seconds * 1000;
    if (!sign_take(at, ".")) {
        return true;
    }
    const char *fraction = *at;
    for (int digit_ms = 100; sign_take(at, DIGITS); digit_ms /= 10) {
        *ret_ms += ((*at)[-1] - '0') * digit_ms;
    }
    return *at > fraction;
}

/* Reads a zone as the seconds by which it is ahead of UTC. */
static bool zone_take(const char **at, int *ret_seconds)
{
    const bool is_behind = **at == '-';
    int seconds = 0;

    if (!sign_take(at, "Zz") && !(sign_take(at, "+- ") && hours_take(at, &seconds))) {
        return false;
    }
    *ret_seconds = is_behind ? -seconds : seconds;
    return true;
}

static bool time_parse(const char *at, uint64_t *ret_ms)
{
    int64_t date_seconds;
    int day_seconds, minute_ms, zone_seconds;

    if (!date_take(&at, &date_seconds) || !sign_take(&at, "Tt ") ||
        !hours_take(&at, &day_seconds) || !sign_take(&at, ":") || !seconds_take(&at, &minute_ms) ||
        !zone_take(&at, &zone_seconds) || *at != '\0') {
        return false;
    }
    const int64_t ms = (date_seconds + day_seconds - zone_seconds) * 1000 + minute_ms;
    *ret_ms = (uint64_t)ms;
    return ms >= 0;
}

bool when_parse(const char *text, size_t n, struct when *ret_when)
{
    char copy[WHEN_TEXT_BYTES_MAX + 1] = "";
    struct when when = {0};

    if (n == 0 || n > WHEN_TEXT_BYTES_MAX || memchr(text, '\0', n) != NULL) {
        return false;
    }
    memcpy(copy, text, n);
    char *digits = copy, *mark = strchr(copy, '@');
    if (mark != NULL) {
        *mark = '\0';
        digits = mark + 1;
    }
    const bool is_number = *digits != '\0' && digits[strspn(digits, DIGITS)] == '\0';
    if (mark != NULL && !(is_number && time_parse(copy, &when.value))) {
        return false;
    }
    if (is_number) {
        errno = 0;
        when.value = strtoull(digits, NULL, 10);
        if (errno != 0) {
            return false;
        }
    } else if (time_parse(copy, &when.value)) {
        when.kind = WHEN_TIME;
    } else if (duration_parse(DURATION_NATIVE, copy, &when.value)) {
        when.kind = WHEN_AGE;
    } else {
        return false;
    }
    *ret_when = when;
    return true;
}

uint64_t when_time_ms(const char *text)
{
    uint64_t ms;
    return text != NULL && time_parse(text, &ms) ? ms : 0;
}

struct when_text when_format(uint64_t unix_ms, enum when_zone zone)
{
    struct when_text result;
    struct tm parts = {0};
    time_t seconds = (time_t)(unix_ms / 1000);

    const bool is_local = zone == WHEN_LOCAL && localtime_r(&seconds, &parts) != NULL;
    const int ahead_minutes = is_local ? (int)(parts.tm_gmtoff / 60) : 0;
    seconds += ahead_minutes * 60;
    gmtime_r(&seconds, &parts);
    size_t n = strftime(result.text, sizeof(result.text), "%Y-%m-%dT%H:%M:%S", &parts);
    n += (size_t)snprintf(result.text + n, sizeof(result.text) - n, ".%03uZ",
                          (unsigned)(unix_ms % 1000));
    if (ahead_minutes != 0) {
        const size_t zone_at = n - 1;
        snprintf(result.text + zone_at, sizeof(result.text) - zone_at, "%c%02d:%02d",
                 ahead_minutes < 0 ? '-' : '+', abs(ahead_minutes) / 60, abs(ahead_minutes) % 60);
    }
    return result;
}
