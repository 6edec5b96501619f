/* Translates between libcurl's headers and the structs of exchange.h. */
#include "client/library/exchange_headers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *exchange_header(CURL *curl, const char *name)
{
    struct curl_header *header = NULL;
    if (curl_easy_header(curl, name, 0, CURLH_HEADER, -1, &header) != CURLHE_OK) {
        return NULL;
    }
    return header->value;
}

static bool header_is(CURL *curl, const char *name, const char *value)
{
    const char *found = exchange_header(curl, name);
    return found != NULL && strcmp(found, value) == 0;
}

bool exchange_headers_show_node(CURL *curl)
{
    return exchange_header(curl, "tierkv-term") != NULL ||
           (header_is(curl, "Content-Security-Policy", "sandbox") &&
            header_is(curl, "Cache-Control", "no-store"));
}

void exchange_headers_read(CURL *curl, struct exchange_answer *answer)
{
    const char *etag = exchange_header(curl, "ETag");
    if (etag != NULL) {
        if (strncmp(etag, "W/", 2) == 0) {
            etag += 2;
        }
        if (*etag == '"') {
            etag++;
        }
        answer->etag = strtoull(etag, NULL, 10);
    }
    const char *retry_after = exchange_header(curl, "Retry-After");
    if (retry_after != NULL) {
        unsigned long seconds = strtoul(retry_after, NULL, 10);
        answer->retry_after_ms = seconds < 3600 ? seconds * 1000 : 3600000;
    }
    const char *term = exchange_header(curl, "tierkv-term");
    answer->term = term != NULL ? strtoull(term, NULL, 10) : 0;
    const char *leader = exchange_header(curl, "tierkv-leader");
    snprintf(answer->leader, sizeof(answer->leader), "%s", leader != NULL ? leader : "");
    answer->offers_forward = exchange_header(curl, "tierkv-forward") != NULL;
    const char *server = exchange_header(curl, "Server");
    answer->is_relayed =
        (server != NULL && strcmp(server, "tierkv") != 0) || exchange_header(curl, "Via") != NULL;
    const char *location = exchange_header(curl, "Location");
    if (location != NULL) {
        endpoint_of_url(location, answer->redirect);
    }
}

struct curl_slist *exchange_headers_make(const struct exchange_request *request,
                                         const struct credentials *credentials, bool asks)
{
    char type[128];
    if (request->body != NULL) {
        snprintf(type, sizeof(type), "Content-Type: %s", request->content_type);
    }
    const char *authorization = request->is_anonymous ? NULL : credentials->authorization;
    /* A request with credentials needs an explicit "tierkv-forward: false". Otherwise a follower
     * would forward it, and the client would never learn the leader. */
    const char *const lines[] = {asks ? "Expect: 100-continue" : "Expect:",
                                 request->header,
                                 request->by,
                                 request->note,
                                 request->values,
                                 request->once,
                                 request->body != NULL ? type : NULL,
                                 authorization,
                                 request->forwards       ? "tierkv-forward: true"
                                 : authorization != NULL ? "tierkv-forward: false"
                                                         : NULL};
    struct curl_slist *headers = NULL;
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        if (lines[i] == NULL) {
            continue;
        }
        struct curl_slist *longer = curl_slist_append(headers, lines[i]);
        if (longer == NULL) {
            curl_slist_free_all(headers);
            return NULL;
        }
        headers = longer;
    }
    return headers;
}
