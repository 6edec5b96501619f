/* Implements CORS: checks the Origin header of requests from browsers, and answers preflight
 * requests. Other clients send no Origin header. */
#include "front/http/origin.h"

#include "front/http/host.h"
#include "front/http/respond.h"
#include "front/http/websocket.h"

#include <stdio.h>
#include <string.h>

static const h2o_iovec_t *field(const h2o_req_t *req, const char *name)
{
    ssize_t at = h2o_find_header_by_str(&req->headers, name, strlen(name), -1);

    return at >= 0 ? &req->headers.entries[at].value : NULL;
}

/* Whether the comma-separated list `allowed` contains this origin or "*". */
static bool is_allowed(const char *allowed, h2o_iovec_t origin)
{
    while (allowed != NULL && *allowed != '\0') {
        size_t length = strcspn(allowed, ",");

        if ((length == 1 && *allowed == '*') ||
            h2o_lcstris(origin.base, origin.len, allowed, length)) {
            return true;
        }
        allowed += length;
        allowed += *allowed == ',';
    }
    return false;
}

/* Whether a page served by this node made the request. The browser's Sec-Fetch-Site header decides
 * if present, because behind a proxy the origin differs from this node's Host. */
static bool is_own_page(const h2o_req_t *req, h2o_iovec_t origin)
{
    const h2o_iovec_t *site = field(req, "sec-fetch-site");
    const h2o_iovec_t authority = req->input.authority;

    if (site != NULL) {
        return h2o_memis(site->base, site->len, H2O_STRLIT("same-origin")) ||
               h2o_memis(site->base, site->len, H2O_STRLIT("none"));
    }
    return origin.len > authority.len + 3 &&
           h2o_lcstris(origin.base + origin.len - authority.len, authority.len, authority.base,
                       authority.len) &&
           memcmp(origin.base + origin.len - authority.len - 3, "://", 3) == 0;
}

static void header_add(h2o_req_t *req, const char *name, const char *value, size_t value_len)
{
    h2o_add_header_by_str(&req->pool, &req->res.headers, name, strlen(name), 1, NULL, value,
                          value_len);
}

/* Whether this is a CORS preflight request. Browsers send one before each cross-origin request that
 * CORS does not define as "simple". */
static bool is_preflight(const h2o_req_t *req)
{
    return h2o_memis(req->method.base, req->method.len, H2O_STRLIT("OPTIONS")) &&
           field(req, "access-control-request-method") != NULL;
}

static void answer_preflight(h2o_req_t *req, struct loop *loop)
{
    const h2o_iovec_t *headers = field(req, "access-control-request-headers");

    respond_begin(req, loop, 200);
    header_add(req, "access-control-allow-methods",
               H2O_STRLIT("GET, HEAD, PUT, PATCH, POST, DELETE"));
    if (headers != NULL) {
        header_add(req, "access-control-allow-headers", headers->base, headers->len);
    }
    header_add(req, "access-control-max-age", H2O_STRLIT("600"));
    respond_body(req, "", 0, true);
}

static bool changes_nothing(const h2o_req_t *req)
{
    return h2o_memis(req->method.base, req->method.len, H2O_STRLIT("GET")) ||
           h2o_memis(req->method.base, req->method.len, H2O_STRLIT("HEAD"));
}

/* Checks a request that may come from a browser; this is the slow path of origin_admit(). An
 * allowed origin gets the CORS headers. Any other request must have an allowed Host header
 * (host_admit()), and a web page from another origin may neither write nor open a WebSocket.
 * Returns false if the request was answered. */
__attribute__((noinline)) static bool page_admit(h2o_req_t *req, struct loop *loop)
{
    const h2o_iovec_t *origin = field(req, "origin");
    char message[256];

    if (origin == NULL) {
        return host_admit(req, loop);
    }
    header_add(req, "vary", H2O_STRLIT("origin"));
    if (is_allowed(loop->server->options.allowed_origins, *origin)) {
        header_add(req, "access-control-allow-origin", origin->base, origin->len);
        header_add(req, "access-control-expose-headers", H2O_STRLIT("*"));
        if (!is_preflight(req)) {
            return true;
        }
        answer_preflight(req, loop);
        return false;
    }
    if (!host_admit(req, loop)) {
        return false;
    }
    if ((changes_nothing(req) && !websocket_is_wanted(req)) || is_own_page(req, *origin)) {
        return true;
    }
    snprintf(message, sizeof(message),
             "pages of %.*s may not use this node: add their origin to http_allowed_origins",
             (int)(origin->len < 100 ? origin->len : 100), origin->base);
    respond_error(req, loop, 403, "origin_not_allowed", message, RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}

bool origin_was_allowed(const h2o_req_t *req)
{
    return h2o_find_header(&req->res.headers, H2O_TOKEN_ACCESS_CONTROL_ALLOW_ORIGIN, -1) != -1;
}

#if defined(H2O_TOKEN_ORIGIN) || defined(H2O_TOKEN_SEC_FETCH_SITE)
#error "origin_admit() must look for the tokens of this libh2o"
#endif

/* Calls page_admit() only if a header suggests that the client may be a browser. Such headers are
 * Accept-Language, a User-Agent that begins with "M" as in "Mozilla", and any header for which
 * libh2o has no predefined token, such as Origin and Sec-Fetch-Site. */
bool origin_admit(h2o_req_t *req, struct loop *loop)
{
    for (size_t i = 0; i < req->headers.size; i++) {
        const h2o_header_t *header = &req->headers.entries[i];
        if (!h2o_iovec_is_token(header->name) || header->name == &H2O_TOKEN_ACCEPT_LANGUAGE->buf ||
            (header->name == &H2O_TOKEN_USER_AGENT->buf && header->value.len > 0 &&
             header->value.base[0] == 'M')) {
            return page_admit(req, loop);
        }
    }
    return true;
}
