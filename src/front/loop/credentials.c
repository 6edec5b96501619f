/* Parses the Bearer and Basic schemes of the Authorization header. */
#include "front/loop/credentials.h"

#include "base/base64.h"

#include <string.h>

/* Advances `value` past the scheme name and the blanks after it. Returns false if the value does
 * not begin with this scheme. */
static bool scheme_skip(h2o_iovec_t *value, const char *scheme)
{
    size_t n = strlen(scheme);
    if (value->len < n || !h2o_lcstris(value->base, n, scheme, n) ||
        (value->len > n && value->base[n] != ' ')) {
        return false;
    }
    while (n < value->len && value->base[n] == ' ') {
        n++;
    }
    *value = h2o_iovec_init(value->base + n, value->len - n);
    return true;
}

h2o_iovec_t credentials_bearer_read(h2o_iovec_t value)
{
    scheme_skip(&value, "bearer");
    return value;
}

bool credentials_basic_read(h2o_mem_pool_t *pool, h2o_iovec_t value, h2o_iovec_t *ret_name,
                            h2o_iovec_t *ret_password)
{
    if (!scheme_skip(&value, "basic")) {
        return false;
    }
    h2o_iovec_t text = h2o_strdup(pool, value.base, value.len);
    const char *colon = NULL;
    if (base64_decode_in_place(text.base, text.len, &text.len)) {
        colon = memchr(text.base, ':', text.len);
    }
    const size_t name_len = colon != NULL ? (size_t)(colon - text.base) : 0;
    *ret_name = h2o_iovec_init(text.base, name_len);
    *ret_password =
        h2o_iovec_init(text.base + name_len + 1, colon != NULL ? text.len - name_len - 1 : 0);
    return true;
}
