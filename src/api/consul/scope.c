/* The scopes of Consul, and the names by which a request chooses them. */
#include "api/consul/scope.h"

#include "api/consul/query.h"
#include "front/http/endpoint.h"

#include <string.h>

#define NAMES_MAX 2

struct scope {
    const char *parameters[NAMES_MAX], *header;
    const char *fields[NAMES_MAX]; /* In lower case */
    const char *own;               /* The value that means this server's data, as "" does */
    const char *refusal;
};

/* clang-format off */
static const struct scope scopes[] = {
    {{"ns", "namespace"}, "x-consul-namespace", {"namespace"}, "default",
     "Namespaces are not supported: use the namespace \"default\", and keep data apart by prefixes"},
    {{"partition", "ap"}, "x-consul-partition", {"partition"}, "default",
     "Partitions are not supported: use the partition \"default\", and keep data apart by prefixes"},
    {{"peer"}, NULL, {"peer", "peername"}, "",
     "Peers are not supported: name no peer, and send the request to the other cluster"},
    {{"sameness-group", "sg"}, NULL, {"samenessgroup"}, "",
     "Sameness groups are not supported: name none"},
    {{"segment"}, NULL, {NULL}, "_all",
     "Network segments are not supported: name none"},
};
/* clang-format on */

#define SCOPES_END (scopes + sizeof(scopes) / sizeof(scopes[0]))

static bool is_word(h2o_iovec_t text, const char *word)
{
    return word != NULL && h2o_lcstris(text.base, text.len, word, strlen(word));
}

static bool is_foreign(const struct scope *scope, h2o_iovec_t value)
{
    return value.len > 0 && !is_word(value, scope->own);
}

static bool is_chosen(const struct scope *scope, h2o_req_t *req)
{
    for (size_t i = 0; i < NAMES_MAX && scope->parameters[i] != NULL; i++) {
        if (req->query_at != SIZE_MAX &&
            is_foreign(scope, query_value(req, scope->parameters[i]))) {
            return true;
        }
    }
    return scope->header != NULL && is_foreign(scope, parts_header(req, scope->header));
}

const char *scope_request_refusal(h2o_req_t *req)
{
    for (const struct scope *scope = scopes; scope < SCOPES_END; scope++) {
        if (is_chosen(scope, req)) {
            return scope->refusal;
        }
    }
    return NULL;
}

const char *scope_field_refusal(h2o_iovec_t name, h2o_iovec_t value)
{
    for (const struct scope *scope = scopes; scope < SCOPES_END; scope++) {
        for (size_t i = 0; i < NAMES_MAX; i++) {
            if (is_word(name, scope->fields[i]) && is_foreign(scope, value)) {
                return scope->refusal;
            }
        }
    }
    return NULL;
}
