/* Parses the query of a libh2o request, and responds with 400 if it is invalid. */
#include "front/http/query.h"

#include "front/http/parameters.h"
#include "front/http/parts.h"
#include "front/http/respond.h"

#include <string.h>

static bool refuse(h2o_req_t *req, struct loop *loop, const char *message)
{
    respond_error(req, loop, 400, "invalid_query", message, RESPOND_OUTCOME_NOT_APPLIED);
    return false;
}

bool query_read_history(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query)
{
    const h2o_iovec_t text = parts_query(req);
    char error_text[URI_ERROR_BYTES];

    char *buffer = h2o_mem_alloc_pool(&req->pool, text.len + 1);
    if (!uri_history_query_parse(text.base, text.len, buffer, ret_query, error_text)) {
        return refuse(req, loop, error_text);
    }
    return true;
}

bool query_read_key(h2o_req_t *req, struct loop *loop, struct uri_query *ret_query)
{
    const h2o_iovec_t text = parts_query(req);
    char error_text[URI_ERROR_BYTES];

    /* A fast path for no query, and for "?raw", which libtierkv sends with each read. */
    if (text.len == 0 || h2o_memis(text.base, text.len, H2O_STRLIT("raw"))) {
        *ret_query = (struct uri_query){.raw = text.len > 0};
        return true;
    }
    char *buffer = h2o_mem_alloc_pool(&req->pool, text.len);
    if (!uri_key_query_parse(text.base, text.len, buffer, ret_query, error_text)) {
        return refuse(req, loop, error_text);
    }
    return true;
}

bool query_read_none(h2o_req_t *req, struct loop *loop)
{
    const h2o_iovec_t text = parts_query(req);
    char error_text[URI_ERROR_BYTES];

    if (!parameters_parse_none("none", text.base, text.len, error_text)) {
        return refuse(req, loop, error_text);
    }
    return true;
}

bool query_is_unambiguous(h2o_req_t *req, struct loop *loop, const char *const *repeatable)
{
    const h2o_iovec_t text = parts_query(req);
    char error_text[URI_ERROR_BYTES];

    if (!parameters_agree(text.base, text.len, repeatable, error_text)) {
        return refuse(req, loop, error_text);
    }
    return true;
}

bool query_lacks_dry_run(h2o_req_t *req, struct loop *loop)
{
    const h2o_iovec_t text = parts_query(req);
    struct parameter_text rest = {text.len, text.base};

    for (struct uri_pair pair; uri_pair_take(&rest, &pair);) {
        if (h2o_lcstris(pair.name.bytes, pair.name.n, H2O_STRLIT("dry_run")) ||
            h2o_lcstris(pair.name.bytes, pair.name.n, H2O_STRLIT("dry-run")) ||
            h2o_lcstris(pair.name.bytes, pair.name.n, H2O_STRLIT("dryrun"))) {
            return refuse(req, loop,
                          "this API has no parameter dry_run: use it with /key/KEY or /txn");
        }
    }
    return true;
}
