/* Finds out when the session token of a request to the native API expires. */
#include "api/native/access_check.h"

#include "base/clock.h"
#include "front/http/authenticate.h"
#include "front/loop/credentials.h"
#include "front/loop/subscriber.h"
#include "security/token.h"

#include <string.h>

uint64_t access_check_login_end_ms(h2o_req_t *req, struct loop *loop)
{
    struct client_identity identity = caller_of(req)->identity;
    const struct grants *grants = loop_grants(loop);
    if (identity.kind != IDENTITY_PASSWORD || !identity_is_checked(grants, &identity)) {
        return 0;
    }
    const ssize_t at = h2o_find_header(&req->headers, H2O_TOKEN_AUTHORIZATION, -1);
    if (at == -1) {
        return 0;
    }
    const h2o_iovec_t token = credentials_bearer_read(req->headers.entries[at].value);
    const uint64_t end_ms =
        login_term_use(token_read(grants, token.base, token.len, &identity), clock_wall_ms());
    return end_ms != UINT64_MAX ? end_ms : 0;
}
