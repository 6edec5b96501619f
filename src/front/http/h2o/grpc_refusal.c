/* Recognizes a call of gRPC on the client port, and words its refusal. */
#include "front/http/h2o/grpc_refusal.h"

#include "base/text.h"
#include "front/http/parts.h"

#define MESSAGE "this port serves no gRPC: start the node with etcd-listen, and use that port"
static_assert(sizeof(MESSAGE) - 1 == 0x4c, "the length in grpc_refusal_fields()");

/* A call's path is /PACKAGE.SERVICE/METHOD. No route that takes a POST begins like that, so a value
 * may still be sent with gRPC's content type. */
static bool names_service(h2o_iovec_t path)
{
    for (size_t i = 1; i < path.len && path.base[i] != '/' && path.base[i] != '?'; i++) {
        if (path.base[i] == '.') {
            return true;
        }
    }
    return false;
}

bool grpc_refusal_is_due(const h2o_req_t *req)
{
    if (!h2o_memis(req->input.method.base, req->input.method.len, H2O_STRLIT("POST")) ||
        !names_service(req->input.path)) {
        return false;
    }
    const h2o_iovec_t type = parts_header(req, "content-type");
    return text_begins(type.base, type.len, "application/grpc");
}

h2o_iovec_t grpc_refusal_fields(void)
{
    /* After the status, each header is a zero byte, and then its name and its value with their
     * lengths. gRPC's status 12 is UNIMPLEMENTED, which clients do not retry. */
    /* clang-format off */
    static const char fields[] =
        "\x88" /* :status: 200 */
        "\0" "\x0c" "content-type" "\x10" "application/grpc"
        "\0" "\x0b" "grpc-status"  "\x02" "12"
        "\0" "\x0c" "grpc-message" "\x4c" MESSAGE;
    /* clang-format on */
    return h2o_iovec_init(fields, sizeof(fields) - 1);
}
