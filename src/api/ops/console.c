/* Serves the static files of the web console, which are embedded in the program, with their
 * security headers. */
#include "api/ops/console.h"

#include "api/console/files.h"
#include "front/http/endpoint.h"
#include "front/http/preferences.h"
#include "front/http/respond.h"
#include "front/http/route.h"

#include <string.h>

static const char policy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
    "require-trusted-types-for 'script'; trusted-types 'none'";

static void header_set(h2o_req_t *req, const char *name, const char *value)
{
    const ssize_t at = h2o_find_header_by_str(&req->res.headers, name, strlen(name), -1);
    if (at != -1) {
        h2o_delete_header(&req->res.headers, at);
    }
    h2o_add_header_by_str(&req->pool, &req->res.headers, name, strlen(name), 1, NULL, value,
                          strlen(value));
}

void console_entry_endpoint(h2o_req_t *req, struct loop *loop)
{
    if (!loop->server->options.console || !preferences_choose(req, "text/html")) {
        respond_no_such_path(req, loop);
        return;
    }
    respond_begin(req, loop, 307);
    /* The URL is relative, because a proxy may add a path prefix. */
    header_set(req, "location", "ui/");
    respond_body(req, NULL, 0, true);
}

void console_endpoint(h2o_req_t *req, struct loop *loop, const char *path, size_t length)
{
    const struct console_file *file = console_file_find(path, length);
    if (file == NULL || !loop->server->options.console) {
        respond_no_such_path(req, loop);
        return;
    }
    const bool takes_gzip = h2o_get_compressible_types(&req->headers) & H2O_COMPRESSIBLE_GZIP;
    const char *body = file->gzip;
    if (!takes_gzip) {
        body = console_file_plain(file);
    }
    if (body == NULL) {
        respond_unavailable(req, loop, "out_of_memory", "out of memory", RESPOND_OUTCOME_NONE);
        return;
    }
    respond_begin(req, loop, 200);
    header_set(req, "content-type", console_file_type(file));
    header_set(req, "cache-control", length == 0 ? "no-cache" : "max-age=31536000, immutable");
    header_set(req, "vary", "accept-encoding, origin");
    header_set(req, "content-security-policy", policy);
    header_set(req, "referrer-policy", "no-referrer");
    header_set(req, "cross-origin-opener-policy", "same-origin");
    if (takes_gzip) {
        header_set(req, "content-encoding", "gzip");
    }
    respond_body(req, body, takes_gzip ? file->gzip_bytes : file->plain_bytes,
                 endpoint_method_is(req, "HEAD"));
}
