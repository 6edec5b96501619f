/* Follows the redirects of an HTTP health check by the rules of Go's HTTP client, as Consul does.
 */
#include "core/checks/redirect.h"

#include "core/checks/probe.h"

#include <string.h>

#define REQUESTS_MAX 10

bool redirect_is_followed(long status)
{
    return (status >= 301 && status <= 303) || status == 307 || status == 308;
}

static bool is_in_domain(const char *host, const char *domain)
{
    const size_t n = strlen(host), n_domain = strlen(domain);
    return n >= n_domain && strcasecmp(host + n - n_domain, domain) == 0 &&
           (n == n_domain || host[n - n_domain - 1] == '.');
}

/* Resolves `location` relative to the URL `base`. Free the result with curl_free(). Returns NULL if
 * either URL is invalid. */
static char *url_resolve(const char *base, const char *location)
{
    CURLU *parsed = curl_url();
    char *url = NULL;
    if (curl_url_set(parsed, CURLUPART_URL, base, 0) == CURLUE_OK &&
        curl_url_set(parsed, CURLUPART_URL, location, CURLU_URLENCODE | CURLU_ALLOW_SPACE) ==
            CURLUE_OK) {
        (void)curl_url_get(parsed, CURLUPART_URL, &url, 0);
    }
    curl_url_cleanup(parsed);
    return url;
}

bool redirect_follow(struct redirect *redirect, const char *first_url, long status,
                     const char *location)
{
    if (redirect->n + 1 == REQUESTS_MAX || *location == '\0') {
        return false;
    }
    char *url = url_resolve(redirect->url != NULL ? redirect->url : first_url, location);
    char *host = NULL;
    if (url != NULL) {
        host = probe_url_part(url, CURLUPART_HOST);
    }
    char *first_host = probe_url_part(first_url, CURLUPART_HOST);
    const bool follows = host != NULL && first_host != NULL;
    if (follows) {
        const bool is_absolute =
            location[strcspn(location, ":/?#")] == ':' || strncmp(location, "//", 2) == 0;
        curl_free(redirect->url);
        *redirect = (struct redirect){.url = url,
                                      .n = redirect->n + 1,
                                      .is_get = redirect->is_get || status <= 303,
                                      .drops_host = redirect->drops_host || is_absolute,
                                      .drops_secrets = redirect->drops_secrets ||
                                                       !is_in_domain(host, first_host)};
    } else {
        curl_free(url);
    }
    curl_free(host);
    curl_free(first_host);
    return follows;
}

static bool has_name(const char *line, const char *name)
{
    const size_t n = strcspn(line, ":;");
    return n == strlen(name) && strncasecmp(line, name, n) == 0;
}

bool redirect_keeps_header(const struct redirect *redirect, const char *line)
{
    static const char *const secrets[] = {"Authorization", "Proxy-Authorization",
                                          "WWW-Authenticate", "Cookie", "Cookie2"};
    for (size_t i = 0; i < sizeof(secrets) / sizeof(secrets[0]); i++) {
        if (redirect->drops_secrets && has_name(line, secrets[i])) {
            return false;
        }
    }
    return !(redirect->drops_host && has_name(line, "Host")) &&
           !(redirect->is_get && has_name(line, "Content-Length"));
}
