/* Sends one HTTP request of a test, with libcurl, on a connection of its own. */
#ifndef TIERKV_TESTS_HTTP_H
#define TIERKV_TESTS_HTTP_H

#include "base/clock.h"

#include <stddef.h>
#include <stdint.h>

/* Long enough for a slow machine that runs other tests, too. A test that passes never waits for
 * it. */
#define HTTP_TIMEOUT_MS  60000
#define HTTP_HEADERS_MAX 4

enum http_version { HTTP_1_1, HTTP_2, HTTP_2_UPGRADE };

struct http_request {
    const char *method;  /* NULL: GET */
    const char *address; /* host:port */
    const char *from;    /* Own IP address; NULL: any */
    const char *path;    /* With the query; sent unchanged */
    const void *body;    /* NULL: none */
    size_t body_len;     /* 0: the length of `body` as a text */
    const char *headers[HTTP_HEADERS_MAX];
    const char *token; /* For "Authorization: Bearer"; NULL: none */
    enum http_version version;
    bool follow;         /* Follow redirects, like curl -L */
    uint32_t timeout_ms; /* 0: HTTP_TIMEOUT_MS */
    /* These count after http_use_tls(). */
    const char *as; /* NAME.pem and NAME.key of the folder; NULL: the default; "": no certificate */
    bool plain;     /* Without TLS all the same */
};

struct http_answer {
    int failure;  /* 0, or libcurl's code if there was no answer */
    long status;  /* 0 without an answer */
    long version; /* Of HTTP: 1 or 2 */
    char *body;   /* Ends with a NUL */
    size_t body_len;
    char headers[8192]; /* Of the last answer, one on each line */
};

/* From now on requests use TLS, and trust ca.pem of this folder of lib/certificates.h. `as` is the default of
 * requests, and may be NULL. folder = NULL: no TLS again. Copies both. Not while other threads send requests. */
void http_use_tls(const char *folder, const char *as);

/* Call http_free() on the answer. Any thread. */
void http_run(const struct http_request *request, struct http_answer *ret_answer);
void http_free(struct http_answer *answer);
/* Returns the value of a header, without blanks around it. NULL if absent. Valid until the next
 * call on this thread. */
const char *http_header(const struct http_answer *answer, const char *name);

/* These return the status, or 0 without an answer. http_get_status() sends a GET. */
long http_status(struct http_request request);
long http_get_status(const char *address, const char *path);
/* Whether a GET is answered with this status and a body that contains the text. */
bool http_says(const char *address, const char *path, long status, const char *text);
/* The figure at /metrics, such as "tierkv_http_connections_cut_total"; 0 without it. */
uint64_t http_metric(const char *address, const char *name);

void test_sleep_ms(uint64_t ms);

#endif
