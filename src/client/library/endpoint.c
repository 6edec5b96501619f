/* Parses server addresses, and percent-encodes keys for URLs. libcurl's URL parser checks hosts and
 * ports. */
#include "client/library/endpoint.h"

#include "tierkv/client.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ADDRESS_BYTES_MAX ((int)(ENDPOINT_BYTES_MAX - strlen(ENDPOINT_TLS)))

bool endpoint_is_tls(const char *endpoint)
{
    return strncmp(endpoint, ENDPOINT_TLS, strlen(ENDPOINT_TLS)) == 0;
}

const char *endpoint_address(const char *endpoint)
{
    return endpoint + (endpoint_is_tls(endpoint) ? strlen(ENDPOINT_TLS) : 0);
}

void endpoint_with(const char *endpoint, bool is_tls, char ret_endpoint[ENDPOINT_BYTES_MAX])
{
    snprintf(ret_endpoint, ENDPOINT_BYTES_MAX, "%s%.*s", is_tls ? ENDPOINT_TLS : "",
             ADDRESS_BYTES_MAX - 1, endpoint_address(endpoint));
}

struct endpoint_url endpoint_url(const char *endpoint)
{
    struct endpoint_url url;

    snprintf(url.text, sizeof(url.text), "%s%s", endpoint_is_tls(endpoint) ? "" : "http://",
             endpoint);
    return url;
}

bool endpoint_is_loopback(const char *endpoint)
{
    const char *address = endpoint_address(endpoint);
    char host[ENDPOINT_BYTES_MAX];
    struct in_addr four;
    snprintf(host, sizeof(host), "%.*s", (int)strcspn(address, ":"), address);
    return strcasecmp(host, "localhost") == 0 || strncmp(address, "[::1]:", 6) == 0 ||
           (inet_pton(AF_INET, host, &four) == 1 && ntohl(four.s_addr) >> 24 == IN_LOOPBACKNET);
}

/* Formats a parsed URL as "host:port" or "https://host:port". Returns false if the scheme is not
 * http or https, or if the result is too long. */
static bool url_endpoint(CURLU *url, const char *default_port,
                         char ret_endpoint[ENDPOINT_BYTES_MAX])
{
    bool good = false;
    char *scheme = NULL, *host = NULL, *port = NULL;

    if (curl_url_get(url, CURLUPART_SCHEME, &scheme, 0) == CURLUE_OK &&
        (strcmp(scheme, "http") == 0 || strcmp(scheme, "https") == 0) &&
        curl_url_get(url, CURLUPART_HOST, &host, 0) == CURLUE_OK) {
        bool has_port = curl_url_get(url, CURLUPART_PORT, &port, 0) == CURLUE_OK;
        char address[ENDPOINT_BYTES_MAX];
        int length =
            snprintf(address, sizeof(address), "%s:%s", host, has_port ? port : default_port);
        good = length > 0 && length < ADDRESS_BYTES_MAX;
        endpoint_with(address, strcmp(scheme, "https") == 0, ret_endpoint);
    }
    curl_free(scheme);
    curl_free(host);
    curl_free(port);
    return good;
}

/* Whether the URL is only an address, without a user, path, query or fragment. */
static bool only_address(CURLU *url)
{
    static const CURLUPart absent[] = {CURLUPART_USER, CURLUPART_PASSWORD, CURLUPART_QUERY,
                                       CURLUPART_FRAGMENT};
    for (size_t i = 0; i < sizeof(absent) / sizeof(absent[0]); i++) {
        char *part = NULL;
        bool found = curl_url_get(url, absent[i], &part, 0) == CURLUE_OK;
        curl_free(part);
        if (found) {
            return false;
        }
    }
    char *path = NULL;
    bool root = curl_url_get(url, CURLUPART_PATH, &path, 0) == CURLUE_OK && strcmp(path, "/") == 0;
    curl_free(path);
    return root;
}

static int endpoint_parse(const char *text, size_t length, enum endpoint_default scheme,
                          const char *port, char ret_endpoint[ENDPOINT_BYTES_MAX])
{
    char address[ENDPOINT_BYTES_MAX + 8];
    const bool has_scheme = memmem(text, length, "://", 3) != NULL;
    if (length == 0 || length >= ENDPOINT_BYTES_MAX ||
        snprintf(address, sizeof(address), "%s%.*s", has_scheme ? "" : "http://", (int)length,
                 text) >= (int)sizeof(address)) {
        return TIERKV_INVALID;
    }
    CURLU *url = curl_url();
    if (url == NULL) {
        return TIERKV_NO_MEMORY;
    }
    char result[ENDPOINT_BYTES_MAX];
    int status = TIERKV_INVALID;
    if (curl_url_set(url, CURLUPART_URL, address, 0) == CURLUE_OK && only_address(url) &&
        url_endpoint(url, port, result)) {
        const bool implies_tls =
            scheme == ENDPOINT_DEFAULT_TLS ||
            (scheme == ENDPOINT_DEFAULT_REMOTE_TLS && !endpoint_is_loopback(result));
        endpoint_with(result, has_scheme ? endpoint_is_tls(result) : implies_tls, ret_endpoint);
        status = 0;
    }
    curl_url_cleanup(url);
    return status;
}

