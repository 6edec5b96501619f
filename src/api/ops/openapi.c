/* Serves GET /openapi.json, the description of the API that the build embeds in the program. */
#include "api/ops/openapi.h"

#include "front/http/respond.h"
#include "front/http/route.h"

#include <string.h>

extern const char openapi_json[];

void openapi_endpoint(h2o_req_t *req, struct loop *loop)
{
    respond_begin(req, loop, 200);
    respond_header(req, &H2O_TOKEN_CONTENT_TYPE->buf, H2O_STRLIT("application/json"));
    respond_body(req, openapi_json, strlen(openapi_json), route_method_is_in(req->method, "HEAD"));
}
