/* Test data for the load generator in folder_load.c, which reads "folders": groups of keys with a
 * common prefix. Generates the values, each with the timestamp of its write, and the gRPC requests
 * for a folder. Also finds values and timestamps in responses. */
#include "suite/compare/folder_data.h"

#include "suite/compare/crowd_connections.h"
#include "suite/compare/documents.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void folder_value(size_t key, uint64_t stamp, bool json, char *value, size_t n)
{
    char digits[24];

    if (json) {
        document_value(stamp * FOLDER_KEYS + key, value, n);
        value += strlen("{\"uid\":\"");
    } else {
        memset(value, 'v', n);
    }
    snprintf(digits, sizeof(digits), "%0*" PRIu64, FOLDER_STAMP_DIGITS, stamp);
    memcpy(value, digits, FOLDER_STAMP_DIGITS);
}

bool folder_has_document(const char *from, const char *end, size_t key, uint64_t stamp, size_t n,
                         bool escaped)
{
    static char value[FOLDER_VALUE_MAX], text[2 * FOLDER_VALUE_MAX];
    size_t used = 0;

    folder_value(key, stamp, true, value, n);
    for (size_t i = 0; i < n; i++) {
        if (escaped && value[i] == '"') {
            text[used++] = '\\';
        }
        text[used++] = value[i];
    }
    return memmem(from, (size_t)(end - from), text, used) != NULL;
}

const char *folder_find(const char *from, const char *end, const char *text)
{
    const char *found = memmem(from, (size_t)(end - from), text, strlen(text));

    if (found == NULL) {
        crowd_fail("an answer lacks a key or a value");
    }
    return found + strlen(text);
}

uint64_t folder_stamp(const char *from, const char *end, bool consul)
{
    static const char base64[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    char digits[FOLDER_STAMP_DIGITS] = "";
    uint64_t stamp = 0;

    if (consul) {
        const char *code = folder_find(from, end, "\"Value\":\"");
        for (size_t i = 0, bits = 0; i < sizeof(digits) / 3 * 4 && code + i < end; i++) {
            bits = bits << 6 | (size_t)(strchrnul(base64, code[i]) - base64);
            if (i % 4 > 0) {
                digits[i - i / 4 - 1] = (char)(bits >> (6 - 2 * (i % 4)));
            }
        }
        from = digits;
        end = digits + sizeof(digits);
    }
    for (size_t n = 0; n < FOLDER_STAMP_DIGITS; from++) {
        if (from == end) {
            crowd_fail("a value lacks its stamp");
        }
        n = *from >= '0' && *from <= '9' ? n + 1 : 0;
        stamp = n > 0 ? 10 * stamp + (uint64_t)(*from - '0') : 0;
    }
    return stamp;
}

size_t folder_range(size_t folder, bool watch, char *message)
{
    char prefix[32], *out = message + 5;
    const int n = snprintf(prefix, sizeof(prefix), FOLDER_PREFIX, folder);

    if (watch) {
        *out++ = 0x0a; /* Tag of WatchRequest.create_request */
        *out++ = (char)(2 * (2 + n));
    }
    for (int field = 1; field <= 2; field++) { /* The protobuf fields key and range_end */
        *out++ = (char)(field << 3 | 2);
        *out++ = (char)n;
        out = stpcpy(out, prefix);
    }
    out[-1]++;
    memset(message, 0, 4);
    message[4] = (char)(out - message - 5);
    return (size_t)(out - message);
}
