/* Overrides h2o_hpack_parse_headers(), which libh2o calls for the headers of each HTTP/2 request.
 * The override does these things:
 *
 * - It keeps libh2o from decoding Cache-Digest. That header serves only server push, and its
 *   decoded form takes 48 bytes for each character, outside every budget.
 * - It admits streams beyond libh2o's built-in limit.
 * - It skips the decoding of a repeated Authorization header (auth_header_cache.h).
 * - It makes malformed headers fail only their stream, where possible.
 * - It takes Host for a missing :authority, and refuses a Content-Length without its body (RFC
 *   9113, 8.3.1 and 8.1.1).
 * - It discards trailers, which libh2o would add to the headers (RFC 9110, 6.5.1).
 * - It answers "Expect: 100-continue" at once. That is safe: the body is still to come, so no part
 *   of the final response has been written.
 *
 * Runs on the thread of the connection's event loop.
 */
#include "front/http/h2o/guard_headers.h"

#include "front/http/connection.h"
#include "front/http/h2o/auth_header_cache.h"
#include "front/http/h2o/guard_frames.h"
#include "front/http/h2o/guard_streams.h"
#include "front/loop/loop.h"

#include <dlfcn.h>
#include <h2o/http2_internal.h>
#include <string.h>

/* The type of libh2o's h2o_hpack_parse_headers(). */
typedef int parse(h2o_req_t *, h2o_hpack_header_table_t *, const uint8_t *, size_t, int *, size_t *,
                  h2o_cache_digests_t **, const char **);

static parse *library_parse;

static bool is_asking(const h2o_req_t *req)
{
    ssize_t at = h2o_find_header(&req->headers, H2O_TOKEN_EXPECT, -1);

    return at != -1 && h2o_lcstris(req->headers.entries[at].value.base,
                                   req->headers.entries[at].value.len, H2O_STRLIT("100-continue"));
}

static void write_continue(h2o_http2_conn_t *http2, uint32_t stream_id)
{
    /* This is ":status: 100" in HPACK. The name is entry 8 of the static table. */
    static const uint8_t status[] = {0x08, 3, '1', '0', '0'};

    guard_streams_send_headers(http2, stream_id, h2o_iovec_init(status, sizeof(status)), 0);
}

static void authority_complete(h2o_req_t *req)
{
    if (req->input.authority.base != NULL) {
        return;
    }
    const ssize_t at = h2o_find_header(&req->headers, H2O_TOKEN_HOST, -1);
    if (at != -1) {
        req->input.authority = req->headers.entries[at].value;
    }
}

/* ---- Keeping the connection usable after malformed or discarded headers ---- */

static const char table_is_lost[] = "the header fields of a request are malformed";

void guard_headers_pass_over(h2o_http2_conn_t *http2, const uint8_t *fields, size_t n)
{
    const uint8_t *at = fields, *end = fields + n, *field;
    h2o_req_t unread = {0};

    h2o_mem_init_pool(&unread.pool);
    while (!guard_of(http2->sock)->takes_no_more &&
           (field = guard_table_change(&at, end, 0)) != end) {
        const char *text = NULL;
        size_t length;
        int error = H2O_HTTP2_ERROR_COMPRESSION;
        if (field != NULL) {
            error = library_parse(&unread, &http2->_input_header_table, field, (size_t)(at - field),
                                  NULL, &length, NULL, &text);
        }
        /* Accept no more requests if HPACK's table is out of sync. A protocol error without a
         * message is harmless: libh2o has then added the header to the table before refusing it. */
        if (error == H2O_HTTP2_ERROR_COMPRESSION ||
            (error == H2O_HTTP2_ERROR_PROTOCOL && text != NULL)) {
            guard_streams_drain(http2, table_is_lost);
        }
        unread.headers = (h2o_headers_t){0};
        h2o_mem_clear_pool(&unread.pool);
    }
}

