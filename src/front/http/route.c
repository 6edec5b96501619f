/* Finds the route of a request in an API's table, and checks the right that the route needs. */
#include "front/http/route.h"

#include "security/audit.h"

#include <string.h>

/* Searches the list by hand, because methods are case-sensitive and h2o_contains_token() ignores
 * case. */
bool route_method_is_in(h2o_iovec_t method, const char *methods)
{
    if (h2o_memis(method.base, method.len, H2O_STRLIT("GET")) && strncmp(methods, "GET", 3) == 0 &&
        methods[3] == ',') {
        return true; /* Fast path for most requests */
    }
    while (*methods != '\0') {
        size_t n = 0;
        while (n < method.len && methods[n] == method.base[n] && methods[n] != ',' &&
               methods[n] != '\0') {
            n++;
        }
        if (n == method.len && (methods[n] == ',' || methods[n] == '\0')) {
            return true;
        }
        methods += strcspn(methods, ",");
        methods += strspn(methods, ", ");
    }
    return false;
}

static bool pattern_fits(const char *pattern, const char *rest, const char *end)
{
    for (; *pattern != '\0'; pattern++) {
        if (rest == end || (*pattern != '*' && *rest++ != *pattern)) {
            return false;
        }
        while (*pattern == '*' && rest < end && *rest != '/') {
            rest++;
        }
    }
    return rest == end || (rest + 1 == end && *rest == '/');
}

const struct route *route_find(const struct route_table *table, h2o_iovec_t method,
                               const char *path, size_t length)
{
    const size_t skipped = table->prefix_length != NULL ? table->prefix_length(path, length) : 0;
    const struct route *last = NULL;
    path += skipped;
    length -= skipped;
    for (const struct route *row = table->rows; row < table->rows + table->n; row++) {
        const size_t n = row->path_length;
        if ((row->has_rest ? length < n : length != n) || memcmp(path, row->path, n) != 0 ||
            (row->pattern != NULL && !pattern_fits(row->pattern, path + n, path + length))) {
            continue;
        }
        if (!(row->passes_on || table->by_method) || route_method_is_in(method, row->methods)) {
            return row;
        }
        last = row->passes_on ? last : row;
    }
    return last;
}

enum grants_verdict route_check(struct loop *loop, const struct caller *caller,
                                const struct route *row, h2o_iovec_t method, h2o_iovec_t what)
{
    if (row->rights == ROUTE_RIGHTS_PUBLIC) {
        return GRANTS_VERDICT_ALLOWED;
    }
    const enum grants_verdict verdict =
        caller_check(loop, caller, row->rights,
                     (struct grants_scope){.shape = GRANTS_SCOPE_SOME, .space = row->space});
    if (verdict == GRANTS_VERDICT_ALLOWED &&
        (row->rights & ~(GRANTS_RIGHT_ADMIN | GRANTS_RIGHT_JOIN | GRANTS_RIGHT_SCHEMA)) == 0) {
        audit_request(loop->server->options.audit, &caller->identity, &caller->source, method.base,
                      method.len, what.base, what.len);
    }
    return verdict;
}

bool route_is_shut(struct loop *loop, const struct route *row)
{
    if (row->rights == ROUTE_RIGHTS_PUBLIC || row->rights == GRANTS_RIGHT_MONITOR ||
        !loop_is_shut(loop)) {
        return false;
    }
    return !row->rescues || (loop->view.is_removed && loop_grants(loop)->enabled);
}
