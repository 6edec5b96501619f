/* Parses the query parameters of lists and scans. The cursor `next` of a scan is the key at which
 * to continue, in base64url.
 *
 * A scan walks through the keys of a prefix page by page, to search them, find locks, or sum up
 * their sizes.
 */
#include "api/native/list_query.h"

#include "base/base64.h"
#include "document/json/writer.h"
#include "front/http/endpoint.h"
#include "front/http/respond.h"

static bool has_max_stale(const struct parameter_list *parameters, uint64_t given)
{
    for (size_t i = 0; i < parameters->n; i++) {
        if (parameters->list[i].at == LIST_MEMBER(usual.stale_ms_max)) {
            return (given >> i & 1) != 0;
        }
    }
    return false;
}

bool list_query_read(const struct parameter_list *parameters, h2o_req_t *req, struct loop *loop,
                     struct list_query *query, uint64_t *ret_given)
{
    char error_text[URI_ERROR_BYTES];
    uint64_t given;

    *query = (struct list_query){
        .prefix.bytes = "", .delimiter.bytes = "", .in.bytes = "", .values = true};
    if (!endpoint_query_read(req, loop, parameters, query, sizeof(*query), &given)) {
        return false;
    }
    if (has_max_stale(parameters, given) && !uri_staleness_bound(&query->usual, error_text)) {
        return endpoint_refuse(req, loop, 400, "invalid_query", "%s", error_text);
    }
    if (ret_given != NULL) {
        *ret_given = given;
    }
    return true;
}

bool list_query_scan(const struct list_query *query, char *buffer, struct kv_scan *scan)
{
    const struct parameter_text *next = &query->next;

    scan->prefix = (struct kv_bytes){query->prefix.bytes, query->prefix.n};
    scan->from = (struct kv_bytes){buffer, 0};
    scan->limit = query->limit > 0 ? query->limit : LIST_SCAN_LIMIT_DEFAULT;
    return next->n == 0 ||
           (base64_decode_strict(next->bytes, next->n, buffer, next->n, &scan->from.n) &&
            scan->from.n <= TIERS_LONG_KEY_BYTES_MAX && scan->from.n >= scan->prefix.n &&
            memcmp(buffer, scan->prefix.at, scan->prefix.n) == 0);
}

void list_next_write(struct text *text, const struct kv_scan *scan)
{
    const struct kv_bytes key = scan->found.next;
    char next[BASE64_BYTES(TIERS_LONG_KEY_BYTES_MAX) + 1];

    if (key.n > 0) {
        json_put_stringn(text, "next", next, base64_encode_url(next, key.at, key.n));
    }
}
