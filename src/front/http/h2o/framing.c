/* Scans the raw headers of an HTTP/1 request for Content-Length and Transfer-Encoding, to find
 * where the request ends. */
#include "front/http/h2o/framing.h"

#include <stdint.h>
#include <string.h>
#include <strings.h>

static bool names(const char *line, const char *end, const char *header)
{
    size_t n = strlen(header);

    return (size_t)(end - line) > n && line[n] == ':' && strncasecmp(line, header, n) == 0;
}

bool framing_is_plain(const char *head, size_t n)
{
    const char *end = head + n, *line = memchr(head, '\n', n);
    unsigned lengths = 0, codings = 0;

    while (line != NULL && ++line < end && *line != '\r' && *line != '\n') {
        lengths += names(line, end, "content-length");
        codings += names(line, end, "transfer-encoding");
        line = memchr(line, '\n', (size_t)(end - line));
    }
    return lengths + codings <= 1;
}

size_t framing_request_bytes(const char *head, size_t n, size_t chunked_bytes)
{
    const char *end = head + n, *line = head;
    size_t length = SIZE_MAX;
    bool is_chunked = false;

    while (line < end && (*line == '\r' || *line == '\n')) {
        line++; /* Some clients send an empty line after the previous body */
    }
    while ((line = memchr(line, '\n', (size_t)(end - line))) != NULL && ++line < end) {
        if (*line == '\n' || (*line == '\r' && line + 1 < end)) {
            return (size_t)(line - head) + (*line == '\r' ? 2 : 1) +
                   (is_chunked           ? chunked_bytes
                    : length != SIZE_MAX ? length
                                         : 0);
        }
        is_chunked |= names(line, end, "transfer-encoding");
        if (length == SIZE_MAX && names(line, end, "content-length")) {
            length = 0;
            for (const char *at = line; at < end && *at != '\n' && length < UINT32_MAX; at++) {
                length = *at >= '0' && *at <= '9' ? 10 * length + (size_t)(*at - '0') : length;
            }
        }
    }
    return 0;
}