int endpoints_parse(const char *list, enum endpoint_default scheme, const char *port,
                    struct endpoints *ret_endpoints)
{
    struct endpoints endpoints = {.n = 0};
    int status = 0;

    endpoints.texts = calloc(ENDPOINTS_MAX, sizeof(*endpoints.texts));
    if (endpoints.texts == NULL) {
        return TIERKV_NO_MEMORY;
    }
    for (const char *next = list; next != NULL;) {
        const char *comma = strchr(next, ',');
        const char *item = next;
        size_t length = comma != NULL ? (size_t)(comma - next) : strlen(next);
        while (length > 0 && *item == ' ') {
            item++;
            length--;
        }
        while (length > 0 && item[length - 1] == ' ') {
            length--;
        }
        if (endpoints.n >= ENDPOINTS_MAX) {
            status = TIERKV_INVALID;
            goto done;
        }
        status = endpoint_parse(item, length, scheme, port, endpoints.texts[endpoints.n]);
        if (status != 0) {
            goto done;
        }
        endpoints.n++;
        next = comma != NULL ? comma + 1 : NULL;
    }

done:
    if (status != 0) {
        endpoints_free(&endpoints);
    } else {
        *ret_endpoints = endpoints;
    }
    return status;
}

void endpoints_free(struct endpoints *endpoints)
{
    free(endpoints->texts);
    *endpoints = (struct endpoints){.n = 0};
}

bool endpoint_of_url(const char *text, char ret_endpoint[ENDPOINT_BYTES_MAX])
{
    char result[ENDPOINT_BYTES_MAX];
    CURLU *url = curl_url();
    bool good = url != NULL &&
                curl_url_set(url, CURLUPART_URL, text, CURLU_PATH_AS_IS) == CURLUE_OK &&
                url_endpoint(url, ENDPOINT_PORT, result);
    if (good) {
        memcpy(ret_endpoint, result, sizeof(result));
    }
    curl_url_cleanup(url);
    return good;
}

static bool stands_for_itself(unsigned char byte, const char *punctuation)
{
    return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
           (byte >= '0' && byte <= '9') || (byte != 0 && strchr(punctuation, byte) != NULL);
}

/* Whether a proxy that cleans paths might change the key: a part of it between slashes is empty,
 * "." or "..". */
static bool invites_cleaning(const unsigned char *key, size_t key_len)
{
    size_t begin = 0;
    for (size_t end = 0; end <= key_len; end++) {
        if (end < key_len && key[end] != '/') {
            continue;
        }
        if (end - begin <= 2 && memcmp(key + begin, "..", end - begin) == 0) {
            return true;
        }
        begin = end + 1;
    }
    return false;
}

char *endpoint_escape(char *out, const void *text, size_t n, const char *punctuation)
{
    static const char hex[] = "0123456789ABCDEF";
    const unsigned char *bytes = text;

    for (size_t i = 0; i < n; i++) {
        if (stands_for_itself(bytes[i], punctuation)) {
            *out++ = (char)bytes[i];
        } else {
            *out++ = '%';
            *out++ = hex[bytes[i] >> 4];
            *out++ = hex[bytes[i] & 15];
        }
    }
    *out = '\0';
    return out;
}

char *endpoint_key_target(const char *prefix, const void *key, size_t key_len, const char *query)
{
    size_t prefix_len = strlen(prefix), query_len = strlen(query);
    const bool is_in_path = prefix_len > 0 && prefix[prefix_len - 1] == '/';
    const bool hides_parts = is_in_path && key_len > 0 && invites_cleaning(key, key_len);

    char *target = malloc(prefix_len + 3 * key_len + query_len + 1);
    if (target == NULL) {
        return NULL;
    }
    char *out =
        endpoint_escape(stpcpy(target, prefix), key, key_len, hides_parts ? "-_~" : "-_~./");
    memcpy(out, query, query_len + 1);
    return target;
}

char *endpoint_parameter_add(char *target, const char *name, const void *value, size_t n)
{
    char *longer = NULL, *prefix = NULL;
    if (target != NULL && asprintf(&prefix, "%s&%s=", target, name) >= 0) {
        longer = endpoint_key_target(prefix, value, n, "");
        free(prefix);
    }
    free(target);
    return longer;
}

char *endpoint_text_add(char *target, const char *name, const char *text)
{
    if (text == NULL) {
        return target;
    }
    return endpoint_parameter_add(target, name, text, strlen(text));
}
