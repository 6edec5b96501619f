/* Parses the query parameters of requests to Consul's API. */
#include "api/consul/query.h"

#include "api/consul/answer.h"
#include "base/duration.h"
#include "document/json/text.h"
#include "front/http/endpoint.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS     300000
#define WAIT_MS_MAX 600000
#define WAIT_SPREAD 16 /* Random jitter adds at most 1/16 to the wait time */

#define NAME_BYTES_MAX 96 /* The longest name that this API knows, with each byte escaped */

static bool is_named(const char *text, size_t n, const char *name)
{
    const size_t name_len = strlen(name);
    char decoded[NAME_BYTES_MAX];

    if (n <= name_len) {
        return h2o_memis(text, n, name, name_len);
    }
    return n <= sizeof(decoded) && uri_query_decode(text, n, decoded) == (long)name_len &&
           memcmp(decoded, name, name_len) == 0;
}

/* Like query_next(), but the value is still percent-encoded. */
static h2o_iovec_t raw_next(const h2o_req_t *req, const char *name, size_t *place)
{
    const h2o_iovec_t query = parts_query(req);
    const char *end = query.base + query.len;

    while (*place < query.len) {
        const char *at = query.base + *place;
        const char *next = memchr(at, '&', (size_t)(end - at));
        next = next != NULL ? next : end;
        const char *equals = memchr(at, '=', (size_t)(next - at));
        const char *name_end = equals != NULL ? equals : next;
        *place += (size_t)(next - at) + 1;
        if (is_named(at, (size_t)(name_end - at), name)) {
            const char *value = equals != NULL ? equals + 1 : next;
            return h2o_iovec_init(value, (size_t)(next - value));
        }
    }
    return h2o_iovec_init(NULL, 0);
}

bool query_has(const h2o_req_t *req, const char *name)
{
    return raw_next(req, name, &(size_t){0}).base != NULL;
}

h2o_iovec_t query_next(h2o_req_t *req, const char *name, size_t *place)
{
    const h2o_iovec_t raw = raw_next(req, name, place);

    if (raw.base == NULL) {
        return raw;
    }
    char *value = h2o_mem_alloc_pool(&req->pool, raw.len + 1);
    const long length = uri_query_decode(raw.base, raw.len, value);
    /* Only ?token is read before a malformed escape gets its 400. */
    const size_t n = length < 0 ? 0 : (size_t)length;
    value[n] = '\0';
    return h2o_iovec_init(value, n);
}

h2o_iovec_t query_value(h2o_req_t *req, const char *name)
{
    return query_next(req, name, &(size_t){0});
}

bool query_number(h2o_req_t *req, struct loop *loop, const char *name, uint64_t *ret_number)
{
    h2o_iovec_t value = query_value(req, name);

    if (value.base == NULL || json_number_read(value.base, value.len, ret_number)) {
        return true;
    }
    return answer_refuse(req, loop, 400, "Invalid %s: parsing \"%.64s\": invalid syntax", name,
                         value.base);
}

static bool names_own_datacenter(h2o_req_t *req, struct loop *loop, const char *parameter)
{
    const h2o_iovec_t datacenter = query_value(req, parameter);

    return datacenter.len == 0 || strcmp(datacenter.base, loop->server->options.datacenter) == 0;
}

bool query_check(h2o_req_t *req, struct loop *loop)
{
    if (names_own_datacenter(req, loop, "dc") && names_own_datacenter(req, loop, "datacenter")) {
        return true;
    }
    return answer_refuse(req, loop, 500, "No path to datacenter");
}

/* Parses ?index. Some clients send -1 in their first request, which counts as no index. */
static bool index_read(h2o_req_t *req, struct loop *loop, uint64_t *ret_index)
{
    h2o_iovec_t value = query_value(req, "index");

    if (value.len == 0 || h2o_memis(value.base, value.len, H2O_STRLIT("-1")) ||
        json_number_read(value.base, value.len, ret_index)) {
        return true;
    }
    return answer_refuse(req, loop, 400, "Invalid index");
}

static bool wait_read(h2o_req_t *req, struct loop *loop, uint64_t *ret_ms)
{
    h2o_iovec_t value = query_value(req, "wait");
    uint64_t ms = 0;

    if (value.len > 0 && !duration_parse(DURATION_GO, value.base, &ms)) {
        return answer_refuse(req, loop, 400, "Invalid wait time");
    }
    ms = ms == 0 ? WAIT_MS : ms < WAIT_MS_MAX ? ms : WAIT_MS_MAX;
    *ret_ms = ms + (uint64_t)random() % (ms / WAIT_SPREAD + 1);
    return true;
}

static bool max_stale_read(h2o_req_t *req, struct loop *loop, uint64_t *ret_ms)
{
    h2o_iovec_t value = query_value(req, "max_stale");

    if (value.len == 0 || duration_parse(DURATION_GO, value.base, ret_ms)) {
        return true;
    }
    return answer_refuse(req, loop, 400, "Invalid max_stale value");
}

bool query_read_options(h2o_req_t *req, struct loop *loop, struct query_read *ret_options)
{
    bool is_stale = query_has(req, "stale"), is_consistent = query_has(req, "consistent");

    *ret_options = (struct query_read){.level = is_stale        ? URI_LEVEL_STALE
                                                : is_consistent ? URI_LEVEL_CONSISTENT
                                                                : URI_LEVEL_DEFAULT};
    if (is_stale && is_consistent) {
        return answer_refuse(req, loop, 400,
                             "Cannot specify ?stale with ?consistent, conflicting semantics.");
    }
    return query_check(req, loop) && index_read(req, loop, &ret_options->index) &&
           wait_read(req, loop, &ret_options->wait_ms) &&
           (!is_stale || max_stale_read(req, loop, &ret_options->stale_ms_max));
}
