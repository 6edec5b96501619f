/* Finds a header that has one value, but was sent with two. This runs for each request, so names
 * are compared only after two of them had the same length. */
#include "front/http/single_headers.h"

#include "base/text.h"

#include <string.h>
#include <strings.h>

/* Whether the server reads one value of this header. Other headers are lists, or are not read. */
static bool is_single(const h2o_iovec_t *name)
{
    static const char names[] = "authorization,content-type,grpc-metadata-token,idempotency-key,"
                                "last-event-id,origin,sec-fetch-site,sec-websocket-key,"
                                "sec-websocket-version";

    return h2o_contains_token(H2O_STRLIT(names), name->base, name->len, ',') ||
           text_begins(name->base, name->len, "tierkv-") ||
           text_begins(name->base, name->len, "x-consul-");
}

static bool is_same(h2o_iovec_t one, h2o_iovec_t other)
{
    return h2o_memis(one.base, one.len, other.base, other.len);
}

/* Whether a header before `header` has its name and another value. */
static bool differs_from_earlier(const h2o_req_t *req, const h2o_header_t *header)
{
    for (const h2o_header_t *earlier = req->headers.entries; earlier < header; earlier++) {
        if (is_same(*earlier->name, *header->name) && !is_same(earlier->value, header->value)) {
            return true;
        }
    }
    return false;
}

static bool is_authority(const h2o_req_t *req, h2o_iovec_t host)
{
    return host.len == req->input.authority.len &&
           strncasecmp(host.base, req->input.authority.base, host.len) == 0;
}

const h2o_iovec_t *single_headers_conflict(const h2o_req_t *req)
{
    uint64_t lengths = 0;

    for (size_t i = 0; i < req->headers.size; i++) {
        const h2o_header_t *header = &req->headers.entries[i];
        const uint64_t length = UINT64_C(1) << header->name->len % 64;
        if (header->name == &H2O_TOKEN_HOST->buf && !is_authority(req, header->value)) {
            return header->name;
        }
        if ((lengths & length) != 0 && differs_from_earlier(req, header) &&
            is_single(header->name)) {
            return header->name;
        }
        lengths |= length;
    }
    return NULL;
}
