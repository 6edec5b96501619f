#include "lib/test.h"

#include "front/http/h2o/malformed.h"

#include <stdlib.h>
#include <string.h>

#define BYTES_MAX  1000
#define FIELDS_MAX 3

/* In memory of its own length, so that a sanitizer sees reads beyond it. */
static const char *answer(const char *head, size_t n)
{
    char *copy = malloc(n + (n == 0));
    assert_non_null(copy);
    memcpy(copy, head, n);
    const char *result = malformed_answer(copy, n, BYTES_MAX, FIELDS_MAX);
    free(copy);
    return result;
}

TEST(the_usual_causes_are_named)
{
    static const struct {
        const char *head;
        const char *status, *part;
    } cases[] = {
        {"GET / HTTP/1.1\r\na:1\r\nb:1\r\nc:1\r\nd", "431 ", "too many header fields"},
        {"\r\nGET / HTTP/1.1\na:1\nb:1\nc:1\nd:1\n\n", "431 ", "too many header fields"},
        {"\x16\x03\x01\x02", "400 ", "https"},
        {"GET /key/a b HTTP/1.1\r\n", "400 ", "%20"},
        {"GET /key/a\r\n", "400 ", "METHOD PATH HTTP/1.1"},
        {"hello\r\n", "400 ", "METHOD PATH HTTP/1.1"},
        {"GET / HTTP/3\r\n", "400 ", "METHOD PATH HTTP/1.1"},
        {"GET / HTTP/1.1\r\nHost: a\r\na b: 1\r\n\r\n", "400 ", "a header field"},
        {"GET / HTTP/1.1\r\nHost: a\r\nhost: b\r\n\r\n", "400 ", "Host is given twice"},
        {"GET / HTTP/1.1\r\nHostname: a\r\n\r\nHost: a", "400 ", "Host is missing"},
        {"GET / HTTP/1.1\r\na b: 1\r\nHo", "400 ", "is malformed"},
        {"GET / HTTP/1.1\r\n a: 1\r\n\r\na:\r\nb:\r\nc:\r\nd:\r\n", "400 ", "is malformed"},
        {" ", "400 ", "METHOD"},
        {"", "400 ", "METHOD"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const char *text = answer(cases[i].head, strlen(cases[i].head));
        assert_non_null(strstr(text, cases[i].status));
        assert_non_null(strstr(text, cases[i].part));
    }
}

TEST(what_is_too_long_is_the_path_or_the_header)
{
    char head[BYTES_MAX + 1];
    memset(head, 'a', sizeof(head));
    memcpy(head, "GET /", 5);
    assert_non_null(strstr(answer(head, BYTES_MAX), "HTTP/1.1 414 "));
    memcpy(head, "GET / HTTP/1.1\r\ncookie: ", 24);
    assert_non_null(strstr(answer(head, BYTES_MAX), "HTTP/1.1 431 "));
}

TEST(every_beginning_of_a_request_has_an_explanation)
{
    static const char head[] = "GET /key/a%20b?raw HTTP/1.1\r\nhost: x\r\naccept: */*\r\n\r\nrest";
    for (size_t n = 0; n < sizeof(head); n++) {
        assert_non_null(strstr(answer(head, n), "\"message\""));
    }
}
