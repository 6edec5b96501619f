/* Parses the query of a libh2o request, and responds with 400 if it is invalid. */
#include "front/http/query.h"

#include "front/http/parameters.h"
#include "front/http/respond.h"

#include <string.h>

typedef bool (*query_parser)(const char *text, size_t n, struct uri_query *ret_query,
                             char error_text[URI_ERROR_BYTES]);

static bool read_by(query_parser parse, h2o_req_t *req, struct loop *loop,
                    struct uri_query *ret_query)
{
    char error_text[URI_ERROR_BYTES];

    *ret_query = (struct uri_query){.level = URI_LEVEL_DEFAULT, .values = true};
    if (req->query_at == SIZE_MAX ||
        parse(req->path.base + req->query_at + 1, req->path.len - req->query_at - 1, ret_query,
              error_text)) {
        return true;
    }
    respond_error(req, loop, 400, "invalid_query", error_text, RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}

bool query_read_history(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query)
{
    return read_by(uri_history_query_parse, req, loop, ret_query);
}

bool query_read_key(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query)
{
    /* A fast path for the query "?raw", which libtierkv sends with each read. */
    if (req->query_at != SIZE_MAX && h2o_memis(req->path.base + req->query_at,
                                               req->path.len - req->query_at, H2O_STRLIT("?raw"))) {
        *ret_query = (struct uri_query){.level = URI_LEVEL_DEFAULT, .raw = true};
        return true;
    }
    return read_by(uri_key_query_parse, req, loop, ret_query);
}

bool query_read_none(h2o_req_t *req, struct loop *loop)
{
    char error_text[URI_ERROR_BYTES];

    if (req->query_at == SIZE_MAX ||
        parameters_parse_none("none", req->path.base + req->query_at + 1,
                              req->path.len - req->query_at - 1, error_text)) {
        return true;
    }
    respond_error(req, loop, 400, "invalid_query", error_text, RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}

bool query_lacks_dry_run(h2o_req_t *req, struct loop *loop)
{
    const char *end = req->path.base + req->path.len;
    const char *at = req->query_at != SIZE_MAX ? req->path.base + req->query_at : NULL;

    for (; at != NULL; at = memchr(at, '&', (size_t)(end - at))) {
        size_t n = 0;
        for (at++; at + n < end && at[n] != '&' && at[n] != '=';) {
            n++;
        }
        if (h2o_lcstris(at, n, H2O_STRLIT("dry_run")) ||
            h2o_lcstris(at, n, H2O_STRLIT("dry-run")) || h2o_lcstris(at, n, H2O_STRLIT("dryrun"))) {
            respond_error(req, loop, 400, "invalid_query",
                          "this API has no parameter dry_run: use it with /key/KEY or /txn",
                          RESPOND_OUTCOME_NOT_APPLIED);
            return false;
        }
    }
    return true;
}
