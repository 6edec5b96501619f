/* Protects against DNS rebinding by checking the Host header of requests from browsers (see
 * host.h). Other clients may use any host name, and cost only one pass over their headers. */
#include "front/http/host.h"

#include "front/http/connection.h"
#include "front/http/respond.h"
#include "front/loop/caller.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

/* Whether the request comes from a browser, judged by headers that a web page cannot hide:
 *
 * - A page can change Accept-Language, but cannot remove it.
 * - Some browsers let a page replace User-Agent.
 * - A page can neither add nor remove the Sec-Fetch headers. A browser sends them together or not
 *   at all.
 *
 * Two programs look similar, but must not count as browsers. The fetch() of Node.js sends
 * Accept-Language with only Sec-Fetch-Mode, and PowerShell calls itself Mozilla.
 */
static bool is_from_browser(const h2o_req_t *req)
{
    bool has_language = false, has_mode = false, has_origin = false, is_mozilla = false;

    for (size_t i = 0; i < req->headers.size; i++) {
        const h2o_iovec_t *name = req->headers.entries[i].name;
        const h2o_iovec_t *value = &req->headers.entries[i].value;
        if (name == &H2O_TOKEN_USER_AGENT->buf && value->len >= 8 &&
            memcmp(value->base, "Mozilla/", 8) == 0) {
            if (memmem(value->base, value->len, H2O_STRLIT("Gecko")) != NULL) {
                return true;
            }
            is_mozilla = true;
        } else if (name == &H2O_TOKEN_ACCEPT_LANGUAGE->buf) {
            has_language = true;
        } else if (h2o_memis(name->base, name->len, H2O_STRLIT("origin"))) {
            has_origin = true;
        } else if (h2o_memis(name->base, name->len, H2O_STRLIT("sec-fetch-mode"))) {
            has_mode = true;
        } else if (h2o_memis(name->base, name->len, H2O_STRLIT("sec-fetch-site"))) {
            return true;
        }
    }
    return is_mozilla ? has_language || has_origin : has_language && !has_mode;
}

/* Returns the host part of HOST[:PORT], without IPv6 brackets and without a final dot. */
static h2o_iovec_t host_of(const char *text, size_t n)
{
    const bool has_brackets = n > 0 && *text == '[';
    const char *end = n > 0 ? memchr(text, has_brackets ? ']' : ':', n) : NULL;
    const h2o_iovec_t host = h2o_iovec_init(
        text + has_brackets, (end != NULL ? (size_t)(end - text) : n) - has_brackets);

    return h2o_iovec_init(host.base, host.len - (host.len > 0 && host.base[host.len - 1] == '.'));
}

/* Whether `list` contains `host` or "*". The list has comma-separated entries of the form
 * HOST[:PORT], and may be NULL. */
static bool is_listed(const char *list, h2o_iovec_t host)
{
    while (list != NULL && *list != '\0') {
        const size_t length = strcspn(list, ",");
        const h2o_iovec_t listed = host_of(list, length);
        if (h2o_memis(list, length, H2O_STRLIT("*")) ||
            (listed.len == host.len && strncasecmp(listed.base, host.base, host.len) == 0)) {
            return true;
        }
        list += length + (list[length] == ',');
    }
    return false;
}

/* Whether `host` is an IP address, "localhost", or a subdomain of "localhost". An attacker's name
 * server cannot redirect such a host. */
static bool is_ip_or_localhost(h2o_req_t *req, h2o_iovec_t host)
{
    const char *text = h2o_strdup(&req->pool, host.base, host.len).base;
    const char *dot = strrchr(text, '.');
    struct in6_addr address;

    return strcasecmp(dot != NULL ? dot + 1 : text, "localhost") == 0 ||
           inet_pton(AF_INET, text, &address) == 1 || inet_pton(AF_INET6, text, &address) == 1;
}

static bool is_own(const struct front_server_options *options, h2o_iovec_t host)
{
    return is_listed(options->allowed_hosts, host) || is_listed(options->listen, host) ||
           is_listed(options->address, host) || is_listed(options->second_listen, host) ||
           is_listed(options->etcd_listen, host) || is_listed(options->etcd_address, host);
}

static bool check(h2o_req_t *req, struct loop *loop)
{
    if (connection_of(req)->is_encrypted || !is_from_browser(req)) {
        return true;
    }
    const h2o_iovec_t host = host_of(req->input.authority.base, req->input.authority.len);
    if (is_ip_or_localhost(req, host) || is_own(&loop->server->options, host)) {
        return true;
    }
    char message[256];
    snprintf(message, sizeof(message),
             "browsers may not reach this node by the name %.*s: add it to http-allowed-hosts",
             (int)(host.len < 100 ? host.len : 100), host.base);
    respond_error(req, loop, 421, "host_not_allowed", message, RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}

bool host_admit(h2o_req_t *req, struct loop *loop)
{
    const char *allowed = loop->server->options.allowed_hosts;

    if (loop_grants(loop)->enabled && (allowed == NULL || *allowed == '\0')) {
        return true;
    }
    return check(req, loop);
}

bool host_admit_anonymous(h2o_req_t *req, struct loop *loop)
{
    const struct grants *grants = loop_grants(loop);

    if (!grants->enabled || grants_user(grants, GRANTS_ANONYMOUS) == NULL) {
        return true;
    }
    return check(req, loop);
}
