/* Parses and encodes the values of the gRPC headers content-type, grpc-timeout and grpc-message. */
#include "front/grpc/header_values.h"

#include "document/json/text.h"

#include <string.h>

/* The gRPC specification limits grpc-timeout to 8 digits. Such a number cannot overflow when it is
 * converted to milliseconds. */
#define TIMEOUT_DIGITS_MAX 8

bool header_values_type_is_grpc(const char *value, size_t length)
{
    static const char type[] = "application/grpc";
    const size_t n = sizeof(type) - 1;

    return length >= n && memcmp(value, type, n) == 0 &&
           (length == n || value[n] == '+' || value[n] == ';');
}

bool header_values_timeout(const char *value, size_t length, uint64_t *ret_ms)
{
    static const struct {
        char unit;
        uint64_t ns;
    } units[] = {{'H', 3600000000000}, {'M', 60000000000}, {'S', 1000000000},
                 {'m', 1000000},       {'u', 1000},        {'n', 1}};
    uint64_t number = 0;

    if (length < 2 || length > TIMEOUT_DIGITS_MAX + 1 ||
        !json_number_read(value, length - 1, &number)) {
        return false;
    }
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++) {
        if (units[i].unit == value[length - 1]) {
            *ret_ms = units[i].ns >= 1000000 ? number * (units[i].ns / 1000000)
                                             : (number * units[i].ns + 999999) / 1000000;
            return true;
        }
    }
    return false;
}

void header_values_message_add(struct text *out, const char *message)
{
    static const char digits[] = "0123456789ABCDEF";

    for (const char *at = message; *at != '\0'; at++) {
        const unsigned char byte = (unsigned char)*at;
        if (byte >= ' ' && byte <= '~' && byte != '%') {
            text_add(out, at, 1);
        } else {
            const char escaped[3] = {'%', digits[byte >> 4], digits[byte & 15]};
            text_add(out, escaped, sizeof(escaped));
        }
    }
}
