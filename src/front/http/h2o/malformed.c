/* Chooses the error response for an HTTP/1 request that cannot be parsed. The parser reports only
 * that it failed, so this file looks for the usual causes. */
#include "front/http/h2o/malformed.h"

#include <string.h>
#include <strings.h>

#define TLS_HANDSHAKE 0x16

#define ANSWER(status, code, message)                                                              \
    "HTTP/1.1 " status "\r\nconnection: close\r\ncontent-type: application/json\r\n\r\n"           \
    "{\"error\":{\"code\":\"" code "\",\"message\":\"" message                                     \
    "\",\"outcome\":\"not applied\"}}\n"
#define BAD_REQUEST(message) ANSWER("400 Bad Request", "bad_request", message)
#define HEADER_TOO_LARGE(message)                                                                  \
    ANSWER("431 Request Header Fields Too Large", "header_too_large", message)

/* Counts the header lines that begin with `start`, in any case. Header lines are those between the
 * request line and the first empty line. */
static size_t field_lines_count(const char *head, const char *end, const char *start)
{
    const size_t start_len = strlen(start);
    size_t fields = 0;

    for (const char *line = memchr(head, '\n', (size_t)(end - head)); line != NULL;
         line = memchr(line, '\n', (size_t)(end - line))) {
        if (++line == end || *line == '\r' || *line == '\n') {
            break;
        }
        fields += (size_t)(end - line) >= start_len && strncasecmp(line, start, start_len) == 0;
    }
    return fields;
}

/* Chooses the 400 response for a faulty request line. Returns NULL if the line has the correct
 * form, METHOD TARGET HTTP/1.1. */
static const char *line_answer(const char *line, size_t n)
{
    const char *target = memchr(line, ' ', n), *end = line + n, *version = NULL;

    if (target != NULL) {
        target++;
        version = memrchr(target, ' ', (size_t)(end - target));
    }
    if (version == NULL || end - version < 9 || memcmp(version + 1, "HTTP/1.", 7) != 0) {
        return BAD_REQUEST("the request must begin with METHOD PATH HTTP/1.1");
    }
    if (memchr(target, ' ', (size_t)(version - target)) != NULL) {
        return BAD_REQUEST("the path has blanks: send them as %20");
    }
    return NULL;
}

/* Chooses the 400 response that blames a header. */
static const char *fields_answer(const char *head, const char *end)
{
    const size_t hosts = field_lines_count(head, end, "host:");

    if (hosts > 1) {
        return BAD_REQUEST("the header Host is given twice: send one");
    }
    if (hosts == 0) {
        /* The parser may have stopped at a malformed header before Host arrived. */
        return BAD_REQUEST("the header Host is missing, or another header is malformed");
    }
    return BAD_REQUEST("a header field of the request is malformed");
}

const char *malformed_answer(const char *head, size_t n, size_t bytes_max, size_t fields_max)
{
    const char *end = head + n, *line_end;

    if (n > 0 && *head == TLS_HANDSHAKE) {
        return BAD_REQUEST("this port speaks plain HTTP: use http:// instead of https://");
    }
    while (head < end && (*head == '\r' || *head == '\n')) {
        head++; /* Skip leading empty lines, as the parser does */
    }
    line_end = memchr(head, '\n', (size_t)(end - head));
    if (n >= bytes_max && line_end == NULL) {
        return ANSWER("414 URI Too Long", "path_too_long",
                      "the path is too long: a key has at most 2048 bytes");
    }
    if (n >= bytes_max) {
        return HEADER_TOO_LARGE("the header fields of the request are too large");
    }
    if (field_lines_count(head, end, "") > fields_max) {
        return HEADER_TOO_LARGE("the request has too many header fields");
    }
    const char *answer = line_answer(head, (size_t)((line_end != NULL ? line_end : end) - head));
    if (answer != NULL) {
        return answer;
    }
    return fields_answer(head, end);
}

const char *malformed_answer_not_tls(void)
{
    return ANSWER("400 Bad Request", "tls_required",
                  "this port requires TLS: use https:// instead of http://");
}
