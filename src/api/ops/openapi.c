/* Serves GET /openapi.json, the description of the API that the build embeds in the program. */
#include "api/ops/openapi.h"

#include "front/http/endpoint.h"
#include "front/http/respond.h"
#include "front/http/route.h"

#include <string.h>

extern const char openapi_json[];

void openapi_endpoint(h2o_req_t *req, struct loop *loop)
{
    endpoint_send(req, loop, 200, ENDPOINT_JSON, openapi_json, strlen(openapi_json));
}