/* Limits a header error to its stream, where libh2o would close the connection. It hides the error,
 * and fakes one for which libh2o only resets the stream: a missing method or, for trailers, a wrong
 * body length. `pseudo_fields` is NULL for trailers. Returns the error code to give to libh2o.
 *
 * libh2o does not report where it stopped parsing. If the unparsed rest may change HPACK's table,
 * no later request can be decoded, so the connection accepts no new requests.
 */
static int error_confine(h2o_http2_stream_t *stream, int error, const uint8_t *src, size_t len,
                         int *pseudo_fields)
{
    const uint8_t *end = src + len;
    const size_t taken =
        pseudo_fields == NULL
            ? 0
            : stream->req.headers.size + (size_t)__builtin_popcount((unsigned)*pseudo_fields);

    if (error == H2O_HTTP2_ERROR_COMPRESSION ||
        (error == H2O_HTTP2_ERROR_INVALID_HEADER_CHAR && pseudo_fields != NULL)) {
        return error;
    }
    if (error == H2O_HTTP2_ERROR_PROTOCOL && guard_table_change(&src, end, taken) != end) {
        guard_streams_drain((h2o_http2_conn_t *)stream->req.conn, table_is_lost);
    }
    if (pseudo_fields != NULL) {
        *pseudo_fields = 0;
    } else {
        stream->_expected_content_length = stream->_req_body->size + 1;
    }
    return 0;
}

/* Export the function below, so that it overrides libh2o's function of the same name. */
#pragma GCC visibility push(default)

int h2o_hpack_parse_headers(h2o_req_t *req, h2o_hpack_header_table_t *header_table,
                            const uint8_t *src, size_t len, int *pseudo_header_exists_map,
                            size_t *content_length, h2o_cache_digests_t **, const char **err_desc)
{
    h2o_http2_conn_t *http2 = (h2o_http2_conn_t *)req->conn;
    h2o_http2_stream_t *stream = container_of(req, h2o_http2_stream_t, req);
    struct loop_connection *connection = http2->sock->on_close.data;
    const bool is_trailer = pseudo_header_exists_map == NULL;

    if (http_of(connection)->guard.takes_no_more) {
        /* The connection accepts no new requests, and its HPACK table is no longer maintained. So
         * parse nothing. Trailers are then ignored, and a new request is reset. */
        return 0;
    }
    if (http2->num_streams.pull.open > GUARD_LIBRARY_STREAMS_MAX) {
        guard_streams_admit(http2, stream);
    }
    const size_t n_headers = req->headers.size;
    const size_t parsed = auth_header_cache_find(connection, src, len);
    const int error = library_parse(req, header_table, src, parsed, pseudo_header_exists_map,
                                    content_length, NULL, err_desc);
    if (error != 0) {
        return error_confine(stream, error, src, len, pseudo_header_exists_map);
    }
    auth_header_cache_settle(connection, req, src, len, parsed);
    if (is_trailer) {
        req->headers.size = n_headers;
        return 0;
    }
    authority_complete(req);
    const bool has_body = stream->_req_body != NULL;
    if (!has_body && *content_length != 0 && *content_length != SIZE_MAX) {
        /* libh2o resets the stream of a request without a method. */
        *pseudo_header_exists_map = 0;
    } else if (has_body && is_asking(req)) {
        /* The client waits for "100 Continue". */
        write_continue(http2, stream->stream_id);
    }
    return 0;
}

#pragma GCC visibility pop

__attribute__((constructor)) static void find_library(void)
{
    /* By default, libh2o drops the Host header of HTTP/2. */
    H2O_TOKEN_HOST->http2_should_reject = 0;
    *(void **)&library_parse = dlsym(RTLD_NEXT, "h2o_hpack_parse_headers");
}

bool guard_headers_is_linked(void)
{
    return library_parse != NULL &&
           dlsym(RTLD_DEFAULT, "h2o_hpack_parse_headers") == (void *)h2o_hpack_parse_headers;
}
