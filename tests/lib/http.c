/* See http.h. Nothing is kept between two requests, so that each one shows what a new client
 * sees. */
#include "lib/http.h"

#include "lib/certificates.h"

#include <curl/curl.h>
#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

void test_sleep_ms(uint64_t ms)
{
    struct timespec left = {.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000};
    while (nanosleep(&left, &left) != 0 && errno == EINTR) {
    }
}

static void *must(void *pointer)
{
    if (pointer == NULL) {
        fprintf(stderr, "out of memory\n");
        exit(2);
    }
    return pointer;
}

static size_t on_body(char *bytes, size_t unit, size_t count, void *context)
{
    struct http_answer *answer = context;
    size_t length = unit * count;
    /* In large steps, since the realloc() of a sanitizer copies each time. */
    size_t needed = answer->body_len + length + 1;
    if (malloc_usable_size(answer->body) < needed) {
        answer->body = must(realloc(answer->body, needed + answer->body_len));
    }
    memcpy(answer->body + answer->body_len, bytes, length);
    answer->body_len += length;
    answer->body[answer->body_len] = '\0';
    return length;
}

static size_t on_header(char *bytes, size_t unit, size_t count, void *context)
{
    struct http_answer *answer = context;
    size_t length = unit * count, have = strlen(answer->headers);
    if (length > 5 && memcmp(bytes, "HTTP/", 5) == 0) {
        have = 0; /* Another answer begins, after a redirect or an upgrade */
    }
    if (length < sizeof(answer->headers) - have) {
        memcpy(answer->headers + have, bytes, length);
        answer->headers[have + length] = '\0';
    }
    return length;
}

static char tls_folder[CERTIFICATES_PATH_BYTES], tls_as[128];

void http_use_tls(const char *folder, const char *as)
{
    snprintf(tls_folder, sizeof(tls_folder), "%s", folder != NULL ? folder : "");
    snprintf(tls_as, sizeof(tls_as), "%s", as != NULL ? as : "");
}

static void tls_set(CURL *curl, const char *as)
{
    const struct certificate_files authority = certificates_files(tls_folder, "ca");
    const struct certificate_files own = certificates_files(tls_folder, as);
    curl_easy_setopt(curl, CURLOPT_CAINFO, authority.certificate);
    curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
    if (*as != '\0') {
        curl_easy_setopt(curl, CURLOPT_SSLCERT, own.certificate);
        curl_easy_setopt(curl, CURLOPT_SSLKEY, own.key);
    }
}

/* libcurl 7 spins while HTTP/2's flow control holds its upload back. */
static int on_progress(void *sent_before, curl_off_t to_receive, curl_off_t received,
                       curl_off_t to_send, curl_off_t sent)
{
    if (sent > 0 && sent < to_send && sent == *(curl_off_t *)sent_before) {
        test_sleep_ms(2);
    }
    *(curl_off_t *)sent_before = sent;
    return 0;
}

void http_run(const struct http_request *request, struct http_answer *ret_answer)
{
    static const long versions[] = {
        [HTTP_1_1] = CURL_HTTP_VERSION_1_1,
        [HTTP_2] = CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE,
        [HTTP_2_UPGRADE] = CURL_HTTP_VERSION_2_0,
    };
    char url[16384];
    struct curl_slist *headers = must(curl_slist_append(NULL, "Expect:"));
    CURL *curl = must(curl_easy_init());

    *ret_answer = (struct http_answer){.body = must(calloc(1, 1))};
    const bool has_tls = tls_folder[0] != '\0' && !request->plain;
    if (has_tls) {
        tls_set(curl, request->as != NULL ? request->as : tls_as);
    }
    snprintf(url, sizeof(url), "%s://%s%s", has_tls ? "https" : "http", request->address,
             request->path);
    for (size_t i = 0; i < HTTP_HEADERS_MAX && request->headers[i] != NULL; i++) {
        headers = must(curl_slist_append(headers, request->headers[i]));
    }
    if (request->token != NULL) {
        char field[1024];
        snprintf(field, sizeof(field), "Authorization: Bearer %s", request->token);
        headers = must(curl_slist_append(headers, field));
    }
    curl_easy_setopt(curl, CURLOPT_URL, url);
    curl_easy_setopt(curl, CURLOPT_INTERFACE, request->from);
    curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
    curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION,
                     has_tls && request->version == HTTP_2 ? CURL_HTTP_VERSION_2TLS
                                                           : versions[request->version]);
    curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS,
                     (long)(request->timeout_ms != 0 ? request->timeout_ms : HTTP_TIMEOUT_MS));
    curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
    curl_easy_setopt(curl, CURLOPT_WRITEDATA, ret_answer);
    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
    curl_easy_setopt(curl, CURLOPT_HEADERDATA, ret_answer);
    curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, request->follow ? 1L : 0L);
    curl_off_t sent = 0;
    curl_easy_setopt(curl, CURLOPT_NOPROGRESS, request->version == HTTP_2 ? 0L : 1L);
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &sent);
    if (request->body != NULL) {
        size_t length = request->body_len != 0 ? request->body_len : strlen(request->body);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)length);
        curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body);
    }
    if (request->method != NULL && strcmp(request->method, "HEAD") == 0) {
        curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
    } else if (request->method != NULL) {
        curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
    }
    ret_answer->failure = (int)curl_easy_perform(curl);
    if (ret_answer->failure == 0) {
        long version = 0;
        curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &ret_answer->status);
        curl_easy_getinfo(curl, CURLINFO_HTTP_VERSION, &version);
        ret_answer->version = version == CURL_HTTP_VERSION_2_0 ? 2 : 1;
    }
    curl_easy_cleanup(curl);
    curl_slist_free_all(headers);
}

void http_free(struct http_answer *answer)
{
    free(answer->body);
    answer->body = NULL;
}

const char *http_header(const struct http_answer *answer, const char *name)
{
    static thread_local char value[1024];
    size_t length = strlen(name);

    for (const char *line = answer->headers; line != NULL && *line != '\0';) {
        if (strncasecmp(line, name, length) == 0 && line[length] == ':') {
            const char *begin = line + length + 1 + strspn(line + length + 1, " ");
            snprintf(value, sizeof(value), "%.*s", (int)strcspn(begin, "\r\n"), begin);
            return value;
        }
        line = strchr(line, '\n');
        line = line != NULL ? line + 1 : NULL;
    }
    return NULL;
}

long http_status(struct http_request request)
{
    struct http_answer answer;
    http_run(&request, &answer);
    http_free(&answer);
    return answer.status;
}

long http_get_status(const char *address, const char *path)
{
    return http_status((struct http_request){.address = address, .path = path});
}

bool http_says(const char *address, const char *path, long status, const char *text)
{
    struct http_answer answer;
    http_run(&(struct http_request){.address = address, .path = path}, &answer);
    bool says = answer.status == status && strstr(answer.body, text) != NULL;
    http_free(&answer);
    return says;
}

uint64_t http_metric(const char *address, const char *name)
{
    struct http_answer answer;
    http_run(&(struct http_request){.address = address, .path = "/metrics"}, &answer);
    const char *line = answer.body;
    size_t length = strlen(name);
    while (line != NULL && (strncmp(line, name, length) != 0 || line[length] != ' ')) {
        line = strchr(line, '\n');
        line = line != NULL ? line + 1 : NULL;
    }
    uint64_t value = line != NULL ? (uint64_t)strtod(line + length, NULL) : 0;
    http_free(&answer);
    return value;
}
